// How late each peer has lately answered background work.
//
// A comparison or a round of tombstone GC gives a question up after a timeout, and asks anew. With
// a peer that always takes longer, it would never end. So an answer that comes too late still
// counts: it makes the next questions wait long enough.
//
// Threads: event loop only, in steps of the whole node
#pragma once

#include <algorithm>
#include <chrono>
#include <map>

#include "libdynamo/base/id.h"
#include "libdynamo/base/sync_limits.h"
#include "libdynamo/base/time.h"

namespace dynamo {

class LateAnswers {
  public:
    void note(const NodeId& node, Duration took, Instant now) {
        std::erase_if(peers_, [now](const auto& entry) { return now >= entry.second.until; });
        // Such an answer was held up once, or is to a question of an earlier run.
        if (took > 2 * stuck_sync) return;
        Late& late = peers_[node];
        if (took >= late.took / 2) late = {std::max(took, late.took), now + memory};
    }

    /// Returns what is to be added to a timeout.
    [[nodiscard]] Duration delay_of(const NodeId& node, Instant now) const {
        const auto found = peers_.find(node);
        return found == peers_.end() || now >= found->second.until ? Duration{0}
                                                                   : found->second.took;
    }
    [[nodiscard]] Duration longest_delay(Instant now) const {
        Duration longest{0};
        for (const auto& [node, late] : peers_) longest = std::max(longest, delay_of(node, now));
        return longest;
    }

  private:
    static constexpr Duration memory = std::chrono::seconds(20);
    struct Late {
        Duration took{0};
        Instant until;
    };

    std::map<NodeId, Late> peers_;
};

}  // namespace dynamo
