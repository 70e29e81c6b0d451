// Dots that were sent to other owners in a conditional write, and are not stored here yet
// (daemon/node/coordination/conditional_round.h).
//
// While a record has such a dot, this node gives no other one for it: that would be the same dot,
// or leave a gap in the clock for ever. Other writes of the record wait. If it stays unknown
// whether a node has stored the dot, its actor is retired.
//
// Threads: event loop only
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <unordered_map>
#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/version/clock.h"

namespace dynamo {

class ReservedDots {
  public:
    struct Reserved {
        Dot dot;
        std::uint64_t run = 0;
        bool is_claimed = false;  ///< a state or a context has named it before it was stored here
        std::vector<std::uint64_t> waiting = {};  ///< ids of operations
    };

    void reserve(const Bytes& row, const Dot& dot, std::uint64_t run) {
        by_row_.emplace(row, Reserved{dot, run});
    }
    /// Returns null if the record has none.
    [[nodiscard]] Reserved* find(const Bytes& row) {
        if (by_row_.empty()) return nullptr;
        const auto found = by_row_.find(row);
        return found == by_row_.end() ? nullptr : &found->second;
    }
    /// `is_known`: the dot is stored here now, or certainly nowhere.
    void release(const Bytes& row, bool is_known) {
        const auto taken = by_row_.extract(row);
        const Reserved& reserved = taken.mapped();
        if (!is_known || reserved.is_claimed) retired_.insert(reserved.dot.actor.birth);
        ready_.insert(ready_.end(), reserved.waiting.begin(), reserved.waiting.end());
    }
    [[nodiscard]] bool is_retired(std::uint64_t birth) const { return retired_.contains(birth); }

    /// Returns an operation that need not wait any more; 0 if there is none.
    [[nodiscard]] std::uint64_t take_ready() {
        if (ready_.empty()) return 0;
        const std::uint64_t id = ready_.front();
        ready_.pop_front();
        return id;
    }

  private:
    std::unordered_map<Bytes, Reserved> by_row_;  ///< never iterated
    std::set<std::uint64_t> retired_;
    std::deque<std::uint64_t> ready_;
};

}  // namespace dynamo
