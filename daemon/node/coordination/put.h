// A put, addition, delete or merge operation, from a client's request to the last replica's answer
// (paper sections 4.4, 4.5).
//
//     InDoubt ──────── an owner accepts ─────────┐
//       ▲ │ all decline                          │
//       │ ▼                                      ▼
//     Observing ──► Claiming ──► Waiting ──► Writing ──► Finished
//
// Claiming and Waiting are skipped where there is nothing to do, and an error ends any phase. A
// ring change makes Observing and Claiming begin again.
//
// Only the coordinator assigns the dot; all other nodes store the object as it is. A merge gets no
// dot: its object comes from a client and is stored unchanged.
//
// An observing put reads R copies of the cluster if that many nodes can be reached, and otherwise
// those within reach. A write is refused only if its own W cannot be reached (section 2, "always
// writeable"), or an R that the client has set.
//
// No version is made after the deadline of the attempt (libdynamo/wire/attempt.h). One that was
// made in time may arrive at any time: it covers only older writes.
//
// A resend reads first in every mode, and makes no version if its call is known (put_resend.cc).
//
// Mostly the other owners hold nothing that this node has not seen. So it first tries to read and
// write in one round trip (conditional_round.h, put_conditional.cc).
//
// Threads: event loop only
// Errors:  before the store nothing was applied: too_few_nodes, conflict, exists, object_full,
//          bad_context, refused, storage…; after it quorum_not_met, which may be applied
#pragma once

#include <variant>

#include "daemon/node/coordination/claims.h"
#include "daemon/node/coordination/conditional_round.h"
#include "daemon/node/coordination/read_round.h"
#include "daemon/node/coordination/write_round.h"
#include "daemon/node/intent/intent.h"
#include "libdynamo/base/check.h"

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
    [[nodiscard]] bool on_durable() override;
    void on_unreachable(const NodeId& node) override;
    void on_timer() override;
    void on_undone(const Error& error) override;
    [[nodiscard]] bool outdated() const override;
    void begin_again(std::uint64_t id) override;
    [[nodiscard]] std::size_t unsent_cost() const override;
    [[nodiscard]] Instant wake_at() const override;
    [[nodiscard]] bool finished() const override { return is_in<Finished>(); }

  private:
    /// It reads R copies, to learn what it replaces. Nothing is stored anywhere.
    struct Observing {};
    /// Its conditional write may be stored elsewhere, and is not stored here. Its dot is reserved.
    struct InDoubt {
        WriteRound write;
        ConditionalRound verdicts;
        Instant reads_at;  ///< if no verdict has decided it by then
    };
    /// The makers of the writes that the client claims to have seen are told so (claims.h).
    struct Claiming {
        Claims claims;
        ListVersions lists;
    };
    /// Another put has reserved the next dot.
    struct Waiting {
        Clock context;
    };
    /// It is stored here. The client is answered when any W nodes have it durably; the phase lasts
    /// until all have settled.
    struct Writing {
        WriteRound write;
        std::optional<ConditionalRound> verdicts;  ///< after InDoubt, some may still come
        Bytes context;                             ///< the token for the reply
        std::int64_t total = 0;                    ///< of the counter, for the reply
        bool replied = false;
    };
    struct Finished {};

    template <typename... Any>
    [[nodiscard]] bool is_in() const {
        return (std::holds_alternative<Any>(phase_) || ...);
    }
    template <typename Phase>
    [[nodiscard]] Phase& phase() {
        DYN_CHECK(is_in<Phase>());
        return std::get<Phase>(phase_);
    }
    template <typename Phase>
    [[nodiscard]] const Phase& phase() const {
        DYN_CHECK(is_in<Phase>());
        return std::get<Phase>(phase_);
    }
    /// Only this changes the phase. References into the old one end here.
    template <typename Phase>
    void enter(Phase next) {
        DYN_CHECK(may_enter(next));
        phase_.emplace<Phase>(std::move(next));
    }
    [[nodiscard]] bool may_enter(const Observing& /*next*/) const {
        return is_in<Observing, InDoubt, Claiming>();
    }
    [[nodiscard]] bool may_enter(const InDoubt& /*next*/) const { return is_in<Observing>(); }
    [[nodiscard]] bool may_enter(const Claiming& /*next*/) const { return is_in<Observing>(); }
    [[nodiscard]] bool may_enter(const Waiting& /*next*/) const {
        return is_in<Observing, Claiming, Waiting>();
    }
    [[nodiscard]] bool may_enter(const Writing& /*next*/) const {
        return !is_in<Writing, Finished>();
    }
    [[nodiscard]] bool may_enter(const Finished& /*next*/) const { return !is_in<Finished>(); }
    [[nodiscard]] bool is_reading() const { return round_ && is_in<Observing, InDoubt>(); }

    /// Returns false if the put cannot begin with a conditional write.
    [[nodiscard]] bool write_conditionally();
    /// Returns null if no verdict counts.
    [[nodiscard]] ConditionalRound* verdicts();
    void on_verdict(const NodeId& from, ConditionalRound::Answer answer);
    void read_in_doubt();
    void advance_in_doubt();
    void store_conditional();
    void withdraw_conditional();
    /// Makes the error one that says "may be applied", and releases the dot.
    void abandon_conditional(Error& error);
    [[nodiscard]] Sibling new_version();

    [[nodiscard]] bool is_resend() const { return origin_.attempt.is_resend(); }
    /// Returns the id of the version that this attempt makes.
    [[nodiscard]] CallId call() const;
    [[nodiscard]] Result<void> check_resend() const;
    /// Returns false if `seen` shows that the resend has to make a version. Otherwise it has ended,
    /// or repeats what an earlier attempt has made.
    [[nodiscard]] bool settles_resend(const Object& seen, bool enough);
    /// The same for what has arrived here since the read.
    [[nodiscard]] bool settles_resend_locally();
    void repeat(const Object& seen);
    [[nodiscard]] Bytes repeated_context(const Object& seen) const;

    [[nodiscard]] Result<Object> parse_given() const;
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
    /// Brings `given_`, which was read, to W nodes.
    void write_back();
    void write(const Clock& context);
    [[nodiscard]] WriteRound new_write();
    /// Stores a new version here, and notes in `writing` what the reply will say.
    [[nodiscard]] Result<WriteRound::State> mint(const Clock& given, std::uint64_t stamp,
                                                 Writing& writing);
    [[nodiscard]] Result<WriteRound::State> merge(std::uint64_t stamp);
    void advance_writing();
    void reply_stored();
    void end_trace(const Error* error = nullptr);
    void give_up(Error error);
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
    Trace trace_;
    Quorum w_;                        ///< without answers
    Object given_;                    ///< the state to merge; of a context its clock and calls
    std::optional<ReadRound> round_;  ///< what was read; later phases look at it too
    bool existed_ = false;
    std::optional<WallMs> kept_expiry_;  ///< of the values that it replaces
    std::variant<Observing, InDoubt, Claiming, Waiting, Writing, Finished> phase_;
};

}  // namespace dynamo
