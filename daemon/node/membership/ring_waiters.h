// Work that rests on a change of the ring which is still being saved: the reply to the operator who
// made it, and messages that would have met the new ring if the save had taken no time.
//
// Threads: event loop only
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

#include "daemon/node/membership/membership.h"

namespace dynamo {

class RingWaiters {
  public:
    using Work = std::move_only_function<void()>;

    explicit RingWaiters(const Membership& members) : members_(members) {}

    [[nodiscard]] bool is_full() const {
        return waiting_.size() >= max_waiting || bytes_ >= max_bytes;
    }
    /// `bytes`: about what the work keeps in memory.
    void add(std::size_t bytes, Work work) {
        bytes_ += bytes;
        waiting_.emplace_back(bytes, std::move(work));
    }
    /// For the one reply to a change. It must not wait for the next change too.
    void add_first(Work work) { waiting_.emplace_front(0, std::move(work)); }

    /// Does the work in its order, until some of it changes the ring again.
    void resume() {
        while (!waiting_.empty() && !members_.is_saving_change()) {
            auto [bytes, work] = std::move(waiting_.front());
            waiting_.pop_front();
            bytes_ -= bytes;
            work();
        }
    }

  private:
    static constexpr std::size_t max_waiting = 4096;
    static constexpr std::size_t max_bytes = 16U << 20;

    const Membership& members_;
    std::deque<std::pair<std::size_t, Work>> waiting_;
    std::size_t bytes_ = 0;
};

}  // namespace dynamo
