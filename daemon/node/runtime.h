// State and services that all parts of a node share: options, storage, time, randomness, outbox,
// counters, routes.
//
// Every part uses the services and reads the state. Each piece of state changes in one function,
// and its comment names the only part that calls it.
//
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/background_throttle.h"
#include "daemon/node/cluster_time.h"
#include "daemon/node/counters.h"
#include "daemon/node/expected_keys.h"
#include "daemon/node/fence.h"
#include "daemon/node/options.h"
#include "daemon/node/outbox.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/random.h"
#include "libdynamo/ring/route.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

/// Keys with this prefix always have one winner; dyn-lock uses them.
inline constexpr BytesView lock_prefix = ".lock/";

class NodeRuntime {
  public:
    NodeRuntime(NodeOptions its_options, Storage& its_storage, Random its_random, Now start)
        : options(std::move(its_options)),
          storage(its_storage),
          random(its_random),
          throttle(options.background_p99, start.instant),
          now_(start),
          run_(random.bits()),
          last_id_(random.bits() >> 1) {}
    NodeRuntime(const NodeRuntime&) = delete;
    NodeRuntime& operator=(const NodeRuntime&) = delete;

    NodeOptions options;
    Storage& storage;
    Random random;
    Outbox outbox;
    Counters counters;
    BackgroundThrottle throttle;  ///< rate limit of the work that no request waits for
    Fence fence;                  ///< how old a state may be; TombstoneCollector raises it
    ExpectedKeys keys;            ///< of the messages that are handled now

    /// A member that was found at other addresses than the ring names.
    struct Found {
        std::string peer_address;
        std::string client_address;  ///< empty while unknown
        Instant since;
    };

  private:
    Now now_;
    LoadSample load_;
    std::uint64_t run_;
    ClusterId cluster_;
    ClusterSettings settings_;
    Routes routes_;
    std::vector<PrefixRule> rules_;  ///< of the current ring
    std::map<NodeId, Found> moved_;
    ClusterTime cluster_time_;
    std::map<NodeId, wire::Stores> behind_;  ///< members of older releases
    std::set<NodeId> heard_;                 ///< members whose release is known
    bool drained_ = false;
    std::uint64_t last_id_;    ///< of requests to peers
    friend class Whereabouts;  ///< changes `moved_`

  public:
    const Now& now = now_;
    const LoadSample& load = load_;
    const std::uint64_t& run = run_;              ///< 64 random bits of this process run
    const ClusterId& cluster = cluster_;          ///< none if the node has not joined
    const ClusterSettings& settings = settings_;  ///< meaningless if the node has not joined
    const Routes& routes = routes_;               ///< of the current ring
    const std::map<NodeId, Found>& moved = moved_;
    const ClusterTime& cluster_time = cluster_time_;
    const bool& drained = drained_;  ///< about to be stopped: other nodes take over what they can

    /// Node: a step begins.
    void step(Now its_now) { now_ = its_now; }
    /// Node: the loop has measured the load again.
    void measured(LoadSample sample) { load_ = std::move(sample); }
    /// On any doubt whether this run has made writes that are not stored here.
    void begin_run() { run_ = random.bits(); }
    /// Membership: this is the ring now.
    void follow(const RingState& ring, const Sha256& head);
    /// Membership: a member has gossiped.
    void heard(const NodeId& from, const wire::GossipDigest& message);
    /// Node: a member was started again, perhaps with another release.
    void restarted(const NodeId& node) { heard_.erase(node); }
    /// An operator wants to stop this node, or not.
    void drain(bool drains) { drained_ = drains; }

    [[nodiscard]] const NodeId& self() const { return options.self.id; }
    /// Returns whether other nodes should coordinate writes and keep hints in its place, because it
    /// is about to be stopped or its disk is full.
    [[nodiscard]] bool leaves_writes() const { return drained_ || load_.refuse_writes; }

    /// Returns an error if the disk is too full for requests of this kind.
    [[nodiscard]] Result<void> check_room(bool for_delete) const;
    /// Returns whether the disk is too full to store this state.
    [[nodiscard]] bool lacks_room_for(const Object& object) const {
        return load_.refuse_writes && (load_.refuse_deletes || !live_values(object).empty());
    }

    /// Returns a member whose release cannot store that; null if none is known.
    [[nodiscard]] const NodeId* who_lacks(wire::Stores what) const;
    [[nodiscard]] bool lacks(const NodeId& member, wire::Stores what) const;
    /// Returns the nodes that use the ring and have not gossiped since this one was started: their
    /// releases are unknown.
    [[nodiscard]] std::vector<NodeId> unheard() const;
    /// Returns whether the key is kept in a register (daemon/node/registers/voter.h).
    [[nodiscard]] bool is_consistent(BytesView key) const {
        const PrefixRule* const rule = rule_of(key);
        return key.starts_with(lock_prefix) ||
               (rule && rule->consistency == PrefixRule::Consistency::open);
    }
    /// Returns the rule for the key's prefix; null if there is none.
    [[nodiscard]] const PrefixRule* rule_of(BytesView key) const {
        return rules_.empty() ? nullptr : rule_for(rules_, key);
    }
    /// Returns whether readers get only the latest version of the key.
    [[nodiscard]] bool last_write_wins(BytesView key) const {
        const PrefixRule* const rule = rule_of(key);
        return settings_.last_write_wins || (rule && rule->last_write_wins);
    }

    /// Returns the time that decides whether versions have ended.
    [[nodiscard]] WallMs time() const { return cluster_time_.at(now_); }

    /// Returns a number for a request to a peer. It is unique in this run, and almost certainly
    /// different from those of other runs, so that a late reply matches no other request.
    std::uint64_t next_id() { return ++last_id_; }

    /// Records the latencies of replies that were sent at `left`.
    void note_latencies(const std::vector<Outbox::Answered>& answered, Instant left);
    /// Returns the address at which peers reach a member, as far as is known.
    [[nodiscard]] const std::string& address_of(const Member& member) const;
    /// Sends to a node that the ring names; does nothing for others.
    template <typename Message>
    void send(const NodeId& node, Message&& message) {
        if (const Member* const member = routes.find(node))
            outbox.peers.emplace_back(node, address_of(*member), std::forward<Message>(message));
    }
    void send_to_address(const std::string& address, wire::PeerMessage message);
    void log(Severity severity, std::string text);
    /// For lines that others can cause as often as they like. `kind` must be a literal.
    void log_rarely(std::string_view kind, Severity severity, std::string text);
    /// Returns the member's name, or the first digits of its id.
    [[nodiscard]] std::string name_of(const NodeId& node) const;
};

}  // namespace dynamo
