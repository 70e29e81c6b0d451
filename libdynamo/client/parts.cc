#include "libdynamo/client/parts.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>

#include "libdynamo/base/overload.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/session/request_size.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo {

namespace {

// Bytes of values and keys per frame: large enough to keep the cost per request low, small enough
// that the daemon starts with the first requests while the rest is still being sent.
constexpr std::size_t frame_bytes = 1u << 20;

// Minimum time for the remaining nodes to answer as well, once enough have answered.
constexpr Duration shortest_grace = std::chrono::milliseconds(50);

/// Older daemons tell it only in a hello. One that has not joined has only its own clock.
void learn_time(const Session& session, const wire::Reply& reply, Instant now) {
    const auto* const hello = std::get_if<wire::HelloReply>(&reply.body);
    const WallMs time_ms = hello != nullptr && hello->ring != 0 ? hello->time_ms : reply.time_ms;
    if (time_ms <= 0) return;
    if (const auto sent_at = session.sent_at(reply.id)) note_cluster_time(time_ms, now - *sent_at);
}

bool returns_siblings(const wire::ClientRequest& request) {
    return std::holds_alternative<wire::GetRequest>(request) ||
           std::holds_alternative<wire::StateRequest>(request) ||
           std::holds_alternative<wire::PeekRequest>(request);
}

}  // namespace

std::string name_of(const Routes& routes, BytesView node) {
    const NodeId id = NodeId::from(node);
    const Member* member = routes.find(id);
    return member ? member->name : id.brief();
}

Version to_version(wire::VersionReply&& reply, const Routes& routes) {
    Version version;
    version.value = std::move(reply.value);
    version.tombstone = reply.tombstone;
    version.wall_ms = reply.wall_ms;
    version.node = name_of(routes, reply.node);
    std::from_chars(reply.birth.data(), reply.birth.data() + reply.birth.size(), version.birth);
    version.counter = reply.counter;
    version.ends_ms = reply.ends_ms;
    return version;
}

// NOLINTNEXTLINE(*-rvalue-reference-param-not-moved): its copies are moved
Held to_held(wire::PeekReply&& reply, const Routes& routes) {
    Held held{reply.owner, reply.rebuilding, {}};
    for (auto& copy : reply.copies) {
        HeldCopy& shown = held.copies.emplace_back();
        if (!copy.hint_for.empty()) shown.hint_for = name_of(routes, copy.hint_for);
        shown.damaged = copy.damaged;
        for (auto& version : copy.versions)
            shown.versions.push_back(to_version(std::move(version), routes));
        shown.clock_entries = copy.clock_entries;
        shown.digest = to_hex(copy.digest);
        shown.seen = {std::move(copy.seen)};
    }
    return held;
}

void Client::Parts::enqueue(Result<wire::ClientRequest> request, std::chrono::milliseconds timeout,
                            Done done) {
    const SoleUser sole(user);
    notice_fork();
    const RequestId id = last_request = ++requests_taken;
    if (loop && !std::exchange(loop_is_woken, true)) loop->wake_in({});
    if (refusal || !request) return refuse(refusal ? *refusal : request.error(), std::move(done));
    const Instant now = steady_now();
    const std::size_t bytes = bytes_of(*request);
    backlog.add({id, std::move(*request), std::move(done), bytes, now,
                 timeout.count() > 0 ? now + timeout : Instant::max()});
    // In a callback, waiting could nest without end.
    if (options.window == 0 || sole.is_nested()) return;
    while (backlog.is_full()) poll(std::chrono::hours(1));
    last_request = id;
}

bool Client::Parts::may_admit(bool is_paused, Instant now) {
    const Backlog::Request& first = backlog.first();
    if (window.is_full()) {
        if (!burst_since) burst_since = now;
        // Requests to a paused node may fill the window.
        return first.is_urgent && window.count() / 2 < options.window;
    }
    if (first.is_urgent || first.deadline != Instant::max()) return true;
    if (is_paced(first.bytes) && !large_values.fits(first.bytes)) return false;
    // Here its timeout does not run, as it would in a queue of the session.
    return !is_paused && !((burst_since || gives_up) && session.is_holding_back());
}

bool Client::Parts::sheds(const Backlog::Request& request, Instant newest, Instant now) {
    if (request.deadline == Instant::max() || !burst_since || answered_at < request.since)
        return false;
    // Before the window was full, the request has only waited for the program to poll.
    const Instant queued_at = std::max(request.since, *burst_since);
    return shedder.drops({queued_at, request.deadline, request.deadline - request.since}, newest,
                         now);
}

void Client::Parts::admit() {
    if (backlog.size() == 0) return burst_since.reset();
    const Instant now = steady_now();
    const auto late = [] {
        return Error{Code::timed_out,
                     "the timeout was over before the request could be sent; try again, or give it "
                     "more time"};
    };
    if (auto overdue = backlog.take_overdue(now); !overdue.empty())
        give_up(std::move(overdue), late());
    const bool is_paused = backlog.is_paused(now);
    while (backlog.size() > 0 && may_admit(is_paused, now)) {
        const Instant newest = backlog.last().since;
        Backlog::Request next = backlog.take_first();
        if (next.deadline <= now) {
            refuse(late(), std::move(next.done));
            continue;
        }
        if (sheds(next, newest, now)) {
            refuse(
                overloaded(
                    "requests come faster than the cluster answers those in the client's window"),
                std::move(next.done));
            continue;
        }
        const Duration left = next.deadline == Instant::max() ? Duration{0} : next.deadline - now;
        std::optional<AdaptiveWindow::Sent> large;
        if (next.bytes >= min_large_bytes) large = large_values.add(next.bytes, now);
        callers.emplace(session.submit(std::move(next.body), now, left),
                        Caller{std::move(next.done), next.id, next.bytes, left == Duration{0},
                               burst_since.has_value(), large});
        window.add(next.bytes);
    }
    if (backlog.size() == 0) burst_since.reset();
}

void Client::Parts::give_up(std::vector<Backlog::Request> requests, const Error& error) {
    for (Backlog::Request& request : requests) refuse(error, std::move(request.done));
}

void Client::Parts::finish(Completion&& completion) {
    auto entry = callers.extract(completion.ticket);
    if (!entry) return;
    Caller& caller = entry.mapped();
    if (caller.id != 0) window.remove(caller.bytes);
    if (caller.large) {
        const Instant now = steady_now();
        large_values.finish(*caller.large, completion.result.has_value(), now);
        if (!completion.result && answered_at < now - options.timeout / 2) silent_at = now;
    }
    if (caller.id != 0 && completion.result) {
        succeeded_at = answered_at;
        backlog.on_success();
    }
    if (completion.refused && sends_again(caller, *completion.refused)) return;
    if (caller.has_usual_timeout && !completion.result && completion.address.empty())
        on_unanswered(completion.result.error());
    ready.emplace_back(std::move(caller.done), std::move(completion));
}

bool Client::Parts::sends_again(Caller& caller, wire::ClientRequest& request) {
    const Instant now = steady_now();
    const bool waits = gives_up && !gives_up();
    if (caller.id == 0) {
        if (!waits) return false;
        const Instant at = now + caller.back_off.next(random, max_overload_pause);
        alarms.set(at, [this, caller = std::move(caller), request = std::move(request)]() mutable {
            submit_for(std::move(caller), std::move(request));
        });
        return true;
    }
    shedder.on_refusal(options.timeout, now);
    // A cluster that serves nothing ends a burst, like one that does not answer.
    const bool is_of_burst =
        (caller.is_of_burst || burst_since) && now < succeeded_at + options.timeout;
    if (!caller.has_usual_timeout || !(gives_up ? waits : is_of_burst)) return false;
    if (!burst_since) burst_since = now;
    backlog.put_back({caller.id, std::move(request), std::move(caller.done), caller.bytes, now},
                     now, random);
    return true;
}

/// Without this a long backlog would wait for one timeout after the other.
void Client::Parts::on_unanswered(const Error& why) {
    const Instant now = steady_now();
    const Instant limit = now - options.timeout;
    if (backlog.waits_since() > limit || answered_at > now - options.timeout / 2 ||
        why.code == Code::cancelled)
        return;
    give_up(backlog.take_if([&](const Backlog::Request& request) {
        return request.since <= limit && request.deadline == Instant::max();
    }),
            {Code::unreachable,
             "not sent, because earlier requests got no answer: " +
                 why.message.substr(0, why.message.find("; ")) + "; is dynamod running there?",
             why.node});
}

void Client::Parts::cancel(RequestId first, RequestId last) {
    const SoleUser sole(user);
    const auto is_meant = [&](RequestId id) { return id != 0 && first <= id && id <= last; };
    for (const auto& [ticket, caller] : callers)
        if (is_meant(caller.id)) session.cancel(ticket, steady_now());
    for (auto& completion : std::exchange(session.outbox().completions, {}))
        finish(std::move(completion));
    // Last, because a refused request may just have returned to the backlog.
    give_up(backlog.take_if([&](const Backlog::Request& request) { return is_meant(request.id); }),
            {Code::cancelled, "the request was cancelled before it was sent"});
    if (loop) loop->wake_in({});
}

void Client::Parts::notice_fork() {
    if (std::exchange(generation, fork_generation()) == generation) return;
    loop.reset();
    session.on_fork(entropy_bits());
    give_up(backlog.take_if([](const Backlog::Request&) { return true; }),
            {Code::cancelled,
             "the request belongs to the process from which this one was forked",
             {},
             Applied::maybe});
}

void Client::Parts::arm_loop() {
    const Instant now = steady_now();
    Duration longest =
        std::min({now + std::chrono::hours(1), session.wake_at(), backlog.due_at()}) - now;
    loop->watch(channel.awaited(longest));
    loop->wake_in(ready.empty() ? longest : Duration{0});
    loop_is_woken = false;
}

void Client::Parts::submit(wire::ClientRequest request, Done done, const std::string& address) {
    const SoleUser sole(user);
    if (refusal) return refuse(*refusal, std::move(done));
    submit_for({.done = std::move(done), .address = address}, std::move(request));
}

void Client::Parts::submit_for(Caller caller, wire::ClientRequest request) {
    const auto ticket = caller.address.empty()
                            ? session.submit(std::move(request), steady_now())
                            : session.submit_to(caller.address, std::move(request), steady_now());
    callers.emplace(ticket, std::move(caller));
}

void Client::Parts::ask_feed(const std::string& address, wire::WatchRequest request,
                             FeedPolls::Done done) {
    submit(
        std::move(request),
        [done = std::move(done)](Completion&& completion) {
            done(reply_as<wire::WatchReply>(std::move(completion)));
        },
        address);
}

void Client::Parts::end() {
    ended = true;
    // The callbacks may own objects that own this client.
    const auto dropped_callers = std::exchange(callers, {});
    const auto dropped_backlog = std::exchange(backlog, {});
    const auto dropped = std::exchange(ready, {});
}

void Client::Parts::refuse(Error error, Done done) {
    ready.emplace_back(std::move(done), Completion{0, std::unexpected(std::move(error)), {}});
}

Session::Completion Client::Parts::ask(wire::ClientRequest request, const std::string& address) {
    std::optional<Completion> answer;
    submit(
        std::move(request), [&answer](Completion completion) { answer = std::move(completion); },
        address);
    while (!answer) poll(std::chrono::hours(1));
    return std::move(*answer);
}

Session::Completion Client::Parts::ask_for_ring() {
    auto answer =
        ask(wire::RingRequest{.rules = true, .current = true, .replication = true, .tags = true});
    if (answer.result || answer.result.error().code != Code::not_joined) return answer;
    return ask(wire::RingRequest{.rules = true, .replication = true, .tags = true});
}

std::vector<Session::Completion> Client::Parts::ask_enough(
    const std::vector<std::string>& addresses, const wire::ClientRequest& request,
    std::size_t enough) {
    struct Answers {
        std::vector<Completion> all;
        std::set<std::string> missing;
    };
    // Shared with the callbacks, because some answers arrive after this function has returned.
    const auto answers = std::make_shared<Answers>();
    answers->missing.insert(addresses.begin(), addresses.end());
    for (const auto& address : addresses)
        submit(
            request,
            [this, answers, address](Completion completion) {
                for (const Completion& other : answers->all)
                    if (completion.result && other.result &&
                        session.are_aliases(address, other.address))
                        completion.result =
                            fail(Code::unreachable,
                                 address + " and " + other.address +
                                     " lead to the same daemon; a name may be outdated");
                if (completion.result) silent.erase(address);
                answers->missing.erase(address);
                answers->all.push_back(std::move(completion));
            },
            address);
    const auto good = [&] {
        return static_cast<std::size_t>(std::ranges::count_if(
            answers->all, [](const Completion& answer) { return answer.result.has_value(); }));
    };
    const Instant began = steady_now();
    while (!answers->missing.empty() && good() < enough) poll(std::chrono::hours(1));
    // The other nodes get as much time again, but a node that is down only once, not in each of
    // hundreds of partitions.
    const Instant until = steady_now() + (steady_now() - began) + shortest_grace;
    while (!std::ranges::includes(silent, answers->missing) && steady_now() < until)
        poll(until - steady_now());
    silent.insert(answers->missing.begin(), answers->missing.end());
    for (const Completion& answer : answers->all)
        if (!answer.result && (answer.result.error().code == Code::timed_out ||
                               answer.result.error().code == Code::unreachable))
            silent.insert(answer.address);
    return std::exchange(answers->all, {});
}

std::vector<Session::Completion> Client::Parts::ask_each(const std::vector<std::string>& addresses,
                                                         const wire::ClientRequest& request) {
    std::vector<Asked> requests;
    for (const std::string& address : addresses) requests.emplace_back(address, request);
    return ask_all(std::move(requests));
}

std::vector<Session::Completion> Client::Parts::ask_all(std::vector<Asked> requests) {
    std::vector<Completion> answers(requests.size());
    std::size_t left = requests.size();
    // NOLINTNEXTLINE(modernize-loop-convert): it overlooks the index in the capture
    for (std::size_t i = 0; i < requests.size(); ++i)
        submit(
            std::move(requests[i].second),
            [&answer = answers[i], &left](Completion completion) {
                answer = std::move(completion);
                --left;
            },
            requests[i].first);
    while (left > 0) poll(std::chrono::hours(1));
    return answers;
}

void Client::Parts::poll(Duration wait) {
    const SoleUser sole(user);
    notice_fork();
    flush();
    const Instant before = steady_now();
    const Instant until =
        std::min({before + wait, session.wake_at(), backlog.due_at(), alarms.first()});
    std::vector<Channel::Event> events;
    channel.wait(ready.empty() ? std::max(until - before, Duration{0}) : Duration{0}, events);
    const Instant after = steady_now();
    for (auto& event : events) handle(event, after);
    session.tick(after);
    flush();
    deliver();
    alarms.ring(after);
    // Sends requests that the callbacks have submitted, without waiting for the next poll.
    flush();
    if (loop) arm_loop();
}

void Client::Parts::handle(Channel::Event& event, Instant when) {
    using Kind = Channel::Event::Kind;
    switch (event.kind) {
        case Kind::connected:
            return session.on_connected(event.endpoint, when, std::move(event.text));
        case Kind::refused:
            return session.on_refused(event.endpoint, event.text, when, event.code);
        case Kind::closed:
            return on_closed(event.endpoint, event.text, when);
        case Kind::message:
            break;
    }
    answered_at = when;
    octets += event.frames.header.size() + event.frames.body.size();
    const auto op_of = [&](std::uint64_t id) { return session.op_of(event.endpoint, id); };
    auto replies = wire::decode_replies(event.frames.header, event.frames.body, op_of);
    if (!replies) {
        // It is unknown which request this answers, so nothing from this connection can be trusted.
        channel.close(event.endpoint);
        const std::string& why = replies.error().message;
        return on_closed(event.endpoint, "sent a malformed reply (" + why + ")", when);
    }
    if (replies->empty()) session.on_late_replies(event.endpoint, when);
    for (auto& reply : *replies) {
        learn_time(session, reply, when);
        session.on_reply(event.endpoint, std::move(reply), when);
    }
}

void Client::Parts::on_closed(EndpointIndex endpoint, const std::string& reason, Instant when) {
    const auto kept = unsent.extract(endpoint);
    session.on_closed(endpoint, reason, kept ? kept.mapped() : std::vector<std::uint64_t>{}, when);
}

void Client::Parts::flush() {
    if (feeds.has_unsent()) feeds.flush(steady_now(), session.routes().number());
    for (admit(); !session.outbox().empty(); admit()) {
        std::swap(taken, session.outbox());
        for (auto& completion : taken.completions) finish(std::move(completion));
        for (const auto endpoint : taken.closes) channel.close(endpoint);
        for (const auto endpoint : taken.connects)
            channel.connect(endpoint, session.address_of(endpoint));
        send_all(taken.sends);
        taken.clear();
    }
}

void Client::Parts::send_all(std::vector<Session::Send>& sends) {
    std::map<EndpointIndex, std::vector<Session::Send*>> by_endpoint;
    for (auto& send : sends) by_endpoint[send.endpoint].push_back(&send);
    for (const auto& [endpoint, its] : by_endpoint) send_to(endpoint, its);
}

void Client::Parts::send_to(EndpointIndex endpoint, std::span<Session::Send* const> sends) {
    bool is_open = true;
    while (!sends.empty()) {
        std::vector<wire::Request> batch;
        batch.reserve(std::min(sends.size(), wire::max_batch));
        std::size_t bytes = 0;
        for (Session::Send* const send : sends) {
            bytes += bytes_of(send->request.body);
            if (batch.size() == wire::max_batch || (!batch.empty() && bytes > frame_bytes)) break;
            send->request.long_replies = returns_siblings(send->request.body);
            batch.push_back(std::move(send->request));
        }
        sends = sends.subspan(batch.size());
        const auto frames = wire::encode_requests(batch);
        octets += frames.header.size() + frames.body.size();
        is_open = is_open && channel.send(endpoint, frames);
        if (!is_open)
            for (const auto& request : batch) unsent[endpoint].push_back(request.id);
    }
    // The closing event comes after the replies that had arrived before.
    if (!is_open && !channel.has(endpoint))
        on_closed(endpoint, "closed the connection", steady_now());
}

void Client::Parts::deliver() {
    // A callback may poll again, which takes from the same queue.
    while (!ready.empty()) {
        auto [done, completion] = std::move(ready.front());
        ready.pop_front();
        done(std::move(completion));
    }
}

}  // namespace dynamo
