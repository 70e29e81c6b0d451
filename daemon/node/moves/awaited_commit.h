// A commit on which something will rely once it has succeeded.
//
//              await()           the loop has committed
//     none ───────────────► open ──────────────────────► done
//       ▲                    │                            │
//       └────────────────────┴────────── forget() ────────┘
//
// await() in any state begins to wait for the commit of the present step. If that commit fails, the
// owner must call forget(), because the outbox counts failed commits too.
//
// Threads: event loop only
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/runtime/outbox.h"
#include "libdynamo/base/time.h"

namespace dynamo {

class AwaitedCommit {
  public:
    enum class State : std::uint8_t {
        none,  ///< nothing is awaited
        open,  ///< the commit may still fail
        done,  ///< the commit has succeeded
    };

    explicit AwaitedCommit(const Outbox& outbox) : outbox_(outbox) {}

    void await() { number_ = outbox_.commits; }
    void forget() { number_.reset(); }

    [[nodiscard]] State state() const {
        if (!number_) return State::none;
        return outbox_.commits > *number_ ? State::done : State::open;
    }
    /// Returns when the owner has to look at the state again.
    [[nodiscard]] Instant wake_at(Instant now) const {
        if (state() == State::none) return Instant::max();
        return state() == State::done ? now : now + Duration(1);
    }

  private:
    const Outbox& outbox_;
    std::optional<std::uint64_t> number_;
};

}  // namespace dynamo
