#include "daemon/node/downgrade/downgrade.h"

#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/local/record.h"
#include "daemon/node/local/row_rules.h"

namespace dynamo {
namespace {

constexpr std::size_t max_downgrade_batch_bytes = 4U << 20;

Result<std::uint64_t> remove_calls_in(Storage& storage, Table table) {
    std::uint64_t count = 0;
    for (std::optional<Bytes> next = Bytes{}; next;) {
        std::vector<std::pair<Bytes, Bytes>> batch;
        std::size_t bytes = 0;
        const Bytes first = *std::exchange(next, std::nullopt);
        auto done = storage.scan(table, first, {}, [&](BytesView key, BytesView value) {
            if (bytes >= max_downgrade_batch_bytes) {
                next = Bytes(key);
                return false;
            }
            // A damaged record is damaged for any release.
            const BytesView row = record_row(table, key);
            const auto record = decode_record(row, value);
            if (!record || calls_bytes(value).empty()) return true;
            bytes += key.size() + value.size();
            batch.emplace_back(key, encode_record(row, *record, known_object_bytes(value)));
            return true;
        });
        for (const auto& [key, value] : batch)
            if (done) done = storage.put(table, key, value);
        if (done) done = storage.commit(Durability::os);
        if (!done) return std::unexpected(done.error());
        count += batch.size();
    }
    return count;
}

}  // namespace

Result<std::uint64_t> remove_calls(Storage& storage, std::uint16_t partitions) {
    std::vector<Table> tables = {Table::hints()};
    for (std::uint16_t partition = 0; partition < partitions; ++partition)
        tables.push_back(Table::objects(partition));
    std::uint64_t count = 0;
    for (const Table table : tables) {
        const auto removed = remove_calls_in(storage, table);
        if (!removed) return removed;
        count += *removed;
    }
    if (const auto synced = storage.commit(Durability::sync); !synced)
        return std::unexpected(synced.error());
    return count;
}

}  // namespace dynamo
