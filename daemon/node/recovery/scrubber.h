// Reads all files of the node from the disk once per options.scrub_interval, within the rate of
// background work. Damage that no request meets would otherwise wait until the other copies are
// damaged too.
//
//     notes "scrub"   u64 wall time when the last complete scrub ended | cursor of the present one
//
// Threads: event loop only
// Errors:  storage; the step is tried again later
#pragma once

#include <optional>

#include "daemon/node/local/local_stores.h"
#include "daemon/node/runtime/background_part.h"

namespace dynamo {

class Scrubber final : public BackgroundPart {
  public:
    Scrubber(NodeRuntime& runtime, LocalStores& stores);

    void tick() override;
    [[nodiscard]] Instant wake_at() const override { return due_; }
    /// Takes one step for an operator. A scrub that goes from the first step to the last counts
    /// like one of the node's own.
    [[nodiscard]] Result<Scrubbed> step_by_hand(BytesView cursor);
    /// Returns the time since the last complete scrub ended; none if there was none.
    [[nodiscard]] std::optional<WallMs> age_ms() const;

  private:
    /// A cursor is the number of a shard, and the cursor of its storage.
    [[nodiscard]] Result<Scrubbed> step(BytesView cursor);
    void complete();
    void save();

    NodeRuntime& runtime_;
    LocalStores& stores_;
    WallMs completed_ms_ = 0;
    Bytes cursor_;
    Bytes cursor_by_hand_;
    std::uint64_t unsaved_bytes_ = 0;
    Instant due_ = Instant::max();
};

}  // namespace dynamo
