// What a cluster costs as it grows: at rest, in a join, after a lost disk, with nodes down.
//
//     ring_scale [--check] [NODES...]
//
// Prints a column for each size; 3, 30, 100, 300 and 1000 if none is given. A cluster has ten
// partitions for each node, rounded up to a power of two, and at least 256. All figures but CPU and
// memory are the same in every run. With --check the exit status is 1 if one is above its limit.
//
// Threads: one
#include <fmt/format.h>
#include <malloc.h>

#include <bit>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <span>
#include <string>

#include "daemon/node/shards/shard_parts.h"
#include "libdynamo/ring/placement.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/bench/fleet.h"

namespace dynamo::bench {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr std::size_t keys_per_node = 100;
constexpr std::size_t value_bytes = 1000;
constexpr double kib = 1024;

struct Figure {
    std::string name;
    double value = 0;
    double limit = HUGE_VAL;
};

double seconds_in(Duration time) { return std::chrono::duration<double>(time).count(); }
double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
double allocated_bytes() {
    const auto heap = mallinfo2();
    return static_cast<double>(heap.uordblks + heap.hblkhd);
}
Bytes key_of(std::size_t number) { return "key:" + std::to_string(number); }
const NodeRuntime& runtime_of(Node& node) { return node.shard(0).runtime; }

/// What the nodes have sent and computed since it was made.
class Meter {
  public:
    explicit Meter(Fleet& fleet) : fleet_(fleet), began_(fleet.now()) {
        for (Fleet::Machine& machine : fleet.machines())
            machine.sent_bytes = machine.sent_messages = 0;
    }
    [[nodiscard]] double total(std::uint64_t Fleet::Machine::* count) const {
        std::uint64_t sum = 0;
        for (const Fleet::Machine& machine : fleet_.machines()) sum += machine.*count;
        return static_cast<double>(sum);
    }
    [[nodiscard]] double max(std::uint64_t Fleet::Machine::* count) const {
        return static_cast<double>(std::ranges::max_element(fleet_.machines(), {}, count)[0].*
                                   count);
    }
    [[nodiscard]] double cpu() const { return cpu_seconds() - cpu_; }
    [[nodiscard]] double lasted() const { return seconds_in(fleet_.now() - began_); }

  private:
    Fleet& fleet_;
    Instant began_;
    double cpu_ = cpu_seconds();
};
constexpr auto messages = &Fleet::Machine::sent_messages;
constexpr auto bytes = &Fleet::Machine::sent_bytes;

class Experiment {
  public:
    explicit Experiment(std::size_t nodes)
        : nodes_(nodes),
          size_(static_cast<double>(nodes)),
          partitions_(static_cast<std::uint16_t>(
              std::clamp<std::size_t>(std::bit_ceil(10 * nodes), 256, max_partitions))),
          fleet_(nodes, partitions_) {}

    std::vector<Figure> run() {
        note("partitions", partitions_);
        rest();
        load();
        join();
        lose_disk();
        lose_node();
        delete_keys(0, false);
        delete_keys(1, true);
        note("this run: CPU, s", cpu_seconds() - cpu_);
        return figures_;
    }

  private:
    void note(std::string name, double value, double limit = HUGE_VAL) {
        fmt::print(stderr, "{:4.0f} s  {} nodes, {}: {:.5g}\n", cpu_seconds() - cpu_, nodes_, name,
                   value);
        figures_.push_back({std::move(name), value, limit});
    }
    [[nodiscard]] const Routes& routes() { return runtime_of(*fleet_[0].node).routes; }
    [[nodiscard]] std::size_t owner_of(const Bytes& key, std::size_t turn) {
        const auto owners = routes().owners(routes().partition_of(position_of(key)));
        const std::size_t owner = fleet_.index_of(owners[turn % owners.size()]);
        return fleet_[owner].node ? owner : owner_of(key, turn + 1);
    }
    /// Ten puts a second for each node, each at an owner that is up. With `only_of`, those of keys
    /// that this node does not own are left out.
    void put(std::size_t count, const NodeId& only_of = {}) {
        for (std::size_t i = 0; i < count; ++i) {
            const Bytes key = key_of(i % (keys_per_node * nodes_));
            fleet_.pass(Duration(milliseconds(100)) / nodes_);
            if (!only_of.is_none() &&
                !routes().is_owner(only_of, routes().partition_of(position_of(key))))
                continue;

            fleet_.ask(
                owner_of(key, random_.below(3)),
                wire::PutRequest{.key = key, .value = Bytes(value_bytes, 'v'), .overwrite = true});
        }
    }
    [[nodiscard]] double stored_by(std::size_t node) {
        return static_cast<double>(fleet_[node].storage->usage()->stored_bytes);
    }

    void rest() {
        fleet_.pass(seconds(10));
        const Meter meter(fleet_);
        fleet_.pass(minutes(1));
        const double node_seconds = size_ * meter.lasted();
        note("rest: messages/s per node", meter.total(messages) / node_seconds, 5);
        note("rest: bytes/s per node", meter.total(bytes) / node_seconds, 1000);
        note("rest: CPU per node, us/s", 1e6 * meter.cpu() / node_seconds);
        note("rest: memory per node, KiB", (allocated_bytes() - allocated_) / size_ / kib);
        note("rest: ring state, KiB", state_bytes() / kib);
    }
    [[nodiscard]] double state_bytes() {
        return static_cast<double>(wire::encode(*fleet_[0].node->ring()).size());
    }

    void load() {
        const Meter meter(fleet_);
        put(keys_per_node * nodes_);
        note("put: CPU, us", 1e6 * meter.cpu() / size_ / keys_per_node);
    }

    void join() {
        const Member& joiner = fleet_[nodes_].options.self;
        const Epoch before = fleet_[0].node->ring()->head();
        const Meter meter(fleet_);
        fleet_.call(0, wire::StageRequest{1, Bytes(joiner.id.bytes()), joiner.name, joiner.zone,
                                          100, joiner.client_address, joiner.peer_address, ""});
        fleet_.pass(milliseconds(100));
        const double planning = cpu_seconds();
        const auto plan = std::get<wire::PlanReply>(fleet_.call(0, wire::PlanRequest{}));
        note("join: CPU of a plan, ms", 1e3 * (cpu_seconds() - planning));
        const Instant committed = fleet_.now();
        fleet_.call(0, wire::CommitRequest{plan.plan});
        fleet_.until_all(
            [&](Node& node) { return runtime_of(node).routes.number() > before.number; });
        note("join: all have the ring, s", seconds_in(fleet_.now() - committed), 1);
        fleet_.until_all([](Node& node) { return runtime_of(node).routes.moving().empty(); });
        note("join: all know its end, s", seconds_in(fleet_.now() - committed), 30);
        fleet_.pass(seconds(10));
        const Epoch& after = fleet_[0].node->ring()->head();
        note("join: copies moved / minimum",
             static_cast<double>(copies_moved(before, after)) /
                 static_cast<double>(fewest_moves(after.members, before)),
             1);
        note("join: KiB sent per node", meter.total(bytes) / size_ / kib,
             300 + 3 * state_bytes() / kib);
        note("join: MiB sent by the busiest", meter.max(bytes) / kib / kib);
        note("join: CPU per node, ms", 1e3 * meter.cpu() / size_);
    }

    void lose_disk() {
        constexpr std::size_t victim = 1;
        const double held = stored_by(victim);
        fleet_.stop(victim);
        fleet_[victim].storage = std::make_unique<MemoryStorage>();
        const Meter meter(fleet_);
        double copied = 0;
        fleet_.watcher = [&](std::size_t, const wire::PeerMessage& message) {
            if (const auto* reply = std::get_if<wire::ExchangeReply>(&message))
                for (const auto& state : reply->states)
                    copied += static_cast<double>(state.object.size());
        };
        fleet_.start(victim);
        fleet_.until_all([](Node& node) { return runtime_of(node).rebuilding.empty(); });
        note("lost disk: refilled, s", meter.lasted(), 10);
        fleet_.until_all([](Node& node) { return runtime_of(node).losses.unhealed() == 0; });
        fleet_.watcher = {};

        note("lost disk: healed, s", meter.lasted(), 120);
        note("lost disk: copied / held", copied / held, 1.1);
        note("lost disk: other KiB per node", (meter.total(bytes) - copied) / size_ / kib, 400);
    }

    void lose_node() {
        constexpr std::size_t victim = 1;
        fleet_.stop(victim);
        const Meter meter(fleet_);
        double last_request = 0;
        fleet_.watcher = [&](std::size_t to, const wire::PeerMessage& message) {
            if (to == victim && (std::holds_alternative<wire::ConditionalWrite>(message) ||
                                 std::holds_alternative<wire::WriteRequest>(message)))
                last_request = meter.lasted();
        };
        put(9 * keys_per_node * nodes_, fleet_[victim].options.self.id);
        fleet_.watcher = {};
        note("dead node: avoided by all, s", last_request, 60);

        fleet_.stop(2);
        fleet_.start(2);
        fleet_.pass(seconds(10));
        const Meter restarted(fleet_);
        fleet_.pass(seconds(30));
        note("dead node: messages/s after a start",
             static_cast<double>(fleet_[2].sent_messages) / 30, 10);
        fleet_.start(victim);
        fleet_.pass(seconds(10));
    }

    [[nodiscard]] bool has_record(const Bytes& key) {
        const RecordLocation slot = RecordLocation::of(routes(), key);
        const auto& owner = fleet_[fleet_.index_of(routes().owners(slot.partition).front())];
        return owner.storage->get(slot.table(), slot.storage_key())->has_value();
    }

    /// Times are in intervals of tombstone GC, which are minutes by default. `is_rolling`: after
    /// every two a node starts again, just after the next one has stopped.
    void delete_keys(std::size_t batch, bool is_rolling) {
        constexpr int max_intervals = 120;
        std::vector<Bytes> keys;
        for (std::size_t i = 0; i < 10 * nodes_; ++i) {
            keys.push_back(key_of(batch * 10 * nodes_ + i));
            fleet_.ask(owner_of(keys.back(), 0), wire::DelRequest{.key = keys.back()});
        }
        fleet_.pass(seconds(1));
        double asks = 0;
        fleet_.watcher = [&](std::size_t, const wire::PeerMessage& message) {
            asks += std::holds_alternative<wire::FenceAsk>(message) ? 1 : 0;
        };
        const std::uint64_t fence = runtime_of(*fleet_[0].node).fence.number();
        std::size_t down = 0;
        int passed = 0;
        for (; passed < max_intervals && keys.size() > nodes_; ++passed) {
            if (is_rolling && passed % 2 == 0) {
                const std::size_t returns = std::exchange(down, down % nodes_ + 1);
                fleet_.stop(down);
                if (returns != 0) fleet_.start(returns);
            }
            fleet_.pass(Fleet::purge_interval);
            std::erase_if(keys, [this](const Bytes& key) { return !has_record(key); });
        }
        fleet_.watcher = {};
        const double took = keys.size() > nodes_ ? HUGE_VAL : passed;
        if (is_rolling) {
            note("one always down: 90 % gone, min", took, nodes_ < 30 ? HUGE_VAL : max_intervals);
            return;
        }
        note("tombstones: 90 % gone, min", took, 15);
        note("tombstones: asks/min per node", asks / size_ / passed, 20);
        note("tombstones: fence rises/min",
             static_cast<double>(runtime_of(*fleet_[0].node).fence.number() - fence) / passed, 10);
    }

    std::size_t nodes_;
    double size_;
    std::uint16_t partitions_;
    double cpu_ = cpu_seconds();
    double allocated_ = allocated_bytes();
    Fleet fleet_;
    Random random_{2};
    std::vector<Figure> figures_;
};

int measure(const std::vector<std::size_t>& sizes, bool checks) {
    std::vector<std::vector<Figure>> columns;
    std::string table = fmt::format("{:<37}", "nodes");
    for (const std::size_t nodes : sizes) {
        columns.push_back(Experiment(nodes).run());
        table += fmt::format("{:>8}", nodes);
    }
    std::string missed;
    for (std::size_t row = 0; row < columns.front().size(); ++row) {
        table += fmt::format("\n{:<37}", columns.front()[row].name);
        for (const auto& column : columns) {
            const auto& [name, value, limit] = column[row];
            table += fmt::format("{:>8.{}f}", value, value < 10 ? 2 : 0);
            if (checks && value > limit)
                missed +=
                    fmt::format("MISSED {}: {:.2f} is more than {:.2f}\n", name, value, limit);
        }
    }
    fmt::print("{}\n{}", table, missed);
    return missed.empty() ? 0 : 1;
}

}  // namespace
}  // namespace dynamo::bench

int main(int argc, char** argv) try {
    std::vector<std::size_t> sizes;
    bool checks = false;
    for (const std::string word : std::span(argv, static_cast<std::size_t>(argc)).subspan(1)) {
        if (word == "--check") {
            checks = true;
            continue;
        }
        sizes.push_back(std::strtoul(word.c_str(), nullptr, 10));
        if (sizes.back() >= 3) continue;
        std::fputs("usage: ring_scale [--check] [NODES...], each at least 3\n", stderr);
        return 2;
    }
    return dynamo::bench::measure(sizes.empty() ? decltype(sizes){3, 30, 100, 300, 1000} : sizes,
                                  checks);
} catch (const std::exception& error) {
    std::fprintf(stderr, "ring_scale: %s\n", error.what());
    return 1;
}
