#include "daemon/node/local/row_rules.h"

#include "daemon/node/local/notes.h"
#include "daemon/node/local/record.h"
#include "daemon/node/local/shard_set.h"
#include "daemon/node/runtime/fence.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/ring/ring.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

bool holds_records(Table table) {
    return table.kind == Table::Kind::objects || table == Table::hints();
}

bool holds_fence(BytesView note) {
    return note == fence_row || note.starts_with(shard_fence_prefix);
}

}  // namespace

BytesView record_row(Table table, BytesView key) {
    return table == Table::hints() ? key.substr(std::min(key.size(), NodeId().octets.size())) : key;
}

bool NodeRowRules::may_hold(Table table, BytesView key) const {
    if (table.kind != Table::Kind::objects || partitions_ == 0) return true;
    // An inner page has only as much of a key as tells it from the one before.
    Bytes position(key.substr(0, position_bytes));
    position.resize(position_bytes);
    return partition_of(Position{.high = big_endian_at(position, 0)}, partitions_) ==
           table.partition;
}

RowRules::Verdict NodeRowRules::check(Table table, BytesView key, BytesView value) const {
    if (holds_records(table)) {
        const BytesView row = record_row(table, key);
        if (row.size() <= position_bytes || !may_hold(table, key)) return Verdict::foreign;
        if (object_bytes(row, value)) return Verdict::intact;
        // The position is a digest of the key.
        return position_of(row.substr(position_bytes)).high == big_endian_at(row, 0)
                   ? Verdict::key_only
                   : Verdict::foreign;
    }
    if (table != Table::notes() || !key.starts_with(register_prefix)) return Verdict::unchecked;
    if (value.size() < sizeof(std::uint64_t)) return Verdict::foreign;
    const BytesView body = value.substr(0, value.size() - sizeof(std::uint64_t));
    return number_at(value, body.size()) == checksum(body, checksum(key)) ? Verdict::intact
                                                                          : Verdict::foreign;
}

Bytes NodeRowRules::merge(Table table, BytesView key, BytesView earlier, BytesView later) const {
    if (holds_records(table)) {
        const BytesView row = record_row(table, key);
        auto one = decode_record(row, earlier);
        const auto other = decode_record(row, later);
        if (!one || !other) return Bytes(other ? later : earlier);
        dynamo::merge(one->object, other->object);
        // Records without calls stay readable for older releases.
        const bool has_calls = !calls_bytes(earlier).empty() || !calls_bytes(later).empty();
        return encode_record(row, {.object = {}, .partial = one->partial && other->partial},
                             wire::encode(one->object),
                             has_calls ? wire::encode_calls(one->object) : Bytes{});
    }
    // If the fence has risen further in the lost changes, they may have had a delete and the
    // removal of its tombstone. The node then has to take itself for a backup that was restored.
    constexpr std::uint64_t max_rise = 2;
    const bool is_fence = table == Table::notes() && holds_fence(key) &&
                          earlier.size() == sizeof(std::uint64_t) && later.size() == earlier.size();
    return Bytes(is_fence && number_at(later, 0) > number_at(earlier, 0) + max_rise ? earlier
                                                                                    : later);
}

/// At fence 0 the node takes itself for a restored backup, unless tombstone GC has never run.
Bytes NodeRowRules::outdated(BytesView note, BytesView value) const {
    return holds_fence(note) ? Bytes(value.size(), '\0') : Bytes(value);
}

std::span<const BytesView> NodeRowRules::bulk_notes() const { return bulk_notes_; }

}  // namespace dynamo
