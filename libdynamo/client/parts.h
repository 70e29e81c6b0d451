// The parts of a Client: the session, the channel, and the callers that wait.
//
// Threads: one owner at a time
#pragma once

#include <deque>
#include <functional>
#include <list>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>

#include "dynamo/admin.h"
#include "dynamo/client.h"
#include "libdynamo/bulk/inflights.h"
#include "libdynamo/client/adaptive_window.h"
#include "libdynamo/client/alarms.h"
#include "libdynamo/client/backlog.h"
#include "libdynamo/client/channel/channel.h"
#include "libdynamo/client/session/session.h"
#include "libdynamo/client/sole_user.h"
#include "libdynamo/os/entropy.h"
#include "libdynamo/os/poll_set.h"
#include "libdynamo/os/threads.h"
#include "libdynamo/watch/feed_polls.h"

namespace dynamo {

class ClientIo;
class SharedClient;
struct Listed;
struct Listing;
struct ListingPlace;

struct Client::Parts : std::enable_shared_from_this<Parts> {
    using Completion = Session::Completion;
    using Done = std::function<void(Completion&&)>;

    /// Smaller requests need no pacing: the nodes refuse them in time.
    static constexpr std::size_t min_large_bytes = 32U << 10;

    struct Caller {
        Done done;
        RequestId id = 0;  ///< 0: it is outside the window
        std::size_t bytes = 0;
        bool has_usual_timeout = false;
        bool is_of_burst = false;  ///< it has waited for the window
        std::optional<AdaptiveWindow::Sent> large{};
        // Outside the window:
        std::string address{};  ///< empty: any node
        BackOff back_off{};
    };

    /// `options` have been checked, and their seeds are canonical.
    explicit Parts(const ClientOptions& given, std::uint64_t seed = entropy_bits())
        : options(given), session(given, seed), channel(given.keys), random(~seed) {}

    /// Takes a request of the program, which waits for room in the window; or its error.
    void enqueue(Result<wire::ClientRequest> request, std::chrono::milliseconds timeout, Done done);
    /// Cancels those of these requests that have not ended.
    void cancel(RequestId first, RequestId last);
    /// Sends a request to exactly `address`, or to any node when it is empty, whatever the window
    /// is.
    void submit(wire::ClientRequest request, Done done, const std::string& address = {});
    /// Completes at the next poll, without sending a request.
    void refuse(Error error, Done done);
    void poll(Duration wait);
    [[nodiscard]] std::size_t in_flight() const {
        return ended ? 0 : session.in_flight() + backlog.size() + ready.size();
    }
    /// Called when the client is destroyed: no callback is called after this. A poll that is
    /// running returns.
    void end();

    /// Sends the request to exactly these addresses. Blocks until all have answered, or until
    /// `enough` have answered successfully and the others had as much time again. Nodes that have
    /// missed this time before are not waited for. Returns the answers so far, in the order of
    /// arrival.
    [[nodiscard]] std::vector<Completion> ask_enough(const std::vector<std::string>& addresses,
                                                     const wire::ClientRequest& request,
                                                     std::size_t enough);
    /// Sends the request to exactly these addresses; blocks until all have answered. Returns the
    /// answers in the addresses' order.
    [[nodiscard]] std::vector<Completion> ask_each(const std::vector<std::string>& addresses,
                                                   const wire::ClientRequest& request);
    /// Sends several requests at once; returns the answers in their order.
    using Asked = std::pair<std::string, wire::ClientRequest>;
    [[nodiscard]] std::vector<Completion> ask_all(std::vector<Asked> requests);
    /// Blocks until the answer; asks exactly `address`, or any node when it is empty.
    [[nodiscard]] Completion ask(wire::ClientRequest request, const std::string& address = {});

    /// Asks a member for the ring. If none answers, takes the last one that a removed node knows.
    [[nodiscard]] Completion ask_for_ring();

    /// Calls back with the ring; at once if `view` will do. Callers share one request.
    using RingDone = std::function<void(const Result<std::shared_ptr<const RingView>>&)>;
    void with_ring(bool refresh, RingDone done);
    void fetch_ring(bool of_member);
    /// Half of a request's time is over before the session suspects that a node is down.
    [[nodiscard]] Duration long_poll() const { return Duration(options.timeout) * 2 / 5; }
    void ask_feed(const std::string& address, wire::WatchRequest request, FeedPolls::Done done);

    /// Stages a change, and waits until the members that are up know it: the next call may go to
    /// any of them. Returns the number of staged changes.
    [[nodiscard]] Result<unsigned> stage(wire::StageRequest request);
    void await_announcement(const std::string& address);

    /// Asks for the ring, for calls that need it whatever the routing is.
    [[nodiscard]] Result<void> learn_ring();
    [[nodiscard]] Result<KeyPage> keys(const Listing& asked);
    [[nodiscard]] Result<KeyPage> list(const Listing& query, bool learns_ring);
    [[nodiscard]] Result<KeyPage> list_partition(const Listing& query, const ListingPlace& place);
    /// Asks each node once. Returns nothing if the partitions have to be listed one by one.
    [[nodiscard]] std::optional<Result<KeyPage>> list_by_index(const Listing& query,
                                                               const ListingPlace& place);
    [[nodiscard]] Result<KeyPage> list_sorted(const Listing& query);
    [[nodiscard]] Listed ask_range(const Listing& query, const Bytes& first, const Bytes& end);
    /// Merges the owners' pages, and sets `next` to the row or key at which the next page begins.
    [[nodiscard]] Result<KeyPage> to_page(const Listing& query, Listed& listed, Bytes& next);
    /// Reads the keys at these places, on which owners differ, and corrects their entries. Sets
    /// `lost` if one of them is lost.
    [[nodiscard]] Result<void> settle(std::vector<KeyInfo>& keys,
                                      const std::vector<std::size_t>& doubtful, unsigned r,
                                      bool& lost);

    void admit();
    /// Returns whether the window, and the cluster, have capacity for the first of the backlog.
    [[nodiscard]] bool may_admit(bool is_paused, Instant now);
    /// Returns whether a request of this size waits for `large_values`. Only that of bulk work
    /// does, and only while a daemon answers: otherwise each would wait for a timeout of its own.
    [[nodiscard]] bool is_paced(std::size_t bytes) const {
        return bytes >= min_large_bytes && gives_up && answered_at >= silent_at;
    }
    /// Returns whether a request with a timeout of its own has waited too long to be sent.
    [[nodiscard]] bool sheds(const Backlog::Request& request, Instant newest, Instant now);
    void give_up(std::vector<Backlog::Request> requests, const Error& error);
    void finish(Completion&& completion);
    /// Returns whether it has taken the request, which was refused as overloaded, to send it again.
    [[nodiscard]] bool sends_again(Caller& caller, wire::ClientRequest& request);
    /// Sends a request whatever the window is.
    void submit_for(Caller caller, wire::ClientRequest request);
    void on_unanswered(const Error& why);
    void notice_fork();
    /// Makes the program's event loop wait for what poll() would wait for.
    void arm_loop();
    void flush();
    void send_all(std::vector<Session::Send>& sends);
    void send_to(EndpointIndex endpoint, std::span<Session::Send* const> sends);
    void handle(Channel::Event& event, Instant when);
    void on_closed(EndpointIndex endpoint, const std::string& reason, Instant when);
    void deliver();

    ClientOptions options;
    bool ended = false;            ///< by end()
    std::optional<Error> refusal;  ///< what every request ends with, instead of being sent
    Session session;
    Channel channel;
    Random random;                 ///< for the jitter of back-offs
    Session::Outbox taken;         ///< changes places with the session's, so both keep their memory
    std::set<std::string> silent;  ///< addresses that ask_enough() does not wait for
    std::uint64_t octets = 0;      ///< of all frames, sent and received
    std::optional<RingState> ring;  ///< the ring that learn_ring() last received
    Routes ring_routes;             ///< those of its current version
    bool lists_by_index = true;     ///< the present listing has not failed to
    std::unordered_map<Session::Ticket, Caller> callers;
    Backlog backlog;
    std::optional<Instant> burst_since;  ///< the window was full, and the backlog not empty since
    std::function<bool()> gives_up;      ///< set by wait_out_overload()
    LoadShedder shedder;                 ///< of the backlog
    RequestId last_request = 0;          ///< that the program was told
    RequestId requests_taken = 0;
    /// With large values a full window would take longer than its timeout.
    static constexpr std::size_t max_window_bytes = 16U << 20;
    Inflights window{options.window, max_window_bytes};
    AdaptiveWindow large_values = AdaptiveWindow::for_values(options.timeout);
    Instant silent_at;     ///< a large value has failed, and no daemon had said anything for long
    Instant answered_at;   ///< the last message of a daemon
    Instant succeeded_at;  ///< the last success of a request in the window
    unsigned generation = fork_generation();
    std::atomic<std::thread::id> user;
    std::optional<PollSet> loop;  ///< once fd() was called
    bool loop_is_woken = false;
    std::shared_ptr<const RingView> view;  ///< for Client::cached_ring()
    Instant view_at;
    std::optional<RingState> viewed_ring;
    std::vector<RingDone> ring_waiters;
    Alarms alarms;
    FeedPolls feeds{std::bind_front(&Parts::ask_feed, this)};
    std::map<std::string, std::list<ClientIo*>> queues;  ///< async::Io::enter_queue
    /// Requests that the channel could not send; the event with the reason will follow.
    std::map<EndpointIndex, std::vector<std::uint64_t>> unsent;
    std::deque<std::pair<Done, Completion>> ready;  ///< to be called at the end of a poll
};

/// Lets the files of this folder into the installed classes.
struct ClientAccess {
    using Parts = Client::Parts;
    [[nodiscard]] static Parts& parts(Client& client) { return *client.parts(); }
    /// Never waits, so that a call can always be cancelled.
    [[nodiscard]] static Result<void> post(const SharedClient& client,
                                           std::function<void(Client&)> job);
    static void run_here(const SharedClient& client, const std::function<void()>& start);
    [[nodiscard]] static Result<void> may_block(const SharedClient& client);
};

[[nodiscard]] inline std::unexpected<Error> no_descriptor() {
    return fail(Code::unreachable,
                "this process has too many open files; raise its limit (ulimit -n)");
}

/// Returns the member's name, or the first digits of its id.
[[nodiscard]] std::string name_of(const Routes& routes, BytesView node);
[[nodiscard]] Version to_version(wire::VersionReply&& reply, const Routes& routes);
[[nodiscard]] Held to_held(wire::PeekReply&& reply, const Routes& routes);

/// Returns the kind of reply that a request expects, or the error that came instead.
template <typename Reply>
[[nodiscard]] Result<Reply> reply_as(Session::Completion&& completion) {
    if (!completion.result) return std::unexpected(std::move(completion.result.error()));
    if (auto* reply = std::get_if<Reply>(&*completion.result)) return std::move(*reply);
    return std::unexpected(Error{Code::internal,
                                 completion.address + " answered with another kind of reply",
                                 completion.address, Applied::maybe});
}

}  // namespace dynamo
