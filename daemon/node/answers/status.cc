#include "daemon/node/answers/status.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include "daemon/node/answers/counter_names.h"
#include "daemon/node/anti_entropy/anti_entropy.h"
#include "daemon/node/comparison/jobs.h"
#include "daemon/node/gc/tombstone_count.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/membership/announcer.h"
#include "daemon/node/membership/membership.h"
#include "daemon/node/membership/vote.h"
#include "daemon/node/moves/move_meter.h"
#include "daemon/node/moves/transfer.h"
#include "daemon/node/recovery/scrubber.h"
#include "daemon/node/shards/all_shards.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

std::optional<wire::Warning> clock_warning(const NodeRuntime& runtime) {
    const auto seconds = [](std::int64_t ms) {
        return std::to_string((std::abs(ms) + 500) / 1000) + " s";
    };
    const std::string clock = "the clock of " + runtime.options.self.name;
    if (const std::int64_t apart = runtime.cluster_time.dispute_ms(runtime.now);
        apart >= ClusterTime::tolerance_ms)
        return wire::Warning{
            clock + " and those of the members that it hears are " + seconds(apart) +
                " apart, and no majority says which is right, so values expire late",
            "compare the clocks of the hosts, and set the wrong one"};
    const std::int64_t error = runtime.cluster_time.error_ms(runtime.now);
    if (std::abs(error) < ClusterTime::tolerance_ms) return std::nullopt;
    return wire::Warning{clock + " is " + seconds(error) + (error > 0 ? " ahead of" : " behind") +
                             " the other members",
                         "set the clock of its host, for example with NTP"};
}

/// The transport and the core both count `peers.malformed`, and a name must have only one value.
void add_gauges(const LoadSample& load, std::vector<wire::Stat>& stats) {
    for (const auto& [name, value] : load.gauges) {
        const auto same = std::ranges::find(stats, name, &wire::Stat::name);
        if (same != stats.end())
            same->value += value;
        else
            stats.push_back({name, value});
    }
}

/// Returns whether the nodes that this one hears have fewer complete copies than the partition
/// should have. A copy that only moves to another node is not missing.
bool is_degraded(const NodeView& node, std::uint16_t partition) {
    const Routes& routes = node.runtime.routes;
    const auto is_up = [&](const NodeId& holder) {
        return holder == node.runtime.self() ||
               (routes.find(holder) != nullptr && node.failure_detector.healthy(holder));
    };
    const auto owners = routes.owners(partition);
    if (routes.stable(partition)) return !std::ranges::all_of(owners, is_up);
    const std::vector<NodeId>& oldest = routes.lists(partition).front().owners;
    const auto copies = std::ranges::count_if(routes.serving(partition), [&](const NodeId& holder) {
        return is_up(holder) &&
               (std::ranges::count(oldest, holder) > 0 || routes.is_synced(holder, partition));
    });
    return copies < std::min(std::ssize(oldest), std::ssize(owners));
}

struct Compared {
    std::uint64_t pending_pairs = 0;
    WallMs age_ms = 0;  ///< of the oldest of the others
};

Compared compared_so_far(const NodeView& node) {
    Compared compared;
    const WallMs now = node.runtime.time();
    for (const auto& [pair, entry] : node.progress.entries()) {
        if (entry.as_of_ms == 0 || node.runtime.rebuilding.contains(pair.first))
            ++compared.pending_pairs;
        else
            compared.age_ms = std::max(compared.age_ms, now - entry.as_of_ms);
    }
    return compared;
}

void add_move_stats(const MoveMeter& meter, std::vector<wire::Stat>& stats) {
    for (const auto& [name, value] :
         {std::pair("moves.incoming.rate", meter.recent_rate()),
          std::pair("moves.registers.done_bytes", meter.register_bytes_done()),
          std::pair("moves.registers.left_bytes", meter.register_bytes_left()),
          std::pair("moves.last.rate", meter.last_move().rate),
          std::pair("moves.last.ring", meter.last_move().ring)})
        stats.push_back({name, static_cast<double>(value)});
}

/// Replicas that cannot exchange a key stay different, and its partition cannot move.
void add_oversized(const NodeView& node, const LocalStore& store, wire::StatusReply& reply) {
    const NodeRuntime& runtime = node.runtime;
    for (const auto& [row, record] : store.oversized()) {
        // Limited clients may ask for the status, so the key is only in the log.
        const std::string key = "a key of partition " + std::to_string(record.slot.partition);
        if (record.refused_by.is_none())
            reply.warnings.push_back(
                {"the siblings of " + key + " have more than " +
                     bytes_text(runtime.options.max_merged_bytes) +
                     ", so they cannot be replicated",
                 "the log of " + runtime.options.self.name +
                     " names the key; replace its siblings: dyn-merge, dyn-put --overwrite or "
                     "dyn-del"});
        else if (runtime.routes.find(record.refused_by) != nullptr &&
                 runtime.lacks(record.refused_by, wire::Stores::long_frames))
            reply.warnings.push_back({runtime.name_of(record.refused_by) +
                                          " runs an older release, which cannot receive " + key +
                                          ": its siblings have more than " +
                                          bytes_text(wire::max_frame_bytes),
                                      "upgrade it"});
    }
}

}  // namespace

Result<wire::HelloReply> answer(const NodeView& node, const wire::HelloRequest&) {
    const NodeOptions& options = node.runtime.options;
    const Member& self = options.self;
    wire::HelloReply reply;
    reply.server = "dynamod " + options.version;
    reply.features = {"batch",         "forward",   "jobs",  "keys",   "lost",        "merge",
                      "observe",       "peek",      "range", "repair", "replication", "rules",
                      "set_counter",   "touch",     "trace", "tree",   "watch",       "create",
                      "reverse_range", "merge_run", "out"};
    if (!node.runtime.who_lacks(wire::Stores::attempts))
        reply.features.emplace_back(wire::resend_feature);
    if (node.runtime.knows_resends()) reply.features.emplace_back(wire::calls_feature);
    // The load sample is up to a second old.
    const Pressure pressure = node.shards.pressure();
    if (std::max(node.runtime.load.sync_time, pressure.sync_time) >= long_sync ||
        pressure.bottleneck == wire::Bottleneck::disk)
        reply.features.emplace_back(long_syncs_feature);
    std::ranges::sort(reply.features);
    reply.steady_us = microseconds_of(node.runtime.now.instant);
    reply.time_ms = node.runtime.time();
    reply.max_key = options.limits.key_bytes;
    reply.max_value = options.limits.value_bytes;
    reply.max_context = options.limits.context_bytes;
    if (node.membership.ring()) {
        reply.cluster = node.runtime.settings.name;
        reply.cluster_id = Bytes(node.runtime.cluster.bytes());
    }
    reply.node = self.name;
    reply.node_id = Bytes(self.id.bytes());
    reply.zone = self.zone;
    reply.weight = self.weight;
    reply.client_address = self.client_address;
    reply.peer_address = self.peer_address;
    reply.state = node.membership.joined() ? "member"
                  : node.membership.ring() ? "removed"
                                           : "waiting";
    reply.ring = node.runtime.routes.number();
    return reply;
}

Result<wire::StatsReply> answer(const NodeView& node, const wire::StatsRequest&) {
    std::vector<wire::Stat> stats = node.runtime.counters.list();
    const auto add = [&](std::string name, std::uint64_t value) {
        stats.push_back({std::move(name), static_cast<double>(value)});
    };
    add("hints.held", node.stores.hints_held());
    add("requests.in_progress", node.shards.in_progress());
    add("overload.admitted", node.shards.admitted());
    add("overload.waiting", node.shards.waiting());
    const wire::Bottleneck bottleneck = node.shards.shedding().bottleneck;
    add("overload.disk", bottleneck == wire::Bottleneck::disk ? 1 : 0);
    add("overload.link", bottleneck == wire::Bottleneck::link ? 1 : 0);
    add("overload.processor", bottleneck == wire::Bottleneck::processor ? 1 : 0);
    add("exchange.passes", node.anti_entropy.passes());
    const Compared compared = compared_so_far(node);
    add("exchange.pending", compared.pending_pairs);
    add("exchange.age_ms", static_cast<std::uint64_t>(compared.age_ms));
    std::size_t trees = 0;
    std::size_t records = 0;
    // Other trees do not show how many records a partition has.
    const Routes& routes = node.runtime.routes;
    for (const std::uint16_t partition : routes.owned_by(node.runtime.self())) {
        const auto counted = node.stores.of(partition).trees().records(partition);
        if (!counted || !node.stores.of(partition).may(CopyUse::list, partition) ||
            (!routes.stable(partition) && !routes.is_synced(node.runtime.self(), partition)))
            continue;
        ++trees;
        records += *counted;
    }
    add("trees.complete", trees);
    add("trees.records", records);
    add("repairs.in_progress", node.shards.repairs_in_progress());
    add("partitions.owned", node.runtime.routes.owned_by(node.runtime.self()).size());
    add("partitions.rebuilding", node.stores.rebuilding());
    add("partitions.lost", node.runtime.losses.lost().size());
    std::size_t degraded = 0;
    std::size_t unhealed = node.runtime.losses.unhealed();
    for (std::uint16_t partition = 0; partition < routes.partitions(); ++partition) {
        if (!is_degraded(node, partition)) continue;
        ++degraded;
        // Its holder was removed, and the new owner is still copying.
        if (!routes.stable(partition) && node.runtime.losses.unhealed_since(partition) == 0)
            ++unhealed;
    }
    add("partitions.degraded", degraded);
    add("partitions.unhealed", unhealed);
    if (const auto age = node.scrubber.age_ms())
        add("scrub.age_ms", static_cast<std::uint64_t>(*age));
    add("partitions.moving", routes.moving().size());
    add("partitions.gaining", node.transfer.gaining());
    add("partitions.leaving", node.transfer.leaving());
    add("tombstones.pending", node.tombstone_count.look(node.stores, node.runtime.time()));
    const ClusterTime& time = node.runtime.cluster_time;
    add("clock.skew_ms",
        static_cast<std::uint64_t>(std::max(std::abs(time.error_ms(node.runtime.now)),
                                            time.dispute_ms(node.runtime.now))));
    std::uint64_t tokens_ahead_ms = 0;
    for (const auto& shard : node.shards)
        tokens_ahead_ms =
            std::max(tokens_ahead_ms,
                     shard->register_turns.ahead_ms(shard->registers.highest_floor_round()));
    add("registers.ahead_ms", tokens_ahead_ms);
    add("purge.fence", node.runtime.fence.number());
    add("storage.stored_bytes", node.runtime.load.stored_bytes);
    // The alerts on it have to come before writes are refused.
    const LoadSample& load = node.runtime.load;
    add("storage.free_bytes", load.free_bytes - std::min(load.free_bytes, load.reserved_bytes));
    add("ring.number", node.runtime.routes.number());
    const wire::Pace pace = node.runtime.throttle.pace(node.runtime.now.instant);
    add("background.rate", pace.rate);
    add("background.fixed", pace.fixed ? pace.rate : 0);
    add("moves.limit", node.runtime.throttle.move_limit());
    add("moves.limit_for_all", node.runtime.move_limit_for_all);
    add("moves.rate", node.runtime.throttle.move_rate(node.runtime.now.instant));
    add_move_stats(node.move_meter, stats);
    add("requests.recent_p99", pace.p99_us);
    add_gauges(load, stats);
    add_unused_counters(stats);
    std::ranges::sort(stats, {}, &wire::Stat::name);
    return wire::StatsReply{std::move(stats)};
}

Result<wire::StatusReply> answer(const NodeView& node, const wire::StatusRequest&) {
    wire::StatusReply reply;
    reply.node_id = Bytes(node.runtime.self().bytes());
    reply.ring = node.runtime.routes.number();
    reply.stored_bytes = node.runtime.load.stored_bytes;
    reply.free_bytes = node.runtime.load.free_bytes;
    reply.hints_held = node.stores.hints_held();
    reply.uptime_ms = (node.runtime.now.instant - node.started).count() / 1000;
    reply.durability = node.runtime.options.durability;
    reply.writes_refused = node.runtime.load.refuse_writes && !node.runtime.load.is_saturated;
    for (const Member& member : node.runtime.routes.peers()) {
        if (member.id == node.runtime.self()) continue;
        const std::int64_t silence = node.failure_detector.silence_us(member.id);
        const auto moved = node.runtime.moved.find(member.id);
        reply.peers.push_back(
            {Bytes(member.id.bytes()), !node.failure_detector.healthy(member.id),
             silence < 0 ? -1 : silence / 1000, node.stores.hints_held_for(member.id),
             moved == node.runtime.moved.end() ? "" : moved->second.client_address});
        reply.peers.back().drained = node.failure_detector.is_stop_announced(member.id);
        if (const auto healthy = node.failure_detector.healthy_for(member.id))
            reply.peers.back().healthy_ms = healthy->count() / 1000;
    }
    reply.drained = node.runtime.drained;
    reply.vote_open = node.vote.open();
    reply.announcing = node.announcer.is_announcing();
    reply.warnings = node.membership.warnings();
    if (auto warning = clock_warning(node.runtime)) reply.warnings.push_back(std::move(*warning));
    if (const auto shedding = node.shards.shedding(); shedding.bottleneck != wire::Bottleneck::none)
        reply.warnings.push_back(
            {node.runtime.options.self.name + " sheds load: " + cause_of(shedding, node.runtime),
             "find the busiest clients and keys with dyn-top --keys, and send less or add nodes; "
             "see OVERLOAD in dynamo-operations(7)"});
    if (const std::string& trouble = node.runtime.load.storage_trouble; !trouble.empty())
        reply.warnings.push_back(
            {"the storage engine of " + node.runtime.options.self.name + " " + trouble,
             "read that node's log, and check its disk"});
    // It may have been down while the others were upgraded and took such writes.
    for (const Member& member : node.runtime.routes.peers())
        if (node.runtime.lacks(member.id, wire::Stores::ends) &&
            node.failure_detector.healthy(member.id) && node.stores.hints_held_for(member.id) > 0)
            reply.warnings.push_back({node.runtime.name_of(member.id) +
                                          " runs an older release, which cannot store counters and "
                                          "values with a time to live",
                                      "if hints for it stay, upgrade it"});
    for (const LocalStore* const store : node.stores.all()) add_oversized(node, *store, reply);
    reply.kept_free = node.runtime.options.kept_free + node.runtime.load.reserved_bytes;
    reply.release = node.runtime.options.version;
    reply.engine = node.runtime.options.engine;
    return reply;
}

Result<wire::RingReply> answer(const NodeView& node, const wire::RingRequest& request) {
    RingState ring = *node.membership.ring();
    if (!request.replication && wire::has_replication(ring))
        ring = wire::without_replication(std::move(ring));
    if (!request.rules && wire::has_rules(ring)) ring = wire::without_rules(std::move(ring));
    if (!request.tags) ring = wire::without_tags(std::move(ring));
    return wire::RingReply{wire::encode(ring)};
}

Result<wire::FlushReply> answer(const NodeView& node, const wire::FlushRequest&) {
    node.shards.flush_hints();
    return wire::FlushReply{node.stores.hints_held()};
}

Result<wire::DrainReply> answer(const NodeView& node, const wire::DrainRequest& request) {
    if (request.step != wire::DrainStep::tell) {
        node.runtime.drain(request.step == wire::DrainStep::begin);
        if (node.runtime.drained) node.shards.flush_hints();
        // The stop may follow sooner than gossip.
        node.membership.greet_all();
    }
    return wire::DrainReply{node.runtime.drained, node.shards.in_progress(),
                            static_cast<std::uint64_t>(node.shards.idle().count()) / 1000,
                            node.stores.hints_held()};
}

Result<wire::JobsReply> answer(const NodeView& node, const wire::JobsRequest&) {
    return node.jobs.list();
}

Result<wire::KeyJobReply> answer(const NodeView& node, const wire::KeyJobRequest& request) {
    return node.jobs.on(request);
}

}  // namespace dynamo
