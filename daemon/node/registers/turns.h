// Who may change which register at this node: one request at a time for each key, in the order in
// which they came. Requests of two coordinators refuse each other and have to try again.
//
// It also makes this node's ballots, and remembers those that the voters have promised in advance:
// the next change of such a register takes one round trip.
//
// Threads: event loop only
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class RegisterTurns {
  public:
    explicit RegisterTurns(NodeRuntime& runtime) : runtime_(runtime) {}

    /// Returns whether no request changes the register, or waits for that.
    [[nodiscard]] bool is_free(const Bytes& key) const { return !queues_.contains(key); }
    /// Returns whether the request may begin at once. Otherwise take_next() names it when it may.
    bool enter(const Bytes& key, std::uint64_t request) {
        queues_[key].push_back(request);
        return queues_[key].size() == 1;
    }
    /// The request has ended, or does not want to wait any more.
    void leave(const Bytes& key, std::uint64_t request) {
        const auto at = queues_.find(key);
        if (at == queues_.end()) return;
        const bool was_first = at->second.front() == request;
        std::erase(at->second, request);
        if (at->second.empty())
            queues_.erase(at);
        else if (was_first)
            next_.push_back(at->second.front());
    }
    /// Returns a request whose turn has come; 0 if there is none.
    [[nodiscard]] std::uint64_t take_next() {
        if (next_.empty()) return 0;
        const std::uint64_t request = next_.front();
        next_.pop_front();
        return request;
    }

    /// Returns a ballot after all that were heard of. The round also follows the clock, so that it
    /// grows when nobody remembers a register that was removed. It leaps with a forced removal,
    /// past all rounds that the removed nodes have made or still make.
    [[nodiscard]] wire::RegisterBallot new_ballot(std::uint16_t partition) {
        last_round_ =
            std::max(last_round_ + 1, static_cast<std::uint64_t>(runtime_.time()) + leap());
        return {runtime_.routes.version(partition), last_round_, runtime_.run};
    }
    void heard(std::uint64_t round) { last_round_ = std::max(last_round_, round); }

    /// Another coordinator has changed the register at the same time.
    void note_contended(const Bytes& key) {
        if (contended_.size() >= most_promised) contended_.clear();
        contended_[key] = runtime_.now.instant + contended_for;
    }
    /// Returns whether that was lately: then one coordinator should make all changes.
    [[nodiscard]] bool is_contended(const Bytes& key) const {
        const auto at = contended_.find(key);
        return at != contended_.end() && runtime_.now.instant < at->second;
    }

    /// The attempt to write a register anew under the present ring (copies.h) has ended.
    struct Carried {
        Bytes key;
        bool done = false;
    };
    void note_carried(const Bytes& key, bool done) { carried_.push_back({key, done}); }
    [[nodiscard]] std::vector<Carried> take_carried() { return std::exchange(carried_, {}); }

    struct Promised {
        wire::RegisterBallot ballot;
        wire::RegisterValue value;               ///< what the register holds
        std::map<NodeId, std::uint64_t> voters;  ///< with their runs
        std::uint64_t leap = 0;
    };
    void keep(const Bytes& key, Promised promised) {
        if (promised_.size() >= most_promised) promised_.clear();
        promised.leap = leap();
        promised_[key] = std::move(promised);
    }
    /// Returns what is still worth something: the ring and this node's run are the same.
    [[nodiscard]] std::optional<Promised> take(const Bytes& key, std::uint16_t partition) {
        auto found = promised_.extract(key);
        if (found.empty() || found.mapped().ballot.run != runtime_.run ||
            found.mapped().leap != leap() ||
            found.mapped().ballot.version != runtime_.routes.version(partition))
            return std::nullopt;
        return std::move(found.mapped());
    }

  private:
    [[nodiscard]] std::uint64_t leap() const {
        return std::min(runtime_.routes.forced().size(), max_leaps) * leap_ms;
    }

    static constexpr std::size_t most_promised = 4096;
    static constexpr std::uint64_t leap_ms = std::uint64_t{1} << 40;  ///< 35 years
    static constexpr std::size_t max_leaps = 4096;  ///< so that rounds stay exact in JSON
    static constexpr Duration contended_for = std::chrono::seconds(1);

    NodeRuntime& runtime_;
    std::map<Bytes, std::deque<std::uint64_t>> queues_;  ///< the first one is being served
    std::deque<std::uint64_t> next_;
    std::uint64_t last_round_ = 0;
    std::vector<Carried> carried_;
    std::map<Bytes, Promised> promised_;
    std::map<Bytes, Instant> contended_;
};

}  // namespace dynamo
