#include "tests/bench/fleet.h"

#include <stdexcept>
#include <utility>

#include "daemon/node/round.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/peer_frames.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo::bench {
namespace {

constexpr Duration latency{500};

}  // namespace

class Fleet::Round final : public NodeRoundIo {
  public:
    Round(Fleet& fleet, std::size_t index) : fleet_(fleet), index_(index) {}

    Result<void> commit(Durability durability, Seal /*seal*/) override {
        return fleet_[index_].storage->commit(durability);
    }
    void begin_save(const Save& /*save*/) override {}
    Instant send(Outbox& outbox) override {
        for (Outbox::ToPeer& to : outbox.peers) fleet_.send(index_, std::move(to));
        for (Outbox::ToClient& to : outbox.clients)
            if (to.reply.id == fleet_.requests_) fleet_.last_reply_ = std::move(to.reply);
        return fleet_.now();
    }

  private:
    Fleet& fleet_;
    std::size_t index_;
};

Fleet::Fleet(std::size_t members, std::uint16_t partitions) : machines_(members + 1) {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
        const std::string host = "10.0." + std::to_string(i / 256) + "." + std::to_string(i % 256);
        Member& self = machines_[i].options.self;
        self = {NodeId::random(random_),
                "n" + std::to_string(i + 1),
                "z" + std::to_string(i % 3),
                100,
                host + ":7100",
                host + ":7101"};
        machines_[i].options.purge_interval = purge_interval;
        machines_[i].options.seeds = {machines_[0].options.self.peer_address};
        by_id_[self.id] = by_address_[self.peer_address] = i;
    }
    const Member& founder = machines_[0].options.self;
    RingState ring = found(ClusterId::random(random_), {.partitions = partitions}, founder, 1000);
    for (std::size_t i = 1; i < members; ++i)
        stage(ring, founder.id, MemberOp::Kind::add, machines_[i].options.self, "", 2000);
    ring.epochs.push_back(plan(ring, wire::digest_of(ring.head())).value());
    ring.epochs.back().proposer = founder.id;
    ring.epochs.back().issued = {3000, 0};
    test::settle(ring);
    for (std::size_t i = 0; i < members; ++i) {
        // Without this note it would rebuild what it owns.
        DYN_CHECK(machines_[i].storage->put(Table::notes(), "formed", "1").has_value());
        machines_[i].ring = ring;
        start(i);
    }
    start(members);
}

void Fleet::stop(std::size_t index) {
    machines_[index].ring = *machines_[index].node->ring();
    machines_[index].node.reset();
}

void Fleet::start(std::size_t index) {
    Machine& machine = machines_[index];
    machine.node = std::make_unique<Node>(machine.options, std::exchange(machine.ring, {}),
                                          std::vector<Storage*>{machine.storage.get()},
                                          Random(random_.bits()), clocks());
    machine.wakes = Instant::max();
    finish_step(index);
}

void Fleet::finish_step(std::size_t index) {
    Machine& machine = machines_[index];
    Round round(*this, index);
    finish_round(*machine.node, round, Durability::sync);
    while (machine.node->is_saving()) {
        machine.node->on_saved(clocks());
        finish_round(*machine.node, round, Durability::sync);
    }
    const Instant wakes = std::max(machine.node->wake_at(), now() + Duration(50));
    if (wakes >= machine.wakes) return;
    machine.wakes = wakes;
    timeline_.at(wakes, [this, index] {
        Machine& woken = machines_[index];
        if (!woken.node || woken.wakes != now()) return;
        woken.wakes = Instant::max();
        woken.node->tick(clocks());
        finish_step(index);
    });
}

void Fleet::send(std::size_t from, Outbox::ToPeer to) {
    const std::size_t target = by_address_.at(to.address);
    if (watcher) watcher(target, to.message);
    wire::PeerEnvelope envelope = machines_[from].node->envelope();
    if (!to.node.is_none()) envelope.to = Bytes(to.node.bytes());
    wire::Frames frames = wire::encode_peer(envelope, std::array{&std::as_const(to.message)});
    ++machines_[from].sent_messages;
    machines_[from].sent_bytes += frames.header.size() + frames.body.size();
    timeline_.after(latency, [this, target, frames = std::move(frames)] {
        if (!machines_[target].node) return;
        wire::PeerFrame frame = wire::decode_peer(frames.header, frames.body).value();
        machines_[target].node->on_peer(frame.envelope, std::move(frame.messages.front()),
                                        clocks());
        finish_step(target);
    });
}

void Fleet::submit(std::size_t index, wire::Request request) {
    last_reply_.reset();
    request.id = ++requests_;
    machines_[index].node->on_client(1, std::move(request), clocks());
    finish_step(index);
}

void Fleet::ask(std::size_t index, wire::ClientRequest request) {
    submit(index, {.body = std::move(request)});
}

wire::ClientReply Fleet::call(std::size_t index, wire::ClientRequest request) {
    return exchange(index, {.body = std::move(request)}).body;
}

wire::Reply Fleet::exchange(std::size_t index, wire::Request request) {
    submit(index, std::move(request));
    timeline_.run(now() + std::chrono::minutes(1), [this] { return last_reply_.has_value(); });
    if (!last_reply_) throw std::runtime_error("a request got no reply");
    if (const auto* error = std::get_if<wire::ErrorReply>(&last_reply_->body))
        throw std::runtime_error(error->message);
    return std::move(*last_reply_);
}

void Fleet::pass(Duration time) {
    timeline_.run(now() + time, [] { return false; });
}

Duration Fleet::until_all(const std::function<bool(Node&)>& holds) {
    const Instant began = now();
    for (Machine& machine : machines_)
        while (machine.node && !holds(*machine.node)) {
            if (now() - began > std::chrono::minutes(10))
                throw std::runtime_error(machine.options.self.name + " did not get there");
            pass(std::chrono::milliseconds(10));
        }
    return now() - began;
}

}  // namespace dynamo::bench
