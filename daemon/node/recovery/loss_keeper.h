// Stores the table of losses (daemon/node/runtime/losses.h), and spreads it among the members.
//
// News goes at once to all members, or to a dozen of them, which pass it on. One that missed it
// shows that in its next gossip.
//
// A partition that has lost a copy or hints is healed when each write that is left is on all
// owners:
//
//     the fence rises  ──►  an owner finds all others equal  ──►  the fence rises
//
// After three rises every member has answered. The first time that shows that no hint is left. The
// second time the answers bring the faults of the meantime, which the comparison may have hidden.
// All steps are hurried, because a second fault before their end is reported as a loss.
//
// A node that is removed as lost takes its hints with it, also those of partitions that do not
// move. So all partitions are healed then, and ok-to-stop waits for that.
//
// Threads: event loop only
// Errors:  storage; tried again later
#pragma once

#include <functional>
#include <vector>

#include "daemon/node/comparison/progress.h"
#include "daemon/node/gc/tombstone_collector.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"

namespace dynamo {

class LossKeeper final : public BackgroundPart {
  public:
    /// `ring` returns null while the node has none.
    LossKeeper(NodeRuntime& runtime, std::function<const RingState*()> ring, LocalStores& stores,
               const FailureDetector& failure_detector, Progress& progress,
               TombstoneCollector& tombstones)
        : runtime_(runtime),
          ring_(std::move(ring)),
          stores_(stores),
          failure_detector_(failure_detector),
          progress_(progress),
          tombstones_(tombstones) {}

    void on(const NodeId& from, const wire::GossipDigest& gossip);
    void on(const NodeId& from, const wire::LossTable& table);
    void on(const NodeId& from, const wire::LossGroups& message);
    /// Notes the losses by removed nodes. Call it for every ring, after the table was read.
    void on_new_ring() override;
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;

  private:
    struct Healing {
        WallMs lost_ms = 0;       ///< of the last copy or hints
        std::uint64_t fence = 0;  ///< at the start of the present step
        std::optional<Progress::Mark> without_hints{};
        bool is_equal = false;
    };
    void merge_restored(const std::vector<wire::RestoredCopy>& copies);
    void heal();
    /// Returns whether all other owners were found equal since the mark; asks for the comparisons
    /// that are missing.
    [[nodiscard]] bool compare(std::uint16_t partition, Progress::Mark since);

    NodeRuntime& runtime_;
    std::function<const RingState*()> ring_;
    LocalStores& stores_;
    const FailureDetector& failure_detector_;
    Progress& progress_;
    TombstoneCollector& tombstones_;
    std::map<std::uint16_t, Healing> healing_;
    Instant next_heal_;
    Duration heal_interval_{};
    Instant next_store_;
};

}  // namespace dynamo
