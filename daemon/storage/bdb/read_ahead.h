// Reads rows of Berkeley DB ahead (daemon/storage/format/read_ahead.h).
//
// The owner waits meanwhile. This makes it safe: there are no locks in the environment, and nothing
// may change a table while another thread reads it.
//
// Threads: one owner at a time
// Errors:  none: the owner meets them when it reads the row itself
#pragma once

#include <db_cxx.h>

#include <compare>
#include <cstdint>
#include <vector>

#include "daemon/storage/format/read_ahead.h"

namespace dynamo {

class BdbReadAhead : public ReadAhead {
  public:
    explicit BdbReadAhead(std::chrono::microseconds slow) : ReadAhead(slow, most_threads) {}

    /// The first row from this position on will be needed.
    void add(Db& table, std::uint64_t position);
    /// Returns when all that were added have been read.
    void read();

  private:
    /// A thread may have to write a page before it can read one, and BdbPageGuard has 8 slots, also
    /// for the checkpoint.
    static constexpr std::size_t most_threads = 6;

    struct Wanted {
        Db* table;
        std::uint64_t position;
        auto operator<=>(const Wanted&) const = default;
    };
    std::vector<Wanted> wanted_;
};

}  // namespace dynamo
