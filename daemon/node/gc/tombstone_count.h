// Counts the records that wait for the tombstone collector, a slice for each caller.
//
// Threads: event loop only
// Errors:  a slice that cannot be read is left out
#pragma once

#include "daemon/node/local/local_stores.h"

namespace dynamo {

class TombstoneCount {
  public:
    /// Goes on counting. Returns the result of the last whole pass, or more if this one has found
    /// more.
    [[nodiscard]] std::uint64_t look(const LocalStores& stores, WallMs now);

  private:
    std::uint32_t partition_ = 0;
    Bytes row_;
    std::uint64_t counted_ = 0;
    std::uint64_t last_ = 0;
};

}  // namespace dynamo
