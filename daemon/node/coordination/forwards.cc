#include "daemon/node/coordination/forwards.h"

#include <algorithm>

namespace dynamo {
namespace {

constexpr std::size_t remembered = 4096;  // forwards in flight from one shard, with room
constexpr std::uint64_t passed_us = 1;

}  // namespace

Forward::Forward(OperationServices& service, OwnerClocks& clocks, std::uint64_t id, Origin origin,
                 wire::ClientRequest request, NodeId owner, Instant deadline)
    : services_(service),
      clocks_(clocks),
      id_(id),
      origin_(origin),
      request_(std::move(request)),
      owner_(owner),
      deadline_(deadline) {}

void Forward::start() {
    services_.runtime.counters.add("put.forwarded");
    send();
}

void Forward::send() {
    NodeRuntime& runtime = services_.runtime;
    named_run_ = services_.failure_detector.run_of(owner_);
    OwnerClock& owner = clocks_[owner_];
    if (std::exchange(owner.run, named_run_) != named_run_) owner.clock = {};
    sent_at_ = probed_at_ = runtime.now.instant;
    const auto left = deadline_ - sent_at_;
    wire::Attempt attempt = origin_.attempt;
    attempt.deadline_us = is_trial() ? passed_us : owner.clock.at(origin_.late_from(deadline_));
    sent_deadline_us_ = attempt.deadline_us;
    Bytes body = wire::encode_body(request_);
    services_.windows.sent(owner_, Traffic::forwards, id_, body.size());
    runtime.send(
        owner_, wire::ForwardRequest{id_, named_run_, static_cast<std::uint64_t>(left.count()),
                                     std::string(wire::op_of(request_)), std::move(body), attempt});
}

void Forward::begin_again(std::uint64_t id) {
    id_ = id;
    was_refused_ = false;
    send();
}

void Forward::on_reply(const NodeId& from, const wire::ForwardReply& reply) {
    if (finished_ || from != owner_) return;
    const Instant now = services_.runtime.now.instant;
    // The reply may be of another run than the forward names, and then of another clock.
    OwnerClock& owner = clocks_[owner_];
    const std::uint64_t run = services_.failure_detector.run_of(owner_);
    if (std::exchange(owner.run, run) != run) owner.clock = {};
    if (reply.steady_us != 0) owner.clock.add(reply.steady_us, sent_at_, now);
    // The owner has done nothing, for lack of what this reply has told.
    const bool was_uninformed =
        is_trial() || named_run_ == 0 || reply.steady_us >= sent_deadline_us_;
    // A trial has done nothing, whatever an owner says that has restarted.
    const bool did_nothing = is_trial() || reply.code == static_cast<std::uint16_t>(Code::busy);
    was_refused_ = did_nothing && was_uninformed && !origin_.is_late(now) && now < deadline_ &&
                   !std::exchange(sent_again_, true);
    if (was_refused_) return;
    if (is_trial()) return give_up("did not answer in time");
    auto body = wire::decode_reply_body(wire::op_of(request_), reply.code, reply.body);
    if (!body) {
        services_.runtime.counters.add("peers.malformed");
        return;
    }
    finished_ = true;
    // It tells of a write elsewhere: if this node's commit fails, the write may still be applied.
    services_.answer(origin_, std::move(*body), durable_write);
}

void Forward::on_unreachable(const NodeId& node) {
    if (node == owner_) give_up("cannot be reached");
}

void Forward::on_timer() {
    const Instant now = services_.runtime.now.instant;
    if (now < wake_at()) return;
    // An owner may take long for a write, but not for a probe. The client's next attempt then
    // goes to another one.
    if (probed_at_ != sent_at_) (void)services_.failure_detector.silent_since(owner_, probed_at_);
    if (now >= deadline_ || (is_trial() && origin_.is_late(now)))
        return give_up("did not answer in time");
    probed_at_ = services_.failure_detector.probe(owner_);
}

Instant Forward::wake_at() const {
    const Duration timeout = services_.runtime.options.replica_timeout;
    const Instant last = is_trial() ? origin_.late_from(deadline_) : deadline_;
    return std::min(last, probed_at_ + (probed_at_ == sent_at_ ? timeout / 4 : timeout));
}

void Forward::give_up(const std::string& why) {
    finished_ = true;
    const std::string what = "the coordinator " + services_.runtime.name_of(owner_) + " " + why;
    if (is_trial()) return services_.answer(origin_, Error{Code::busy, what + "; try again"});
    services_.answer(
        origin_, Error{Code::timed_out, what + "; the write may be applied", {}, Applied::maybe});
}

bool SeenForwards::first_time(const NodeId& from, std::uint64_t run, std::uint64_t id) {
    Window& window = windows_[{from, run, id % most_shards}];
    if (id <= window.forgotten || !window.ids.insert(id).second) return false;
    if (window.ids.size() > remembered) {
        window.forgotten = *window.ids.begin();
        window.ids.erase(window.ids.begin());
    }
    return true;
}

}  // namespace dynamo
