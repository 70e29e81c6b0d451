// A put, addition, delete or merge operation, from a client's request to the last replica's answer
// (paper sections 4.4, 4.5).
//
//     observing ──► R clocks ──► several differing values ──► conflict, nothing written
//         │             │
//         │             │        with a context: claimed writes are sent to their makers (claims.h)
//         ▼             ▼           │
//     assign a dot, store here, ask the others ──► W stored it ──► replied ──► all settled ──► done
//                                        │
//                                        └── deadline ──► error: may be applied
//
// Only the coordinator assigns the dot; all other nodes store the object as it is. A merge gets no
// dot: its object comes from a client and is stored unchanged. If an owner does not answer, a
// fallback stores the object as a hint for it. If no fallback is left, this node keeps the hint
// itself; that hint does not count towards W.
//
// An observing put reads R copies of the cluster if that many nodes can be reached, and otherwise
// those within reach. A write is refused only if its own W cannot be reached (section 2, "always
// writeable"), or an R that the client has set.
//
// No version is made after the deadline of the attempt (libdynamo/wire/attempt.h). One that was
// made in time may arrive at any time: it covers only older writes.
//
// Mostly the other owners hold nothing that this node has not seen. So it first tries to read and
// write in one round trip (conditional_round.h, put_conditional.cc).
//
// While the partition moves, W owners of each of its lists in force must store it; the lists that
// count are those in force when the last of them answers. New lists add places to a write in
// progress, and what is already stored still counts.
//
// Threads: event loop only
// Errors:  before the store nothing was applied: too_few_nodes, conflict, exists, object_full,
//          bad_context, refused, storage…; after it quorum_not_met, which may be applied
#pragma once

#include "daemon/node/coordination/claims.h"
#include "daemon/node/coordination/conditional_round.h"
#include "daemon/node/coordination/intent.h"
#include "daemon/node/coordination/read_round.h"

namespace dynamo {

class Put final : public Operation {
  public:
    /// `stands_for`: none if this node owns the key; otherwise the owner that it replaces.
    Put(OperationServices& service, std::uint64_t id, Origin origin, WriteIntent intent,
        NodeId stands_for, Instant deadline);

    void start() override;
    void on(const NodeId& from, const wire::ReadReply& reply) override;
    void on(const NodeId& from, const wire::WriteReply& reply) override;
    void on(const NodeId& from, const wire::ConditionalReply& reply) override;
    void on_turn() override;
    void on_unreachable(const NodeId& node) override;
    void on_timer() override;
    void on_undone(const Error& error) override;
    [[nodiscard]] bool outdated() const override;
    void begin_again(std::uint64_t id) override;
    [[nodiscard]] Instant wake_at() const override;
    [[nodiscard]] bool finished() const override { return finished_; }

  private:
    enum class Phase : std::uint8_t {
        observing,
        claiming,
        waiting,  ///< another put has reserved the next dot
        writing,
    };

    /// Returns false if the put cannot begin with a conditional write.
    [[nodiscard]] bool write_conditionally();
    /// Returns whether its conditional write may be stored elsewhere, and is not stored here.
    [[nodiscard]] bool is_in_doubt() const { return conditional_ && phase_ == Phase::observing; }
    void on_verdict(const NodeId& from, ConditionalRound::Answer answer);
    void read_in_doubt();
    void advance_in_doubt();
    void store_conditional();
    void withdraw_conditional();
    /// Makes the error one that says "may be applied", and releases the dot.
    void abandon_conditional(Error& error);
    [[nodiscard]] Sibling new_version();
    /// Returns whether an earlier attempt of this call may have written the version.
    [[nodiscard]] bool may_be_own(const Sibling& version) const;
    /// Adds the values that earlier attempts have left at this node.
    [[nodiscard]] Clock with_own_copies(Clock context);

    [[nodiscard]] Result<Clock> given_clock();
    void claim();
    void advance_claiming();
    [[nodiscard]] Result<void> observe();
    /// Begins to read all owners for the compaction of a counter; returns false if it cannot.
    [[nodiscard]] bool observe_all();
    /// Merges an observed counter into this node's copy; returns the context that supersedes it.
    [[nodiscard]] Result<Clock> take_counter(const Object& seen);
    [[nodiscard]] const RecordLocation& slot();
    void advance_observing();
    [[nodiscard]] Error too_few_read() const;
    void decide(const Object& seen, bool enough);
    void reply_absent(const Object& seen, bool enough);
    void touch_values(const Object& seen, bool enough);
    void write(const Clock& context);
    [[nodiscard]] Result<void> mint(const RecordLocation& slot, const Clock& given);
    [[nodiscard]] Result<void> merge(const RecordLocation& slot);
    void ask(ActivePreferenceList::Place& place);
    /// Asks the node that fills the place; if it is empty, keeps a hint here.
    void fill(ActivePreferenceList::Place& place);
    /// Makes the quorum count for the lists that are in force now.
    void follow_lists();
    void ask_by_new_lists();
    /// Returns where this node stores the object for the place that it fills.
    [[nodiscard]] RecordLocation own_slot(const ActivePreferenceList::Place& place) const;
    void refused_by(ActivePreferenceList::Place& place, wire::PeerStatusCode status);
    void replace(ActivePreferenceList::Place& place, ActivePreferenceList::Because because);
    void keep_hint(const NodeId& owner);
    void stored_by(const NodeId& node);
    void advance_writing();
    void reply_stored();
    void end_trace(const Error* error = nullptr);
    void give_up(Error error);
    [[nodiscard]] bool at_deadline() const;
    [[nodiscard]] Instant looks_until() const;

    OperationServices& services_;
    std::uint64_t id_;
    Origin origin_;
    WriteIntent intent_;
    NodeId stands_for_;
    RecordLocation slot_;  ///< kept for slot()
    Instant started_;
    Instant deadline_;
    Instant looks_from_;
    std::uint16_t partition_;
    std::uint64_t version_ = 0;  ///< ring version of the partition's newest list; while writing
    std::uint64_t base_ = 0;     ///< ring version of its oldest list in force
    Phase phase_ = Phase::observing;
    Trace trace_;
    std::optional<ReadRound> round_;
    std::optional<ConditionalRound> conditional_;
    Clock given_;  ///< the writes that the client has seen
    std::optional<Claims> claims_;
    Quorum quorum_;  ///< owners whose place has stored it durably
    ActivePreferenceList preference_list_;
    Object object_;            ///< the object that all nodes store
    Bytes encoded_;            ///< encoding of object_
    std::uint64_t stamp_ = 0;  ///< the fence number at which object_ was stored here, or read
    Bytes context_;            ///< the token for the reply
    std::int64_t total_ = 0;   ///< of the counter, for the reply
    bool existed_ = false;
    bool changed_ = false;  ///< a merge has changed this node's copy
    bool replied_ = false;
    bool finished_ = false;
};

}  // namespace dynamo
