// Has the system read a table's file while a long scan begins.
//
// Random inserts leave the pages of a table in no order. A scan of a file that the system has not
// cached waits for the disk at each page, and requests wait with it. In the order of the file, the
// same pages come many times faster, and in the background.
//
// A long scan comes in slices. Each row earns a page, so a short scan costs no more than gets.
//
// Threads: one owner at a time
// Errors:  none: the scan meets them itself
#pragma once

#include <db_cxx.h>

#include <chrono>
#include <cstdint>
#include <map>

namespace dynamo {

class ScanPrefetch {
  public:
    static constexpr std::size_t rows_per_step = 16;

    /// A scan has passed `rows_per_step` more rows of the partition.
    void step(std::uint16_t partition, Db& table);

  private:
    struct Progress {
        std::chrono::steady_clock::time_point expires;
        off_t next = 0;
        off_t end = 0;
    };
    std::map<std::uint16_t, Progress> files_;
};

}  // namespace dynamo
