// The records of RocksDB's log and manifest. Each is cut into fragments at every 32 KiB:
//
//     u32 checksum, u16 length, u8 place in the record, bytes
//
// Threads: thread-safe
#pragma once

#include <vector>

#include "daemon/storage/rocks/files/keys.h"

namespace dynamo::rocks {

struct Record {
    Bytes bytes;
    /// It has one checksum, and no damage comes before it. Any other record may be put together
    /// from misplaced blocks, or be a part of a value, so what it has unknown is damage.
    bool is_certain = false;
};

struct Records {
    std::vector<Record> intact;  ///< also those right behind damage
    bool has_damage = false;
    bool has_unknown_kind = false;  ///< of fragment, with its checksum; nothing behind it is read
};

[[nodiscard]] Records decode_records(BytesView file);
void append_record(Bytes& file, BytesView record);

/// Returns the updates of a record of the log, which is one commit; no updates if it makes no
/// sense, and none if an update is of an unknown kind.
[[nodiscard]] std::optional<std::vector<Update>> decode_commit(BytesView record);
/// Also of a record without updates, with which a log begins after a recovery.
[[nodiscard]] std::uint64_t first_sequence(BytesView record);

}  // namespace dynamo::rocks
