// What this engine adds to RocksDB's use of its files.
//
//     the log         A write or sync that fails ends the process (daemon/fs/durable.h). Debian
//                     builds the library with assertions, and the next write would fail one.
//     a table file    fails before it has taken the room of the log. Compactions then fail at once
//                     for a while, so that the disk is not filled every second. Its metadata is
//                     verified before the library reads it.
//     the manifest    is copied whenever a new one takes effect.
//
// Threads: thread-safe
#pragma once

#include <rocksdb/env.h>

namespace dynamo::rocks {

[[nodiscard]] rocksdb::Env* guarded_environment();

}  // namespace dynamo::rocks
