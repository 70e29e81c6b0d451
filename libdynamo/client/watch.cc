// Watch: sends what a Follower asks for, and reads the keys that have changed.
#include "dynamo/watch.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <utility>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/os/wakeup.h"
#include "libdynamo/watch/follower.h"

namespace dynamo {
namespace {

constexpr std::size_t most_read = 64;  ///< keys at once
constexpr Duration list_pause = std::chrono::seconds(1);
/// Stands for the state of a lost key, in place of a state_hash().
constexpr std::uint64_t lost_state = UINT64_MAX;

/// Returns whether the same request would fail again, at whatever node and time.
bool is_final(Code code) {
    return code == Code::bad_request || code == Code::unknown_op || code == Code::wrong_cluster ||
           code == Code::not_permitted;
}

Got to_got(wire::GetReply&& reply, std::string address, const Routes& routes) {
    Got got;
    for (auto& version : reply.versions)
        got.versions.push_back(to_version(std::move(version), routes));
    got.context.octets = std::move(reply.context);
    got.clock_entries = reply.clock_entries;
    got.node = std::move(address);
    got.is_counter = reply.is_counter;
    return got;
}

}  // namespace

struct Watch::State {
    /// A key that is being read, or was.
    struct Reading {
        Follower::Look look;
        std::optional<wire::GetReply> reply;
        std::string address;
        std::optional<Error> loss = {};  ///< instead of a reply
    };

    State(Client its_client, const ClientOptions& options, const WatchQuery& query,
          const std::optional<WatchPlace>& since)
        : client(std::move(its_client)),
          parts(*client.parts()),
          prefix(query.prefix),
          scope(watch_scope(query.keys, query.prefix)),
          has_reported(since.has_value()),
          // Half of a request's time is over before the session suspects that a node is down.
          follower({query.keys, query.prefix, Duration(options.timeout) * 2 / 5}, since,
                   query.current) {
        parts.channel.wake_on(wakeup.descriptor());
    }

    [[nodiscard]] Result<void> begin() {
        if (const auto learned = parts.learn_ring(); !learned) return learned;
        cluster = static_cast<std::uint32_t>(checksum(parts.ring->cluster.bytes()));
        // From now on each answer shows whether there is a newer one.
        parts.session.learn(*parts.ring, steady_now());
        follower.begin(*parts.ring, steady_now());
        ring = parts.ring_routes.number();
        while (!fatal && !follower.has_begun()) step(std::chrono::hours(1));
        if (fatal) return std::unexpected(*fatal);
        return heard ? Result<void>{} : std::unexpected(last);
    }

    /// Sends what is due, and waits up to `wait` for an event.
    void step(Duration wait) {
        const Routes& routes = parts.session.routes();
        if (routes.number() > ring) {
            ring = routes.number();
            follower.follow(routes, steady_now());
        }
        for (Follower::Question& question : follower.questions(steady_now()))
            parts.submit(
                std::move(question.request),
                [this, node = question.node](Client::Parts::Completion completion) {
                    on_page(node, std::move(completion));
                },
                question.address);
        if (follower.has_begun()) read();
        const Instant now = steady_now();
        parts.poll(std::max(std::min(now + wait, wake_at()) - now, Duration{0}));
    }

    [[nodiscard]] Instant wake_at() const {
        const Instant ask = follower.asks_at();
        if (!readings.empty() || !follower.has_begun()) return ask;
        return std::min({ask, follower.looks_at(), follower.doubt() ? list_at : Instant::max()});
    }

    void on_page(const NodeId& node, Client::Parts::Completion completion) {
        const auto reply = reply_as<wire::WatchReply>(std::move(completion));
        if (reply) {
            heard = true;
            return follower.on_reply(node, *reply, steady_now());
        }
        note(reply.error());
        follower.on_failure(node, steady_now());
    }

    void note(const Error& error) {
        last = error;
        if (!is_final(error.code)) return;
        fatal = error;
        if (error.code == Code::unknown_op)
            fatal->message = "the dynamod of " + error.node +
                             " is too old for watches; install a newer one on every node";
    }

    // ------------------------------------------------------------------------------ reading keys

    /// Reads the next keys, when all that were read before have been returned.
    void read() {
        if (!readings.empty()) return;
        for (Follower::Look& look : follower.looks(most_read, steady_now()))
            readings.push_back({std::move(look), {}, {}});
        unread = readings.size();
        for (Reading& reading : readings) ask(reading, follower.best_for(reading.look));
        if (readings.empty() && follower.doubt() && steady_now() >= list_at) list();
    }

    /// `address`: of the node to ask first; empty: any.
    void ask(Reading& reading, const std::string& address) {
        parts.submit(
            wire::GetRequest{reading.look.key},
            [this, &reading, is_exact = !address.empty()](Client::Parts::Completion completion) {
                reading.address = completion.address;
                auto reply = reply_as<wire::GetReply>(std::move(completion));
                if (!reply && is_exact) return ask(reading, {});
                --unread;
                if (reply)
                    reading.reply = std::move(*reply);
                else if (reply.error().code == Code::lost)
                    reading.loss = reply.error();
                else
                    note(reply.error());
            },
            address);
    }

    /// Lists a page of the keys in doubt, so that their states are returned.
    void list() {
        if (cursor.empty()) listing = *follower.doubt();
        const auto page = client.keys({.prefix = prefix,
                                       .partition = listing.partition,
                                       .node = any_lists ? std::string() : listing.address,
                                       .cursor = cursor,
                                       .allow_lost = true});
        if (!page) {
            // The ring may have changed. The next attempt begins again, and asks any owner.
            any_lists = true;
            cursor.clear();
            list_at = steady_now() + list_pause;
            return;
        }
        if (page->lost && !std::exchange(has_listed_loss, true))
            loss = Error{Code::lost,
                         "keys may be missing from the current state: partitions have "
                         "lost data on too many nodes; see dyn-repair lost"};
        for (const KeyInfo& info : page->keys) follower.listed(listing, info.key, steady_now());
        cursor = page->cursor;
        if (!cursor.empty()) return;
        follower.all_listed(listing);
        any_lists = false;
        has_listed_loss = has_listed_loss && follower.doubt();
    }

    /// Returns the next state that was read and is news.
    Result<std::optional<Change>> take() {
        if (loss) return std::unexpected(*std::exchange(loss, {}));
        while (unread == 0 && !readings.empty()) {
            Reading reading = std::move(readings.front());
            readings.pop_front();
            if (reading.loss) {
                if (!follower.settle(reading.look, lost_state)) continue;
                reading.loss->message = quote(reading.look.key) + ": " + reading.loss->message;
                return std::unexpected(std::move(*reading.loss));
            }
            if (!reading.reply) {
                follower.give_back(std::move(reading.look), steady_now());
                continue;
            }
            if (reading.reply->versions.empty() && follower.settle_early(reading.look)) continue;
            if (!follower.settle(reading.look, state_hash(reading.reply->versions))) continue;
            return Change{reading.look.key,
                          to_got(std::move(*reading.reply), reading.address, newest_routes()),
                          !reading.look.is_changed()};
        }
        return std::nullopt;
    }

    [[nodiscard]] const Routes& newest_routes() const {
        const Routes& routes = parts.session.routes();
        return routes.number() < parts.ring_routes.number() ? parts.ring_routes : routes;
    }

    Wakeup wakeup;
    std::atomic<bool> is_interrupted{false};
    Client client;
    Client::Parts& parts;
    std::string prefix;
    std::uint64_t scope;
    bool has_reported;  ///< until then its token fits every watch
    std::uint32_t cluster = 0;
    Follower follower;
    std::uint64_t ring = 0;        ///< that the follower uses
    std::deque<Reading> readings;  ///< in the order in which they are returned
    std::size_t unread = 0;        ///< of them
    Follower::Doubt listing;       ///< whose keys are being listed
    std::string cursor;            ///< of that listing; empty: at its beginning
    bool any_lists = false;        ///< the node that should list them does not answer
    Instant list_at;
    std::optional<Error> loss;     ///< of a listing; to be returned
    bool has_listed_loss = false;  ///< one error stands for all lost partitions in doubt
    bool heard = false;            ///< a node has answered
    Error last;                    ///< the latest failure of a request
    std::optional<Error> fatal;    ///< one that another attempt does not change
};

Watch::Watch(std::unique_ptr<State> state) : state_(std::move(state)) {}
Watch::Watch(Watch&&) noexcept = default;
Watch& Watch::operator=(Watch&&) noexcept = default;
Watch::~Watch() = default;

Result<Watch> Watch::open(ClientOptions options, const WatchQuery& query) {
    std::optional<WatchPlace> since;
    if (!query.since.empty()) {
        auto place = place_from_text(query.since);
        if (!place) return std::unexpected(place.error());
        if (!is_in_scope(place->scope, query.keys, query.prefix))
            return fail(Code::bad_request,
                        "the token is of a watch of other keys, so changes would be missed; watch "
                        "the same keys, or begin without it");
        since = std::move(*place);
    }
    options.routing = Routing::coordinator;  // the follower needs the newest ring
    auto client = Client::open(options);
    if (!client) return std::unexpected(client.error());
    auto state = std::make_unique<State>(std::move(*client), options, query, since);
    if (const auto begun = state->begin(); !begun) return std::unexpected(begun.error());
    if (since && since->cluster != 0 && since->cluster != state->cluster)
        return fail(Code::bad_request, "the token is of another cluster; begin without it");
    return Watch(std::move(state));
}

Result<std::optional<Change>> Watch::next(std::chrono::milliseconds wait) {
    const Instant until = steady_now() + std::min<Duration>(wait, std::chrono::hours(24 * 365));
    state_->has_reported = true;
    for (;;) {
        if (state_->is_interrupted.exchange(false))
            return fail(Code::cancelled, "the watch was interrupted");
        if (auto change = state_->take(); !change || *change) return change;
        if (state_->fatal) return std::unexpected(*state_->fatal);
        state_->step(std::max(until - steady_now(), Duration{0}));
        state_->wakeup.clear();
        if (steady_now() >= until) return state_->take();
    }
}

void Watch::interrupt() const {
    state_->is_interrupted = true;
    state_->wakeup.wake();
}

bool Watch::catches_up() const { return state_->follower.catches_up(); }

std::string Watch::token() const {
    WatchPlace place = state_->follower.place();
    place.cluster = state_->cluster;
    place.scope = state_->has_reported ? state_->scope : 0;
    return to_text(place);
}

}  // namespace dynamo
