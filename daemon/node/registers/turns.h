// What this node remembers as a coordinator of registers: its last ballot, the keys for which other
// coordinators contend, and the ballots that the voters have promised in advance. The next change
// of such a register takes one round trip.
//
// Shape:   each table takes at most the shard's share of options.max_register_bytes
// Threads: event loop only
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/registers/recent_calls.h"
#include "daemon/node/runtime/runtime.h"
#include "libdynamo/wire/call_lanes.h"

namespace dynamo {

class RegisterTurns {
  public:
    explicit RegisterTurns(NodeRuntime& runtime) : runtime_(runtime) {}

    /// Returns a ballot after all that were heard of. The round also follows the clock, so that it
    /// grows when nobody remembers a register that was removed. It leaps with a forced removal,
    /// past all rounds that the removed nodes have made or still make.
    [[nodiscard]] wire::RegisterBallot new_ballot(std::uint16_t partition) {
        last_round_ = std::max(last_round_ + 1, time() + leap());
        return {runtime_.routes.version(partition), last_round_, runtime_.run};
    }
    void heard(std::uint64_t round) { last_round_ = std::max(last_round_, round); }

    /// A dump has this round: all ballots from now on are after it. Returns false if no cluster can
    /// have got that far.
    [[nodiscard]] bool follow_dump(std::uint64_t round) {
        const std::uint64_t due = time() + leap();
        const std::uint64_t lead_ms = runtime_.token_lead_ms + (round - std::min(round, due));
        if (round > wire::max_client_number || lead_ms > NodeRuntime::max_token_lead_ms)
            return false;
        heard(round);
        wanted_lead_ms_ = std::max(wanted_lead_ms_, lead_ms);
        return true;
    }
    /// Returns the lead that all members need after the loads so far (token_lead.h).
    [[nodiscard]] std::uint64_t wanted_lead_ms() const { return wanted_lead_ms_; }
    /// Returns how far the rounds are ahead of the time, for whatever reason. `stored_round`: one
    /// that this run may not have heard of.
    [[nodiscard]] std::uint64_t ahead_ms(std::uint64_t stored_round) const {
        return std::max({last_round_, stored_round, time() + leap()}) - time();
    }

    /// Returns an id for a call that has none. No other call of the key that is in progress here
    /// may have the same `lane`. Lanes are numbered from 0.
    [[nodiscard]] std::uint64_t new_call(std::size_t lane) {
        const std::uint64_t random = 1 + runtime_.random.below(wire::max_client_number);
        if (lane >= max_listed_calls) return random;
        if (lane == lanes_.size()) return lanes_.emplace_back(random);
        lanes_.at(lane) = wire::next_in_lane(lanes_.at(lane)).value_or(random);
        return lanes_.at(lane);
    }

    /// Another coordinator has changed the register at the same time.
    void note_contended(const Bytes& key) {
        if (contended_bytes_ >= max_bytes()) {
            contended_.clear();
            contended_bytes_ = 0;
        }
        if (contended_.insert_or_assign(key, runtime_.now.instant + contended_for).second)
            contended_bytes_ += key.size() + entry_bytes;
    }
    /// Returns whether that was lately: then one coordinator should make all changes.
    [[nodiscard]] bool is_contended(const Bytes& key) const {
        const auto at = contended_.find(key);
        return at != contended_.end() && runtime_.now.instant < at->second;
    }

    /// The attempt to write a register anew under the present ring (register_move.h) has ended.
    struct Carried {
        Bytes key;
        bool done = false;
    };
    void note_carried(const Bytes& key, bool done) { carried_.push_back({key, done}); }
    [[nodiscard]] bool has_carried() const { return !carried_.empty(); }
    [[nodiscard]] std::vector<Carried> take_carried() { return std::exchange(carried_, {}); }

    struct Promised {
        wire::RegisterBallot ballot;
        wire::RegisterValue value;               ///< what the register holds
        std::map<NodeId, std::uint64_t> voters;  ///< with their runs
        std::uint64_t leap = 0;
    };
    void keep(const Bytes& key, Promised promised) {
        (void)extract(key);
        const std::size_t bytes = bytes_of(key, promised);
        if (bytes > max_bytes()) return;
        if (promised_bytes_ + bytes > max_bytes()) {
            promised_.clear();
            promised_bytes_ = 0;
        }
        promised_bytes_ += bytes;
        promised.leap = leap();
        promised_[key] = std::move(promised);
    }
    /// Returns what is still worth something: the ring and this node's run are the same.
    [[nodiscard]] std::optional<Promised> take(const Bytes& key, std::uint16_t partition) {
        auto found = extract(key);
        if (!found || found->ballot.run != runtime_.run || found->leap != leap() ||
            found->ballot.version != runtime_.routes.version(partition))
            return std::nullopt;
        return found;
    }

  private:
    [[nodiscard]] std::optional<Promised> extract(const Bytes& key) {
        auto found = promised_.extract(key);
        if (found.empty()) return std::nullopt;
        promised_bytes_ -= bytes_of(key, found.mapped());
        return std::move(found.mapped());
    }
    [[nodiscard]] static std::size_t bytes_of(const Bytes& key, const Promised& promised) {
        return key.size() + promised.value.object.size() + promised.value.calls.size() +
               entry_bytes;
    }
    [[nodiscard]] std::size_t max_bytes() const {
        return runtime_.share_of(runtime_.options.max_register_bytes);
    }
    [[nodiscard]] std::uint64_t time() const { return static_cast<std::uint64_t>(runtime_.time()); }
    [[nodiscard]] std::uint64_t leap() const {
        return std::min(runtime_.routes.forced().size(), max_leaps) * leap_ms +
               runtime_.token_lead_ms;
    }

    static constexpr std::size_t entry_bytes = 640;  ///< at most, besides key and value
    static constexpr std::uint64_t leap_ms = std::uint64_t{1} << 40;  ///< 35 years
    static constexpr std::size_t max_leaps = 4096;  ///< so that rounds stay exact in JSON
    static constexpr Duration contended_for = std::chrono::seconds(1);

    NodeRuntime& runtime_;
    std::uint64_t last_round_ = 0;
    std::uint64_t wanted_lead_ms_ = 0;
    std::vector<std::uint64_t> lanes_;  ///< the last id of each
    std::vector<Carried> carried_;
    std::map<Bytes, Promised> promised_;
    std::size_t promised_bytes_ = 0;
    std::map<Bytes, Instant> contended_;
    std::size_t contended_bytes_ = 0;
};

}  // namespace dynamo
