#include "dynamo/client.h"

#include <arpa/inet.h>

#include <algorithm>
#include <utility>

#include "libdynamo/async/strict_add.h"
#include "libdynamo/base/address.h"
#include "libdynamo/bulk/waiting.h"
#include "libdynamo/client/expiry.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/client/session/request_size.h"
#include "libdynamo/client/split_state.h"

namespace dynamo {

namespace {

constexpr std::chrono::hours max_wait{24 * 365};

/// Refuses what the daemon would refuse anyway, and frames for which it would close the connection.
Result<wire::ClientRequest> sendable(Result<wire::ClientRequest> given) {
    if (!given) return given;
    const wire::ClientRequest& request = *given;
    const bool has_key = std::visit(
        []<typename Body>(const Body& body) {
            if constexpr (requires { body.key; }) return !body.key.empty();
            return false;
        },
        request);
    if (!has_key) return fail(Code::bad_request, "the key is empty; a key has at least 1 byte");
    if (bytes_of(request) > wire::max_frame_bytes)
        return fail(Code::too_large, "key, value and context together are over " +
                                         std::to_string(wire::max_frame_bytes >> 20) +
                                         " MiB, which no daemon accepts");
    return given;
}

/// Keeps the parts alive, because a callback may destroy the client while the backlog is full.
template <typename Parts>
// NOLINTNEXTLINE(performance-unnecessary-value-param)
void enqueue(std::shared_ptr<Parts> parts, Result<wire::ClientRequest> request,
             std::chrono::milliseconds timeout, typename Parts::Done done) {
    if (timeout.count() < 0) request = fail(Code::bad_request, "the timeout is negative");
    parts->enqueue(sendable(std::move(request)),
                   std::min<std::chrono::milliseconds>(timeout, max_wait), std::move(done));
}

/// A host with a colon must be IPv6, perhaps with a zone: "fe80::1%eth0".
bool is_possible(const std::string& host) {
    in6_addr ignored{};
    return !host.contains(':') ||
           ::inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &ignored) == 1;
}

Result<std::string> canonical_seed(const std::string& seed) {
    const auto address = parse_address(seed, default_client_port);
    if (!address) return std::unexpected(address.error());
    if (!is_possible(address->host))
        return fail(Code::bad_request,
                    "bad seed '" + seed +
                        "': it has several colons, but is not an IPv6 address; write host:port");
    if (address->port == 0 || address->host == "*")
        return fail(Code::bad_request, "bad seed '" + seed +
                                           "': it does not name a daemon; write the host and port "
                                           "on which the daemon listens");
    return to_string(*address);
}

Result<void> check_keys(ClientKeys& keys) {
    if (keys.daemons.empty())
        return fail(Code::bad_request, "keys are given, but no key of a daemon to trust");
    std::vector<std::string*> all = {&keys.own.public_key, &keys.own.secret_key};
    for (auto& daemon : keys.daemons)
        if (!daemon.empty()) all.push_back(&daemon);
    for (auto* key : all) {
        auto canonical = key_from_text(*key);
        if (!canonical && key == &keys.own.secret_key)
            return fail(Code::bad_request, "the secret key is not valid");
        if (!canonical) return std::unexpected(canonical.error());
        *key = std::move(*canonical);
    }
    return {};
}

Result<ClientOptions> checked(ClientOptions options) {
    if (options.keys)
        if (const auto good = check_keys(*options.keys); !good)
            return std::unexpected(good.error());
    if (options.seeds.empty())
        return fail(Code::bad_request, "no seed is given; name the address of at least one daemon");
    for (auto& seed : options.seeds) {
        auto canonical = canonical_seed(seed);
        if (!canonical) return std::unexpected(canonical.error());
        seed = std::move(*canonical);
    }
    if (options.timeout < std::chrono::milliseconds(1))
        return fail(Code::bad_request, "the timeout must be 1 ms or more");
    if (options.ring_refresh < std::chrono::milliseconds(1))
        return fail(Code::bad_request, "the refresh interval of the ring must be 1 ms or more");
    // A caller without a limit may use milliseconds::max(), which cannot be added to a time.
    options.timeout = std::min<std::chrono::milliseconds>(options.timeout, max_wait);
    options.ring_refresh = std::min<std::chrono::milliseconds>(options.ring_refresh, max_wait);
    return options;
}

Result<wire::ClientRequest> request_of(std::string key, std::string value,
                                       const PutOptions& options) {
    if (options.mode != PutMode::context && !options.context.empty())
        return fail(Code::bad_request, "a context is given but the mode is not PutMode::context");
    const auto expiry = wire_expiry(options.ttl, true);
    if (!expiry) return std::unexpected(expiry.error());
    wire::PutRequest put{.key = std::move(key),
                         .value = std::move(value),
                         .mode = options.mode,
                         .context = options.context.octets,
                         .w = options.w,
                         .observe_r = options.observe_r,
                         .overwrite = options.overwrite,
                         .if_absent = options.if_absent,
                         .trace = options.trace};
    if (options.ttl == std::chrono::milliseconds(0)) return put;
    return wire::TimedPutRequest{std::move(put), expiry->ttl_ms, expiry->ends_ms, expiry->keeps};
}

Result<wire::ClientRequest> request_of(std::string key, const DelOptions& options) {
    if (options.mode != PutMode::context && !options.context.empty())
        return fail(Code::bad_request, "a context is given but the mode is not PutMode::context");
    return wire::DelRequest{.key = std::move(key),
                            .mode = options.mode,
                            .context = options.context.octets,
                            .w = options.w,
                            .observe_r = options.observe_r,
                            .trace = options.trace};
}

std::vector<TraceStep> to_trace(const std::vector<wire::TraceStep>& steps, const Routes& routes) {
    std::vector<TraceStep> trace;
    for (const auto& step : steps)
        trace.push_back(
            {std::chrono::microseconds(step.at_us), name_of(routes, step.node), step.what});
    return trace;
}

Result<Got> to_got(Session::Completion&& completion, const Routes& routes) {
    std::string address = completion.address;
    auto reply = reply_as<wire::GetReply>(std::move(completion));
    if (!reply) return std::unexpected(std::move(reply.error()));
    Got got;
    for (auto& version : reply->versions)
        got.versions.push_back(to_version(std::move(version), routes));
    got.context.octets = std::move(reply->context);
    got.clock_entries = reply->clock_entries;
    got.node = std::move(address);
    got.trace = to_trace(reply->trace, routes);
    got.is_counter = reply->is_counter;
    return got;
}

template <typename Reply>
Result<Stored> to_stored(Session::Completion&& completion, const Routes& routes) {
    std::string address = completion.address;
    auto reply = reply_as<Reply>(std::move(completion));
    if (!reply) return std::unexpected(std::move(reply.error()));
    return Stored{{std::move(reply->context)},
                  reply->existed,
                  std::move(address),
                  to_trace(reply->trace, routes)};
}

template <typename Request, typename Reply, typename Parts>
void count(const std::shared_ptr<Parts>& parts, std::string key, std::int64_t by,
           const AddOptions& options, std::function<void(Result<Added>)> done) {
    auto finish = [done = std::move(done), &own = *parts](Session::Completion&& completion) {
        std::string address = completion.address;
        auto reply = reply_as<Reply>(std::move(completion));
        if (!reply) return done(std::unexpected(std::move(reply.error())));
        done(Added{reply->total, std::move(address), to_trace(reply->trace, own.session.routes())});
    };
    const auto expiry = wire_expiry(options.ttl, false);
    const WireExpiry given = expiry.value_or(WireExpiry{});
    Result<wire::ClientRequest> request = Request{wire::AddRequest{
        std::move(key), by, options.w, given.ttl_ms, options.trace, given.ends_ms}};
    if (!expiry) request = std::unexpected(expiry.error());
    enqueue(parts, std::move(request), options.timeout, std::move(finish));
}

/// Polls until a caller's answer has arrived. The session's timeout ends it.
template <typename Parts, typename T>
Result<T> wait_for(const std::shared_ptr<Parts>& parts, std::optional<Result<T>>& answer) {
    // A callback of another request may destroy or move the client.
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization)
    const auto kept = parts;
    const SoleUser sole(kept->user);
    while (!answer && !kept->ended) kept->poll(std::chrono::hours(1));
    if (!answer) return fail(Code::bad_request, "a callback destroyed the client");
    return *std::move(answer);
}

/// `submit` makes the request for one item.
template <typename T, typename Parts>
// NOLINTNEXTLINE(performance-unnecessary-value-param): a callback may destroy the client
std::vector<Result<T>> wait_for_each(std::shared_ptr<Parts> kept, const auto& items, auto submit) {
    std::vector<Result<T>> answers(items.size(),
                                   fail(Code::bad_request, "a callback destroyed the client"));
    std::size_t left = items.size();
    for (std::size_t at = 0; at < items.size() && !kept->ended; ++at)
        submit(items[at], [&answer = answers[at], &left](Result<T> result) {
            answer = std::move(result);
            --left;
        });
    while (left > 0 && !kept->ended) kept->poll(std::chrono::hours(1));
    return answers;
}

}  // namespace

Client::Client(std::shared_ptr<Parts> parts) : parts_(std::move(parts)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&& other) noexcept {
    if (this == &other) return *this;
    const auto old = std::exchange(parts_, std::move(other.parts_));
    if (old) old->end();
    return *this;
}
Client::~Client() {
    if (parts_) parts_->end();
}

const std::shared_ptr<Client::Parts>& Client::parts() const {
    if (parts_) return parts_;
    thread_local const auto moved_from = [] {
        auto parts = std::make_shared<Parts>(ClientOptions{});
        parts->refusal = Error{Code::bad_request,
                               "this client was moved from; use the object that it was moved to"};
        return parts;
    }();
    return moved_from;
}

Result<Client> Client::open(ClientOptions options) {
    auto good = checked(std::move(options));
    if (!good) return std::unexpected(good.error());
    return Client(std::make_shared<Parts>(std::move(*good)));
}

void Client::get_async(std::string key, const GetOptions& options,
                       std::function<void(Result<Got>)> done) {
    Parts& own = *parts();
    auto finish = [done = std::move(done), &own](Session::Completion&& completion) {
        done(to_got(std::move(completion), own.session.routes()));
    };
    enqueue(parts(), wire::GetRequest{std::move(key), options.r, options.trace}, options.timeout,
            std::move(finish));
}

void Client::put_async(std::string key, std::string value, const PutOptions& options,
                       std::function<void(Result<Stored>)> done) {
    Parts& own = *parts();
    const bool ends = options.ttl.count() != 0;
    auto finish = [done = std::move(done), &own, ends](Session::Completion&& completion) {
        const Routes& routes = own.session.routes();
        done(ends ? to_stored<wire::TimedPutReply>(std::move(completion), routes)
                  : to_stored<wire::PutReply>(std::move(completion), routes));
    };
    enqueue(parts(), request_of(std::move(key), std::move(value), options), options.timeout,
            std::move(finish));
}

void Client::del_async(std::string key, const DelOptions& options,
                       std::function<void(Result<Stored>)> done) {
    Parts& own = *parts();
    auto finish = [done = std::move(done), &own](Session::Completion&& completion) {
        done(to_stored<wire::DelReply>(std::move(completion), own.session.routes()));
    };
    enqueue(parts(), request_of(std::move(key), options), options.timeout, std::move(finish));
}

void Client::add_async(std::string key, std::int64_t by, const AddOptions& options,
                       std::function<void(Result<Added>)> done) {
    count<wire::AddRequest, wire::AddReply>(parts(), std::move(key), by, options, std::move(done));
}

async::Task<Result<std::int64_t>> async::strict_add(Client& client, std::string key,
                                                    std::int64_t by,
                                                    std::chrono::milliseconds timeout) {
    const Task<Result<std::int64_t>> total;
    const auto finish = [total](Session::Completion completion) {
        const auto reply = reply_as<wire::AddReply>(std::move(completion));
        if (!reply) return total(std::unexpected(reply.error()));
        total(reply->total);
    };
    wire::AddRequest request{.key = std::move(key), .by = by, .strict = true};
    ClientAccess::parts(client).enqueue(sendable(std::move(request)), timeout, finish);
    return total;
}

void Client::set_counter_async(std::string key, std::int64_t total, const AddOptions& options,
                               std::function<void(Result<Added>)> done) {
    count<wire::SetCounterRequest, wire::SetCounterReply>(parts(), std::move(key), total, options,
                                                          std::move(done));
}

void Client::state_async(std::string key, unsigned r, std::function<void(Result<KeyState>)> done) {
    auto finish = [done = std::move(done)](Session::Completion&& completion) {
        auto reply = reply_as<wire::StateReply>(std::move(completion));
        if (!reply) return done(std::unexpected(std::move(reply.error())));
        done(KeyState{std::move(reply->state)});
    };
    enqueue(parts(), wire::StateRequest{std::move(key), r}, {}, std::move(finish));
}

namespace {

/// A merge in progress.
struct Merging {
    std::string key;
    unsigned w = 0;
    std::vector<Bytes> pieces;
    std::function<void(Result<Merged>)> done;
    std::size_t merged = 0;  ///< pieces
    bool changed = false;
};

/// Sends a piece only when W nodes have the ones before it (split_state.h).
void merge_next(const std::shared_ptr<ClientAccess::Parts>& parts,
                const std::shared_ptr<Merging>& merging) {
    auto finish = [client = std::weak_ptr(parts), merging](Session::Completion&& completion) {
        std::string address = completion.address;
        auto reply = reply_as<wire::MergeReply>(std::move(completion));
        if (!reply) {
            if (merging->changed) reply.error().applied = Applied::maybe;
            return merging->done(std::unexpected(std::move(reply.error())));
        }
        merging->changed = merging->changed || reply->changed;
        if (++merging->merged < merging->pieces.size()) return merge_next(client.lock(), merging);
        merging->done(Merged{merging->changed, std::move(address)});
    };
    enqueue(
        parts,
        wire::MergeRequest{merging->key, std::move(merging->pieces[merging->merged]), merging->w},
        {}, std::move(finish));
}

}  // namespace

void Client::merge_async(std::string key, KeyState state, unsigned w,
                         std::function<void(Result<Merged>)> done) {
    constexpr std::size_t max_piece_bytes = wire::max_frame_bytes / 2;
    std::vector<Bytes> pieces = split_state(std::move(state.octets), max_piece_bytes);
    merge_next(parts(),
               std::make_shared<Merging>(std::move(key), w, std::move(pieces), std::move(done)));
}

Result<Got> Client::get(std::string_view key, const GetOptions& options) {
    std::optional<Result<Got>> answer;
    get_async(std::string(key), options,
              [&answer](Result<Got> result) { answer = std::move(result); });
    return wait_for(parts(), answer);
}

Result<Stored> Client::put(std::string_view key, std::string_view value,
                           const PutOptions& options) {
    std::optional<Result<Stored>> answer;
    put_async(std::string(key), std::string(value), options,
              [&answer](Result<Stored> result) { answer = std::move(result); });
    return wait_for(parts(), answer);
}

Result<Stored> Client::del(std::string_view key, const DelOptions& options) {
    std::optional<Result<Stored>> answer;
    del_async(std::string(key), options,
              [&answer](Result<Stored> result) { answer = std::move(result); });
    return wait_for(parts(), answer);
}

Result<Added> Client::add(std::string_view key, std::int64_t by, const AddOptions& options) {
    std::optional<Result<Added>> answer;
    add_async(std::string(key), by, options,
              [&answer](Result<Added> result) { answer = std::move(result); });
    return wait_for(parts(), answer);
}

Result<Added> Client::set_counter(std::string_view key, std::int64_t total,
                                  const AddOptions& options) {
    std::optional<Result<Added>> answer;
    set_counter_async(std::string(key), total, options,
                      [&answer](Result<Added> result) { answer = std::move(result); });
    return wait_for(parts(), answer);
}

Result<KeyState> Client::state(std::string_view key, unsigned r) {
    std::optional<Result<KeyState>> answer;
    state_async(std::string(key), r,
                [&answer](Result<KeyState> result) { answer = std::move(result); });
    return wait_for(parts(), answer);
}

Result<Merged> Client::merge(std::string_view key, const KeyState& state, unsigned w) {
    std::optional<Result<Merged>> answer;
    merge_async(std::string(key), state, w,
                [&answer](Result<Merged> result) { answer = std::move(result); });
    return wait_for(parts(), answer);
}

std::vector<Result<Got>> Client::get_all(const std::vector<std::string>& keys,
                                         const GetOptions& options) {
    return wait_for_each<Got>(parts(), keys, [&](const std::string& key, auto done) {
        get_async(key, options, std::move(done));
    });
}

std::vector<Result<Stored>> Client::put_all(const KeyValues& pairs, const PutOptions& options) {
    return wait_for_each<Stored>(parts(), pairs, [&](const auto& pair, auto done) {
        put_async(pair.first, pair.second, options, std::move(done));
    });
}

std::vector<Result<Stored>> Client::del_all(const std::vector<std::string>& keys,
                                            const DelOptions& options) {
    return wait_for_each<Stored>(parts(), keys, [&](const std::string& key, auto done) {
        del_async(key, options, std::move(done));
    });
}

void Client::touch_async(std::string key, std::chrono::milliseconds ttl,
                         const TouchOptions& options, std::function<void(Result<bool>)> done) {
    const auto expiry = wire_expiry(ttl, false);
    const WireExpiry given = expiry.value_or(WireExpiry{});
    Result<wire::ClientRequest> request =
        wire::TouchRequest{std::move(key), given.ttl_ms, options.w, false, given.ends_ms};
    if (!expiry) request = std::unexpected(expiry.error());
    enqueue(parts(), std::move(request), options.timeout,
            [done = std::move(done)](Session::Completion&& completion) {
                const auto reply = reply_as<wire::TouchReply>(std::move(completion));
                done(reply ? Result<bool>(reply->existed) : std::unexpected(reply.error()));
            });
}

Result<bool> Client::touch(std::string_view key, std::chrono::milliseconds ttl,
                           const TouchOptions& options) {
    std::optional<Result<bool>> answer;
    touch_async(std::string(key), ttl, options,
                [&answer](Result<bool> result) { answer.emplace(std::move(result)); });
    return wait_for(parts(), answer);
}

const ClientOptions& Client::options() const { return parts()->options; }

RequestId Client::last_request() const { return parts()->last_request; }

void Client::cancel(RequestId request) { parts()->cancel(request, request); }

Result<int> Client::fd() {
    Parts& own = *parts();
    const SoleUser sole(own.user);
    own.notice_fork();
    if (!own.loop) own.loop.emplace().wake_in({});
    if (own.loop->descriptor() >= 0) return own.loop->descriptor();
    own.loop.reset();
    return no_descriptor();
}

std::size_t Client::in_flight() const { return parts()->in_flight(); }

bool Client::has_capacity() const {
    const Parts& own = *parts();
    // Bulk work that is interrupted still waits for all that it has submitted.
    if (own.backlog.size() > 0 && own.is_paced(own.backlog.last().bytes) &&
        own.backlog.bytes() >= own.large_values.limit())
        return false;
    return !own.window.is_full(own.backlog.size(), own.backlog.bytes());
}

void wait_out_overload(Client& client, std::function<bool()> gives_up) {
    ClientAccess::parts(client).gives_up = std::move(gives_up);
}

void Client::poll(std::chrono::microseconds wait) {
    const auto kept = parts();
    kept->poll(std::min<std::chrono::microseconds>(wait, std::chrono::hours(1)));
}

void Client::run() {
    const auto kept = parts();
    const SoleUser sole(kept->user);
    while (kept->in_flight() > 0) kept->poll(std::chrono::hours(1));
}

}  // namespace dynamo
