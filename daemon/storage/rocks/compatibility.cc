#include "daemon/storage/rocks/compatibility.h"

#include <rocksdb/sst_file_reader.h>

#include "daemon/storage/rocks/files/manifest.h"
#include "daemon/storage/rocks/files/sorted_table.h"

namespace dynamo::rocks {

/// From 8.1 on, compactions use an iterator that loses errors too, and no watch reaches that one.
Result<void> check_library() {
    if (library_version < std::pair{8, 1} || iterators_report_errors) return {};
    return fail(Code::refused, "a compaction of RocksDB " + rocksdb::GetRocksVersionAsString() +
                                   " may lose rows after a read error; build dynamod with "
                                   "RocksDB 7.8, or with 8.7 or later");
}

Result<void> check_table_formats(const rocksdb::Options& settings,
                                 const std::filesystem::path& directory) {
    for (const std::uint64_t number : StoreDirectory(directory).numbers(table_suffix)) {
        StoreDirectory files(directory);
        // The library reports read errors and damage when it needs the file.
        if (SortedTable(files, number).has_written_format() || files.error()) continue;
        const std::string path = directory / numbered(number, table_suffix);
        const rocksdb::Status status = rocksdb::SstFileReader(settings).Open(path);
        if (status.ok() || status.IsIOError() || !Manifest::has_checksum_of(files, number))
            continue;
        return fail(Code::refused,
                    path + " is intact, but RocksDB " + rocksdb::GetRocksVersionAsString() +
                        " does not read its format (" + status.ToString() +
                        "); no file was changed: start a dynamod with the RocksDB that wrote it, "
                        "or a later one");
    }
    return {};
}

}  // namespace dynamo::rocks
