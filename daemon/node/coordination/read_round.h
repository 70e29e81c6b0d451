// A read round asks the first N healthy nodes for a key's state until R have answered (paper
// section 4.5). A get is one such round; an observing put begins with one.
//
// An answer counts for the place that its node fills, so an owner and its fallback count once
// together. Empty answers from fallbacks alone do not complete a read: at least one owner, or a
// node that has the key, must have answered.
//
// Shape:   at most N answers
// Threads: event loop only
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/coordination/active_preference_list.h"
#include "daemon/node/runtime/trace.h"
#include "daemon/node/services/operation_services.h"
#include "daemon/node/services/quorum.h"
#include "libdynamo/version/siblings.h"

namespace dynamo {

class ReadRound {
  public:
    struct Question {
        std::uint64_t id = 0;  ///< id of the operation
        Bytes key;
        Position position;      ///< of the key
        Quorum quorum;          ///< R of each list in force at the beginning
        bool or_fewer = false;  ///< ask the nodes within reach even if they are too few
        /// Merge equal states too: only some of their replicas may remember a touch.
        bool needs_all_calls = false;
    };
    ReadRound(OperationServices& service, Trace& trace, Question question);

    /// Asks the nodes, and reads this node's own state at once. too_few_nodes if R cannot be
    /// reached.
    [[nodiscard]] Result<void> start();
    void on(const NodeId& from, const wire::ReadReply& reply);
    void on_unreachable(const NodeId& node);
    /// Asks silent places again or replaces their nodes. With `give_up` it stops waiting for them.
    void on_silence(bool give_up);

    [[nodiscard]] bool met() const;
    [[nodiscard]] bool has_heard_a_copy() const { return owner_answered_; }
    /// Returns whether R cannot be reached any more, not even with late answers.
    [[nodiscard]] bool hopeless() const;
    [[nodiscard]] bool all_settled() const { return preference_list_.all_settled(); }
    [[nodiscard]] std::optional<Instant> next_silence() const;
    [[nodiscard]] std::size_t answered() const { return quorum_.answered(); }

    /// Returns the bytes of the largest state that was read.
    [[nodiscard]] std::size_t largest_answer() const { return largest_answer_; }
    /// Returns the lowest fence number at which any part of `merged` was read.
    [[nodiscard]] std::uint64_t stamp() const { return stamp_; }
    /// Returns the join of all answers so far.
    [[nodiscard]] const Object& merged() const { return merged_; }
    /// Returns whether there are newer lists of owners than those that were asked. The answers are
    /// then useless, because a new list may have taken over in the meantime. If lists have only
    /// ended, the answers of the remaining ones are enough, as long as those owners answer.
    [[nodiscard]] bool is_outdated() const;

    /// Returns whether every owner has answered itself.
    [[nodiscard]] bool has_all_owners() const;
    /// Returns the owner that answered first; none while only fallbacks have answered.
    [[nodiscard]] NodeId first_owner() const {
        return answers_.empty() ? NodeId{} : answers_.front().first;
    }
    /// Returns whether no value was found, in a partition that may have lost writes. A tombstone
    /// proves nothing there: a later write may be lost.
    [[nodiscard]] bool is_unknown() const;
    /// Returns whether every owner has said that its copy is damaged or incomplete.
    [[nodiscard]] bool are_all_incomplete() const {
        return incomplete_ == services_.runtime.routes.serving(slot_.partition).size();
    }
    /// Returns whether this node still holds what it answered itself: a failed commit may have
    /// undone it.
    [[nodiscard]] bool own_answer_stands() const;
    /// Returns whether all that `merged` has is on some disk. Other nodes answer only with such
    /// states.
    [[nodiscard]] bool is_durable() const {
        return is_own_confirmed_ || services_.objects.is_durable(slot_);
    }
    /// Sends the join of all answers to every owner that answered with less (read repair).
    void repair();

  private:
    [[nodiscard]] bool has_copy(const NodeId& owner) const;
    /// Returns whether the node has too much to do, and the others are enough.
    [[nodiscard]] bool is_spared(const ActivePreferenceList::Place& place) const;
    void ask(ActivePreferenceList::Place& place);
    struct Encoded {
        BytesView object;
        BytesView calls;
    };
    /// `mark` identifies the state; the bytes may be missing if they were merged before.
    void take(const NodeId& from, Encoded state, Bytes mark, std::uint64_t stamp);
    void leave_vacant(ActivePreferenceList::Place& place);
    void replace(ActivePreferenceList::Place& place, ActivePreferenceList::Because because);

    OperationServices& services_;
    Trace& trace_;
    std::uint64_t id_;
    Bytes key_;
    RecordLocation slot_;    ///< the key's own
    std::uint64_t version_;  ///< ring version of the partition's list at the start
    std::uint64_t base_;     ///< ring version of the oldest list in force at the start
    bool or_fewer_;
    bool needs_all_calls_;
    bool refused_ = false;  ///< by an owner that knows itself in no list in force
    Quorum quorum_;
    ActivePreferenceList preference_list_;
    Object merged_;
    std::uint64_t stamp_;  ///< the lowest fence number at which any part of merged_ was read
    bool owner_answered_ = false;
    bool is_own_confirmed_ = false;  ///< another node has answered with this node's state
    // A state's mark is the state itself, or its digest if it is large.
    std::optional<Bytes> own_;                       ///< mark of this node's own answer
    Bytes known_;                                    ///< the same if it is a digest
    std::vector<std::pair<NodeId, Bytes>> answers_;  ///< marks of owners' answers, for repair
    std::vector<Bytes> merged_marks_;                ///< of all that merged_ was made of
    std::size_t largest_answer_ = 0;
    std::size_t incomplete_ = 0;  ///< owners that cannot answer
    WallMs lost_ms_ = 0;          ///< as other owners report it
};

}  // namespace dynamo
