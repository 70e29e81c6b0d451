// Messages that wait for syncs, in the order of their rounds. round.cc decides which ones these
// are.
//
// Threads: one owner at a time
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "daemon/node/runtime/outbox.h"

namespace dynamo {

class HeldMessages {
  public:
    /// Those of one round.
    struct Batch {
        std::vector<std::uint64_t> commits;  ///< that have to be synced first, one for each shard
        std::vector<Outbox::ToClient> clients;
        std::vector<Outbox::ToPeer> peers;
        std::vector<Outbox::Answered> answered;
        std::size_t bytes = 0;  ///< of memory, estimated by add()
    };

    void add(Batch batch);
    /// Returns null if nothing is held.
    [[nodiscard]] const Batch* oldest() const {
        return batches_.empty() ? nullptr : &batches_.front();
    }
    /// Moves the oldest batch to the end of `outbox`.
    void release_oldest(Outbox& outbox);
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

  private:
    std::deque<Batch> batches_;
    std::size_t bytes_ = 0;
};

}  // namespace dynamo
