// Register GC removes the rows that hold no value, if the request that made them could not.
//
//     only a promise         the voter drops it; the partition's floor keeps the promise
//     a tombstone, or "no    it may hide an older value at another owner. So it is written anew
//     value" was accepted    when all owners answer, and removed when all hold it (removals.h)
//
// The voter reports each row that it changes. A scan finds those of an earlier process, those for
// which there was no memory, and those whose value the end of a move has made void (voter.h).
//
// Shape:   it wakes no loop unless it is behind; gossip does that often enough
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "daemon/node/registers/scan.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class RegisterVoter;

class RegisterGc final : public BackgroundPart {
  public:
    RegisterGc(NodeRuntime& runtime, RegisterVoter& voter)
        : runtime_(runtime), voter_(voter), scan_(runtime, voter) {}

    /// The key's row has no value now.
    void add(BytesView key);
    /// It has a value, or is gone.
    void remove(BytesView key);
    void on_ring() override;
    void rolled_back() override { scan_.add_all(); }
    /// Drops what it can. Returns keys whose registers are to be written anew.
    [[nodiscard]] std::vector<Bytes> take_due(const FailureDetector& failure_detector);
    [[nodiscard]] Instant wake_at() const override {
        return is_behind_ ? next_look_ : Instant::max();
    }
    /// Returns how many rows are known to wait.
    [[nodiscard]] std::size_t pending() const { return due_.size(); }

  private:
    [[nodiscard]] std::size_t max_bytes() const;
    /// Returns whether the register has to be written anew.
    [[nodiscard]] bool collect(const Bytes& key, std::uint16_t partition);

    NodeRuntime& runtime_;
    RegisterVoter& voter_;
    std::map<Bytes, Instant, std::less<>> due_;
    std::size_t bytes_ = 0;  ///< of memory for `due_`
    Instant next_look_;
    Bytes next_key_;  ///< where the next look at `due_` begins
    bool is_behind_ = false;
    RegisterScan scan_;
    std::map<std::uint16_t, std::uint64_t> bases_;  ///< of the served partitions, at the last ring
};

}  // namespace dynamo
