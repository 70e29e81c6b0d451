// The ring: the members of a cluster, and the nodes that hold each partition (paper sections 4.2,
// 4.3, 4.8).
//
//     history  issuer -> add n1, add n2, ...      what operators asked for; gossiped, never lost
//     epochs   1 -> 2 -> 3 (head)                 committed versions; each names its parent
//
// The key space is divided into Q equal partitions. An epoch (a version of the ring) lists, for
// each partition, N distinct nodes in order of preference. Staged changes are the operations of the
// history that the head, the current version, does not cover yet. Epochs form a single line,
// because each number is chosen once, by vote; transition.h describes the change from one to the
// next. Two states of one cluster are joined into one: the history by issuer, the epochs by the
// longer line, notes about single nodes by union.
//
// A *forced* removal is chosen without a majority, by all other members. If the removed nodes are
// alive, they may continue the line too. Such states are never joined: one of them takes
// precedence.
//
// Threads: value type
// Errors:  joining states of different clusters, or two lines that differ at one number, is refused
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/id.h"
#include "libdynamo/base/time.h"
#include "libdynamo/ring/rules.h"

namespace dynamo {

inline constexpr std::uint32_t max_weight = 1'000'000;
inline constexpr std::uint16_t max_copies = 16;
inline constexpr std::uint16_t max_partitions = 16384;
inline constexpr std::size_t max_members = 65'534;
/// Of one partition. A request needs a quorum in each, so this allows three changes at a time.
inline constexpr std::size_t max_live_lists = 4;

/// What all nodes know of a node. Only `id` identifies it.
struct Member {
    NodeId id;
    std::string name;
    std::string zone;
    std::uint32_t weight = 100;  ///< its share relative to other nodes, 1 to max_weight
    std::string client_address;  ///< "host:port" or "[v6]:port", for clients
    std::string peer_address;    ///< "host:port" or "[v6]:port", for peers
    bool operator==(const Member&) const = default;
};

/// Hybrid logical time of an operation: wall milliseconds, then a counter that breaks ties.
struct Issued {
    WallMs wall_ms = 0;
    std::uint32_t count = 0;
    auto operator<=>(const Issued&) const = default;
};

/// N, R and W of one ring version. R and W are for requests that name none.
struct Replication {
    std::uint16_t copies = 0;
    std::uint16_t read_quorum = 0;
    std::uint16_t write_quorum = 0;
    bool operator==(const Replication&) const = default;
};

/// One change that an operator asked for, with its time of issue (paper section 4.8.1).
struct MemberOp {
    enum class Kind : std::uint8_t {
        add = 1,
        remove = 2,
        set = 3,
        lost = 4,     ///< removed, and its data is lost for good
        discard = 5,  ///< voids every earlier operation that `kept` does not cover
        // 6 is a request for a discard (wire/cluster_messages.h).
        set_rule = 7,
        remove_rule = 8,  ///< reads only the prefix of the rule
        replicate = 9,
        forced = 10,  ///< like `lost`, but the other members need not be a majority
        out = 11,     ///< the member stays one, and holds no partitions
        in = 12,      ///< the member holds its share again
    };
    NodeId issuer;          ///< the node that received it from the operator
    std::uint64_t seq = 0;  ///< dense per issuer, from 1
    Issued issued;
    Kind kind = Kind::add;
    Member subject;                          ///< `remove` and `lost` read only its id
    std::string note;                        ///< the operator's words
    std::map<NodeId, std::uint64_t> kept{};  ///< for `discard`: like Epoch::covers
    PrefixRule rule{};                       ///< for `set_rule` and `remove_rule`
    Replication replication{};               ///< for `replicate`
    std::string caller{};                    ///< who asked for it; empty: unknown
    bool operator==(const MemberOp&) const = default;
};

/// One committed version of the ring. Number 1 creates the cluster; each later one names its
/// parent.
struct Epoch {
    std::uint64_t number = 0;
    Sha256 parent{};
    NodeId proposer;
    Issued issued;
    std::vector<Member> members;   ///< sorted by id
    std::uint16_t copies = 0;      ///< N
    std::uint16_t partitions = 0;  ///< Q, a power of two
    /// Q rows of N indexes into `members`, in order of preference; `nobody` fills places when there
    /// are fewer than N members.
    std::vector<std::uint16_t> table;
    /// Per partition: the number of the epoch in which its list last changed.
    std::vector<std::uint64_t> version;
    /// Per issuer: the last operation of its history that this epoch includes.
    std::map<NodeId, std::uint64_t> covers;
    /// Nodes whose storage was declared lost, sorted. They never come back, and no node waits for
    /// them.
    std::vector<NodeId> lost;
    std::vector<PrefixRule> rules;  ///< sorted by prefix
    /// R and W; both 0 while N, R and W are those of the cluster's creation. See replication_of().
    std::uint16_t read_quorum = 0;
    std::uint16_t write_quorum = 0;
    /// Of the lost nodes, those whose removal was forced, with the time when that was staged.
    std::map<NodeId, WallMs> forced;
    /// If this epoch forces a removal: the partitions that may lose writes by it (partition_set.h).
    Bytes lacking;

    static constexpr std::uint16_t nobody = 0xffff;
    bool operator==(const Epoch&) const = default;
};

/// Settings chosen when the cluster was created. An epoch may have another N, R and W.
struct ClusterSettings {
    std::string name = "dynamo";
    std::uint16_t copies = 3;        ///< N
    std::uint16_t partitions = 256;  ///< Q, a power of two from 1 to 16384
    std::uint16_t read_quorum = 2;   ///< R when a request names none
    std::uint16_t write_quorum = 2;  ///< W when a request names none
    /// Readers get only the latest version by wall clock, and writers need no context (the paper's
    /// timestamp mode, section 6.1). Concurrent writes are lost. This cannot be changed later.
    bool last_write_wins = false;
    bool operator==(const ClusterSettings&) const = default;
};

using RingHistory = std::map<NodeId, std::vector<MemberOp>>;

struct RingState {
    ClusterId cluster;
    ClusterSettings settings;
    RingHistory history;
    /// Without gaps; the last one is the head. The first is number 1, or the oldest that was not
    /// removed (forget_rings() in transition.h).
    std::vector<Epoch> epochs;
    /// By epoch number, then by node: the partitions (partition_set.h) whose list changed in that
    /// epoch and of which the node, an owner in that list, has a complete copy (transition.h).
    std::map<std::uint64_t, std::map<NodeId, Bytes>> synced;
    /// Nodes that were removed and have transferred all their data, with the ring version at that
    /// time. Void when a later ring has the node again (is_released() in transition.h).
    std::map<NodeId, std::uint64_t> released;

    [[nodiscard]] const Epoch& head() const { return epochs.back(); }
    bool operator==(const RingState&) const = default;
};

/// Adds to `ours` what `theirs` knows more, except epochs before our oldest one, which were removed
/// here. Returns true when `ours` changed. Returns wrong_cluster when the states are of two
/// clusters; refused when their lines of epochs fork ("SPLIT"); bad_request when `theirs` is
/// invalid (a table with an unknown index, a repeated owner, a gap). After an error `ours` is
/// unchanged.
[[nodiscard]] Result<bool> join(RingState& ours, const RingState& theirs);

/// Which of two states of one cluster has a forced removal that the other lacks; if both have, the
/// later one counts.
enum class Precedence : std::uint8_t { neither, ours, theirs };
[[nodiscard]] Precedence precedence(const RingState& ours, const RingState& theirs);

/// Returns whether `later` goes on from the head of `earlier`, as far as it remembers.
[[nodiscard]] bool continues(const RingState& later, const RingState& earlier);

/// Returns whether the node's removal was forced, or it is known only to such nodes.
[[nodiscard]] bool is_shut_out(const RingState& state, const NodeId& node);

[[nodiscard]] Replication replication_of(const ClusterSettings& settings, const Epoch& epoch);
[[nodiscard]] Result<void> validate(const Replication& replication);

/// Checks a member's id, name, addresses and weight, as reported by the node or set by an operator.
/// Call it before stage(): every peer refuses a state that fails this check.
[[nodiscard]] Result<void> validate(const Member& member);

/// Checks the invariants of the types above. Epochs up to number `checked` are known to be valid.
[[nodiscard]] Result<void> validate(const RingState& state, std::uint64_t checked = 0);

/// Returns a new cluster with one member, at epoch 1. Its history begins with that member's
/// joining.
[[nodiscard]] RingState found(const ClusterId& cluster, const ClusterSettings& settings,
                              const Member& founder, WallMs wall_ms);

/// Returns the operations that the head does not cover yet and that are not discarded, oldest
/// first.
[[nodiscard]] std::vector<MemberOp> staged(const RingState& state);

/// Adds an operation to the history of its issuer, with the next sequence number and its time.
void stage(RingState& state, MemberOp operation, WallMs wall_ms);

/// The same for an operation about a member.
void stage(RingState& state, const NodeId& issuer, MemberOp::Kind kind, const Member& subject,
           std::string note, WallMs wall_ms);

/// Adds a `discard` of all operations that `kept` does not cover. With the head's `covers` it
/// discards staged changes; with those of its parent also what the head changed.
void stage_discard(RingState& state, const NodeId& issuer,
                   const std::map<NodeId, std::uint64_t>& kept, std::string note, WallMs wall_ms);

/// Returns N, R and W after a commit of all staged changes.
[[nodiscard]] Replication replication_to_be(const RingState& state);

/// Returns whether an operation is about a rule, and not about members.
[[nodiscard]] constexpr bool is_about_rule(MemberOp::Kind kind) {
    return kind == MemberOp::Kind::set_rule || kind == MemberOp::Kind::remove_rule;
}

/// Returns the rules after a commit of all staged changes, sorted by prefix.
[[nodiscard]] std::vector<PrefixRule> rules_to_be(const RingState& state);

/// Returns the members after a commit of all staged changes, sorted by id.
[[nodiscard]] std::vector<Member> members_to_be(const RingState& state);

[[nodiscard]] constexpr bool is_out_or_in(MemberOp::Kind kind) {
    return kind == MemberOp::Kind::out || kind == MemberOp::Kind::in;
}

/// The members that are out, each with the operation that has taken it out.
using OutMembers = std::map<NodeId, MemberOp>;
/// `epoch` is one of the state, or is planned on it.
[[nodiscard]] OutMembers out_members(const RingState& state, const Epoch& epoch);
[[nodiscard]] std::set<NodeId> ids_of_out(const RingState& state, const Epoch& epoch);
/// Returns the other members of that epoch.
[[nodiscard]] std::vector<Member> members_in(const RingState& state, const Epoch& epoch);
/// Returns the members that are out after a commit of all staged changes.
[[nodiscard]] OutMembers out_members_to_be(const RingState& state);

/// Returns the epoch that a commit of all staged operations would create: with the new members,
/// lists placed so that few copies move (placement.h), and versions set where a list changed. The
/// same state gives the same epoch on every node, so its digest identifies the plan. `parent` is
/// the head's digest (wire/state_codec.h). `proposer` and `issued` are left blank; the committing
/// node fills them. Returns refused when
/// - nothing is staged, or no member would be left;
/// - two members would have one name, or a removed one would return;
/// - rules would exclude each other (rules.h);
/// - members are out, and fewer than N others would be left;
/// - a partition would have more than max_live_lists, unless this is a cancel or declares a node
///   lost.
/// Taking the last change back restores every partition's previous list. Changes of rules alone
/// leave all lists as they are. Another N, R or W makes a new list for every partition, even of the
/// same owners.
[[nodiscard]] Result<Epoch> plan(const RingState& state, const Sha256& parent);

/// Returns whether `next` is planned while data moves, and neither takes that change back nor
/// declares a node lost. Releases before 0.18 refuse that.
[[nodiscard]] bool is_new_target(const RingState& state, const Epoch& next);

/// Adds the operations by which plan_out() leaves exactly these members out. They get an issuer of
/// their own, for the same reason as rules. `pattern` has their note and caller.
void stage_out(RingState& state, const NodeId& node, const std::set<NodeId>& out,
               const MemberOp& pattern, WallMs wall_ms);

/// Like plan(), for the operations of stage_out() alone; other changes stay staged.
[[nodiscard]] Result<Epoch> plan_out(const RingState& state, const Sha256& parent);

/// Returns the issuer of the rules that a node commits at once. An epoch covers the first
/// operations of each issuer, so these need a history apart from what the node has staged. After
/// a discard of one of them the node takes another issuer, so that a cancel can keep the later ones
/// alone.
[[nodiscard]] NodeId rule_issuer(const RingState& state, const NodeId& node);

/// Returns the epoch that commits the operations of rule issuers, and leaves all lists and staged
/// changes as they are. It may follow while data moves. Returns refused if there is no such
/// operation, a cancel is staged, or rules would exclude each other.
[[nodiscard]] Result<Epoch> plan_rules(const RingState& state, const Sha256& parent);

/// Returns the state without the operations that the head does not cover.
[[nodiscard]] RingState without_staged(RingState state);

/// Returns what the discard keeps that takes back the change under way: all before that change, and
/// the rules that were committed at once since. Returns refused if there is none to take back.
[[nodiscard]] Result<std::map<NodeId, std::uint64_t>> kept_by_cancel(const RingState& state);

/// Returns the owners of a partition, most preferred first.
[[nodiscard]] std::vector<NodeId> owners_in(const Epoch& epoch, std::uint16_t partition);

/// Returns how many (partition, node) copies of `after` are not in `before`.
[[nodiscard]] std::size_t copies_moved(const Epoch& before, const Epoch& after);

/// Returns the partition of a position: its first log2(Q) bits.
[[nodiscard]] std::uint16_t partition_of(const Position& position, std::uint16_t partitions);

}  // namespace dynamo
