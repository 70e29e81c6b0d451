// Finds out what holds up a loop that is behind: its processor, or the disk.
//
// A busy loop sleeps only in the storage engine, mostly for a page that is not in the cache.
// While requests wait, it also tells whether a loop that keeps up has any time to spare.
//
// Threads: the loop's own
#pragma once

#include <optional>

#include "daemon/node/admission/admission.h"

namespace dynamo {

class HoldUp {
  public:
    /// Call it every few messages. Tells `admission` that the loop has work, and returns whether
    /// the loop is behind.
    bool follow(Admission& admission);

  private:
    struct Measure {
        Instant at;
        Duration runnable;
        bool is_behind = false;
    };

    std::optional<Measure> last_;
};

}  // namespace dynamo
