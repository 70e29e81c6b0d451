// The state of one call of a session: what it waits for, and what is known about its effect.
//
//                    the cluster's name is checked
//     Held ─────────────────────────────────────────┐
//                                                   ▼
//     Paused ◄─── a back-off, or an open window ─ Choosing ── not ready yet ──► Waiting
//        └──────────────── it is over ───────────► │    ▲ ◄── refused, or slow ──  │
//                                            ready │    │ failed, or late          │ ready
//                                                  ▼    │                          │
//                                                   Sent ◄─────────────────────────┘
//
//     Choosing, Waiting ── the endpoint's window is full ──► Queued ── it opens ──► Choosing
//
//     any phase ── the result is known ──► Ending ── the last window is over ──► completed
//
// A call begins in Choosing, or in Held if the client has to check the cluster's name. Only a write
// has windows (write_call.h), so other calls skip Ending. retry_schedule.h decides which way a call
// leaves Choosing.
//
// An attempt is *open* from when it is sent until it is answered or its connection closes. Earlier
// attempts may stay open in every phase but Held and Queued. The effect is about those that are not
// open:
//
//                an answer is lost, or says "may be applied"
//     NoEffect ───────────────────────────────────────────────► UnknownEffect
//              ◄───────────────────────────────────────────────
//                the last attempt is answered "never applied"
//
// Threads: value type
// Errors:  a transition that the picture lacks is a DYN_CHECK
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/client/session/endpoints.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

class CallState {
  public:
    struct Outcome {
        Result<wire::ClientReply> result;
        std::string address;  ///< that answered; empty if none did
    };

    /// The session looks for the next endpoint. No call stays in this phase between two events.
    struct Choosing {};
    /// Nothing is sent before a seed has returned the id of the cluster.
    struct Held {};
    /// The chosen endpoint is not connected or greeted yet, and has not got this attempt.
    struct Waiting {
        EndpointIndex endpoint = 0;
    };
    /// The chosen endpoint has no capacity (send_window.h).
    struct Queued {
        EndpointIndex endpoint = 0;
        Instant since;
    };
    /// It waits for the answers to its open attempts.
    struct Sent {};
    /// It waits for a timer before the next attempt.
    struct Paused {};
    /// The result is known. The caller gets it when the last attempt can make no version any more.
    struct Ending {
        Outcome outcome;
        /// The endpoint that has just returned an attempt unsent, which may have ended the window.
        std::optional<EndpointIndex> closed{};
    };

    template <typename... Any>
    [[nodiscard]] bool is_in() const {
        return (std::holds_alternative<Any>(phase_) || ...);
    }
    /// Returns the endpoint whose connection the call waits for, if there is one.
    [[nodiscard]] std::optional<EndpointIndex> waiting_on() const;
    /// Returns null in any other phase.
    [[nodiscard]] const Queued* queued() const { return std::get_if<Queued>(&phase_); }
    /// Returns the request ids of the open attempts, the oldest first.
    [[nodiscard]] const std::vector<std::uint64_t>& open_attempts() const { return open_; }
    [[nodiscard]] bool has_open_attempts() const { return !open_.empty(); }
    [[nodiscard]] bool has_unknown_effect() const {
        return std::holds_alternative<UnknownEffect>(effect_);
    }
    /// Returns whether any attempt may have been applied, or may still be.
    [[nodiscard]] bool may_be_applied() const {
        return has_unknown_effect() || has_open_attempts();
    }
    /// Returns the error that explains the unknown effect; null if there is none.
    [[nodiscard]] const Error* unknown_effect_error() const;

    // Transitions of the phase.

    void hold();
    void choose();
    void wait_for(EndpointIndex endpoint);
    void queue_for(EndpointIndex endpoint, Instant now);
    /// Opens an attempt.
    void send(std::uint64_t id);
    /// Returns to Sent without a new attempt.
    void await_answers();
    void pause();
    /// A later outcome replaces an earlier one.
    void end_with(Outcome outcome);
    /// Enters Ending if keep_first_success() was called. Call it when no resend can be applied.
    void end_with_first_success();
    /// Leaves Ending.
    [[nodiscard]] Outcome take_outcome();

    // The ends of an attempt.

    void on_answered(std::uint64_t id);
    /// The connection has closed before the attempt left this process. The call waits for that
    /// endpoint again, and is released with the others that wait for it.
    void on_unsent(std::uint64_t id, EndpointIndex endpoint);
    /// The connection has closed, and the attempt may have arrived.
    void on_lost(std::uint64_t id);

    // Transitions of the effect.

    void on_unknown_effect();
    /// `error` says why, and is what the caller gets if no later attempt succeeds.
    void on_unknown_effect(Error error);
    /// The first attempt has succeeded, but a resend may still be applied.
    void keep_first_success(Outcome success);
    /// No attempt was applied, and none will be. Returns those that were open.
    [[nodiscard]] std::vector<std::uint64_t> on_never_applied();

  private:
    struct NoEffect {};
    struct UnknownEffect {
        std::optional<Error> error;
    };

    std::variant<Choosing, Held, Waiting, Queued, Sent, Paused, Ending> phase_;
    std::variant<NoEffect, UnknownEffect> effect_;
    std::vector<std::uint64_t> open_;
    std::optional<Outcome> first_success_;
};

}  // namespace dynamo
