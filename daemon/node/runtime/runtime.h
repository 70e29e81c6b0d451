// State and services that all parts of a node share: options, storage, time, randomness, outbox,
// counters, routes.
//
// Every part uses the services and reads the state. Each piece of state changes in one function,
// and its comment names the only part that calls it.
//
// Each shard of a node has a runtime with its own storage, time, randomness, outbox and counters.
// The rest is the same in all of them. The parts that exist once use the first shard's runtime.
//
// Threads: event loop only. While shards take steps side by side (node.h), what they have in common
//          is only read.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/runtime/background_throttle.h"
#include "daemon/node/runtime/cluster_time.h"
#include "daemon/node/runtime/counters.h"
#include "daemon/node/runtime/expected_keys.h"
#include "daemon/node/runtime/fence.h"
#include "daemon/node/runtime/late_answers.h"
#include "daemon/node/runtime/losses.h"
#include "daemon/node/runtime/options.h"
#include "daemon/node/runtime/outbox.h"
#include "daemon/node/runtime/pressure.h"
#include "daemon/node/runtime/saves.h"
#include "daemon/node/runtime/unsynced.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/random.h"
#include "libdynamo/base/sync_limits.h"
#include "libdynamo/ring/route.h"
#include "libdynamo/text/reserved_keys.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

/// Returns the shard that holds a partition. Each holds a range of them, so that the rows of all
/// shards, one after the other, are in order.
[[nodiscard]] constexpr unsigned shard_of(std::uint32_t partition, std::uint32_t partitions,
                                          unsigned shards) {
    return partition < partitions ? partition * shards / partitions : shards - 1;
}

class NodeRuntime {
  public:
    /// A member that was found at other addresses than the ring names.
    struct Found {
        std::string peer_address;
        std::string client_address;  ///< empty while unknown
        Instant since;
    };

  private:
    struct Common {
        Common(NodeOptions its_options, Instant start)
            : options(std::move(its_options)), throttle(options.background_p99, start) {}
        NodeOptions options;
        BackgroundThrottle throttle;
        Fence fence;
        std::set<std::uint16_t> rebuilding;
        std::set<std::uint16_t> catching_up;
        std::uint64_t move_limit_for_all = 0;
        Losses losses;
        Saves saves;
        Saves::Number losses_save = 0;  ///< covers the last store_losses()
        const Outbox* first_outbox = nullptr;
        unsigned shards = 1;
        LoadSample load;
        Pressure pressure;
        LateAnswers late_answers;
        std::uint64_t run = 0;
        std::uint64_t first_id = 0;
        std::uint64_t token_lead_ms = 0;
        ClusterId cluster;
        ClusterSettings settings;
        Routes routes;
        std::vector<PrefixRule> rules;  ///< of the current ring
        std::map<NodeId, Found> moved;
        ClusterTime cluster_time;
        std::map<NodeId, wire::Stores> behind;  ///< members of older releases
        std::set<NodeId> heard;                 ///< members whose release is known
        bool keeps_calls = options.keeps_calls;
        bool drained = false;
        bool is_watched = false;
        bool is_shut_out = false;
        bool is_in_ring = false;
    };
    std::unique_ptr<Common> own_common_;  ///< of the first shard
    Common* common_;
    Now now_;
    std::uint64_t last_id_ = 0;  ///< of requests to peers
    bool doubts_run_ = false;
    void note_releases();
    friend class Whereabouts;  ///< changes `moved`

  public:
    /// The runtime of the first shard.
    NodeRuntime(NodeOptions its_options, Storage& its_storage, Random its_random, Now start);
    /// The runtime of the node's next shard. `first` must live longer.
    NodeRuntime(NodeRuntime& first, Storage& its_storage);
    NodeRuntime(const NodeRuntime&) = delete;
    NodeRuntime& operator=(const NodeRuntime&) = delete;

    const unsigned shard = 0;
    Storage& storage;
    Random random;
    Outbox outbox;
    Unsynced unsynced;
    Counters counters;
    ExpectedKeys keys;  ///< of the messages that are handled now
    const Now& now = now_;

    NodeOptions& options = common_->options;
    /// Rate limit of the work that no request waits for.
    BackgroundThrottle& throttle = common_->throttle;
    /// How old a state may be; FenceKeeper raises it.
    Fence& fence = common_->fence;
    /// Partitions whose copy here is incomplete; Rebuilds decides which these are.
    std::set<std::uint16_t>& rebuilding = common_->rebuilding;
    /// Those of them that a change of the ring has given to this node while it was down.
    std::set<std::uint16_t>& catching_up = common_->catching_up;
    /// The limit of moves that an operator has last set for all nodes; 0: none.
    std::uint64_t& move_limit_for_all = common_->move_limit_for_all;
    Losses& losses = common_->losses;
    Saves& saves = common_->saves;
    const LoadSample& load = common_->load;
    const Pressure& pressure = common_->pressure;
    const LateAnswers& late_answers = common_->late_answers;
    const std::uint64_t& run = common_->run;              ///< 64 random bits of this process run
    const ClusterId& cluster = common_->cluster;          ///< none if the node has not joined
    const ClusterSettings& settings = common_->settings;  ///< for N, R and W see `routes`
    const Routes& routes = common_->routes;               ///< of the current ring
    const std::map<NodeId, Found>& moved = common_->moved;
    const ClusterTime& cluster_time = common_->cluster_time;
    /// Fencing tokens are so far ahead of the time (daemon/node/registers/token_lead.h).
    const std::uint64_t& token_lead_ms = common_->token_lead_ms;
    /// With it, tokens stay exact in JSON.
    static constexpr std::uint64_t max_token_lead_ms = std::uint64_t{1} << 51;
    /// Records are stored with their calls (libdynamo/version/calls.h).
    const bool& keeps_calls = common_->keeps_calls;
    /// About to be stopped: other nodes take over what they can.
    const bool& drained = common_->drained;
    const bool& is_watched = common_->is_watched;  ///< a client follows the changes of keys
    /// Its removal was forced (libdynamo/ring/ring.h): it takes part in nothing but gossip.
    const bool& is_shut_out = common_->is_shut_out;
    /// It is among routes.peers(): a member, or removed and still handing over. Each step asks.
    const bool& is_in_ring = common_->is_in_ring;

    /// Node: a step begins.
    void step(Now its_now) { now_ = its_now; }
    /// Node: the loop has measured the load again.
    void measured(LoadSample sample) { common_->load = std::move(sample); }
    /// Node: the shards are behind like this.
    void measured(Pressure its_pressure) { common_->pressure = its_pressure; }
    /// Node: a peer has answered the question of background work that has this number.
    void note_answer(const NodeId& from, std::uint64_t id);
    /// On any doubt whether this run has made writes that are not stored here. Node may begin
    /// another.
    void doubt_run() { doubts_run_ = true; }
    [[nodiscard]] bool doubts_run() const { return doubts_run_; }
    [[nodiscard]] bool take_doubt() { return std::exchange(doubts_run_, false); }
    void begin_run() {
        common_->run = random.bits();
        fence.disturb();
    }
    /// Returns this shard's part of a limit for the whole node.
    [[nodiscard]] std::size_t share_of(std::size_t limit) const {
        return (limit + common_->shards - 1) / common_->shards;
    }
    /// Membership: this is the ring now.
    void follow(const RingState& ring, const Sha256& head);
    /// Membership: a member has gossiped.
    void heard(const NodeId& from, const wire::GossipDigest& message);
    /// Node: a member was started again, perhaps with another release.
    void restarted(const NodeId& node) {
        common_->heard.erase(node);
        common_->cluster_time.restarted(node);
    }
    /// Node: a load, a member or the last run has had this lead.
    void raise_token_lead(std::uint64_t lead_ms) {
        common_->token_lead_ms = std::clamp(lead_ms, token_lead_ms, max_token_lead_ms);
    }
    /// An operator wants to stop this node, or not.
    void drain(bool drains) { common_->drained = drains; }
    /// Watches: the feed of changes has begun or ended.
    void watch(bool is) { common_->is_watched = is; }

    /// In a step of the whole node: returns the save that syncs all that was written so far.
    Saves::Number ask_for_sync() {
        outbox.sync = true;
        return saves.next();
    }
    /// Returns the storage for a change of the notes that are about the whole node. They rely on
    /// what all shards hold (daemon/node/local/shard_set.h).
    [[nodiscard]] Storage& node_notes() {
        outbox.has_node_notes = true;
        return storage;
    }
    /// In a step of the whole node: this node's copy of the partition had lost records, and has
    /// now what the other owners have. `is_covered`: enough of their copies were whole.
    void note_restored(std::uint16_t partition, bool is_covered);
    /// In a step of the whole node: notes a loss if too many owners have lost their copies since
    /// the partition was healed.
    void count_restored(std::uint16_t partition);
    /// In a step of the whole node: hints for the partition may be lost here.
    void note_lost_hints(std::uint16_t partition);
    /// Returns Outbox::commits of the first shard, which holds the notes about the whole node.
    [[nodiscard]] std::uint64_t node_commits() const { return common_->first_outbox->commits; }
    void send_losses(const NodeId& node);
    /// Writes `losses` in the present transaction, if they have changed.
    [[nodiscard]] Result<void> store_losses();
    /// Returns whether the disk has `losses` as they are now.
    [[nodiscard]] bool has_durable_losses() const;
    [[nodiscard]] unsigned shard_of(std::uint32_t partition) const {
        return dynamo::shard_of(partition, routes.partitions(), common_->shards);
    }

    [[nodiscard]] const NodeId& self() const { return options.self.id; }
    /// Returns false if no copy on this node may be used like that. For one partition, ask
    /// LocalStore::may().
    [[nodiscard]] bool may(CopyUse use) const { return allows(fence.best_copy(), use); }
    /// Returns whether clients should ask other nodes, because it is about to be stopped or its
    /// disk is stuck.
    [[nodiscard]] bool leaves_clients() const { return drained || load.sync_time >= stuck_sync; }
    /// Returns whether other nodes should coordinate writes and keep hints in its place. A full
    /// disk is one more reason for that.
    [[nodiscard]] bool leaves_writes() const { return leaves_clients() || load.refuse_writes; }

    /// Returns an error if the disk is too full for requests of this kind.
    [[nodiscard]] Result<void> check_room(bool for_delete) const;
    /// Returns whether the disk is too full to store this state.
    [[nodiscard]] bool lacks_room_for(const Object& object) const {
        return load.refuse_writes && (load.refuse_deletes || !live_values(object).empty());
    }

    /// Returns a member whose release cannot store that; null if none is known.
    [[nodiscard]] const NodeId* who_lacks(wire::Stores what) const;
    [[nodiscard]] bool lacks(const NodeId& member, wire::Stores what) const;
    /// Returns whether the member is known to have a release that can.
    [[nodiscard]] bool knows(const NodeId& member, wire::Stores what) const {
        return common_->heard.contains(member) && !lacks(member, what);
    }
    /// Returns whether the member accepts a message with an object of this size.
    [[nodiscard]] bool accepts(const NodeId& member, std::size_t object_bytes) const;
    /// Returns the nodes that use the ring and have not gossiped since this one was started: their
    /// releases are unknown.
    [[nodiscard]] std::vector<NodeId> unheard() const;
    /// Returns whether a resent write of an ordinary key can be recognized.
    [[nodiscard]] bool knows_resends() const {
        return keeps_calls && who_lacks(wire::Stores::calls) == nullptr;
    }
    /// Returns whether the key is kept in a register (daemon/node/registers/voter.h).
    [[nodiscard]] bool is_consistent(BytesView key) const {
        const PrefixRule* const rule = rule_of(key);
        return key.starts_with(lock_prefix) ||
               (rule && rule->consistency == PrefixRule::Consistency::open);
    }
    /// Returns the rule for the key's prefix; null if there is none.
    [[nodiscard]] const PrefixRule* rule_of(BytesView key) const {
        return common_->rules.empty() ? nullptr : rule_for(common_->rules, key);
    }
    /// Returns whether readers get only the latest version of the key.
    [[nodiscard]] bool last_write_wins(BytesView key) const {
        const PrefixRule* const rule = rule_of(key);
        return settings.last_write_wins || (rule && rule->last_write_wins);
    }

    /// Returns the time that decides whether versions have ended.
    [[nodiscard]] WallMs time() const { return cluster_time.at(now_); }

    /// Returns a time that this node has seen most members' clocks pass; 0 if it hears too few.
    [[nodiscard]] WallMs passed_by_most() const;
    /// Returns the time up to which expired values may be dropped; 0: none may. It lags behind
    /// most members' clocks, so neither a wrong clock nor a node that is cut off drops one early.
    [[nodiscard]] WallMs expired_by() const;

    /// Returns when a version expires that is written now.
    [[nodiscard]] WallMs expiry_after(std::uint64_t ttl_ms) const {
        return cluster_time.latest(now_) + static_cast<WallMs>(ttl_ms);
    }

    /// Returns a number for a request to a peer. It is unique in this run, and almost certainly
    /// different from those of other runs, so that a late reply matches no other request.
    std::uint64_t next_id();
    /// Returns the shard that has made such a number.
    [[nodiscard]] unsigned shard_of_id(std::uint64_t id) const {
        return std::min(static_cast<unsigned>(id % most_shards), common_->shards - 1);
    }

    /// Records the latencies of replies that were sent at `left`.
    void note_latencies(const std::vector<Outbox::Answered>& answered, Instant left);
    /// Returns the address at which peers reach a member, as far as is known.
    [[nodiscard]] const std::string& address_of(const Member& member) const;
    /// Sends to a node that the ring names; does nothing for others.
    template <typename Message>
    void send(const NodeId& node, Message&& message, bool is_durable = false) {
        if (const Member* const member = routes.find(node))
            outbox.peers.emplace_back(node, address_of(*member), std::forward<Message>(message),
                                      is_durable);
    }
    void send_to_address(const std::string& address, wire::PeerMessage message);
    void log(Severity severity, std::string text);
    /// Logs an error of storage that its caller tries again.
    void report(const Result<void>& result);
    /// For lines that others can cause as often as they like. `kind` must be a literal.
    void log_rarely(std::string_view kind, Severity severity, std::string text);
    /// Returns the member's name, or the first digits of its id.
    [[nodiscard]] std::string name_of(const NodeId& node) const;
};

}  // namespace dynamo
