#include "tests/sim/client/backups.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <set>
#include <string>
#include <utility>

#include "libdynamo/admin/run_reader.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/checkers.h"
#include "tests/sim/client/host.h"

namespace dynamo::sim {
namespace {

constexpr unsigned loaded_keys = 60;
constexpr unsigned max_records_of_load = 24;
constexpr unsigned steps_of_client = 12;
/// The simulated partitions are small.
constexpr std::size_t min_simulated_run = 2;
constexpr std::string_view dumped_lock = ".lock/dumped";

Actor dumped_actor() { return {NodeId::from("of other cluster"), 1}; }

KeyState numbered_state(std::uint64_t number) {
    Object object;
    object.clock.add(dumped_actor(), {1, number});
    object.siblings.push_back(
        {{dumped_actor(), number}, false, static_cast<WallMs>(number), std::to_string(number)});
    return {wire::encode(object)};
}

}  // namespace

void Backups::play(Client& client, const std::function<bool()>& goes_on) {
    Host& host = Host::current();
    RunMerger merger(client, 0, min_simulated_run);
    for (unsigned step = 0; step < steps_of_client && goes_on(); ++step) {
        if (host.random().chance(0.6))
            load(client, merger);
        else
            dump(client);
        host.wait(std::chrono::milliseconds(1 + host.random().below(400)));
    }
}

void Backups::load(Client& client, RunMerger& merger) {
    Random& random = Host::current().random();
    std::set<Bytes> rows;
    for (auto left = 1 + random.below(max_records_of_load); left > 0; --left) {
        const Bytes key =
            Bytes(unledgered_prefix) + "load/" + std::to_string(random.below(loaded_keys));
        rows.insert(position_of(key).prefix() + key);
    }
    std::size_t open = rows.size();
    for (const Bytes& row : rows) {
        const Bytes key = row.substr(position_bytes);
        std::uint64_t& sent = keys_[key].sent;
        const bool is_old = sent > 0 && random.chance(0.3);
        const std::uint64_t number = is_old ? 1 + random.below(sent) : ++sent;
        merger.merge(
            key, numbered_state(number),
            [&, key, number, wiped_before = wiped_owners(key)](const Result<Merged>& merged) {
                --open;
                // Only a coordinator is named.
                if (merged) note_done(key, number, merged->node.empty(), wiped_before);
            });
    }
    while (open > 0) {
        merger.flush();
        client.poll(std::chrono::milliseconds(50));
    }
}

bool Backups::holds(unsigned node, const Bytes& key, std::uint64_t number) {
    const auto object = cluster_.stored(node, key);
    return object && object->clock.top(dumped_actor()) >= number;
}

std::size_t Backups::wiped_owners(const Bytes& key) {
    return static_cast<std::size_t>(std::ranges::count_if(cluster_.owners(key), [&](unsigned node) {
        const Process& process = cluster_.process(node);
        return process.options().self.id != process.id();
    }));
}

void Backups::note_done(const Bytes& key, std::uint64_t number, bool is_of_run,
                        std::size_t wiped_before) {
    Numbers& numbers = keys_[key];
    numbers.done = std::max(numbers.done, number);
    const Setup& setup = world_.setup;
    const auto owners = cluster_.owners(key);
    const auto holding = static_cast<std::size_t>(
        std::ranges::count_if(owners, [&](unsigned node) { return holds(node, key, number); }));
    // An owner that was not waited for may still lose its copy.
    const bool copies_stay = setup.ring_changes == 0 && !setup.has(Fault::power) &&
                             !setup.has(Fault::failed_sync) && !setup.has(Fault::disk_full) &&
                             !setup.has(Fault::boundary);
    if (is_of_run || (copies_stay && holding >= setup.w))
        numbers.on_owners = std::max(numbers.on_owners, number);
    if (!is_of_run) return;
    world_.marks.hit(Mark::run_merged);
    // An owner may lose its disk between its own reply and the last one.
    if (setup.ring_changes == 0 && holding + wiped_owners(key) - wiped_before < owners.size())
        world_.verdict.fail(rule::durable, key,
                            "a run is done, and " + std::to_string(holding) + " owners hold it");
}

void Backups::dump(Client& client) {
    const std::uint64_t number = ++consistent_.sent;
    const bool is_stored = client.put(Bytes(dumped_lock), std::to_string(number)).has_value();
    if (is_stored) replaced_.insert(std::exchange(consistent_.done, number));
    const auto ring = client.cached_ring(true);
    if (!ring) return;
    std::vector<unsigned> partitions((*ring)->partitions);
    std::iota(partitions.begin(), partitions.end(), 0U);
    const auto level = static_cast<unsigned>(Host::current().random().below(2));
    const unsigned bits = static_cast<unsigned>(std::countr_zero((*ring)->partitions)) + level;
    RunReader reader(client, **ring, partitions, level, 0);
    for (std::uint64_t range = 0; range >> bits == 0 && !Host::current().is_stopping(); ++range) {
        const auto run = reader.take(static_cast<unsigned>(range >> level),
                                     static_cast<std::uint32_t>(range & ((1U << level) - 1)));
        world_.marks.hit(run ? Mark::run_read : Mark::run_not_counted);
        if (run) check_run(*run, bits, range);
    }
}

/// `range`: the first `bits` of the positions of its keys.
void Backups::check_run(const std::vector<KeyInfo>& run, unsigned bits, std::uint64_t range) {
    if (const auto lock = std::ranges::find(run, dumped_lock, &KeyInfo::key); lock != run.end()) {
        const Bytes value = wire::decode_object(lock->state.octets).value().siblings.at(0).value;
        if (replaced_.contains(std::stoull(value)))
            world_.verdict.fail(rule::session, lock->key, "a dump has the replaced value " + value);
    }
    for (const auto& [key, numbers] : keys_) {
        if (bits > 0 && position_of(key).high >> (64 - bits) != range) continue;
        const auto found = std::ranges::find(run, key, &KeyInfo::key);
        const std::uint64_t number =
            found == run.end()
                ? 0
                : wire::decode_object(found->state.octets).value().clock.top(dumped_actor());
        if (number < numbers.on_owners || number > numbers.sent)
            world_.verdict.fail(rule::session, key,
                                "a dump has state " + std::to_string(number) + ", and W owners " +
                                    std::to_string(numbers.on_owners));
    }
}

std::optional<Violation> Backups::misplaced() {
    for (const auto& [key, numbers] : keys_) {
        if (numbers.done == 0) continue;
        const auto owners = cluster_.owners(key);
        for (unsigned node = 0; node < cluster_.size(); ++node) {
            const bool is_owner = std::ranges::count(owners, node) > 0;
            if (is_owner && !holds(node, key, numbers.done))
                return Violation{rule::lost, key,
                                 "an owner lacks loaded state " + std::to_string(numbers.done)};
            if (!is_owner && cluster_.stored(node, key))
                return Violation{rule::moves, key, "a node that is no owner holds a record"};
        }
    }
    return std::nullopt;
}

/// A single merge needs only W owners, and anti-entropy brings it to the others.
void Backups::check() {
    const Instant until = world_.timeline.now() + convergence_bound(world_.setup);
    while (misplaced() && !world_.verdict.failed() && world_.timeline.now() < until)
        world_.run_for(std::chrono::milliseconds(500));
    if (const auto found = misplaced()) world_.verdict.fail(found->rule, found->key, found->text);
}

}  // namespace dynamo::sim
