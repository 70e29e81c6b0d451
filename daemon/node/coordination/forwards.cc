#include "daemon/node/coordination/forwards.h"

namespace dynamo {
namespace {

constexpr std::size_t remembered = 4096;  // forwards in flight from one shard, with room

}  // namespace

Forward::Forward(OperationServices& service, std::uint64_t id, Origin origin,
                 wire::ClientRequest request, NodeId owner, Instant deadline)
    : services_(service),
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
    const auto left = deadline_ - runtime.now.instant;
    runtime.send(owner_, wire::ForwardRequest{
                             id_, named_run_, static_cast<std::uint64_t>(left.count()),
                             std::string(wire::op_of(request_)), wire::encode_body(request_)});
}

void Forward::on_reply(const NodeId& from, const wire::ForwardReply& reply) {
    if (finished_ || from != owner_) return;
    if (reply.code == static_cast<std::uint16_t>(Code::busy)) {
        // The forward named no run, so it was certainly not applied, and by now the run is known. A
        // second copy of that refusal says nothing about the second attempt.
        if (sent_again_) return;
        if (named_run_ == 0) {
            sent_again_ = true;
            return send();
        }
    }
    auto body = wire::decode_reply_body(wire::op_of(request_), reply.code, reply.body);
    if (!body) {
        services_.runtime.counters.add("peers.malformed");
        return;
    }
    finished_ = true;
    // It tells of a write elsewhere: if this node's commit fails, the write may still be applied.
    services_.answer(origin_, std::move(*body), true);
}

void Forward::on_unreachable(const NodeId& node) {
    if (node == owner_) give_up("cannot be reached");
}

void Forward::on_timer() {
    if (services_.runtime.now.instant < deadline_) return;
    (void)services_.failure_detector.silent_since(owner_, deadline_);
    give_up("did not answer in time");
}

void Forward::give_up(const std::string& why) {
    finished_ = true;
    services_.answer(origin_, Error{Code::timed_out,
                                    "the coordinator " + services_.runtime.name_of(owner_) + " " +
                                        why + "; the write may be applied",
                                    {},
                                    Applied::maybe});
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
