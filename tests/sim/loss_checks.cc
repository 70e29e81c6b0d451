#include "tests/sim/loss_checks.h"

#include <algorithm>

#include "tests/sim/describe.h"

namespace dynamo::sim {
namespace {

using std::chrono::seconds;

/// The table of losses spreads by gossip, with one random member each second.
constexpr seconds spread_bound{90};

std::vector<unsigned> members_of(Scene& scene) {
    std::vector<unsigned> members = scene.alive;
    std::erase_if(members, [&](unsigned node) {
        return !scene.cluster.routes().is_member(scene.cluster.process(node).id());
    });
    return members;
}

/// Returns the acknowledged writes that the owners do not have.
WriteSet gone_writes(Scene& scene, const Bytes& key) {
    const std::vector<unsigned> owners = scene.owners(key);
    WriteSet gone;
    if (owners.empty()) return gone;
    Object kept = undeliverable(scene, key);
    merge(kept, scene.cluster.stored(owners.front(), key).value_or(Object{}));
    const auto& writes = scene.world.ledger.writes(key);
    for (std::size_t i = 0; i < writes.size(); ++i) {
        if (!writes[i].acknowledged) continue;
        if (!kept.clock.covers(writes[i].dot))
            gone.add(i);
        else if (writes[i].was_last_copy)
            scene.world.marks.hit(Mark::last_copy_spread);
    }
    gone.remove(scene.world.ledger.purged(key));
    return gone;
}

bool reports(Scene& scene, unsigned node, const Bytes& key) {
    const auto lost = scene.cluster.process(node).lost();
    return std::ranges::find(lost, scene.cluster.partition_of_key(key),
                             &wire::LostPartition::partition) != lost.end();
}

void check_never_absent(Scene& scene, const Bytes& key, const WriteSet& gone) {
    const auto fail = [&](unsigned node, const char* what) {
        scene.world.verdict.fail(
            rule::unknown, key,
            scene.world.ledger.show(key, gone) + " is destroyed, and " + node_name(node) + what);
    };
    for (const unsigned node : members_of(scene)) {
        if (!reports(scene, node, key)) return fail(node, " reports no loss");
        const auto answer = scene.cluster.ask_and_wait(node, wire::GetRequest{key}, seconds(4));
        const auto* got = answer ? std::get_if<wire::GetReply>(&*answer) : nullptr;
        const auto* error = answer ? std::get_if<wire::ErrorReply>(&*answer) : nullptr;
        if (got && std::ranges::all_of(got->versions, &wire::VersionReply::tombstone))
            return fail(node, " answers that the key is absent");
        if (error && error->code == static_cast<std::uint16_t>(Code::lost))
            scene.world.marks.hit(Mark::absence_unknown);
    }
}

void restart_all(Scene& scene) {
    for (const unsigned node : scene.alive) scene.cluster.process(node).kill();
    for (const unsigned node : scene.alive) scene.cluster.process(node).start();
}

}  // namespace

void check_losses_reported(Scene& scene) {
    World& world = scene.world;
    std::map<Bytes, WriteSet> unknown;
    for (const Bytes& key : scene.keys) {
        for (const std::size_t number : gone_writes(scene, key).members()) {
            const Write& write = world.ledger.writes(key)[number];
            if (!write.is_destroyed)
                return world.verdict.fail(
                    world.setup.has(Fault::wreck) ? rule::intact : rule::lost, key,
                    "acknowledged, not destroyed, and gone: " + world.ledger.show(key, number));
            world.marks.hit(Mark::write_destroyed);
            if (!write.is_forgiven) unknown[key].add(number);
        }
    }
    if (unknown.empty()) return;
    const std::vector<unsigned> members = members_of(scene);
    for (const auto& [key, gone] : unknown) {
        const auto is_reported = [&](unsigned node) { return reports(scene, node, key); };
        world.run_for(spread_bound, [&] { return std::ranges::all_of(members, is_reported); });
        check_never_absent(scene, key, gone);
    }
    world.run_for(seconds(3));
    restart_all(scene);
    for (const auto& [key, gone] : unknown) check_never_absent(scene, key, gone);
    world.run_for(seconds(5));
}

void check_no_false_alarm(Scene& scene) {
    const Setup& setup = scene.world.setup;
    std::size_t harmed = 0;
    for (unsigned node = 0; node < scene.cluster.size(); ++node) {
        Process& process = scene.cluster.process(node);
        harmed +=
            process.disk().was_harmed() || scene.cluster.routes().is_lost(process.id()) ? 1 : 0;
    }
    // A copy that has not arrived yet, or cannot be read for a while, is not whole either.
    const bool has_spare = setup.w > 1 && setup.ring_changes == 0 && !setup.has(Fault::bad_reads);
    if (harmed > (has_spare ? 1u : 0u)) return;
    if (!scene.world.ever_lost.empty())
        return scene.world.verdict.fail(
            rule::alarm, {},
            "partition " + std::to_string(*scene.world.ever_lost.begin()) +
                " was reported as lost; harmed disks: " + std::to_string(harmed));
    scene.world.marks.hit(Mark::single_damage_unreported, harmed);
}

void accept_all_losses(Scene& scene) {
    World& world = scene.world;
    const std::vector<unsigned> members = members_of(scene);
    const auto is_over = [&] {
        return std::ranges::all_of(
            members, [&](unsigned node) { return scene.cluster.process(node).lost().empty(); });
    };
    // As an operator does, who looks again: a rebuild may have ended since.
    for (int round = 0; round < 4 && !is_over() && !world.verdict.failed(); ++round) {
        wire::AcceptLossRequest request;
        for (const unsigned node : members)
            std::ranges::copy(scene.cluster.process(node).lost(),
                              std::back_inserter(request.partitions));
        for (const auto& loss : request.partitions) world.ever_accepted.insert(loss.partition);
        Process& away = scene.cluster.process(members.back());
        if (members.size() > 1) away.kill();
        (void)scene.cluster.ask_and_wait(members.front(), std::move(request), seconds(2));
        world.run_for(seconds(1));
        away.start();
        world.run_for(spread_bound / 3, is_over);
        world.run_for(seconds(5));
        world.marks.hit(Mark::loss_accepted);
    }
    if (!is_over()) world.verdict.fail(rule::alarm, {}, "an accepted loss is still reported");
}

}  // namespace dynamo::sim
