#include "daemon/node/answers/counter_names.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

namespace dynamo {
namespace {

constexpr auto counter_names = std::to_array<std::string_view>({
    "add.count",
    "contexts.untagged",
    "del.count",
    "exchange.abandoned",
    "exchange.nodes_different",
    "exchange.odd",
    "exchange.offers",
    "exchange.put_off",
    "exchange.states_given",
    "exchange.states_taken",
    "exchange.tree_offers",
    "expiry.dropped",
    "expiry.removed",
    "get.begun_again",
    "get.count",
    "get.own_copy",
    "get.siblings",
    "gossip.bad",
    "gossip.deltas_sent",
    "gossip.refused",
    "gossip.sent",
    "gossip.states_sent",
    "hints.changed",
    "hints.damaged",
    "hints.declined",
    "hints.delivered",
    "hints.failed",
    "hints.kept",
    "hints.sent",
    "hints.unanswered",
    "liveness.probes",
    "liveness.suspicions",
    "merge.count",
    "merge.run_records",
    "moves.bytes",
    "moves.records",
    "moves.steps",
    "overload.refused_for_disk",
    "overload.refused_for_link",
    "overload.refused_for_processor",
    "overload.spared",
    "overload.waited",
    "peers.malformed",
    "peers.misdirected",
    "peers.shut_out",
    "peers.split",
    "peers.wrong_cluster",
    "purge.given_up",
    "purge.raised",
    "purge.reduced",
    "purge.refused",
    "put.begun_again",
    "put.conditional",
    "put.conditional_declined",
    "put.count",
    "put.forwarded",
    "put.late",
    "put.observed_fewer",
    "put.repeated_forwards",
    "put.resends_found",
    "put.resends_unknown",
    "put.stand_in_coordinated",
    "put.stand_ins",
    "registers.moved",
    "registers.moved_bytes",
    "registers.recalled",
    "registers.requests",
    "repairs.by_read",
    "repairs.of_damage",
    "requests.slow",
    "ring.adopted",
    "scrub.bytes",
    "scrub.damaged",
    "scrub.damaged_files",
    "scrub.records",
    "set_counter.count",
    "state.count",
    "storage.damaged_records",
    "storage.failed_commits",
    "storage.losses",
    "storage.lost_partitions",
    "storage.read_errors",
    "storage.salvaged_tables",
    "touch.count",
    "transfer.dropped",
    "trees.parts_kept",
    "trees.wrong",
    "versions.claims_told",
    "versions.invented",
    "versions.joined_subtotals",
    "versions.large_clocks",
    "versions.new_actors",
    "versions.written_again",
});

}  // namespace

void add_unused_counters(std::vector<wire::Stat>& stats) {
    const auto add = [&stats](std::string_view name) {
        if (std::ranges::find(stats, name, &wire::Stat::name) == stats.end())
            stats.push_back({std::string(name), 0});
    };
    std::ranges::for_each(counter_names, add);
    constexpr std::uint16_t max_code = 255;
    for (std::uint16_t code = 1; code <= max_code; ++code) {
        const std::string_view name = name_of(static_cast<Code>(code));
        if (name != "unknown") add("errors." + std::string(name));
    }
}

}  // namespace dynamo
