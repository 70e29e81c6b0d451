#include "daemon/node/local/notes.h"

#include "daemon/node/local/partition_key.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {

Bytes partition_note(BytesView prefix, std::uint16_t partition) {
    return Bytes(prefix) + partition_key(partition);
}

Result<std::vector<Bytes>> notes_with(Storage& storage, BytesView prefix) {
    std::vector<Bytes> keys;
    const auto scanned =
        storage.scan(Table::notes(), prefix, prefix_end(prefix), [&](BytesView key, BytesView) {
            keys.emplace_back(key);
            return true;
        });
    if (!scanned) return std::unexpected(scanned.error());
    return keys;
}

Result<void> erase_notes(Storage& storage, BytesView prefix) {
    const auto keys = notes_with(storage, prefix);
    if (!keys) return std::unexpected(keys.error());
    for (const Bytes& key : *keys)
        if (auto erased = storage.erase(Table::notes(), key); !erased) return erased;
    return {};
}

}  // namespace dynamo
