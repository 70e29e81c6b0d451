// Finds registers whose value has not reached the ordinary record of their key.
//
// A coordinator writes that record after the value is chosen. If it dies in between, a get finds
// the value, but no listing, dump or watch does. So each voter checks what it has accepted: a while
// later, and after a start all of its registers. Writing such a register anew publishes its value.
//
// The same drops a value that has expired: its register is written anew as a tombstone, and then
// removed like that of a delete.
//
// Shape:   it wakes no loop unless it is behind; gossip does that often enough
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "daemon/node/registers/scan.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class RegisterVoter;

class UnpublishedRegisters final : public BackgroundPart {
  public:
    UnpublishedRegisters(NodeRuntime& runtime, RegisterVoter& voter)
        : runtime_(runtime), voter_(voter), scan_(runtime, voter) {}

    /// This node has accepted a value of this round.
    void accepted(const Bytes& key, std::uint64_t round);
    /// This node has merged the state into its ordinary record.
    void stored(const Bytes& key, const Object& state);
    /// Any register of the partition may be unpublished.
    void check(std::uint16_t partition) { scan_.add(partition); }
    /// The key's value may have expired.
    void expired(const Bytes& key);
    /// Returns keys whose registers are to be written anew, until they are published.
    [[nodiscard]] std::vector<Bytes> take_due();
    [[nodiscard]] Instant wake_at() const override {
        return next_key_.empty() ? Instant::max() : next_look_;
    }

  private:
    struct Pending {
        std::uint64_t round = 0;
        Instant due;
    };
    using PendingKeys = std::map<Bytes, Pending>;
    [[nodiscard]] std::size_t max_bytes() const;
    /// Without room, a scan finds the key later.
    void add(const Bytes& key, Pending pending);
    PendingKeys::iterator erase(PendingKeys::iterator at);
    void check(const Bytes& key, const wire::RegisterValue& value);

    NodeRuntime& runtime_;
    RegisterVoter& voter_;
    PendingKeys pending_;
    std::size_t bytes_ = 0;  ///< of memory for `pending_`
    Instant next_look_;
    Bytes next_key_;  ///< where the next look at `pending_` begins
    RegisterScan scan_;
};

}  // namespace dynamo
