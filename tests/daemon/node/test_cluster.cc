#include "tests/daemon/node/test_cluster.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "daemon/node/local/local_store.h"
#include "daemon/node/round.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo::test {
namespace {

std::string address_of(std::size_t index) { return "127.0.0.1:" + std::to_string(9000 + index); }

}  // namespace

TestCluster::TestCluster(const Settings& settings) : settings_(settings) {
    Random random(42);
    for (std::size_t i = 0; i < settings.nodes; ++i) {
        auto machine = std::make_unique<Machine>();
        machine->options.self = {
            NodeId::random(random),
            "n" + std::to_string(i + 1),
            settings.zones == 0 ? "" : "z" + std::to_string(i % settings.zones),
            100,
            "127.0.0.1:" + std::to_string(8000 + i),
            address_of(i)};
        if (i > 0) machine->options.seeds = {address_of(0)};
        machine->options.founding = settings.cluster;
        machine->options.exchange_pass = settings.exchange_pass;
        machine->options.tags = settings.tags;
        machine->options.strict_contexts = settings.strict_contexts;
        machine->options.exchange_interval = settings.exchange_interval;
        machine->storage = std::make_unique<MemoryStorage>();
        machines_.push_back(std::move(machine));
    }
    if (settings.formed) {
        start_formed();
        return;
    }
    for (std::size_t i = 0; i < settings.nodes; ++i) start(i);
    if (settings.nodes > 1) form();
}

void TestCluster::start_formed() {
    const Member& founder = machines_[0]->options.self;
    RingState ring = found(ClusterId::from("0123456789abcdef"), settings_.cluster, founder, 1000);
    for (std::size_t i = 1; i < machines_.size(); ++i)
        stage(ring, founder.id, MemberOp::Kind::add, machines_[i]->options.self, "", 2000);
    auto next = plan(ring, wire::digest_of(ring.head()));
    DYN_CHECK(next.has_value());
    next->proposer = founder.id;
    next->issued = {3000, 0};
    ring.epochs.push_back(std::move(*next));
    test::settle(ring);
    for (std::size_t i = 0; i < machines_.size(); ++i) {
        // Without this note it would rebuild what it owns.
        DYN_CHECK(machines_[i]->storage->put(Table::notes(), "formed", "1").has_value());
        machines_[i]->ring = ring;
        start(i);
    }
    pass(std::chrono::seconds(2));
}

void TestCluster::form() {
    for (std::size_t i = 1; i < machines_.size(); ++i) {
        const Member& self = machines_[i]->options.self;
        const auto reply =
            call(0, wire::StageRequest{1, Bytes(self.id.bytes()), self.name, self.zone, 100,
                                       self.client_address, self.peer_address, ""});
        DYN_CHECK(std::holds_alternative<wire::StageReply>(reply));
    }
    commit_staged();
    // A first ring is adopted one round later. So the timers of all nodes start together.
    pass(Duration(1));
    pass(std::chrono::seconds(10));
    for (const auto& machine : machines_)
        DYN_CHECK(machine->ring && machine->ring->epochs.size() == 2);
}

void TestCluster::leave(std::size_t node) {
    const auto reply = call(0, wire::StageRequest{.kind = 2, .node_id = Bytes(id(node).bytes())});
    DYN_CHECK(std::holds_alternative<wire::StageReply>(reply));
    commit_staged();
}

void TestCluster::set_rule(const PrefixRule& rule) {
    const auto reply =
        call(0, wire::StageRequest{.kind = 7,
                                   .prefix = rule.prefix,
                                   .ttl_ms = rule.ttl_ms,
                                   .last_write_wins = rule.last_write_wins,
                                   .consistency = static_cast<std::uint8_t>(rule.consistency)});
    DYN_CHECK(std::holds_alternative<wire::StageReply>(reply));
    commit_staged();
}

void TestCluster::remove_rule(const Bytes& prefix) {
    const auto reply = call(0, wire::StageRequest{.kind = 8, .prefix = prefix});
    DYN_CHECK(std::holds_alternative<wire::StageReply>(reply));
    commit_staged();
}

void TestCluster::commit_staged() {
    const auto planned = call(0, wire::PlanRequest{});
    DYN_CHECK(std::holds_alternative<wire::PlanReply>(planned));
    const auto done = call(0, wire::CommitRequest{std::get<wire::PlanReply>(planned).plan});
    DYN_CHECK(std::holds_alternative<wire::CommitReply>(done));
}

void TestCluster::start(std::size_t index) {
    Machine& machine = *machines_[index];
    machine.node = std::make_unique<Node>(machine.options, machine.ring,
                                          std::vector<Storage*>{machine.storage.get()},
                                          Random(seed_++ * 7919), now_of(index));
    machine.node->recall(machine.vote);
    flush(index);
}

void TestCluster::stop_and_refuse(std::size_t index) {
    stop(index);
    machines_[index]->refuses = true;
}

void TestCluster::stop(std::size_t index) {
    machines_[index]->node.reset();
    std::erase_if(letters_,
                  [&](const Letter& letter) { return letter.from == index || letter.to == index; });
}

void TestCluster::restart(std::size_t index) {
    stop(index);
    start(index);
}

void TestCluster::wipe(std::size_t index) {
    stop(index);
    machines_[index]->storage = std::make_unique<MemoryStorage>();
    start(index);
}

std::size_t TestCluster::index_of(const NodeId& id) const {
    for (std::size_t i = 0; i < machines_.size(); ++i)
        if (machines_[i]->options.self.id == id) return i;
    return machines_.size();
}

class TestCluster::Round final : public NodeRoundIo {
  public:
    Round(TestCluster& cluster, std::size_t index)
        : cluster_(cluster), index_(index), machine_(*cluster.machines_[index]) {}

    Result<void> commit(Durability durability, Seal /*seal*/) override {
        return machine_.storage->commit(durability);
    }
    void begin_save(const Save& save) override {
        if (save.ring) machine_.ring = save.ring;
        if (save.vote) machine_.vote = *save.vote;
    }
    Instant send(Outbox& outbox) override {
        for (auto& to : outbox.peers) {
            std::size_t target = cluster_.index_of(to.node);
            if (to.node.is_none())
                for (std::size_t i = 0; i < cluster_.machines_.size(); ++i)
                    if (address_of(i) == to.address) target = i;
            if (target == cluster_.machines_.size()) continue;
            auto envelope = machine_.node->envelope();
            if (!to.node.is_none()) envelope.to = Bytes(to.node.bytes());
            cluster_.letters_.push_back(
                {index_, target, std::move(envelope), std::move(to.message)});
        }
        for (auto& to : outbox.clients) cluster_.answers_[to.reply.id] = std::move(to.reply.body);
        machine_.log.insert(machine_.log.end(), outbox.log.begin(), outbox.log.end());
        return cluster_.now_.instant;
    }

  private:
    TestCluster& cluster_;
    std::size_t index_;
    Machine& machine_;
};

void TestCluster::flush(std::size_t index) {
    Round round(*this, index);
    Node& node = *machines_[index]->node;
    finish_round(node, round, Durability::sync);
    while (node.is_saving()) {
        node.on_saved(now_of(index));
        finish_round(node, round, Durability::sync);
    }
}

std::size_t TestCluster::ask(std::size_t node, wire::ClientRequest request, ClientHandle client,
                             const wire::Attempt& attempt) {
    const std::size_t id = answers_.size();
    answers_.emplace_back();
    machines_[node]->node->on_client(client, {id, Duration(0), {}, std::move(request), attempt},
                                     now_of(node));
    flush(node);
    return id;
}

const wire::ClientReply* TestCluster::answer(std::size_t request) const {
    return answers_[request] ? &*answers_[request] : nullptr;
}

wire::ClientReply TestCluster::call(std::size_t node, wire::ClientRequest request) {
    const std::size_t id = ask(node, std::move(request));
    settle();
    for (int i = 0; i < 1000 && !answer(id); ++i) pass(std::chrono::milliseconds(10));
    DYN_CHECK(answer(id) != nullptr);
    return *answer(id);
}

Bytes TestCluster::put(std::size_t node, const Bytes& key, const Bytes& value, PutMode mode,
                       const Bytes& context) {
    const auto reply =
        call(node, wire::PutRequest{.key = key, .value = value, .mode = mode, .context = context});
    const auto* stored = std::get_if<wire::PutReply>(&reply);
    if (!stored) ADD_FAILURE() << "the put failed: " << std::get<wire::ErrorReply>(reply).message;
    return stored ? stored->context : Bytes{};
}

std::string TestCluster::get(std::size_t node, const Bytes& key) {
    const auto reply = call(node, wire::GetRequest{key});
    const auto* got = std::get_if<wire::GetReply>(&reply);
    if (!got) return "error: " + std::get<wire::ErrorReply>(reply).name;
    std::vector<std::string> values;
    for (const auto& version : got->versions)
        values.push_back(version.tombstone ? "(gone)" : version.value);
    std::ranges::sort(values);
    std::string all;
    for (const auto& value : values) all += (all.empty() ? "" : ",") + value;
    return all;
}

void TestCluster::settle() {
    while (!letters_.empty()) {
        Letter letter = std::move(letters_.front());
        letters_.pop_front();
        if (!machines_[letter.to]->node) {
            if (!machines_[letter.to]->refuses) continue;
            machines_[letter.from]->node->on_unreachable(id(letter.to), now_of(letter.from));
            flush(letter.from);
            continue;
        }
        const auto cut = cut_.find({letter.from, letter.to});
        if (cut != cut_.end()) continue;
        if (filter && !filter(letter.from, letter.to, letter.message)) continue;
        machines_[letter.to]->node->on_peer(letter.envelope, std::move(letter.message),
                                            now_of(letter.to));
        flush(letter.to);
    }
}

void TestCluster::deliver(std::size_t from, std::size_t to, wire::PeerMessage message) {
    wire::PeerEnvelope envelope = machines_[from]->node->envelope();
    envelope.to = Bytes(id(to).bytes());
    machines_[to]->node->on_peer(envelope, std::move(message), now_of(to));
    flush(to);
    settle();
}

void TestCluster::pass(Duration time) {
    const Instant end = now_.instant + time;
    while (now_.instant < end) {
        const Duration step = std::min<Duration>(std::chrono::milliseconds(10), end - now_.instant);
        now_.instant += step;
        now_.wall_ms += step.count() / 1000;
        for (std::size_t i = 0; i < machines_.size(); ++i) {
            if (!machines_[i]->node) continue;
            machines_[i]->node->tick(now_of(i));
            flush(i);
        }
        settle();
    }
}

void TestCluster::cut(std::size_t from, std::size_t to) { cut_[{from, to}] = true; }

void TestCluster::isolate(std::size_t node) {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
        cut(i, node);
        cut(node, i);
    }
}

void TestCluster::heal() { cut_.clear(); }

Routes TestCluster::routes() const {
    const RingState& ring = *machines_[0]->ring;
    return {ring, wire::digest_of(ring.head())};
}

std::vector<std::size_t> TestCluster::owners(BytesView key) const {
    const Routes ring = routes();
    std::vector<std::size_t> indexes;
    for (const NodeId& owner : ring.owners(ring.partition_of(position_of(key))))
        indexes.push_back(index_of(owner));
    return indexes;
}

std::size_t TestCluster::stranger(BytesView key) const {
    const auto owning = owners(key);
    for (std::size_t i = 0; i < machines_.size(); ++i)
        if (std::ranges::find(owning, i) == owning.end()) return i;
    DYN_CHECK(!"every node owns the key");
    return 0;
}

double TestCluster::stat(std::size_t node, std::string_view name) {
    const auto reply = call(node, wire::StatsRequest{});
    for (const auto& stat : std::get<wire::StatsReply>(reply).stats)
        if (stat.name == name) return stat.value;
    return 0;
}

Object TestCluster::stored(std::size_t node, BytesView key, const NodeId& hint_for) {
    const RecordLocation slot = RecordLocation::of(routes(), key, hint_for);
    const auto bytes = storage(node).get(slot.table(), slot.storage_key());
    DYN_CHECK(bytes.has_value());
    if (!*bytes) return {};
    const auto record = decode_record(slot.row, **bytes);
    DYN_CHECK(record.has_value());
    return record->object;
}

std::size_t TestCluster::copies(BytesView key) {
    std::size_t count = 0;
    for (std::size_t node = 0; node < machines_.size(); ++node)
        count += stored(node, key).empty() ? 0 : 1;
    return count;
}

}  // namespace dynamo::test
