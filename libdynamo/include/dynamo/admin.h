// Administration of a cluster: the ring, its changes, and the state of nodes.
//
//     auto admin = dynamo::Admin::open({.seeds = {"127.0.0.1:7100"}});
//     admin->stage_join("127.0.0.1:7110", {});
//     auto plan = admin->plan();
//     admin->commit(plan->id);
//
// Threads: one owner at a time; every call blocks until its answer or the client's timeout;
//          stage_ calls then wait up to 5 s until the other members know the change
// Errors:  Result<T>, as client.h
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/client.h"
#include "dynamo/jobs.h"
#include "dynamo/upkeep.h"

namespace dynamo {

struct NodeInfo {
    std::string id;    ///< 32 hexadecimal digits
    std::string name;  ///< unique in the ring
    std::string zone;
    unsigned weight = 100;
    std::string client_address;
    std::string peer_address;
    Extension extension = {};
    bool operator==(const NodeInfo&) const = default;
};

/// A daemon's description of itself.
struct Hello {
    NodeInfo node;
    std::string server;      ///< "dynamod 0.1.0"
    std::string cluster;     ///< empty while it has not joined
    std::string cluster_id;  ///< 32 hexadecimal digits, or empty
    std::string state;       ///< "member", "waiting", "removed"
    std::uint64_t ring = 0;
    std::uint64_t max_key = 0;               ///< bytes
    std::uint64_t max_value = 0;             ///< bytes
    std::uint64_t max_context = 0;           ///< bytes
    std::vector<std::string> features = {};  ///< abilities beyond the first release: dynamo-wire(7)
    Extension extension = {};
};

/// A change that is staged and not committed yet.
struct StagedChange {
    /// "add", "set", "leave", "lost", "discard", "set-rule", "remove-rule", "replication", "out" or
    /// "in"
    std::string kind;
    NodeInfo node;
    std::int64_t wall_ms = 0;
    std::string note;
    PrefixRule rule = {};           ///< that is set; of a removal, only the prefix
    bool without_majority = false;  ///< of "lost"
    Quorums quorums = {};           ///< of "replication"
    Extension extension = {};

    /// Returns who asked for it, such as "anna@10.0.0.5 as ops"; empty if that was not recorded.
    [[nodiscard]] const std::string& caller() const;
    void set_caller(std::string caller);
};

/// One committed version of the ring, and how it differed from the one before.
struct RingEpoch {
    std::uint64_t number = 0;  ///< 1: the creation of the cluster
    std::string digest;        ///< hexadecimal
    std::int64_t wall_ms = 0;  ///< time of the commit, by the clock of `proposer`
    std::string proposer;      ///< the node that committed it: its name, or 8 digits of its id
    unsigned members = 0;      ///< number of members at that time
    unsigned moves = 0;        ///< number of (partition, node) copies that were new
    std::vector<StagedChange> changes;  ///< changes in this version, oldest first
    Extension extension = {};
};

/// A partition whose last ring change is not complete yet (paper section 4.9).
struct MovingPartition {
    unsigned partition = 0;
    std::vector<std::string> from;      ///< names of the owners in its older lists, each once
    std::vector<std::string> waiting;   ///< owners in the newest list whose copy is incomplete
    std::vector<std::string> complete;  ///< owners in the newest list whose copy is complete
    unsigned sources = 0;               ///< how many owners of each older list have to be reached
    Extension extension = {};
};

/// The ring as one node knows it.
struct RingView {
    std::string cluster;
    std::string cluster_id;
    std::uint64_t number = 0;
    std::string digest;            ///< of the current ring version, hexadecimal
    unsigned copies = 0;           ///< N
    unsigned partitions = 0;       ///< Q
    unsigned read_quorum = 0;      ///< default R
    unsigned write_quorum = 0;     ///< default W
    bool last_write_wins = false;  ///< readers get the latest version only
    std::vector<NodeInfo> nodes;   ///< sorted by name: n1, n2, n10
    /// Per partition: indexes into `nodes`, most preferred first; shorter than N on a small ring.
    std::vector<std::vector<unsigned>> owners;
    std::vector<MovingPartition> moving;
    std::vector<NodeInfo> leaving;  ///< nodes that were removed and still hold data
    std::vector<StagedChange> staged;
    std::vector<RingEpoch> history;  ///< known versions, oldest first; the last is the current one
    std::vector<PrefixRule> rules;   ///< sorted by prefix
    Extension extension = {};

    [[nodiscard]] Quorums quorums() const { return {copies, read_quorum, write_quorum}; }
    /// Returns the name of a node, or 8 digits of its id if the ring no longer has it.
    [[nodiscard]] std::string name_by_id(const std::string& id) const;
    /// Returns, for each member that is out, the change that has taken it out.
    [[nodiscard]] const std::vector<StagedChange>& out() const;
    void set_out(std::vector<StagedChange> out);
    [[nodiscard]] bool is_out(const std::string& id) const;
    /// Returns the last version that has changed more than rules; null without a history.
    [[nodiscard]] const RingEpoch* last_change() const;
    /// The partition of a key, and the indexes of the nodes that are its fallbacks.
    [[nodiscard]] unsigned partition_of(std::string_view key) const;
    [[nodiscard]] std::vector<unsigned> fallbacks(unsigned partition) const;
    /// Returns from how many present owners of a partition a new owner copies before it counts.
    [[nodiscard]] unsigned sources(unsigned partition) const;
    /// Returns the 128-bit position of a key, 32 hexadecimal digits.
    [[nodiscard]] static std::string position_of(std::string_view key);
    /// Returns whether a client with this context of `key` has seen, or written, this version of
    /// it. False when the token is no context of the key in this cluster.
    [[nodiscard]] bool covers(std::string_view key, const ContextToken& context,
                              const Version& version) const;
    /// Returns whether readers get the latest version of this key only: by the rule for its prefix,
    /// or because it is so for all keys.
    [[nodiscard]] bool shows_latest_only(std::string_view key) const;
    /// Returns whether the key is strongly consistent: a put with a context is a compare-and-set.
    [[nodiscard]] bool is_consistent(std::string_view key) const;
};

/// One list of owners of a moving partition. A request needs its quorum in each list.
struct QuorumList {
    std::vector<std::string> owners;  ///< ids
    Quorums quorums;
    Extension extension = {};
};
/// By moving partition, the oldest list first.
using QuorumLists = std::map<unsigned, std::vector<QuorumList>>;

struct RingWithLists {
    RingView ring;
    QuorumLists lists;
};

struct PeerView {
    std::string id;
    bool suspected = false;
    std::int64_t silent_ms = 0;  ///< since its last message; -1: never heard
    std::uint64_t hints = 0;     ///< number of hints stored for it
    std::string client_address;  ///< where it answers; empty: at the address in the ring
    bool refuses_key = false;    ///< the two do not accept each other's key pairs
    Extension extension = {};

    /// Whether an operator had drained it when it was last heard.
    [[nodiscard]] bool drained() const;
    void set_drained(bool drained);
    /// Returns the time since it was last suspected; -1 if it never was.
    [[nodiscard]] std::int64_t healthy_ms() const;
    void set_healthy_ms(std::int64_t milliseconds);
};

/// A problem with names, addresses or ids of nodes that an operator has to solve.
struct NodeWarning {
    std::string what;
    std::string next;  ///< what to do about it, mostly a command
    Extension extension = {};
    bool operator==(const NodeWarning&) const = default;
};

/// The status that one node reports.
struct NodeStatus {
    NodeInfo node;
    std::uint64_t ring = 0;
    std::uint64_t stored_bytes = 0;
    std::uint64_t free_bytes = 0;
    std::uint64_t hints_held = 0;
    std::int64_t uptime_ms = 0;
    std::string durability;
    bool writes_refused = false;
    std::vector<PeerView> peers;
    /// Its stop was announced: other nodes take over what they can of its work.
    bool drained = false;
    bool vote_open = false;  ///< it knows of a ring change that may or may not have been committed
    std::vector<NodeWarning> warnings;
    /// It refuses writes while its disk has fewer free bytes; 0: unknown.
    std::uint64_t kept_free = 0;
    std::string release = {};  ///< "0.8.0"; empty: an older one
    /// Equal for nodes whose access files grant the same to clients; empty: none, or not known.
    std::string access = {};
    std::string engine = {};  ///< empty: a release before 0.16
    Extension extension = {};
};

/// One copy of a key at a node: its own copy, or a hint that it stores for an owner.
struct HeldCopy {
    std::string hint_for;  ///< the owner's name, or 8 digits of its id; empty: its own copy
    bool damaged = false;  ///< stored, but unreadable
    std::vector<Version> versions;
    std::uint64_t clock_entries = 0;
    std::string digest;  ///< 32 hexadecimal digits; equal if and only if the states are equal
    ContextToken seen;   ///< covers every write that the copy has seen
    Extension extension = {};
};
struct Held {
    bool owner = false;       ///< the node is in the key's preference list
    bool rebuilding = false;  ///< its copy of the partition is not complete
    std::vector<HeldCopy> copies;
    Extension extension = {};
};

struct Plan {
    std::string id;          ///< "p-91c2d07a"
    std::uint64_t from = 0;  ///< the ring version that it changes
    std::uint64_t to = 0;
    RingView after;
    struct Row {
        NodeInfo node;
        unsigned owns_before = 0;  ///< partitions
        unsigned owns_after = 0;
        unsigned gains = 0;  ///< partitions that it has no complete copy of yet
        double gives = 0;    ///< copies that it sends, if all owners send equally many
        Extension extension = {};
    };
    std::vector<Row> rows;        ///< every node of either ring, by name
    unsigned moves = 0;           ///< (partition, node) copies that are still to be made
    unsigned moves_minimum = 0;   ///< no equally balanced assignment moves fewer
    unsigned replicas = 0;        ///< Q times the length of a preference list
    bool zones_distinct = false;  ///< every list spans as many zones as it can
    /// Partitions that would have fewer than W copies left.
    std::vector<unsigned> short_partitions;
    /// What a removal of lost nodes costs. All these partitions become lost.
    struct Losses {
        std::vector<unsigned> without_copy;
        std::vector<unsigned> without_writes;    ///< W owners are gone, or W fallbacks may be
        std::vector<unsigned> without_majority;  ///< of owners, for strongly consistent keys
        Extension extension = {};
    };
    std::optional<Losses> losses = {};
    Extension extension = {};
};

/// Some of the requests for keys that a node has received.
struct RequestSample {
    struct Request {
        std::string key;
        bool writes = false;
        std::string client;  ///< its address
        Extension extension = {};
    };
    std::vector<Request> requests;
    std::uint64_t of = 0;  ///< the number of requests that these stand for
    double seconds = 0;    ///< the time in which they came; 0: the node was not sampling
    Extension extension = {};
};

/// Keys that one node stores, whatever for.
struct StoredKeys {
    std::vector<std::string> keys;
    std::string next;  ///< where the next page begins; empty: this is the last
    Extension extension = {};
};

/// Number of keys in some partitions.
struct KeyCount {
    std::uint64_t keys = 0;  ///< without deleted ones
    bool exact = true;       ///< otherwise an estimate, with an error of a few percent
    unsigned unheld = 0;     ///< partitions that no answering node has a copy of: not counted
    Extension extension = {};
};

/// What one copy of a partition holds, without compression and free space.
struct PartitionSize {
    double records = 0;  ///< deleted keys included
    double bytes = 0;    ///< of keys, values and versions, as they count for the limit of moves
    Extension extension = {};
};

/// Returns the average of the sizes that are known; none if none is.
[[nodiscard]] std::optional<PartitionSize> average_size(
    const std::vector<std::optional<PartitionSize>>& sizes);

/// A change of a ring to be simulated.
struct WhatIf {
    std::vector<NodeInfo> join = {};      ///< name, zone and weight of nodes that need not exist
    std::vector<std::string> leave = {};  ///< names of members
    Extension extension = {};
};
/// Returns what the change would do to a ring from Admin::saved_ring(), ignoring staged changes.
/// Contacts no node. Returns bad_request when the bytes are no such ring or a name is unknown, and
/// refused where a commit would be refused.
[[nodiscard]] Result<Plan> simulate(std::string_view saved_ring, const WhatIf& change);

struct ClusterHealth;  // in dynamo/health.h

class Admin {
  public:
    [[nodiscard]] static Result<Admin> open(ClientOptions options);
    Admin(Admin&&) noexcept;
    Admin& operator=(Admin&&) noexcept;
    ~Admin();

    [[nodiscard]] const ClientOptions& options() const;

    /// Asks all nodes, and judges the cluster. Fails only if no node returns the ring. Silent nodes
    /// delay it by a few timeouts, however many they are.
    [[nodiscard]] Result<ClusterHealth> health();
    /// Returns the lost partitions that the first answering seed knows of; an older daemon knows
    /// none. If there are any, a client that is limited to some keys gets not_permitted.
    [[nodiscard]] Result<std::vector<PartitionLoss>> losses();

    /// Asks the first seed that answers, or exactly `address`.
    [[nodiscard]] Result<Hello> hello();
    [[nodiscard]] Result<Hello> hello_at(const std::string& address);
    [[nodiscard]] Result<RingView> ring();
    [[nodiscard]] Result<RingView> ring_at(const std::string& address);
    /// Asks exactly `address`, or any node if that is empty.
    [[nodiscard]] Result<RingWithLists> ring_with_lists(const std::string& address = {});
    /// Returns the ring with its history, in bytes that simulate() reads.
    [[nodiscard]] Result<std::string> saved_ring();
    /// Returns an earlier version of the ring: its members, and the owners of each partition.
    [[nodiscard]] Result<RingView> ring_version(std::uint64_t number);
    [[nodiscard]] Result<NodeStatus> status_at(const std::string& address);
    /// Dotted names, sorted.
    using Stats = std::map<std::string, double>;
    [[nodiscard]] Result<Stats> stats_at(const std::string& address);
    /// Asks several nodes at once; returns the results in the order of the addresses. However many
    /// do not answer, the call waits for one timeout only.
    [[nodiscard]] std::vector<Result<NodeStatus>> statuses_at(
        const std::vector<std::string>& addresses);
    [[nodiscard]] std::vector<Result<Hello>> hellos_at(const std::vector<std::string>& addresses);
    [[nodiscard]] std::vector<Result<Stats>> all_stats_at(
        const std::vector<std::string>& addresses);

    /// Makes the nodes sample their requests for this long, and returns what they have sampled
    /// since the last such call.
    [[nodiscard]] std::vector<Result<RequestSample>> samples_at(
        const std::vector<std::string>& addresses, std::chrono::milliseconds duration);

    /// Counts keys; for each partition the highest count of its owners is taken. Sends one request
    /// to each owner, however many keys there are.
    [[nodiscard]] Result<KeyCount> count_keys(const std::vector<unsigned>& partitions);
    /// Returns the size of each partition, as one of its owners has counted it. It waits at most a
    /// second. A partition has none if its owners are down, have just started, or run a release
    /// before 0.17. `silent`: addresses that are not asked.
    [[nodiscard]] std::vector<std::optional<PartitionSize>> partition_sizes(
        const RingView& ring, const std::vector<std::string>& silent = {});
    /// Estimates the average size from a page of keys of some partitions, with any release.
    [[nodiscard]] Result<PartitionSize> partition_size(const std::vector<std::string>& silent = {});
    /// Returns what exactly this node holds of a key; the node asks no other.
    [[nodiscard]] Result<Held> peek_at(const std::string& address, std::string_view key);

    // The calls from here on go to exactly one node.
    /// Returns the state of its background work; `pairs`: with each partition and other owner.
    [[nodiscard]] Result<UpkeepStatus> upkeep_at(const std::string& address, bool pairs);
    /// Sets the rate of background work in bytes per second, until the daemon ends; 0: the rate
    /// depends on the latency of requests again.
    [[nodiscard]] Result<BackgroundPace> throttle_at(const std::string& address,
                                                     std::uint64_t rate);
    /// Limits the data that it moves for changes of the ring, in bytes per second; 0:
    /// no limit. The node stores that. A daemon before release 0.16 returns unknown_op.
    [[nodiscard]] Result<void> limit_moves_at(const std::string& address, std::uint64_t rate);
    /// The same for a limit that all nodes get: stage_join() passes it on to nodes that join later.
    [[nodiscard]] Result<void> limit_all_moves_at(const std::string& address, std::uint64_t rate);
    /// Makes it look at once for owners of the hints that it stores. Returns the number of hints.
    [[nodiscard]] Result<std::uint64_t> flush_hints_at(const std::string& address);
    /// Makes other nodes take over what they can of its work for clients, or ends that.
    [[nodiscard]] Result<DrainStatus> set_drained_at(const std::string& address, bool drained);
    /// Returns what work it has left; changes nothing.
    [[nodiscard]] Result<DrainStatus> drain_status_at(const std::string& address);
    /// Returns which tombstones it keeps, and why. `number`: the fence number for PurgeStatus::due;
    /// 0: the current one. With `now` the node takes its next step towards removing them at once.
    [[nodiscard]] Result<PurgeStatus> purge_at(const std::string& address, bool now,
                                               std::uint64_t number = 0);
    /// Makes it read and verify a slice of its records, and moves `place` past the slice. With
    /// ScrubPlace::files an older daemon returns unknown_op.
    [[nodiscard]] Result<ScrubSlice> scrub_at(const std::string& address, ScrubPlace& place);
    /// Returns the losses that it knows of. An older daemon returns unknown_op.
    [[nodiscard]] Result<LossReport> losses_at(const std::string& address);
    /// Accepts these losses, and none that was found later: a key that is not found in their
    /// partitions is absent again. The node tells the other members. Returns the losses that
    /// remain.
    [[nodiscard]] Result<std::vector<PartitionLoss>> accept_losses_at(
        const std::string& address, const std::vector<PartitionLoss>& losses);
    /// Makes it compare a stored Merkle tree with one built from the records, and replace it if
    /// they differ. Returns nothing while this is running: call it again.
    [[nodiscard]] Result<std::optional<TreeCheck>> check_tree_at(const std::string& address,
                                                                 unsigned partition);
    /// Makes it build a tree; `anew`: even if there is one. Returns whether the tree is complete;
    /// otherwise call it again.
    [[nodiscard]] Result<bool> build_tree_at(const std::string& address, unsigned partition,
                                             bool anew);

    /// Starts its share of a job, in a ring with this number of partitions. A job that it knows
    /// continues unchanged. Returns busy when too many jobs are open there.
    [[nodiscard]] Result<JobShare> begin_job_at(const std::string& address, const NewJob& job,
                                                unsigned partitions);
    /// Returns bad_request for an unknown job. A job that has ended does not change.
    [[nodiscard]] Result<JobShare> steer_job_at(const std::string& address, const std::string& id,
                                                JobStep step);
    /// Starts its share of a job about keys, or returns more of what it has found. Repeat it until
    /// the share is not running and no more keys come. `page`: of the last reply; 0 at first. An
    /// older daemon returns unknown_op.
    [[nodiscard]] Result<KeyJobShare> key_job_at(const std::string& address, const KeyJob& job,
                                                 unsigned partitions, std::uint64_t page);
    /// Returns its shares of all jobs that it knows, the latest first.
    [[nodiscard]] Result<std::vector<JobShare>> jobs_at(const std::string& address);

    /// Makes a waiting daemon create a cluster; a member keeps its own. Returns busy until all its
    /// seeds have answered it, and refused if it knows of a cluster or is not the first of its
    /// seeds.
    [[nodiscard]] Result<void> create_cluster_at(const std::string& address);

    /// Properties that a join sets instead of the ones that the node reports.
    struct JoinOptions {
        std::string name = {};
        std::string zone = {};
        std::optional<unsigned> weight = {};
        std::string note = {};
        Extension extension = {};
    };
    /// Asks the daemon at `address` for its identity, then stages its joining. Returns refused when
    /// it belongs to a cluster already, is a member, or its name is taken; otherwise the number of
    /// staged changes.
    [[nodiscard]] Result<unsigned> stage_join(const std::string& address,
                                              const JoinOptions& options);
    /// How a node leaves the ring.
    enum class Leaving : std::uint8_t {
        hands_over,  ///< it transfers all that it holds to the new owners
        lost,        ///< its data is lost for good; it never comes back
        /// The same, and the commit needs all other members instead of a majority.
        lost_without_majority,
    };
    /// Stages that a member leaves. Returns the number of staged changes.
    [[nodiscard]] Result<unsigned> stage_leave(const NodeInfo& node, Leaving leaving,
                                               const std::string& note);
    /// Stages new properties of a member: name, zone, weight, addresses. Returns the number of
    /// staged changes.
    [[nodiscard]] Result<unsigned> stage_set(const NodeInfo& node, const std::string& note);
    /// Stages that a member holds no partitions, or its share again. It may be down. Returns the
    /// number of staged changes, or refused while a member runs a release before 0.18.
    [[nodiscard]] Result<unsigned> stage_out(const NodeInfo& node, const std::string& note);
    [[nodiscard]] Result<unsigned> stage_in(const NodeInfo& node, const std::string& note);
    /// Returns what commit_out() would do, and stages nothing. Its id cannot be committed.
    [[nodiscard]] Result<Plan> plan_out(const std::vector<std::string>& ids);
    /// Commits that exactly the members with these ids are out, and nothing that is staged. Returns
    /// the new ring version, or stale_plan unless the present one is `ring`. Asks exactly
    /// `address`. Callers that may race ask the same member: a change that loses a vote stays
    /// staged.
    [[nodiscard]] Result<std::uint64_t> commit_out(std::uint64_t ring,
                                                   const std::vector<std::string>& ids,
                                                   const std::string& note,
                                                   const std::string& address);
    /// Stages a new placement of the present members. Stages nothing and returns 0 when the ring
    /// has that placement already.
    [[nodiscard]] Result<unsigned> stage_rebalance(const std::string& note);
    /// Stages another N, R and W. Returns the number of staged changes, or refused while a member
    /// runs a release that cannot change them.
    [[nodiscard]] Result<unsigned> stage_replication(const Quorums& quorums,
                                                     const std::string& note);
    /// Discards all staged changes. With `head` it also discards what the last commit changed,
    /// which is refused when none of that is still in progress. Returns the number of staged
    /// changes.
    [[nodiscard]] Result<unsigned> stage_discard(bool head, const std::string& note);
    /// Returns what a commit of all staged changes would do.
    [[nodiscard]] Result<Plan> plan();
    /// Returns what a cancel would do, and stages nothing. Its id cannot be committed.
    [[nodiscard]] Result<Plan> plan_cancel();
    /// Commits a plan and returns the number of the new ring version. Returns stale_plan when the
    /// ring or the staged changes are not those that `plan_id` names, and refused unless
    /// `accept_loss` equals Plan::short_partitions. Returns quorum_not_met when no majority of the
    /// members answers; the commit may then still happen later.
    [[nodiscard]] Result<std::uint64_t> commit(const std::string& plan_id,
                                               std::uint64_t accept_loss = 0);

    /// Stages a rule for all keys that begin with its prefix, in place of the prefix's present one.
    /// Returns the number of staged changes, or refused while a member runs a release without
    /// rules. A prefix can only be opened as consistent after a commit that closed it, and once no
    /// node stores a key with it.
    [[nodiscard]] Result<unsigned> stage_rule(const PrefixRule& rule, const std::string& note);
    /// Stages that a prefix has no rule of its own. Removing a closed rule brings back the rule
    /// that the prefix had before.
    [[nodiscard]] Result<unsigned> stage_rule_removal(const std::string& prefix,
                                                      const std::string& note);
    /// Commits a rule, or with `removes` its removal, and nothing that is staged; data may be
    /// moving. Returns the new ring version, or stale_plan unless the present one is `ring`. A
    /// daemon before release 0.16 returns unknown_op. Asks exactly `address`, or any node if that
    /// is empty. Callers that may race ask the same member: a rule that loses a vote stays staged.
    [[nodiscard]] Result<std::uint64_t> commit_rule(std::uint64_t ring, const PrefixRule& rule,
                                                    bool removes, const std::string& note,
                                                    const std::string& address = {});
    /// Returns a page of the keys with a prefix that exactly this node stores: as an owner, to hand
    /// them over, or, with `hints`, only those of its hints. `next`: of the last page.
    [[nodiscard]] Result<StoredKeys> stored_keys_at(const std::string& address,
                                                    const std::string& prefix, bool hints,
                                                    const std::string& next = {});

  private:
    friend class Comparison;
    friend class TreeReader;
    explicit Admin(Client client);
    struct Upkeep;
    Client client_;
};

}  // namespace dynamo
