// The files through which RocksDB reads.
//
// A read that fails is repeated (daemon/fs/bad_blocks.h). A bad block gives an I/O error that
// error_of() takes for damage. The library would take zeros, or a status of corruption, for the end
// of its log, and delete the rest. The metadata of a table file is verified before it is opened.
//
// Threads: thread-safe
#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <memory>

namespace dynamo::rocks {

/// Is told of each bad block, because the library ignores some errors, such as those of filters.
using OnBadBlock = std::function<void(const rocksdb::Status& status)>;

/// Verifies the metadata of a table file that is open, and replaces `file` by one that checks its
/// reads. `on_bad_block` must outlive it.
[[nodiscard]] rocksdb::IOStatus guard_table(const std::string& path, const OnBadBlock& on_bad_block,
                                            std::unique_ptr<rocksdb::FSRandomAccessFile>& file);

/// Opens a log, a manifest or one of the small files.
[[nodiscard]] rocksdb::IOStatus open_sequential(const std::string& path,
                                                std::unique_ptr<rocksdb::FSSequentialFile>& file);

}  // namespace dynamo::rocks
