// Estimates how much of each table file was replaced or erased since it was written.
//
// RocksDB counts only its own tombstones. But here a delete or an expiry puts a small record in the
// place of a large one, which the library takes for any other write. So rows are sampled from each
// file, evenly by bytes, and looked up. Nothing has to be stored, and writes cost nothing more.
//
// Shape:   at most 32 keys for each file
// Threads: one owner at a time
// Errors:  none: what cannot be read counts as live
#pragma once

#include <chrono>
#include <map>
#include <span>
#include <vector>

#include "daemon/storage/rocks/database.h"

namespace dynamo::rocks {

using LiveFile = rocksdb::LiveFileMetaData;

class DeadSpace {
  public:
    explicit DeadSpace(rocksdb::DB& database) : database_(database) {}

    /// Rows have changed: every file is to be looked at again.
    void begin_pass();
    /// Looks at the files that are new or due. Returns false if the time was too short for all.
    [[nodiscard]] bool look(std::span<const LiveFile> files, std::chrono::milliseconds max_time);

    [[nodiscard]] std::uint64_t dead_bytes(const LiveFile& file) const;
    /// Counts the file as live again, until further rows die.
    void reset(const LiveFile& file);
    /// Returns about the most that a change of one row can free.
    [[nodiscard]] std::uint64_t max_row_bytes() const { return max_row_bytes_; }

  private:
    struct Sample {
        Bytes key;
        std::uint64_t value_checksum = 0;
    };
    struct Estimate {
        std::vector<Sample> live;
        std::uint64_t bytes_per_sample = 0;
        std::uint64_t dead_bytes = 0;
        bool is_due = true;
    };
    [[nodiscard]] Estimate take_samples(const LiveFile& file);
    [[nodiscard]] bool is_dead(const Sample& sample) const;

    rocksdb::DB& database_;
    std::map<std::uint64_t, Estimate> estimates_;  ///< by the number of the file
    std::uint64_t max_row_bytes_ = 0;
};

}  // namespace dynamo::rocks
