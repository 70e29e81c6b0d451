// Reads the tables' files from the disk, a little at a time, and compares each with the checksum
// that the manifest has of it. That covers indexes and filters too.
//
// Threads: one owner at a time
#pragma once

#include <rocksdb/file_checksum.h>

#include <map>
#include <memory>

#include "daemon/storage/rocks/database.h"

namespace dynamo::rocks {

class Scrub {
  public:
    /// As Storage::scrub(); error_of() tells whether the status is damage.
    [[nodiscard]] rocksdb::Status step(rocksdb::DB& database, BytesView first, Scrubbed& read);

  private:
    struct Reading {
        std::uint64_t number = 0;
        std::filesystem::path file;
        std::uint64_t bytes = 0;
        std::string expected;
        std::unique_ptr<rocksdb::FileChecksumGenerator> checksum;
        std::uint64_t offset = 0;
    };
    /// Returns the newest file up to that number; none if there is none.
    [[nodiscard]] static std::optional<Reading> find(rocksdb::DB& database, std::uint64_t number);

    /// Files that are read in part, by where they go on. An operator may scrub beside the daemon.
    std::map<Bytes, Reading, std::less<>> readings_;
};

}  // namespace dynamo::rocks
