// Takes each request of a client through its attempts, until it ends.
//
// It uses no socket and no clock: it is called with the channel's events and the time, and fills an
// outbox. call_state.h draws the phases of a request, and retry_schedule.h decides when it is sent
// again, and where.
//
// Another endpoint is chosen:
// - always, while the request was only waiting;
// - when the daemon reports that it did nothing (`busy`, `not_joined`, `too_few_nodes`);
// - after a closed connection or a timeout; for a write only if the caller allows it
//   (`resend`), and after the window of its last attempt (write_call.h);
// - for a read, soon after its answer is late, if the endpoint has been silent since.
// A get first goes to R owners at once, if they are connected (owner_reads.h).
//
// Under overload a call about a key waits for the window of its endpoint (send_window.h), or is
// refused here (load_shedder.h). Retries, resends and hedged reads then come from a budget
// (retry_budget.h). Failing over from a closed connection never does.
//
// A write that fails while one of its attempts may be applied ends with Applied::maybe.
//
// Threads: one owner at a time
// Errors:  every ticket completes exactly once, with a reply or an error that names the endpoint
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <unordered_map>

#include "libdynamo/base/random.h"
#include "libdynamo/base/timers.h"
#include "libdynamo/client/session/call_state.h"
#include "libdynamo/client/session/owner_reads.h"
#include "libdynamo/client/session/response_time.h"
#include "libdynamo/client/session/retry_budget.h"
#include "libdynamo/client/session/retry_schedule.h"
#include "libdynamo/client/session/router.h"
#include "libdynamo/client/session/write_call.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

class Session {
  public:
    using Ticket = std::uint64_t;

    struct Send {
        EndpointIndex endpoint = 0;
        wire::Request request;
    };
    struct Completion {
        Ticket ticket = 0;
        Result<wire::ClientReply> result;
        std::string address;  ///< address that answered; empty when none did
        /// The request, if it was refused as overloaded and not applied.
        std::shared_ptr<wire::ClientRequest> refused{};
    };
    /// What the session wants the owner to do, in this order. The owner takes all of it.
    struct Outbox {
        std::vector<EndpointIndex> closes;    ///< connections to close
        std::vector<EndpointIndex> connects;  ///< each is answered by on_connected or on_refused
        std::vector<Send> sends;              ///< to connected endpoints only
        std::vector<Completion> completions;

        [[nodiscard]] bool empty() const {
            return closes.empty() && connects.empty() && sends.empty() && completions.empty();
        }
        void clear() {
            closes.clear();
            connects.clear();
            sends.clear();
            completions.clear();
        }
    };

    /// `options.seeds` are canonical addresses ("host:port"), at least one. No other session
    /// has the same `seed`.
    Session(ClientOptions options, std::uint64_t seed);
    /// This is a forked process: the writes in flight are left to the parent.
    void on_fork(std::uint64_t seed);

    /// `timeout`: 0 is that of the options.
    Ticket submit(wire::ClientRequest request, Instant now, Duration timeout = {});
    /// Sends the request to exactly this address.
    Ticket submit_to(const std::string& address, wire::ClientRequest request, Instant now);

    /// Completes the request as cancelled, unless it has ended.
    void cancel(Ticket ticket, Instant now);

    void on_connected(EndpointIndex index, Instant now, std::string numeric_address = {});
    /// Called when the endpoint could not be connected: requests that waited for it have not been
    /// sent. `reason` reads after the address: "refused the connection". `code`: not_permitted if
    /// the reason is a key.
    void on_refused(EndpointIndex index, const std::string& reason, Instant now,
                    Code code = Code::unreachable);
    /// Called when the connection was closed: requests may have arrived, except those with ids in
    /// `unsent`, which the channel could not send any more.
    void on_closed(EndpointIndex index, const std::string& reason,
                   const std::vector<std::uint64_t>& unsent, Instant now);
    /// Ignores a reply to an id that is not (or no longer) expected from this endpoint.
    void on_reply(EndpointIndex index, wire::Reply reply, Instant now);
    /// A message has only replies that nothing waits for any more.
    void on_late_replies(EndpointIndex index, Instant now) { endpoints_.hear(index, now); }
    /// The caller has received this ring. Ignores one that is older than the cached ring.
    void learn(const RingState& ring, Instant now);
    void tick(Instant now);
    /// Returns when tick() has something to do; Instant::max() when nothing is due.
    [[nodiscard]] Instant wake_at() const;

    [[nodiscard]] Outbox& outbox() { return outbox_; }
    /// Returns the operation that a reply with this id answers; empty when none is expected.
    [[nodiscard]] std::string_view op_of(EndpointIndex index, std::uint64_t id) const;
    /// Returns when the request with this id was sent; none if no reply to it is expected.
    [[nodiscard]] std::optional<Instant> sent_at(std::uint64_t id) const;
    /// Returns whether both addresses have led to the same daemon. Their connections are then
    /// closed when they are idle, so that the names are looked up again.
    [[nodiscard]] bool are_aliases(const std::string& one, const std::string& other);
    /// Returns whether the daemon has asked to be left alone, in its last reply.
    [[nodiscard]] bool is_drained(const std::string& address);
    [[nodiscard]] const std::string& address_of(EndpointIndex index) const;
    /// Returns the number of requests that are submitted and not completed.
    [[nodiscard]] std::size_t in_flight() const { return in_flight_; }
    /// Returns whether a call waits for the window of an endpoint.
    [[nodiscard]] bool is_holding_back() const { return queued_ > 0; }
    /// Returns whether no request is open, not even one of its own.
    [[nodiscard]] bool is_idle() const { return requests_.empty(); }
    /// Returns the cached ring; it has no members before the first one has arrived.
    [[nodiscard]] const Routes& routes() const { return router_.routes(); }

  private:
    [[nodiscard]] bool are_aliases(EndpointIndex one, EndpointIndex other);
    void close_if_idle(EndpointIndex index);
    /// Why a request is sent: for a caller, or for the session itself.
    enum class Purpose : std::uint8_t { caller, hello, ring, probe };
    struct Failure {
        EndpointIndex endpoint = 0;
        std::string what;
    };
    struct Request {
        Purpose purpose = Purpose::caller;
        wire::ClientRequest body;
        Duration timeout{0};
        Instant deadline;
        Instant wake;                 ///< its next timer
        Instant patient_until;        ///< the endpoint has failed if it has not answered by then
        bool uses_window = false;     ///< it is about a key, and any endpoint may take it
        bool may_ask_owners = false;  ///< a get, until its first attempt
        bool is_repeated = false;     ///< a read that was sent to a further endpoint
        bool is_late = false;         ///< its next attempt follows one that took too long

        CallState state;
        RetrySchedule retries;
        std::optional<WriteCall> write;   ///< of a put, delete or addition
        std::optional<OwnerReads> reads;  ///< of a get that went to the owners
        EndpointIndex reader = 0;         ///< the owner that was asked for the versions

        std::vector<Failure> failures;      ///< the latest one of each endpoint
        std::optional<Error> answer;        ///< see note_answer()
        std::vector<EndpointIndex> unable;  ///< they could not reach enough nodes
    };
    struct Attempt {
        Ticket ticket = 0;
        EndpointIndex endpoint = 0;
        Instant sent_at;
        std::string_view op;
        bool is_resend = false;
        std::size_t bytes = 0;       ///< in the endpoint's window
        std::uint64_t position = 0;  ///< there
        std::uint64_t behind = 0;    ///< of a hello into a full socket: the unread bytes
    };

    Ticket start(Purpose purpose, wire::ClientRequest&& body, std::optional<EndpointIndex> pinned,
                 Instant now, Duration timeout = {});
    std::optional<EndpointIndex> next_for(const Request& request, Instant now);
    [[nodiscard]] static RetrySchedule::Situation situation_of(const Request& request, Instant now);
    /// Makes the next attempt, unless the request has to wait or end.
    void dispatch(Ticket ticket, Instant now);
    void follow(Ticket ticket, Request& request, RetrySchedule::Step step, Instant now);
    void send(Ticket ticket, EndpointIndex index, Instant now);
    /// Makes the first attempt.
    void begin(Ticket ticket, Request& request, Instant now);
    /// Returns none if the request needs a coordinator.
    [[nodiscard]] std::span<const EndpointIndex> readers_for(const Request& request, Instant now);
    void ask_owners(Ticket ticket, Request& request, std::span<const EndpointIndex> readers,
                    Instant now);
    void attempt(Ticket ticket, Request& request, EndpointIndex index, Instant now);
    /// Forgets an open attempt, and returns it.
    Attempt end_attempt(std::uint64_t id);
    void on_copy(Ticket ticket, Request& request, const Attempt& attempt, wire::GetReply copy,
                 Instant now);
    /// Connects or greets the endpoint.
    void prepare(EndpointIndex index, Instant now);
    void greet(EndpointIndex index, Instant now);
    void send_waiting(EndpointIndex index, Instant now);
    void wait_for(Ticket ticket, EndpointIndex index, Instant now);
    void set_wake(Ticket ticket, Request& request, Instant at);
    [[nodiscard]] Instant silent_from(const Request& request) const;

    // Writes (session_writes.cc).
    [[nodiscard]] WriteCall call_for(const wire::ClientRequest& request);
    /// Returns false if this success ends the call. Otherwise it takes the reply.
    [[nodiscard]] bool awaits_resend(Request& request, const Attempt& attempt,
                                     wire::ClientReply& reply, Instant now);
    [[nodiscard]] bool is_ready(EndpointIndex index, const Request& request, Instant now) const;
    void on_greeting(const Attempt& attempt, const wire::ClientReply& reply, Instant now);
    void send_write(Ticket ticket, Request& request, EndpointIndex index, Instant now);
    void on_write_error(Request& request, std::uint64_t id, const Attempt& attempt,
                        const wire::ErrorReply& reply, Instant now);
    /// An attempt has ended without success.
    void go_on(Ticket ticket, Request& request, Instant now);

    // Overload (session_overload.cc).
    [[nodiscard]] bool must_queue(const Request& request, EndpointIndex index, Instant now) const;
    void send_or_queue(Ticket ticket, Request& request, EndpointIndex index, Instant now);
    /// `since`: when it began to wait, in this queue or in another.
    void enqueue(Ticket ticket, Request& request, EndpointIndex index, Instant since, Instant now);
    void dequeue(Ticket ticket, Request& request);
    /// Sends the calls for which the window has capacity, and refuses those that waited too long.
    void send_queued(EndpointIndex index, Instant now);
    void shed(Ticket ticket, const Request& request, EndpointIndex index, Instant now);
    void on_queue_check(Ticket ticket, Request& request, Instant now);
    void on_overloaded(Request& request, const Attempt& attempt, const Error& error, Instant now);
    /// Returns none if the next attempt may be sent now.
    [[nodiscard]] std::optional<RetrySchedule::Step> limit_retry(Request& request, Instant now);

    /// Tells the endpoint's window and distance. Returns whether the reply refuses as overloaded.
    bool account_for(Request& request, const Attempt& attempt, const wire::ClientReply& reply,
                     Instant now);
    void take_reply(EndpointIndex index, wire::Reply&& reply, Instant now);
    void on_woken(Ticket ticket, Request& request, Instant now);
    void on_slow_connect(Ticket ticket, Request& request, Instant now);
    /// The request waits for its answer until `due`. Shortly before a write would be resent, its
    /// daemon is asked whether the disk is the reason.
    void await_answer(Ticket ticket, Request& request, Instant due, Instant now);
    /// Postpones the resend of a write whose daemon is up, and waits for its disk.
    void allow_for_slow_disks(Request& request) const;
    void on_silence(Ticket ticket, Request& request, Instant now);
    void on_exhausted(Ticket ticket, Request& request, Instant now);
    void on_deadline(Ticket ticket, Request& request, Instant now);
    void release_waiting(EndpointIndex index, const std::string& reason, Instant now);
    void on_lost(std::uint64_t id, const std::string& reason, Instant now);
    void time_reply(const Request& request, Instant sent_at, const wire::ClientReply& reply,
                    Instant now);
    void on_error(Ticket ticket, Request& request, EndpointIndex index, Error error, Instant now);
    [[nodiscard]] Error error_of(const wire::ErrorReply& reply, EndpointIndex index) const;
    void note_refusal(Request& request, EndpointIndex index, const Error& error, Instant now);
    /// Returns whether the daemon reports that it did nothing and another one may succeed.
    [[nodiscard]] static bool did_nothing(const Error& error);

    void complete(Ticket ticket, Result<wire::ClientReply>&& result, std::string address,
                  Instant now);
    void report(Ticket ticket, Request& request, Result<wire::ClientReply>&& result,
                std::string address);
    void on_hello(Result<wire::ClientReply> result, const std::string& address, Instant now);
    void on_ring(const Result<wire::ClientReply>& result, Instant now);
    void keep_ring_fresh(Instant now);
    void ask_ring(std::optional<EndpointIndex> from, Instant now);
    [[nodiscard]] bool may_learn_ring(Instant now) const;
    void probe(Instant now);
    void close_unused(Instant now);

    [[nodiscard]] static bool may_repeat(const Request& request);

    // Errors (session_errors.cc).
    static void note(Request& request, EndpointIndex index, std::string what);
    /// Keeps the latest error of a daemon, unless an earlier one says more about the cause.
    static void note_answer(Request& request, Error error);
    /// Returns the duration for people.
    [[nodiscard]] static std::string text_of(Duration duration);
    [[nodiscard]] Error unanswered(const Request& request, bool deadline) const;

    ClientOptions options_;
    Duration timeout_;
    Random random_;
    std::vector<std::uint64_t> free_lanes_;  ///< the next id of each (wire/call_lanes.h)
    ResponseTime response_time_;             ///< of requests about one key
    std::size_t last_value_bytes_ = 0;       ///< that a get has returned
    RetryBudget budget_;
    Instant overloaded_until_;  ///< a timeout after the last refusal, by a daemon or here
    Router router_;
    Endpoints& endpoints_;  ///< the router's
    Outbox outbox_;

    std::unordered_map<Ticket, Request> requests_;
    std::unordered_map<std::uint64_t, Attempt> attempts_;
    std::uint64_t last_ticket_ = 0;
    std::uint64_t last_id_ = 0;
    std::size_t in_flight_ = 0;
    std::size_t queued_ = 0;  ///< calls in the queues of all endpoints
    Timers timers_;

    Bytes cluster_;             ///< 16 bytes, sent with every request once it is known
    bool checking_ = false;     ///< a hello was sent and not answered yet
    std::vector<Ticket> held_;  ///< in order of submission

    Instant unused_due_;  ///< when to look for connections that nothing needs
    std::uint64_t submitted_ = 0;
    std::uint64_t gets_ = 0;
    bool refreshing_ = false;
    Instant refresh_due_;            ///< when the cached ring has to be refreshed
    Instant refresh_not_before_;     ///< no refresh before this, even if the ring is outdated
    std::uint64_t newest_seen_ = 0;  ///< highest ring version seen in a reply
    EndpointIndex newest_at_ = 0;    ///< the endpoint that sent it
};

}  // namespace dynamo
