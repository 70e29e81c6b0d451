#include "daemon/storage/storage.h"

#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "libdynamo/base/numbers.h"

namespace dynamo {

Result<void> check_row(BytesView key, BytesView value) {
    if (key.size() > max_row_key_bytes)
        return fail(Code::too_large, "a row's key of " + std::to_string(key.size()) +
                                         " bytes is over the storage's limit of " +
                                         std::to_string(max_row_key_bytes));
    if (value.size() > max_row_value_bytes)
        return fail(Code::too_large, "a row's value of " + std::to_string(value.size()) +
                                         " bytes is over the storage's limit of " +
                                         std::to_string(max_row_value_bytes));
    return {};
}

Bytes salvaged_key(Table table) {
    Bytes key(salvaged_prefix);
    append_big_endian(key, table.partition, sizeof table.partition);
    return key + static_cast<char>(table.kind);
}

std::optional<Table> salvaged_table(BytesView key) {
    if (!key.starts_with(salvaged_prefix) || key.size() != salvaged_prefix.size() + 3)
        return std::nullopt;
    return Table{static_cast<Table::Kind>(key.back()),
                 static_cast<std::uint16_t>(big_endian(key.substr(salvaged_prefix.size(), 2)))};
}

Result<void> Storage::scan_reverse(Table table, BytesView first, BytesView end,
                                   const Visit& visit) {
    if (end <= first) return {};
    std::vector<std::pair<Bytes, Bytes>> rows;
    auto scanned = scan(table, first, end, [&](BytesView key, BytesView value) {
        rows.emplace_back(key, value);
        return true;
    });
    for (const auto& [key, value] : std::views::reverse(rows))
        if (!scanned || !visit(key, value)) break;
    return scanned;
}

const std::map<Table, Salvage>& Storage::salvaged() const {
    static const std::map<Table, Salvage> none;
    return none;
}

}  // namespace dynamo
