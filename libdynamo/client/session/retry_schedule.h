// Decides when a call is sent again, and where.
//
// A *cycle* tries each endpoint once, in the order of router.h. Before each attempt the session
// asks, in this order:
//
//     hold_back()   an attempt may be applied, and a repeat is not safe ──► await answers, give up
//                   the window of the last attempt is open ──────────────► pause until its end
//     back_off()    the last attempt was refused as overloaded ──────────► pause, next cycle
//     next()        an endpoint was not tried in this cycle ─────────────► send there
//     end_cycle()   a failure may be transient, and time is left ────────► back off, next cycle
//                   otherwise ───────────────────────────────────────────► await answers, give up
//
// A call awaits answers if it has open attempts, and gives up if it has none.
//
// Shape:   the back-off doubles from 20 ms to 500 ms
// Threads: value type
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "libdynamo/base/time.h"
#include "libdynamo/client/session/back_off.h"
#include "libdynamo/client/session/router.h"

namespace dynamo {

class RetrySchedule {
  public:
    /// What is known about the call (call_state.h, write_call.h).
    struct Situation {
        Instant now;
        Instant deadline;
        Instant window_ends{};  ///< of a write's last attempt
        bool is_write = false;
        bool may_repeat = true;  ///< even if an earlier attempt is applied
        bool has_open_attempts = false;
        bool has_unknown_effect = false;
    };
    /// What a call does in place of an attempt.
    struct Step {
        enum class Kind : std::uint8_t { pause, await_answers, give_up };
        Kind kind = Kind::give_up;
        Instant until{};  ///< the end of the pause, or of the wait for answers

        bool operator==(const Step&) const = default;
    };

    RetrySchedule() = default;
    /// `pinned`: the only endpoint that may get the call; none leaves the choice to the router.
    explicit RetrySchedule(std::optional<EndpointIndex> pinned) : pinned_(pinned) {}

    /// Returns none if an attempt may be sent now.
    [[nodiscard]] static std::optional<Step> hold_back(const Situation& call);
    /// Returns what a call does that may make no further attempt.
    [[nodiscard]] static Step without_retry(const Situation& call);
    /// Requires overloaded_at(). After the pause any other endpoint comes before that one.
    [[nodiscard]] Step back_off(const Situation& call, Duration timeout, Random& random);
    /// Returns the endpoint for the next attempt; none if this cycle has tried them all.
    [[nodiscard]] std::optional<EndpointIndex> next(Router& router,
                                                    const wire::ClientRequest& request,
                                                    Instant now) const;
    /// Call it when next() has returned none. After a pause the next cycle begins.
    [[nodiscard]] Step end_cycle(const Situation& call);

    void on_tried(EndpointIndex endpoint) {
        tried_.push_back(endpoint);
        if (endpoint == last_resort_) last_resort_.reset();
    }
    void on_tried(std::span<const EndpointIndex> endpoints) {
        tried_.insert(tried_.end(), endpoints.begin(), endpoints.end());
    }
    /// The endpoint may be tried once more in this cycle.
    void forget_try(EndpointIndex endpoint) { std::erase(tried_, endpoint); }
    /// An endpoint was busy, slow or restarting, so another cycle may succeed.
    void on_transient_failure() { has_transient_failure_ = true; }
    void on_overloaded(EndpointIndex endpoint) { overloaded_at_ = endpoint; }

    /// Returns the endpoint that has refused the call as overloaded, until the call has backed off.
    [[nodiscard]] std::optional<EndpointIndex> overloaded_at() const { return overloaded_at_; }
    [[nodiscard]] std::optional<EndpointIndex> pinned() const { return pinned_; }
    /// Requires that this cycle has tried an endpoint.
    [[nodiscard]] EndpointIndex last_tried() const { return tried_.back(); }
    [[nodiscard]] bool has_transient_failure() const { return has_transient_failure_; }
    /// Returns whether a cycle that has tried all endpoints has failed. Otherwise it lasts until
    /// its open attempts have ended.
    [[nodiscard]] bool has_cycle_failed(const Situation& call) const;
    /// Returns whether the call should stop waiting for the last endpoint of a cycle to connect.
    [[nodiscard]] bool skips_slow_endpoint(const Situation& call) const;

  private:
    [[nodiscard]] bool wants_next_cycle(const Situation& call) const;

    std::optional<EndpointIndex> pinned_;
    std::vector<EndpointIndex> tried_;    ///< in this cycle
    bool has_transient_failure_ = false;  ///< in this cycle
    Duration back_off_{0};                ///< before this cycle
    std::optional<EndpointIndex> overloaded_at_;
    std::optional<EndpointIndex> last_resort_;  ///< in `tried_` only so that it comes last
    BackOff overload_back_off_;
};

}  // namespace dynamo
