#include "daemon/node/local/lost_registers.h"

#include <utility>
#include <vector>

#include "daemon/node/local/notes.h"
#include "daemon/node/local/partition_key.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::string_view lost_prefix = "register-lost/";
constexpr std::string_view used_prefix = "register-used/";

}  // namespace

Bytes register_key(std::uint16_t partition, BytesView row) {
    return partition_note(register_prefix, partition).append(row);
}

std::optional<std::uint16_t> partition_of_note(BytesView key) {
    for (const BytesView prefix :
         {register_prefix, lost_prefix, used_prefix, salvaged_prefix, lost_key_prefix})
        if (key.starts_with(prefix) && key.size() >= prefix.size() + partition_bytes)
            return partition_in(key.substr(prefix.size()));
    return std::nullopt;
}

Result<void> drop_registers(Storage& storage, std::uint16_t partition) {
    return erase_notes(storage, register_key(partition));
}

Result<void> note_registers_used(Storage& storage, std::uint16_t partition) {
    const Bytes key = partition_note(used_prefix, partition);
    if (const auto noted = storage.get(Table::notes(), key); noted && *noted) return {};
    return storage.put(Table::notes(), key, "1");
}

Result<void> LostRegisters::read(Storage& storage) {
    const auto keys = notes_with(storage, lost_prefix);
    is_known_ = keys.has_value();
    if (!keys) return std::unexpected(keys.error());
    const auto before = std::exchange(noted_, {});
    for (const BytesView key : *keys) {
        const auto partition =
            static_cast<std::uint16_t>(big_endian(key.substr(lost_prefix.size())));
        if (!unnoted_.contains(partition)) noted_.insert(partition);
    }
    // A failed commit has taken back the note, not the loss.
    for (const std::uint16_t partition : before) add(partition);
    return {};
}

void LostRegisters::add(std::uint16_t partition) {
    if (!noted_.contains(partition) && unnoted_.insert(partition).second) ++losses_;
}

void LostRegisters::add_unknown(std::uint16_t partition) {
    add(partition);
    unknown_.insert(partition);
}

Result<bool> LostRegisters::was_used(Storage& storage, std::uint16_t partition) const {
    if (unknown_.contains(partition)) return true;
    const auto noted = storage.get(Table::notes(), partition_note(used_prefix, partition));
    if (!noted) return std::unexpected(noted.error());
    return noted->has_value();
}

Result<void> LostRegisters::note(Storage& storage) {
    for (const std::uint16_t partition : unknown_)
        if (auto noted = note_registers_used(storage, partition); !noted) return noted;
    for (const std::uint16_t partition : unnoted_)
        if (auto put = storage.put(Table::notes(), partition_note(lost_prefix, partition), "1");
            !put)
            return put;
    // What is left here may have been removed by the others since.
    while (!unnoted_.empty()) {
        if (auto dropped = drop_registers(storage, *unnoted_.begin()); !dropped) return dropped;
        noted_.insert(unnoted_.extract(unnoted_.begin()));
    }
    return {};
}

Result<void> LostRegisters::remove(Storage& storage, std::uint16_t partition) {
    auto erased = storage.erase(Table::notes(), partition_note(lost_prefix, partition));
    if (!erased) return erased;
    noted_.erase(partition);
    unknown_.erase(partition);
    return {};
}

}  // namespace dynamo
