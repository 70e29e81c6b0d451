// Stores when each pair of copies was last compared (progress.h), so that a restart keeps that.
//
//     notes "compared"   for each pair: partition (2), first bytes of the partner's id (4), time
//     (6)
//
// The times are only shown to operators; no decision relies on them. A restart may forget the last
// minutes, and then shows older times.
//
// Threads: event loop only
// Errors:  those of storage are ignored
#pragma once

#include "daemon/node/comparison/progress.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class StoredProgress final : public BackgroundPart {
  public:
    StoredProgress(NodeRuntime& runtime, Progress& progress)
        : runtime_(runtime), progress_(progress), stored_at_(runtime.now.instant) {}

    /// Call it at start, when the progress knows its pairs.
    void restore();
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;

  private:
    NodeRuntime& runtime_;
    Progress& progress_;
    Instant stored_at_;
};

}  // namespace dynamo
