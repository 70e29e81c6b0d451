// The records of RocksDB's log and manifest. Each is cut into fragments at every 32 KiB:
//
//     u32 checksum, u16 length, u8 place in the record, bytes
//
// Threads: thread-safe
#pragma once

#include <vector>

#include "daemon/storage/rocks/files/keys.h"

namespace dynamo::rocks {

struct Records {
    std::vector<Bytes> intact;  ///< also those right behind damage
    bool has_damage = false;
};

[[nodiscard]] Records decode_records(BytesView file);
void append_record(Bytes& file, BytesView record);

/// Returns the updates of a record of the log, which is one commit; none if it makes no sense.
[[nodiscard]] std::vector<Update> decode_commit(BytesView record);
/// Also of a record without updates, with which a log begins after a recovery.
[[nodiscard]] std::uint64_t first_sequence(BytesView record);

}  // namespace dynamo::rocks
