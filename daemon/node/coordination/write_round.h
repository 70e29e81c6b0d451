// A write round sends one state of a key to its preference list, and counts the answers towards W
// (paper sections 4.5, 4.6).
//
// This node's copy counts when it is durable, like any other. So a slow disk here delays no write
// that W others have.
//
// If an owner does not answer, a fallback stores the state as a hint for it. If no fallback is
// left, this node keeps the hint itself; that hint does not count towards W.
//
// An owner that is only working through its queue is waited for, even past the deadline. One whose
// queue is too long is not sent the write, and gets a hint at once (backlog/windows.h).
//
// While the partition moves, W owners of each of its lists in force must store it; the lists that
// count are those in force when the last of them answers. New lists add places to a round in
// progress, and what is already stored still counts.
//
// Threads: event loop only
#pragma once

#include "daemon/node/coordination/active_preference_list.h"
#include "daemon/node/coordination/conditional_round.h"
#include "daemon/node/intent/intent.h"
#include "daemon/node/runtime/trace.h"
#include "daemon/node/services/quorum.h"

namespace dynamo {

/// The ring versions of a partition's newest list, and of its oldest list in force.
struct ListVersions {
    std::uint64_t newest = 0;
    std::uint64_t oldest = 0;

    [[nodiscard]] static ListVersions of(const Routes& routes, std::uint16_t partition) {
        return {routes.version(partition), routes.base(partition)};
    }
    bool operator==(const ListVersions&) const = default;
};

class WriteRound {
  public:
    /// What all nodes store.
    struct State {
        Object object;
        Bytes encoded;
        std::uint64_t stamp = 0;  ///< the fence number at which it was stored here, or read
        bool is_news = true;      ///< false: a merge of which this node knew all
    };
    struct Target {
        std::uint64_t id = 0;
        Quorum quorum;
        NodeId stands_for;  ///< none if this node owns the key
        Instant deadline;
    };

    /// Chooses the nodes, and sends nothing. `trace` and `intent` must live longer.
    WriteRound(OperationServices& services, Trace& trace, const WriteIntent& intent, Target target);

    /// Fails if too few nodes are healthy for W.
    [[nodiscard]] Result<void> check_healthy() const;
    /// Sends a state that this node has stored.
    void start(State state);

    /// Instead of start(): sends a state that this node has not stored yet.
    [[nodiscard]] ConditionalRound start_conditionally(State state);
    /// This node has stored it now. Those who did not accept it get it without a condition.
    void confirm(const ConditionalRound& verdicts);
    /// The same for a verdict that comes after confirm().
    void on_declined(const NodeId& from);
    /// Ends a round that all owners have declined; returns the value.
    [[nodiscard]] Bytes withdraw() { return std::move(state_.object.siblings.front().value); }

    void on(const NodeId& from, const wire::WriteReply& reply);
    void on_unreachable(const NodeId& node);
    void on_timer();
    /// The copy of this node is durable.
    void on_durable();
    void ask_by_new_lists(std::uint64_t id);

    [[nodiscard]] const State& state() const { return state_; }
    [[nodiscard]] const Quorum& quorum() const { return quorum_; }
    [[nodiscard]] bool all_settled() const { return preference_list_.all_settled(); }
    /// A slow replica is not down: until the deadline its answer still counts towards W.
    [[nodiscard]] bool may_be_answered_late() const {
        return (awaits_disk_ || preference_list_.may_be_answered_late()) && !at_deadline();
    }
    /// Returns whether a node that was asked has not come to the write yet.
    [[nodiscard]] bool is_queued_anywhere() const;
    [[nodiscard]] bool is_outdated() const {
        return lists_ != ListVersions::of(services_.runtime.routes, partition_);
    }
    /// Returns whether a failed commit has taken this node's own copy away.
    [[nodiscard]] bool is_undone();
    [[nodiscard]] Instant wake_at() const;

  private:
    using Place = ActivePreferenceList::Place;

    void ask(Place& place);
    /// Returns whether the write is only waiting for its turn at the node that was asked.
    [[nodiscard]] bool is_queued(const Place& place) const;
    /// Returns whether the node has too much to do, and the write can do without it.
    [[nodiscard]] bool is_spared(const Place& place) const;
    /// Asks the node that fills the place; if it is empty, keeps a hint here.
    void fill(Place& place);
    /// Makes the quorum count for the lists that are in force now.
    void follow_lists();
    /// Returns where this node stores the object for the place that it fills.
    [[nodiscard]] RecordLocation own_slot(const Place& place) const;
    void refused_by(Place& place, wire::PeerStatusCode status);
    /// Takes the state from this node's own copy again. Returns false if that lacks the write.
    [[nodiscard]] bool renew_state();
    void replace(Place& place, ActivePreferenceList::Because because);
    void keep_hint(const NodeId& owner);
    void stored_here();
    /// It is durable there.
    void stored_by(const NodeId& node);
    [[nodiscard]] bool at_deadline() const { return services_.runtime.now.instant >= deadline_; }

    OperationServices& services_;
    Trace& trace_;
    const WriteIntent& intent_;
    std::uint64_t id_;
    Instant deadline_;
    std::uint16_t partition_;
    ListVersions lists_;
    Quorum quorum_;  ///< owners whose place has stored it durably
    ActivePreferenceList preference_list_;
    State state_;
    Bytes calls_;               ///< of the state, encoded
    bool awaits_disk_ = false;  ///< this node's copy is stored, and not durable yet
};

}  // namespace dynamo
