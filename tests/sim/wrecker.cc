#include "tests/sim/wrecker.h"

#include <algorithm>
#include <array>

#include "tests/sim/describe.h"

namespace dynamo::sim {
namespace {

/// No other request of the operator has this number.
constexpr std::uint64_t accept_id = 3'000'000;

std::vector<unsigned> choose_victims(World& world, Cluster& cluster, const Bytes& key,
                                     Random& random) {
    const bool holders_only = random.chance(0.7);
    const auto& writes = world.ledger.writes(key);
    std::vector<unsigned> nodes;
    for (unsigned node = 0; node < cluster.size(); ++node)
        if (!holders_only || writes.empty() || cluster.intact(node, key).has(writes.size() - 1))
            nodes.push_back(node);
    const std::array<std::size_t, 4> counts = {1, nodes.size() - 1, nodes.size(), nodes.size()};
    const std::size_t count = std::max<std::size_t>(counts[random.below(counts.size())], 1);
    while (nodes.size() > count)
        nodes.erase(nodes.begin() + static_cast<std::ptrdiff_t>(random.below(nodes.size())));
    return nodes;
}

/// Tombstone GC promises nothing when several nodes go back in time (FaultAtlas::may_put_back).
bool may_go_back(const World& world, Cluster& cluster, unsigned node) {
    if (world.setup.purge_every > std::chrono::minutes(1)) return true;
    for (unsigned other = 0; other < cluster.size(); ++other)
        if (other != node && !cluster.is_whole(other)) return false;
    return true;
}

void wreck_node(World& world, Cluster& cluster, unsigned node, const Bytes& key, Random random) {
    Process& process = cluster.process(node);
    Disk& disk = process.disk();
    const bool was_up = process.up();
    const std::uint64_t kind = random.below(10);
    const Salvage salvage = random.chance(0.6) ? Salvage::incomplete : Salvage::all_keys;
    const bool is_owner = cluster.routes().serves(process.id(), cluster.partition_of_key(key));
    if (world.trace.wordy())
        world.say(node_name(node) + " is wrecked: kind " + std::to_string(kind) + ", key " + key);
    if (kind == 0) {
        process.kill();
        disk.wipe();
    } else if (kind == 1 && disk.log_size() > 0 && may_go_back(world, cluster, node)) {
        process.shorten_log(1 + random.below(disk.log_size()));
    } else if (kind == 2 && world.setup.copies > 1 && world.setup.ring_changes == 0) {
        // Only a comparison with another owner finds it.
        disk.damage(key, random);
    } else if (kind <= 5) {
        damage_any_pages(cluster, node, key, Random(random.bits()));
    } else {
        disk.damage_pages(is_owner ? Table::objects(cluster.partition_of_key(key)) : Table::hints(),
                          salvage, 1, random);
    }
    if (random.chance(0.2)) process.kill();
    if (was_up && !process.up())
        world.timeline.after(Duration(static_cast<Duration::rep>(random.below(2'000'000))),
                             [&process] { process.start(); });
}

}  // namespace

void damage_any_pages(Cluster& cluster, unsigned node, const Bytes& key, Random random) {
    const Table objects = Table::objects(cluster.partition_of_key(key));
    const std::array tables = {objects,        objects,        Table::hints(),    Table::notes(),
                               Table::notes(), Table::trees(), Table::reducible()};
    const Table table = tables[random.below(tables.size())];
    const Salvage salvage = random.chance(0.6) ? Salvage::incomplete : Salvage::all_keys;
    cluster.process(node).disk().damage_pages(table, salvage, 0.7, random);
}

void wreck(World& world, Cluster& cluster, Random random) {
    const Bytes key = "k" + std::to_string(random.below(world.setup.keys));
    const bool is_alike = random.chance(0.5);
    const std::uint64_t first = random.bits();
    for (const unsigned node : choose_victims(world, cluster, key, random))
        wreck_node(world, cluster, node, key, Random(is_alike ? first : random.bits()));
    cluster.note_destroyed();
}

void accept_losses(World& world, Cluster& cluster, unsigned node, Duration delay) {
    const auto listed = cluster.process(node).lost();
    if (listed.empty()) return;
    for (const wire::LostPartition& loss : listed) world.ever_accepted.insert(loss.partition);
    for (const Bytes& key : world.ledger.keys()) {
        const std::uint16_t partition = cluster.partition_of_key(key);
        if (std::ranges::find(listed, partition, &wire::LostPartition::partition) == listed.end())
            continue;
        auto& writes = world.ledger.writes(key);
        std::vector<unsigned> copies(writes.size());
        for (const unsigned owner : cluster.owners(key))
            for (const std::size_t number : cluster.intact(owner, key).members()) ++copies[number];
        for (std::size_t i = 0; i < writes.size(); ++i)
            writes[i].is_forgiven |= copies[i] < world.setup.w;
    }
    world.timeline.after(delay, [&cluster, node, listed] {
        cluster.ask(operator_end, node,
                    {accept_id, std::chrono::seconds(1), {}, wire::AcceptLossRequest{listed}});
    });
}

}  // namespace dynamo::sim
