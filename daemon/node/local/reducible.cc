#include "daemon/node/local/reducible.h"

#include <vector>

#include "daemon/node/local/partition_key.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {
namespace {

std::optional<Reducible::Entry> entry_from(BytesView value) {
    if (value.size() != 8 && value.size() != 16) return std::nullopt;
    return Reducible::Entry{number_at(value, 0), value.size() == 8
                                                     ? WallMs{0}
                                                     : static_cast<WallMs>(number_at(value, 8))};
}

}  // namespace

Result<void> Reducible::note(std::uint16_t partition, BytesView row, const Entry& entry) {
    Bytes value;
    append_number(value, entry.since);
    if (entry.due != 0) append_number(value, static_cast<std::uint64_t>(entry.due));
    return storage_.put(Table::reducible(), partition_key(partition).append(row), value);
}

Result<void> Reducible::forget(std::uint16_t partition, BytesView row) {
    return storage_.erase(Table::reducible(), partition_key(partition).append(row));
}

Result<std::optional<Reducible::Entry>> Reducible::find(std::uint16_t partition,
                                                        BytesView row) const {
    const auto stored = storage_.get(Table::reducible(), partition_key(partition).append(row));
    if (!stored) return std::unexpected(stored.error());
    return stored->has_value() ? entry_from(**stored) : std::nullopt;
}

Result<void> Reducible::scan(std::uint16_t partition, BytesView first, BytesView end,
                             const Visit& visit) const {
    const Bytes prefix = partition_key(partition);
    const Bytes high = end.empty() ? prefix_end(prefix) : prefix + Bytes(end);
    return storage_.scan(Table::reducible(), prefix + Bytes(first), high,
                         [&](BytesView key, BytesView value) {
                             const auto entry = entry_from(value);
                             return !entry || visit(key.substr(partition_bytes), *entry);
                         });
}

Result<void> Reducible::drop(std::uint16_t partition, const std::set<BytesView>& kept) {
    std::vector<Bytes> keys;
    const Bytes prefix = partition_key(partition);
    const auto scanned = storage_.scan(Table::reducible(), prefix, prefix_end(prefix),
                                       [&](BytesView key, BytesView) {
                                           if (!kept.contains(key.substr(prefix.size())))
                                               keys.emplace_back(key);
                                           return true;
                                       });
    if (!scanned) return scanned;
    for (const Bytes& key : keys)
        if (auto erased = storage_.erase(Table::reducible(), key); !erased) return erased;
    return {};
}

Result<std::optional<std::uint16_t>> Reducible::next(std::uint32_t from) const {
    std::optional<std::uint16_t> found;
    if (from > UINT16_MAX) return found;
    const auto scanned =
        storage_.scan(Table::reducible(), partition_key(from), {}, [&](BytesView key, BytesView) {
            if (key.size() > partition_bytes) found = partition_in(key);
            return !found;
        });
    if (!scanned) return std::unexpected(scanned.error());
    return found;
}

}  // namespace dynamo
