// What the local store does after the storage engine has salvaged a table.
#include "daemon/node/local/local_store.h"

namespace dynamo {

Result<void> LocalStore::review(std::uint16_t partition) {
    forget_seen();
    std::vector<RecordLocation> damaged;
    std::vector<std::pair<RecordLocation, Changing>> reducibles;
    const auto scanned = scan_objects(partition, {}, [&](BytesView row, BytesView bytes) {
        auto record = decode_record(row, bytes);
        if (!record || record->partial) {
            damaged.push_back({partition, {}, Bytes(row)});
        } else if (dynamo::reducible(record->object) || first_end(record->object) != 0) {
            for (Sibling& sibling : record->object.siblings) Bytes().swap(sibling.value);
            reducibles.emplace_back(RecordLocation{partition, {}, Bytes(row)},
                                    Changing{.record = std::move(*record)});
        }
        return true;
    });
    if (!scanned) return scanned;
    for (const RecordLocation& slot : damaged) note_damage(slot);
    runtime_.counters.add("storage.damaged_records", damaged.size());
    if (auto dropped = trees_.drop(partition); !dropped) return dropped;
    if (auto dropped = reducible_.drop(partition); !dropped) return dropped;
    for (const auto& [slot, changing] : reducibles)
        if (auto noted = note_reducible(slot, changing); !noted) return noted;
    return {};
}

}  // namespace dynamo
