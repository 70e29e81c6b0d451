// Tells the owners to forget registers whose tombstone all of them hold.
//
// A register that lists recent calls stays until these have ended: a resend looks for itself there
// (daemon/node/registers/recent_calls.h). An owner refuses if the register has changed since.
//
// Threads: event loop only
#pragma once

#include <deque>

#include "daemon/node/registers/voter.h"
#include "daemon/node/runtime/background_part.h"

namespace dynamo {

class Removals final : public BackgroundPart {
  public:
    Removals(NodeRuntime& runtime, RegisterVoter& voter) : runtime_(runtime), voter_(voter) {}

    void add(wire::RegisterAsk ask, bool has_calls);
    void tick() override;
    [[nodiscard]] Instant wake_at() const override {
        return waiting_.empty() ? Instant::max() : waiting_.front().due + batch_for;
    }

  private:
    /// A timer halts all shards, so one serves many.
    static constexpr Duration batch_for = std::chrono::milliseconds(200);
    void send(const wire::RegisterAsk& ask);

    struct Waiting {
        Instant due;
        wire::RegisterAsk ask;
    };
    NodeRuntime& runtime_;
    RegisterVoter& voter_;
    std::deque<Waiting> waiting_;
    std::size_t bytes_ = 0;  ///< of memory for `waiting_`
};

}  // namespace dynamo
