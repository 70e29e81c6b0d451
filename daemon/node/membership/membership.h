// Membership holds this node's ring state, spreads it by gossip, and changes it (paper section
// 4.8).
//
//     not joined ──(a gossiped ring names this node)──► member
//     without seeds: creates a ring of one, unless members look for another node at its address
//
// Each gossip interval the node sends the digest of its ring state to one random member or seed. A
// receiver whose state differs answers with its whole state, and both end with the join of the two.
// Of large states only the differences are sent (ring_delta.h).
//
// A new state is in force only when it is saved (daemon/node/runtime/saves.h). Until then the node
// serves and gossips under the old one, as if the news had come later:
//
//     gossip, an operator, a vote, a note ──adopt()──► unsaved ──on_saved()──► in force
//
// Notes of progress are gathered in the unsaved state. Any other *change* is saved before the next
// is made: the node lets its causes wait meanwhile (ring_waiters.h).
//
// Operators stage changes, plan them, and commit them. A vote (vote.h) decides a commit, so that
// each ring version is chosen only once. transfer.h moves the data; the ring notes which copies are
// complete, and which removed nodes have handed over all of their data.
//
// Of two lines of ring versions, that with a forced removal replaces the other. A node that finds
// itself shut out by it serves nothing and keeps its data. The survivors look for such nodes, which
// may have removed them in turn.
//
// Threads: event loop only
// Errors:  refused, stale_plan, not_joined: returned to operators
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/membership/identity.h"
#include "daemon/node/membership/seeds.h"
#include "daemon/node/membership/whereabouts.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Membership final : public BackgroundPart {
  public:
    /// `ring`: what was persisted. Without one and without seeds the node may create a cluster at
    /// once. That ring is in force before it is saved, so the node must not serve until then.
    Membership(NodeRuntime& runtime, std::optional<RingState> ring);

    struct Unsaved {
        RingState ring;
        Saves::Number save = 0;
        bool is_change = false;        ///< it has more than new notes of progress
        bool tells_all = false;        ///< operators wait for it
        bool replaces_line = false;    ///< of rings
        std::optional<Routes> routes;  ///< if it has another ring version
    };
    /// Returns the state that waits for its save; null if there is none.
    [[nodiscard]] const Unsaved* unsaved() const { return unsaved_ ? &*unsaved_ : nullptr; }
    [[nodiscard]] bool is_saving_change() const { return unsaved_ && unsaved_->is_change; }
    /// `call` may write what has to be on the disk before the unsaved state.
    void call_before_save(std::function<void()> call) { before_save_ = std::move(call); }
    /// The disk has this state, so it comes into force.
    void on_ring_saved(RingState ring);
    /// Returns the unsaved state, or else the one in force; null if there is neither.
    [[nodiscard]] const RingState* latest() const { return unsaved_ ? &unsaved_->ring : ring(); }

    [[nodiscard]] Identity& identity() { return identity_; }
    [[nodiscard]] Whereabouts& whereabouts() { return whereabouts_; }
    [[nodiscard]] Seeds& seeds() { return seeds_; }
    /// Returns whether the node will create a cluster unless it hears of a reason not to.
    [[nodiscard]] bool is_listening() const { return creates_at_.has_value(); }

    /// Returns the ring state in force; null if the node has not joined.
    [[nodiscard]] const RingState* ring() const { return ring_ ? &*ring_ : nullptr; }
    [[nodiscard]] bool joined() const;
    /// Returns why a node that has not joined cannot serve a request, and what to do.
    [[nodiscard]] std::string waits_for() const;
    /// Returns why a node that was removed cannot serve a request, and what to do.
    [[nodiscard]] std::string removal_text() const;
    [[nodiscard]] std::vector<wire::Warning> warnings() const;
    /// Returns whether only gossip is exchanged with the sender, because of a forced removal.
    [[nodiscard]] bool shuts_out(const wire::PeerEnvelope& from) const {
        return runtime_.is_shut_out || shuts_out_sender(from);
    }
    /// Returns whether the ring was replaced by that of another line since the last call.
    [[nodiscard]] bool take_replaced() { return std::exchange(is_replaced_, false); }
    /// Creates a cluster, unless one may exist that this node is meant for.
    [[nodiscard]] Result<wire::CreateReply> create_on_request();
    /// A question of this node to a seed arrived at this node itself.
    void heard_itself(const wire::Ping& question);

    void on(const wire::PeerEnvelope& from, const wire::GossipDigest& message);
    void on(const wire::PeerEnvelope& from, const wire::GossipState& message);
    void on(const wire::PeerEnvelope& from, const wire::GossipSummary& message);
    void on(const wire::PeerEnvelope& from, const wire::GossipDelta& message);
    /// An envelope names a ring that differs from ours: gossips with its sender now.
    void on_other_ring(const wire::PeerEnvelope& from);

    /// Tells a member of this node's release and ring.
    void greet(const NodeId& node);
    void greet_all();

    [[nodiscard]] Result<wire::StageReply> stage(const wire::StageRequest& request);
    /// Adds the rule to the history, and returns the id of the plan that commits it alone.
    [[nodiscard]] Result<std::string> stage_at_once(const wire::CommitRuleRequest& request);
    [[nodiscard]] Result<std::string> stage_at_once(const wire::CommitOutRequest& request);
    [[nodiscard]] Result<wire::PlanReply> plan() const;
    /// Returns the complete ring that a commit asks for, based on the current ring.
    [[nodiscard]] Result<Epoch> proposed(const wire::CommitRequest& request) const;
    /// Returns the ring version that a plan has become; none if it was not committed, or that ring
    /// is no longer remembered.
    [[nodiscard]] std::optional<std::uint64_t> made_of(const std::string& plan) const;
    /// Returns whether an encoded epoch is valid as the next ring.
    [[nodiscard]] bool may_follow(BytesView epoch) const;
    /// The epoch was chosen: it becomes the current ring.
    [[nodiscard]] Result<void> chosen(BytesView epoch);
    /// Notes in the ring that this node holds these partitions completely.
    void note_complete(const std::set<std::uint16_t>& partitions);
    /// In a small cluster, has the unsaved notes sent to all peers, ahead of gossip.
    void hurry_notes();
    /// Notes in the ring that this node was removed and has handed over all of its data.
    void note_released();
    /// Sends a peer our ring state now; if that is large, the peer asks for what it lacks.
    void tell(const NodeId& peer);
    /// Answers at the address that the sender names, even if the ring does not know the sender or
    /// names another address.
    void answer(const wire::PeerEnvelope& from, wire::PeerMessage message);
    /// Returns a number that changes with the state.
    [[nodiscard]] std::uint64_t revision() const { return revision_; }

    void tick() override;
    /// Returns when the next gossip is due; never if there is no node to gossip with.
    [[nodiscard]] Instant wake_at() const override;

  private:
    /// Where a new state comes from.
    enum class Source : std::uint8_t { gossip_or_note, this_node, other_line };

    void take_up(RingState ring);
    /// The same, and logs a new ring version.
    void put_in_force(RingState ring);
    void adopt(RingState ring, Source source = Source::gossip_or_note);
    /// Joins a state with latest(), and adopts the result.
    [[nodiscard]] Result<void> merge(const RingState& other);
    /// Adopts what `next` has added to the state in force.
    void extend(RingState next);
    void adopt_first(RingState ring);
    /// Without a ring and without seeds that could name one, the node creates a cluster.
    void plan_creation();
    void create();
    /// Returns warnings where the ring differs from this node's start options: address, name.
    [[nodiscard]] std::vector<wire::Warning> own_warnings() const;
    void warn_at_start();
    [[nodiscard]] bool is_other_cluster(const wire::PeerEnvelope& from);
    void tell_state(const wire::PeerEnvelope& from, bool answer_wanted);
    [[nodiscard]] wire::GossipDigest root_message(const NodeId& to = {});
    /// Returns the digest of the whole state.
    [[nodiscard]] const Sha256& root();
    [[nodiscard]] bool takes_deltas(const NodeId& node) const;
    /// Returns whether a summary or a delta is looked at; its sender gets the whole state if the
    /// two may be on different lines of rings.
    [[nodiscard]] bool admits_part(const wire::PeerEnvelope& from);
    void tell_summary(const wire::PeerEnvelope& from, bool answer_wanted);
    [[nodiscard]] Result<Epoch> planned() const;
    [[nodiscard]] Result<void> check_joined() const;
    /// Returns an error unless every member is known to read rings with such a change.
    [[nodiscard]] Result<void> check_releases(MemberOp::Kind kind);
    /// Refuses with the name of a member before release 0.18, and `what` it cannot follow.
    [[nodiscard]] Result<void> check_all_follow(const std::string& what) const;
    [[nodiscard]] Result<void> check_present(std::uint64_t ring) const;
    [[nodiscard]] std::string caller_to_keep(const std::string& caller) const;
    /// Returns whether a forced removal has decided between the two states.
    [[nodiscard]] bool settle_precedence(const wire::PeerEnvelope& from, RingState& theirs,
                                         bool answer_wanted);
    [[nodiscard]] bool shuts_out_sender(const wire::PeerEnvelope& from) const;
    void look_for_forced();
    void greet_all_if_set_back();
    [[nodiscard]] Result<RingState> followed_by(BytesView epoch) const;
    /// Sends all peers what the last take_up() has changed.
    void tell_all();
    void log_once(Severity severity, std::string text);

    NodeRuntime& runtime_;
    Seeds seeds_;
    Identity identity_;
    Whereabouts whereabouts_;
    std::optional<RingState> ring_;
    std::optional<Unsaved> unsaved_;
    std::function<void()> before_save_;
    std::optional<Instant> creates_at_;
    bool has_other_name_ = false;  ///< at the start, the ring had another name for this node
    std::uint64_t revision_ = 0;
    std::optional<Sha256> root_;  ///< of `ring_`, once it was needed
    Sha256 head_{};               ///< digest of its last epoch
    wire::GossipSummary summary_;
    wire::GossipSummary summary_before_;   ///< of the state before `ring_`
    std::map<NodeId, Instant> told_;       ///< when each node was last sent our digest out of turn
    std::set<std::string> refusals_told_;  ///< lines that have been logged once
    Instant next_gossip_;
    unsigned rounds_ = 0;  ///< of gossip
    Now last_round_;
    bool is_replaced_ = false;
};

}  // namespace dynamo
