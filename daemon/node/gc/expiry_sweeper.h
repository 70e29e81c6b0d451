// The sweeper drops expired values from the records and hints of a shard
// (daemon/node/expiry/expired.h). It asks no other node, so it goes on while members are down.
//
//     a write ──► timer ──► due ──► the records at that position ──► timer for their next expiry
//                   ▲
//     a scan of the reducible records and the hints, when timers are missing
//
// Only the scan is background work with a rate limit. The rest is a cost of writes: if it fell
// behind them, the disk would fill.
//
// Threads: event loop only
// Errors:  storage: tried again later
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "daemon/node/local/local_store.h"
#include "daemon/node/runtime/background_part.h"

namespace dynamo {

class ExpirySweeper final : public BackgroundPart {
  public:
    ExpirySweeper(NodeRuntime& runtime, LocalStore& store) : runtime_(runtime), store_(store) {}

    void tick() override;
    /// Without work it wakes no loop; gossip does that often enough.
    [[nodiscard]] Instant wake_at() const override {
        return has_work_ ? next_step_ : Instant::max();
    }
    void rolled_back() override;

  private:
    struct Scan {
        std::uint32_t partition = 0;  ///< beyond all of them: it is at the hints
        Bytes next = {};
    };
    [[nodiscard]] Result<void> scan_records(Scan& scan, WallMs by);
    [[nodiscard]] Result<void> scan_hints(Scan& scan);
    void scan_some(WallMs by);
    void sweep_some(WallMs by);
    /// Returns the records and hints at the position that may have expired values.
    [[nodiscard]] Result<std::vector<RecordLocation>> find(std::uint64_t position, WallMs by);
    /// Returns the bytes that it has read.
    [[nodiscard]] Result<std::size_t> sweep(std::uint64_t position, WallMs by);

    NodeRuntime& runtime_;
    LocalStore& store_;
    /// Ascending: an engine may have to step over rows that were erased behind the one that it
    /// seeks.
    std::deque<std::uint64_t> due_;
    std::optional<Scan> scan_;
    Instant next_step_;
    WallMs postponed_by_ = 0;  ///< the latest time from which a retry was counted
    bool has_work_ = false;
};

}  // namespace dynamo
