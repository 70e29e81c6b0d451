// The lead of fencing tokens over the clock, so that they keep rising after a restore.
//
// Tokens follow the cluster's time, but run ahead of it after a burst of changes, a forced removal
// or a fast clock (turns.h). A cluster that loads such a token takes over its lead, for all keys: a
// lock that was free during the dump is not in it. The lead never falls. Gossip spreads it, and
// this part stores it.
//
//     notes "token-lead"   u64 milliseconds
//
// Threads: event loop only
// Errors:  those of storage are logged, and it tries again
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class TokenLead final : public BackgroundPart {
  public:
    /// Reads the lead of the last run.
    explicit TokenLead(NodeRuntime& runtime);

    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    void rolled_back() override;

  private:
    [[nodiscard]] Result<void> read();
    [[nodiscard]] Result<void> store();

    NodeRuntime& runtime_;
    std::optional<std::uint64_t> stored_ms_;  ///< none: not read yet
    Instant next_try_ = runtime_.now.instant;
};

}  // namespace dynamo
