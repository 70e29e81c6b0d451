#include "tests/sim/overload/overload.h"

#include <ranges>
#include <utility>

#include "libdynamo/text/reserved_keys.h"
#include "tests/sim/checkers.h"
#include "tests/sim/overload/library_sender.h"

namespace dynamo::sim {
namespace {

using LoadShape = OverloadSetup::Shape;

/// Clients connect, and put the values that gets will ask for.
constexpr Duration preparing = std::chrono::seconds(1);
constexpr Duration measuring = std::chrono::seconds(2);
constexpr std::uint64_t keys_for_gets = 64;
constexpr unsigned small_client_bytes = 50;
constexpr double small_client_per_second = 5;
constexpr double speed_of_slow_owner = 0.25;
/// What a sync takes beside its bytes.
constexpr Duration quick_sync = std::chrono::milliseconds(2);
constexpr Duration between_queue_looks = std::chrono::milliseconds(100);
constexpr Duration between_load_samples = std::chrono::seconds(1);
/// After a load, while the limits still hold.
constexpr Duration time_for_hints = std::chrono::seconds(60);

}  // namespace

Overload::Overload(World& world, Cluster& cluster, const OverloadSetup& setup)
    : world_(world),
      cluster_(cluster),
      setup_(setup),
      machines_(world, cluster, setup.limit),
      log_(world, cluster),
      prefix_((setup.requests == OverloadSetup::Requests::consistent ? Bytes(lock_prefix) : "") +
              "load" + std::to_string(cluster.next_host_end()) + "/"),
      random_(world.chance.at(Stream::overload, cluster.next_host_end())),
      clients_(setup.clients + (setup.small_client ? 1 : 0)) {}

std::vector<Overload::Step> Overload::steps() const {
    using std::chrono::seconds;
    if (setup_.shape == LoadShape::burst)
        return {
            {seconds(3), 0.75}, {seconds(4), static_cast<double>(setup_.times)}, {seconds(4), 0.5}};
    if (setup_.shape == LoadShape::hints) return {{seconds(3), 1}, {seconds(15), 0.1}};
    return {{seconds(2), 0.5}, {seconds(6), 0.5}};
}

void Overload::play() {
    plan_requests();
    start_clients();
    for (unsigned node = 0; node < cluster_.size(); ++node)
        cluster_.process(node).sync_in(quick_sync);
    world_.run_for(preparing);
    const LoadPhase unlimited = watch_for(measuring);
    set_limits(Machines::needed_speed(unlimited.from, unlimited.to));
    std::vector<LoadPhase> phases;
    if (setup_.shape == LoadShape::hints) last_node().kill();
    for (const Step& step : steps()) {
        phases.push_back(watch_for(step.lasts));
        if (setup_.shape == LoadShape::hints) last_node().start();
    }
    // While the load goes on, the slow node always has a sync to wait for.
    if (setup_.shape == LoadShape::hints) check_hints_of(phases.front());
    watch_for(load_timeout + between_queue_looks);
    if (world_.verdict.failed()) return;

    const std::span<const LoadRequests> all(clients_);
    check_load(world_, {setup_, all.first(setup_.clients), all.subspan(setup_.clients), unlimited,
                        std::move(phases), longest_queue_});
    await_all_hints();
    for (unsigned node = 0; node < cluster_.size(); ++node) {
        machines_.set_speed(node, 0);
        cluster_.process(node).sync_in(Duration{0});
    }
    if (setup_.requests == OverloadSetup::Requests::consistent)
        for (const LoadRequests& requests : clients_)
            check_consistent_puts(world_, cluster_, requests);
    if (setup_.shape != LoadShape::burst) world_.marks.hit(Mark::slow_machines_served);
}

void Overload::plan_requests() {
    const Instant now = world_.timeline.now();
    for (std::size_t client = 0; client < clients_.size(); ++client) {
        const bool is_small = client >= setup_.clients;
        const unsigned bytes = is_small ? small_client_bytes : setup_.bytes;
        const bool prepares_gets =
            setup_.requests == OverloadSetup::Requests::get && (client == 0 || is_small);
        for (std::uint64_t key = 0; prepares_gets && key < keys_for_gets; ++key)
            clients_[client].push_back({now, key_for(bytes, key), bytes});
        std::vector<Step> all = steps();
        all.insert(all.begin(), {measuring, 1});
        Instant from = now + preparing;
        for (const Step& step : all) {
            plan(client, from, step.lasts,
                 is_small ? small_client_per_second : step.load * setup_.capacity / setup_.clients);
            from += step.lasts;
        }
    }
}

void Overload::plan(std::size_t client, Instant from, Duration lasts, double per_second) {
    const unsigned bytes = client >= setup_.clients ? small_client_bytes : setup_.bytes;
    const bool gets = setup_.requests == OverloadSetup::Requests::get;
    const Duration slot =
        std::chrono::ceil<Duration>(std::chrono::duration<double>(1 / per_second));
    // One request at a random time of each slot: the rate is exact, and clients are not in step.
    for (Instant at = from; at < from + lasts; at += slot) {
        const Instant begins =
            at + Duration(random_.below(static_cast<std::uint64_t>(slot.count())));
        if (begins >= from + lasts) break;
        const std::uint64_t key = gets ? random_.below(keys_for_gets) : ++keys_;
        clients_[client].push_back({begins, key_for(bytes, key), bytes, gets});
    }
}

Bytes Overload::key_for(unsigned bytes, std::uint64_t number) const {
    return prefix_ + std::to_string(bytes) + "/" + std::to_string(number);
}

void Overload::start_clients() {
    for (std::size_t client = 0; client < clients_.size(); ++client) {
        LoadRequests& requests = clients_[client];
        if (setup_.released && client < setup_.clients)
            released_.push_back(std::make_unique<ReleasedSender>(world_, cluster_, log_, requests));
        else
            hosts_.push_back(std::make_unique<Host>(world_, cluster_, [this, &requests] {
                send_with_library(cluster_, log_, requests);
            }));
    }
}

void Overload::set_limits(double speed) {
    const std::chrono::milliseconds slow_sync(setup_.slow_sync_ms);
    for (unsigned node = 0; node < cluster_.size(); ++node) {
        const bool is_last = node == last_node().index();
        const bool is_slow_owner = setup_.shape == LoadShape::slow_owner && is_last;
        machines_.set_speed(node, is_slow_owner ? speed * speed_of_slow_owner : speed);
        if (setup_.shape == LoadShape::slow_syncs || (setup_.shape == LoadShape::hints && is_last))
            cluster_.process(node).sync_in(slow_sync);
    }
}

LoadPhase Overload::watch_for(Duration time) {
    Meters from = machines_.read_meters();
    for (Duration passed{0}; passed < time; passed += between_queue_looks) {
        if (passed % between_load_samples == Duration{0})
            for (unsigned node = 0; node < cluster_.size(); ++node)
                cluster_.process(node).sample_load();
        world_.run_for(between_queue_looks);
        if (LongestQueue queue = machines_.longest_queue(); queue.wait > longest_queue_.wait)
            longest_queue_ = std::move(queue);
    }
    return {std::move(from), machines_.read_meters()};
}

void Overload::check_hints_of(const LoadPhase& outage) {
    std::size_t held = 0;
    for (const LoadRequest& put : clients_ | std::views::join)
        for (unsigned node = 0; node < cluster_.size() && put.begins < outage.to.at; ++node)
            held += cluster_.stored(node, put.key, last_node().id()) ? 1 : 0;
    if (held > 0)
        world_.verdict.fail(rule::slow_hints, {},
                            std::to_string(held) + " hints from its outage have not reached " +
                                last_node().options().self.name);
}

void Overload::await_all_hints() {
    Scene scene{world_, cluster_, {}, {}};
    for (unsigned node = 0; node < cluster_.size(); ++node)
        if (cluster_.process(node).up()) scene.alive.push_back(node);
    const Instant until = world_.timeline.now() + time_for_hints;
    while (!world_.verdict.failed() && world_.timeline.now() < until &&
           !undelivered_hints(scene).empty())
        watch_for(between_load_samples);
    if (const std::string held = undelivered_hints(scene); !held.empty())
        world_.verdict.fail(rule::slow_hints, {}, held);
}

Process& Overload::last_node() {
    return cluster_.process(static_cast<unsigned>(cluster_.size()) - 1);
}

}  // namespace dynamo::sim
