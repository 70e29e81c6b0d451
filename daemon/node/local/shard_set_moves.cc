// Moves rows between shards when their number changes.
#include <utility>

#include "daemon/node/index/key_index.h"
#include "daemon/node/local/lost_registers.h"
#include "daemon/node/local/partition_key.h"
#include "daemon/node/local/shard_set.h"
#include "daemon/node/runtime/runtime.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

/// What one commit moves, besides its last row.
constexpr std::size_t batch_bytes = 4u << 20;

/// Returns the partition that a row is about; none if it is about the node.
std::optional<std::uint16_t> partition_of_row(Table table, BytesView key,
                                              std::uint16_t partitions) {
    if (table.kind == Table::Kind::objects) return table.partition;
    if (table.kind == Table::Kind::notes) return partition_of_note(key);
    if (table.kind != Table::Kind::hints)
        return key.size() < partition_bytes ? std::nullopt : std::optional(partition_in(key));
    if (key.size() < owner_bytes + sizeof(std::uint64_t)) return std::nullopt;
    return partition_of(Position{.high = big_endian_at(key, owner_bytes)}, partitions);
}

bool is_shard_note(Table table, BytesView key) {
    return table == Table::notes() && key.starts_with(shard_note_prefix);
}

std::vector<Table> all_tables(std::uint16_t partitions) {
    std::vector<Table> tables;
    for (std::uint32_t partition = 0; partition < partitions; ++partition)
        tables.push_back(Table::objects(static_cast<std::uint16_t>(partition)));
    tables.insert(tables.end(),
                  {Table::hints(), Table::reducible(), Table::trees(), Table::notes()});
    return tables;
}

/// The engine ends a scan in which it has salvaged the table. What is left has to move all the
/// same; the note of the salvage moves too. Rows may be visited twice.
Result<void> scan_salvaged(Storage& storage, Table table, BytesView first,
                           const Storage::Visit& visit) {
    auto scanned = storage.scan(table, first, {}, visit);
    return scanned || !storage.is_incomplete(table) ? scanned
                                                    : storage.scan(table, first, {}, visit);
}

struct Moved {
    unsigned to = 0;
    Bytes key;
    Bytes value;
};

}  // namespace

unsigned home_of(Table table, BytesView key, std::uint16_t partitions, unsigned shards) {
    if (is_shard_note(table, key)) return static_cast<unsigned char>(key.back());
    const auto partition = partition_of_row(table, key, partitions);
    return partition ? shard_of(*partition, partitions, shards) : 0;
}

Result<bool> ShardSet::holds_rows(unsigned shard, std::uint16_t partitions) const {
    bool found = false;
    for (const Table table : all_tables(partitions)) {
        const auto scanned =
            scan_salvaged(*shards_[shard], table, {}, [&](BytesView key, BytesView) {
                // A salvage leaves a note even in a store that holds nothing.
                found =
                    !is_shard_note(table, key) && !(table == Table::notes() && salvaged_table(key));
                return !found;
            });
        if (!scanned) return std::unexpected(scanned.error());
        if (found) return true;
    }
    return false;
}

/// The trees go with them: to drop a table is quick, and to erase its rows is not.
Result<void> ShardSet::drop_indexes() {
    for (Storage* shard : shards_) {
        const auto found = shard->get(Table::trees(), index_row);
        if (found && !*found) continue;
        auto dropped = shard->drop(Table::trees());
        if (dropped) dropped = shard->commit(Durability::sync);
        if (!dropped) return undone(std::move(dropped.error()));
    }
    return {};
}

Result<void> ShardSet::divide_into(unsigned count, std::uint16_t partitions) {
    if (auto dropped = drop_indexes(); !dropped) return dropped;
    for (Storage* shard : shards_)
        if (auto locked = shard->lock_out_older_releases(format_with_shards); !locked)
            return locked;
    if (auto begun = seal(static_cast<unsigned>(shards_.size()), true); !begun) return begun;
    for (const Table table : all_tables(partitions))
        for (unsigned from = 0; from < shards_.size(); ++from)
            if (auto moved = move_table(from, table, count, partitions); !moved)
                return undone(std::move(moved.error()));
    // That note has moved to the first shard, but the lost hints may be of any partition.
    for (unsigned shard = 1; shard < count && shards_.front()->is_incomplete(Table::hints());
         ++shard)
        if (auto noted = shards_[shard]->put(Table::notes(), salvaged_key(Table::hints()),
                                             Bytes(1, static_cast<char>(Salvage::incomplete)));
            !noted)
            return undone(std::move(noted.error()));
    return seal(count, false);
}

/// A table of objects moves as a whole, and is dropped at the end: that gives its space back.
Result<void> ShardSet::move_table(unsigned from, Table table, unsigned count,
                                  std::uint16_t partitions) {
    const bool is_whole = table.kind == Table::Kind::objects;
    if (is_whole && home_of(table, {}, partitions, count) == from) return {};
    Storage& source = *shards_[from];
    bool has_moved = false;
    for (std::optional<Bytes> next = Bytes{}; next;) {
        std::vector<Moved> batch;
        std::size_t bytes = 0;
        const Bytes first = *std::exchange(next, std::nullopt);
        auto done = scan_salvaged(source, table, first, [&](BytesView key, BytesView value) {
            if (bytes >= batch_bytes) {
                next = Bytes(key);
                return false;
            }
            const unsigned to = home_of(table, key, partitions, count);
            if (to == from || is_shard_note(table, key)) return true;
            bytes += sizeof(Moved) + key.size() + value.size();
            batch.push_back({to, Bytes(key), Bytes(value)});
            return true;
        });
        for (const Moved& row : batch)
            if (done) done = shards_[row.to]->put(table, row.key, row.value);
        if (done) done = commit_each(Durability::sync);
        for (const Moved& row : batch)
            if (done && !is_whole) done = source.erase(table, row.key);
        has_moved = has_moved || !batch.empty();
        if (done && !next && is_whole && has_moved) done = source.drop(table);
        if (done) done = source.commit(Durability::sync);
        if (!done) return done;
    }
    return {};
}

}  // namespace dynamo
