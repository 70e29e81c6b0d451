// What this engine adds to RocksDB's use of its files. file_readers.h has the reads.
//
//     the log         A write or sync that fails ends the process (daemon/fs/durable.h). Debian
//                     builds the library with assertions, and the next write would fail one.
//     a table file    fails before it has taken the room of the log. Compactions then fail at once
//                     for a while, so that the disk is not filled every second.
//     the manifest    is copied whenever a new one takes effect. If writing it or CURRENT fails,
//                     no file is deleted until the next one has taken effect.
//
// Threads: thread-safe
#pragma once

#include <rocksdb/env.h>

#include "daemon/storage/rocks/file_readers.h"

namespace dynamo::rocks {

/// It serves one store, and must outlive its database.
[[nodiscard]] std::unique_ptr<rocksdb::Env> guarded_environment(OnBadBlock on_bad_block = {});

}  // namespace dynamo::rocks
