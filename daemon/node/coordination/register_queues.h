// Who may change which register at this node: one operation at a time for each key, in the order in
// which they came. The one that has the turn takes over the calls of those behind it.
//
// Shape:   an operation leaves before it is destroyed
// Threads: event loop only
#pragma once

#include <cstdint>
#include <deque>
#include <map>

#include "daemon/node/coordination/register_batch.h"

namespace dynamo {

class RegisterQueues {
  public:
    /// Returns whether no operation changes the register, or waits for that.
    [[nodiscard]] bool is_free(const Bytes& key) const { return !queues_.contains(key); }
    [[nodiscard]] bool is_full(const Bytes& key) const;
    /// Returns whether the operation may begin at once. Otherwise take_next() names it when it may.
    bool enter(std::uint64_t operation, RegisterBatch& batch);
    /// The operation has ended, or does not want to wait any more.
    void leave(const Bytes& key, std::uint64_t operation);
    /// Moves the waiting calls into the batch that has the turn, up to the first that does not fit.
    void gather(RegisterBatch& batch);
    /// Returns an operation whose turn has come, or whose call was taken over; 0 if there is none.
    [[nodiscard]] std::uint64_t take_next();

  private:
    struct Entry {
        std::uint64_t operation = 0;
        RegisterBatch* batch = nullptr;
    };

    std::map<Bytes, std::deque<Entry>> queues_;  ///< the first one has the turn
    std::deque<std::uint64_t> next_;
};

}  // namespace dynamo
