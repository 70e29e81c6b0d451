#include "cli/ring/view/sizes.h"

#include <fmt/format.h>

#include <cstdint>
#include <nlohmann/json.hpp>

#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

std::uint64_t records_in(const PartitionSize& size) {
    return static_cast<std::uint64_t>(size.records);
}

std::uint64_t bytes_in(const PartitionSize& size) { return static_cast<std::uint64_t>(size.bytes); }

std::string records_and_bytes(const PartitionSize& size) {
    return count_text(records_in(size), "record") + ", " + bytes_text(bytes_in(size));
}

}  // namespace

std::string size_line(const std::optional<PartitionSize>& size) {
    return fmt::format("size {}\n", size ? records_and_bytes(*size) : "unknown");
}

std::string totals_text(const PartitionSizes& sizes) {
    PartitionSize total;
    std::size_t unknown = 0;
    std::optional<std::size_t> largest;
    for (std::size_t partition = 0; partition < sizes.size(); ++partition) {
        const std::optional<PartitionSize>& size = sizes[partition];
        if (!size) {
            ++unknown;
            continue;
        }
        total = {total.records + size->records, total.bytes + size->bytes};
        if (!largest || size->bytes > sizes[*largest]->bytes) {
            largest = partition;
        }
    }
    if (!largest) {
        return "DATA unknown\n";
    }
    std::string text = fmt::format("DATA {} in one copy\n", records_and_bytes(total));
    if (unknown > 0) {
        text += fmt::format("     without {} of unknown size\n", count_text(unknown, "partition"));
    }
    if (total.records > 0) {
        text += fmt::format("     largest partition {}: {}\n", *largest,
                            records_and_bytes(*sizes[*largest]));
    }
    return text;
}

Table sizes_table(const RingView& ring, const PartitionSizes& sizes, bool plain_numbers) {
    Table table({{"PARTITION", true}, {"RECORDS", true}, {"BYTES", true}, {"OWNERS"}});
    for (std::size_t partition = 0; partition < sizes.size(); ++partition) {
        std::string records = "-";
        std::string bytes = "-";
        if (const std::optional<PartitionSize>& size = sizes[partition]) {
            records = std::to_string(records_in(*size));
            bytes = plain_numbers ? std::to_string(bytes_in(*size)) : bytes_text(bytes_in(*size));
        }
        std::vector<std::string> owners;
        for (const unsigned owner : ring.owners[partition]) {
            owners.push_back(printable(ring.nodes[owner].name));
        }
        table.add(
            {std::to_string(partition), records, bytes, fmt::format("{}", fmt::join(owners, ","))});
    }
    return table;
}

nlohmann::ordered_json size_json(const std::optional<PartitionSize>& size) {
    if (!size) {
        return {{"records", nullptr}, {"bytes", nullptr}};
    }
    return {{"records", records_in(*size)}, {"bytes", bytes_in(*size)}};
}

}  // namespace dynamo::cli
