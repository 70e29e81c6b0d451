// The calls of one key that share a Paxos round: what they make of the register, and what each
// caller is told. register_operation.h has the messages to the voters.
//
//     found ──► add ──► get ──► put, refused ──► add ──► the value that is proposed
//               round r                          r + 1
//
// Each change has a round of its own, from the ballot's on: its fencing token. No call is answered
// before the last value is chosen.
//
// An attempt that was refused may still have been stored by a majority. So in the next attempt each
// call looks for itself in the register (registers/recent_calls.h). A call without an id gets one
// when it shares a round. Alone, it looks for its value: if that is there, it has succeeded; if
// another took the place of the one that it had replaced, it has not; otherwise that is unknown.
// The other value may not be chosen either, so each further attempt looks again.
//
// A client's resend comes after the deadline of its earlier attempts, so these make no more values.
// If the call is not listed, the resend writes under its own, later ballot in any case: then no
// earlier attempt can be chosen.
//
// Shape:   a call leaves the batch when it is answered; merges, carries and publishing are alone
// Threads: event loop only
#pragma once

#include <list>
#include <optional>

#include "daemon/node/coordination/register_request.h"
#include "daemon/node/runtime/trace.h"

namespace dynamo {

class RegisterBatch {
  public:
    static constexpr std::size_t max_calls = max_listed_calls / 2;

    RegisterBatch(OperationServices& services, const Origin& origin, RegisterRequest request,
                  Instant deadline);

    [[nodiscard]] const Bytes& key() const { return key_; }
    [[nodiscard]] const Position& position() const { return position_; }
    [[nodiscard]] bool empty() const { return calls_.empty(); }
    [[nodiscard]] bool writes() const;
    [[nodiscard]] bool merges() const { return calls_.front().request.merges(); }
    [[nodiscard]] bool carries() const { return calls_.front().request.carries(); }
    [[nodiscard]] bool publishes() const { return calls_.front().request.publishes(); }
    /// Returns whether an earlier attempt of one of the calls may have made a value.
    [[nodiscard]] bool has_earlier_attempts() const;
    [[nodiscard]] std::size_t largest_value_bytes() const;
    /// Returns the first deadline of a call.
    [[nodiscard]] Instant deadline() const;
    /// For a batch that waits for its turn: returns when that has no use any more.
    [[nodiscard]] Instant waits_until() const;

    /// Checks the first call, and answers it if it is invalid.
    void validate();
    /// Takes the call of a batch that has not begun. Returns false if it cannot share the round.
    [[nodiscard]] bool take_over(RegisterBatch& other);
    void trace(const NodeId& node, std::string_view what);

    /// What a majority has said about the register.
    struct Present {
        wire::RegisterValue value;
        RegisterRequest::Found found;
        wire::RegisterBallot floor;
        WallMs forgotten_ms = 0;  ///< up to when calls may have changed it that it does not list
    };
    /// Finds out what has become of earlier attempts. Calls whose outcome stays unknown are
    /// answered. Returns a value that has to be proposed as it is.
    [[nodiscard]] std::optional<wire::RegisterValue> settle(const Present& present);
    /// Decides all calls in their order. Returns the next value; none if nothing changes.
    [[nodiscard]] std::optional<wire::RegisterValue> apply(const Present& present,
                                                           const wire::RegisterBallot& ballot);
    /// Tells all callers what was decided. `is_durable`: that rests on no unsynced vote.
    void answer(bool is_durable);

    // These answer some of the calls with an error.
    void fail_all(const Error& error);
    void fail_late();
    /// Those that need the present value.
    void fail_dependent(const Error& error);
    /// `too_few`: why no majority answers.
    void fail_unsent(const Error& too_few);
    void fail_overdue(const Error& too_few);

  private:
    struct Call {
        Origin origin;
        RegisterRequest request;
        Instant started;
        Instant deadline;
        Trace trace;
        Result<wire::ClientReply> outcome = {};  ///< once the proposed value is chosen
        bool is_sent = false;                    ///< in the value that was proposed last
        /// An earlier value with this call may still be chosen: nothing else is chosen yet.
        bool is_in_doubt = false;
        bool is_recalled = false;  ///< the register lists the call
        Instant has_id_since = started;

        [[nodiscard]] bool was_proposed() const { return is_sent || is_in_doubt; }
        [[nodiscard]] bool may_share() const;
    };
    [[nodiscard]] bool lists_calls() const;
    void give_id(Call& call);
    /// Returns false if the register does not tell whether the call is applied.
    [[nodiscard]] bool look_up(Call& call, const Present& present);
    [[nodiscard]] std::optional<wire::RegisterValue> settle_by_ballots(const Present& present);
    /// Returns whether the call has changed `state`.
    [[nodiscard]] bool apply(Call& call, RegisterRequest::Found& state, std::uint64_t round);
    void succeed(Call& call, bool is_durable);
    void refuse(Call& call, bool is_durable);
    void fail(Call& call, Error error);
    void fail_if(const Error& error, const std::function<bool(Call&)>& fails);
    void fail_for_majority(const Error& too_few, const std::function<bool(Call&)>& fails);

    OperationServices& services_;
    Bytes key_;
    Position position_;
    std::list<Call> calls_;
    std::size_t given_ids_ = 0;
    bool is_shared_ = false;
    struct Sent {
        wire::RegisterValue value;
        Result<wire::ClientReply> outcome;  ///< if that value is chosen
    };
    std::optional<Sent> sent_;  ///< last, by a call that is alone
};

}  // namespace dynamo
