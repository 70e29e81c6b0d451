// Finds the partitions that cannot be listed, so that a dump does not wait for a timeout in each.
//
// Threads: one owner
#pragma once

#include <chrono>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

class SilentOwners {
  public:
    SilentOwners(Admin& admin, const RingView& ring) : admin_(admin), ring_(ring) {}

    /// Returns whether too few owners answer. `r`: how many suffice; 0: as many as a listing needs.
    [[nodiscard]] bool lacks_owners(unsigned partition, unsigned r);

  private:
    Admin& admin_;
    const RingView& ring_;
    std::vector<Result<Hello>> hellos_;  ///< by member
    std::chrono::steady_clock::time_point asks_again_;
};

}  // namespace dynamo::cli
