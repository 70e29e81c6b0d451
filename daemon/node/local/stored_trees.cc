#include "daemon/node/local/stored_trees.h"

#include <algorithm>

#include "daemon/node/local/partition_key.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {
namespace {

/// Version of the rows and of tree_sum().
constexpr std::uint64_t tree_format = 1;
constexpr std::size_t header_bytes = 3uz * 8;  // version, depth, checksum
/// Records, bytes, sums and checksum. Parts of releases before 0.17 have no bytes. By their size,
/// each release takes the other's parts for missing, and still erases them when a record changes.
constexpr std::size_t part_bytes = (2 + 2 * part_leaves + 1) * 8;
constexpr std::size_t number_bytes = 4;

Bytes part_row(std::uint16_t partition, std::uint32_t number) {
    Bytes row = partition_key(partition);
    append_big_endian(row, number, number_bytes);
    return row;
}

std::uint32_t number_of(BytesView row) {
    return static_cast<std::uint32_t>(big_endian(row.substr(partition_bytes)));
}

/// The checksum includes the row: a part under another part's row counts as damaged.
void seal(BytesView row, Bytes& value) { append_number(value, checksum(value, checksum(row))); }

bool is_sealed(BytesView row, BytesView value, std::size_t bytes) {
    return value.size() == bytes &&
           number_at(value, bytes - 8) == checksum(value.substr(0, bytes - 8), checksum(row));
}

std::optional<StoredTrees::Part> part_in(BytesView row, BytesView value) {
    if (!is_sealed(row, value, part_bytes)) return std::nullopt;
    StoredTrees::Part part{number_at(value, 0), number_at(value, 8), {}};
    for (std::size_t i = 0; i < part_leaves; ++i)
        part.leaves[i] = {number_at(value, 16 + 16 * i), number_at(value, 24 + 16 * i)};
    return part;
}

}  // namespace

std::optional<StoredTrees::Known>& StoredTrees::place_of(std::uint16_t partition) {
    if (partition >= known_.size()) known_.resize(std::size_t{partition} + 1);
    return known_[partition];
}

Result<StoredTrees::Known*> StoredTrees::known(std::uint16_t partition) {
    if (partition < known_.size() && known_[partition]) return &*known_[partition];
    const Bytes row = partition_key(partition);
    const auto stored = storage_.get(Table::trees(), row);
    if (!stored) return std::unexpected(stored.error());
    Known found;
    if (stored->has_value() && is_sealed(row, **stored, header_bytes) &&
        number_at(**stored, 0) == tree_format) {
        const std::uint64_t depth = number_at(**stored, 8);
        if (depth >= part_levels && depth <= max_tree_depth) {
            found.depth = static_cast<unsigned>(depth);
            found.places.assign(std::size_t{1} << (depth - part_levels), Place::unknown);
        }
    }
    return &place_of(partition).emplace(std::move(found));
}

Result<void> StoredTrees::changes(std::uint16_t partition, unsigned partition_bits, BytesView row) {
    const auto known = this->known(partition);
    if (!known) return std::unexpected(known.error());
    if (!(*known)->depth) return {};
    const std::uint32_t part = node_over(partition_bits, *(*known)->depth - part_levels, row);
    Place& place = (*known)->places[part];
    if (place == Place::missing) return {};
    if (auto erased = storage_.erase(Table::trees(), part_row(partition, part)); !erased)
        return erased;
    place = Place::missing;
    return {};
}

void StoredTrees::doubt(std::uint16_t partition, unsigned partition_bits, BytesView row) {
    const auto known = this->known(partition);
    if (!known || !(*known)->depth) return;
    Place& place = (*known)->places[node_over(partition_bits, *(*known)->depth - part_levels, row)];
    if (place != Place::missing) place = Place::doubtful;
}

void StoredTrees::doubt_all(std::uint16_t partition) {
    const auto known = this->known(partition);
    if (!known) return;
    for (Place& place : (*known)->places)
        if (place != Place::missing) place = Place::doubtful;
}

Result<std::optional<unsigned>> StoredTrees::depth(std::uint16_t partition) {
    const auto known = this->known(partition);
    if (!known) return std::unexpected(known.error());
    return (*known)->depth;
}

bool StoredTrees::is_stored(std::uint16_t partition, std::uint32_t part) const {
    if (partition >= known_.size() || !known_[partition]) return false;
    const std::vector<Place>& places = known_[partition]->places;
    return part < places.size() && places[part] == Place::stored;
}

Result<void> StoredTrees::scan(std::uint16_t partition, std::uint32_t first, const Visit& visit) {
    const auto known = this->known(partition);
    if (!known) return std::unexpected(known.error());
    std::vector<Place>& places = (*known)->places;
    const Bytes prefix = partition_key(partition);
    return storage_.scan(Table::trees(), part_row(partition, first), prefix_end(prefix),
                         [&](BytesView row, BytesView value) {
                             if (row.size() != partition_bytes + number_bytes) return false;
                             const std::uint32_t number = number_of(row);
                             if (number >= places.size()) return false;
                             const auto part = part_in(row, value);
                             if (!part || places[number] == Place::doubtful) return true;
                             places[number] = Place::stored;
                             return visit(number, *part);
                         });
}

Result<void> StoredTrees::store(std::uint16_t partition, std::uint32_t number, const Part& part) {
    const auto known = this->known(partition);
    if (!known) return std::unexpected(known.error());
    DYN_CHECK(number < (*known)->places.size());
    const Bytes row = part_row(partition, number);
    Bytes value;
    value.reserve(part_bytes);
    append_number(value, part.records);
    append_number(value, part.bytes);
    for (const TreeSum& sum : part.leaves) {
        append_number(value, sum.high);
        append_number(value, sum.low);
    }
    seal(row, value);
    if (auto put = storage_.put(Table::trees(), row, value); !put) return put;
    (*known)->places[number] = Place::stored;
    return {};
}

Result<void> StoredTrees::drop(std::uint16_t partition) {
    place_of(partition).reset();
    std::vector<Bytes> rows;
    const Bytes row = partition_key(partition);
    const auto scanned =
        storage_.scan(Table::trees(), row, prefix_end(row), [&](BytesView stored, BytesView) {
            rows.emplace_back(stored);
            return true;
        });
    if (!scanned) return scanned;
    for (const Bytes& stored : rows)
        if (auto erased = storage_.erase(Table::trees(), stored); !erased) return erased;
    return {};
}

Result<void> StoredTrees::begin(std::uint16_t partition, unsigned depth) {
    DYN_CHECK(depth >= part_levels && depth <= max_tree_depth);
    if (auto dropped = drop(partition); !dropped) return dropped;
    const Bytes row = partition_key(partition);
    Bytes value;
    append_number(value, tree_format);
    append_number(value, depth);
    seal(row, value);
    if (auto put = storage_.put(Table::trees(), row, value); !put) return put;
    const std::size_t parts = std::size_t{1} << (depth - part_levels);
    place_of(partition) = Known{depth, std::vector<Place>(parts, Place::missing)};
    return {};
}

Result<void> StoredTrees::drop_all() {
    known_.clear();
    return storage_.drop(Table::trees());
}

}  // namespace dynamo
