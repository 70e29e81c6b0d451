#include "tests/sim/overload/released_sender.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/remote_clock.h"

namespace dynamo::sim {
namespace {

// These numbers are released, and stay when the library changes.
constexpr Duration released_min_back_off = std::chrono::milliseconds(20);
constexpr Duration released_max_back_off = std::chrono::milliseconds(500);
constexpr Duration released_window = std::chrono::milliseconds(200);
constexpr Duration released_window_after_busy = std::chrono::milliseconds(1500);
constexpr Duration released_refusal_delay = std::chrono::milliseconds(50);
constexpr Duration released_silence = load_timeout / 4;

constexpr unsigned only_connection = 1;

}  // namespace

ReleasedSender::ReleasedSender(World& world, Cluster& cluster, LoadLog& log, LoadRequests& requests)
    : world_(world), cluster_(cluster), log_(log), end_(cluster.next_host_end()) {
    cluster.add_host(
        {[this](const Packet& packet) { deliver(packet); }, [](unsigned) {}, [](unsigned) {}});
    for (LoadRequest& request : requests)
        world.timeline.at(request.begins, [this, &request] { begin(request); });
}

void ReleasedSender::begin(LoadRequest& request) {
    std::vector<unsigned> nodes = cluster_.owners(request.key);
    const auto first = static_cast<std::ptrdiff_t>(calls_.size() % nodes.size());
    std::ranges::rotate(nodes, nodes.begin() + first);
    for (const unsigned other : cluster_.fallbacks(request.key)) nodes.push_back(other);
    if (!request.is_get) log_.begin_put(request);
    const std::uint64_t id = world_.chance.at(Stream::overload, end_, calls_.size() + 1).bits() | 1;
    calls_.push_back({&request, id, std::move(nodes)});
    Retried& call = calls_.back();
    world_.timeline.at(call.deadline(), [this, &call] { give_up(call); });
    send(call);
}

void ReleasedSender::send(Retried& call) {
    if (!call.is_open()) return;
    const Process& to = cluster_.process(call.nodes[call.attempts++ % call.nodes.size()]);
    if (to.refuses()) {
        call.last_error = {Code::unreachable, "refused the connection"};
        return retry(call);
    }
    const wire::Request request = request_of(call, to);
    sent_[request.id] = {&call, world_.timeline.now(), request.attempt.is_resend()};
    call.latest = request.id;
    call.in_doubt.insert(request.id);
    cluster_.network().send({end_, to.index(), wire::encode_requests({request}), only_connection},
                            false);
    const Duration window = call.request->is_get ? Duration{0} : window_of(call);
    world_.timeline.after(std::max(released_silence, window + released_refusal_delay),
                          [this, &call, id = request.id] {
                              if (call.latest == id) retry(call);
                          });
}

Duration ReleasedSender::window_of(const Retried& call) const {
    return std::min(call.was_busy ? released_window_after_busy : released_window,
                    (call.deadline() - world_.timeline.now()) * 3 / 4);
}

wire::Request ReleasedSender::request_of(const Retried& call, const Process& to) const {
    const Instant now = world_.timeline.now();
    wire::Request request;
    request.id = sent_.size() + 1;
    request.timeout = std::chrono::ceil<std::chrono::milliseconds>(call.deadline() - now);
    if (call.request->is_get) {
        request.body = wire::GetRequest{call.request->key};
        return request;
    }
    wire::PutRequest put;
    put.key = call.request->key;
    put.value = call.request->value();
    request.body = std::move(put);
    request.attempt = {.deadline_us = microseconds_of(to.steady_time(now + window_of(call))),
                       .call = call.id,
                       .began_ms = wall_at(call.request->begins)};
    if (call.in_doubt.empty()) return request;
    request.attempt.age_ms = in_milliseconds(now - call.request->begins);
    request.attempt.follows_resend = std::ranges::any_of(
        call.in_doubt, [this](std::uint64_t id) { return sent_.at(id).is_resend; });
    return request;
}

void ReleasedSender::deliver(const Packet& packet) {
    if (packet.from == end_) return cluster_.process(packet.to).receive(packet);
    const auto op_of = [this](std::uint64_t id) {
        return sent_.at(id).call->request->is_get ? wire::GetRequest::op : wire::PutRequest::op;
    };
    const auto replies = wire::decode_replies(packet.frames.header, packet.frames.body, op_of);
    if (!replies)
        return world_.verdict.fail(rule::answered, {},
                                   "a reply is no reply: " + replies.error().message);
    for (const wire::Reply& reply : *replies) take(reply.id, reply.body);
}

void ReleasedSender::take(std::uint64_t id, const wire::ClientReply& reply) {
    const Sent& sent = sent_.at(id);
    Retried& call = *sent.call;
    if (!call.is_open()) return;
    if (const auto* const put = std::get_if<wire::PutReply>(&reply))
        return log_.end_put(*call.request, sent.at, put->context);
    const auto* const got = std::get_if<wire::GetReply>(&reply);
    if (got == nullptr) return take_error(call, id, std::get<wire::ErrorReply>(reply));
    std::vector<Bytes> values;
    for (const wire::VersionReply& version : got->versions) values.push_back(version.value);
    // The copies of a put that was resent are one value.
    values.erase(std::ranges::unique(values).begin(), values.end());
    log_.end_get(*call.request, sent.at, values);
}

void ReleasedSender::take_error(Retried& call, std::uint64_t id, const wire::ErrorReply& reply) {
    call.last_error = wire::to_error(reply);
    call.was_busy = call.was_busy || call.last_error.code == Code::busy;
    // After any other error the call goes on as after silence.
    if (call.last_error.applied != Applied::no) return;
    call.in_doubt.erase(id);
    if (id == call.latest && reply.applied == wire::applied_never) call.in_doubt.clear();
    if (id == call.latest) retry(call);
}

void ReleasedSender::retry(Retried& call) {
    call.latest = 0;
    Duration pause{0};
    if (call.attempts % call.nodes.size() == 0)
        pause = call.back_off =
            std::clamp(2 * call.back_off, released_min_back_off, released_max_back_off);
    if (world_.timeline.now() + pause < call.deadline())
        world_.timeline.after(pause, [this, &call] { send(call); });
    else if (call.in_doubt.empty())
        give_up(call);
}

void ReleasedSender::give_up(Retried& call) {
    if (!call.is_open()) return;
    if (call.in_doubt.empty()) return log_.fail(*call.request, call.last_error);
    log_.fail(*call.request,
              {Code::timed_out, "an attempt is neither done nor refused", {}, Applied::maybe});
}

}  // namespace dynamo::sim
