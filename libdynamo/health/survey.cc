// Asks the members for all that ClusterHealth shows.
#include <algorithm>
#include <map>
#include <tuple>

#include "libdynamo/health/assess.h"
#include "libdynamo/health/progress.h"

namespace dynamo {
namespace {

std::uint64_t number_in(const Admin::Stats& stats, const std::string& name) {
    const auto found = stats.find(name);
    return found == stats.end() ? 0 : static_cast<std::uint64_t>(found->second);
}

/// A network disk takes tens of milliseconds. Much more is near the timeout for replicas.
constexpr std::uint64_t slow_sync_ms = 250;

NodeWork work_of(const Admin::Stats& stats) {
    const std::uint64_t sync_ms = number_in(stats, "storage.sync.p50") / 1000;
    const bool is_all_compared =
        stats.contains("exchange.age_ms") && number_in(stats, "exchange.pending") == 0;
    return {
        .rebuilding = static_cast<unsigned>(number_in(stats, "partitions.rebuilding")),
        .leaving = static_cast<unsigned>(number_in(stats, "partitions.leaving")),
        .offers = number_in(stats, "exchange.offers") + number_in(stats, "exchange.tree_offers"),
        .comparisons = number_in(stats, "exchange.passes") + number_in(stats, "exchange.abandoned"),
        .hints = number_in(stats, "hints.held"),
        .fixed_rate = number_in(stats, "background.fixed"),
        .lost = static_cast<unsigned>(number_in(stats, "partitions.lost")),
        .moving = static_cast<unsigned>(number_in(stats, "partitions.moving")),
        .slow_sync_ms = sync_ms >= slow_sync_ms ? sync_ms : 0,
        .move_limit = number_in(stats, "moves.limit"),
        .move_rate = number_in(stats, "moves.rate"),
        .move_steps = stats.contains("moves.rate") ? std::optional(number_in(stats, "moves.steps"))
                                                   : std::nullopt,
        .compared_age_ms =
            is_all_compared ? std::optional(number_in(stats, "exchange.age_ms")) : std::nullopt};
}

/// Members, and where they are asked.
struct Places {
    std::vector<std::string> ids;
    std::vector<std::string> addresses;
    std::string only_seed;
};

/// Members may answer elsewhere than the ring says: at each other's addresses, at the seed's, or
/// where other members have found them.
void look_elsewhere(Admin& admin, Places& places, std::vector<Result<NodeStatus>>& reports) {
    std::map<std::string, std::pair<std::string, NodeStatus>> answered;
    std::map<std::string, std::string> found;
    const auto ask = [&](const std::vector<std::string>& addresses,
                         const std::vector<Result<NodeStatus>>& statuses) {
        for (std::size_t at = 0; at < addresses.size(); ++at) {
            if (!statuses[at]) {
                continue;
            }
            answered.try_emplace(statuses[at]->node.id, addresses[at], *statuses[at]);
            for (const PeerView& peer : statuses[at]->peers) {
                if (!peer.client_address.empty()) {
                    found.try_emplace(peer.id, peer.client_address);
                }
            }
        }
    };
    ask(places.addresses, reports);
    const auto is_missing = [&](const std::string& id) { return !answered.contains(id); };
    if (std::ranges::none_of(places.ids, is_missing) && found.empty()) {
        return;
    }
    if (const auto seed = admin.hello(); seed && is_missing(seed->node.id)) {
        const std::vector<std::string> address{seed->node.client_address};
        ask(address, admin.statuses_at(address));
    }
    std::vector<std::string> others;
    for (const std::string& id : places.ids) {
        if (is_missing(id) && found.contains(id)) {
            others.push_back(found.at(id));
        }
    }
    ask(others, admin.statuses_at(others));
    if (std::ranges::all_of(places.ids, is_missing)) {
        // A forwarded port leads to a member whose own address is out of reach.
        ask(admin.options().seeds, admin.statuses_at(admin.options().seeds));
        if (const auto id = std::ranges::find_if_not(places.ids, is_missing);
            id != places.ids.end())
            places.only_seed = answered.at(*id).first;
    }
    for (std::size_t at = 0; at < places.ids.size(); ++at) {
        if (const auto report = answered.find(places.ids[at]); report != answered.end()) {
            std::tie(places.addresses[at], reports[at]) = report->second;
        }
    }
}

/// If a member of this ring has heard of fewer moves that have ended, takes its view instead.
void take_slowest_view(Admin& admin, RingWithLists& view, const Places& places,
                       const std::vector<Result<NodeStatus>>& reports,
                       std::vector<NodeWork>& work) {
    for (std::size_t at = 0; at < view.ring.nodes.size(); ++at) {
        if (work[at].moving <= view.ring.moving.size() || reports[at]->ring != view.ring.number)
            continue;
        auto other = admin.ring_with_lists(places.addresses[at]);
        if (!other || other->ring.digest != view.ring.digest) continue;
        work[at].moving = static_cast<unsigned>(other->ring.moving.size());
        if (work[at].moving > view.ring.moving.size()) {
            view.ring.moving = std::move(other->ring.moving);
            view.lists = std::move(other->lists);
        }
    }
}

ClusterHealth survey_of(Admin& admin, RingWithLists view) {
    Places places;
    for (const auto* nodes : {&view.ring.nodes, &view.ring.leaving})
        for (const NodeInfo& node : *nodes) {
            places.ids.push_back(node.id);
            places.addresses.push_back(node.client_address);
        }
    auto reports = admin.statuses_at(places.addresses);
    look_elsewhere(admin, places, reports);
    // A node that has just been silent is not asked again.
    std::vector<std::string> there;
    for (std::size_t at = 0; at < reports.size(); ++at)
        if (reports[at]) there.push_back(places.addresses[at]);
    const auto stats = admin.all_stats_at(there);
    std::vector<std::string> told_stats;
    for (std::size_t at = 0; at < stats.size(); ++at)
        if (stats[at]) told_stats.push_back(there[at]);
    std::vector<NodeWork> work;
    CountedRecords counted;
    std::vector<DiskUse> disks;
    std::map<std::string, std::uint64_t> skews_ms;
    std::map<std::string, Admin::Stats> stats_by_id;
    auto next = stats.begin();
    for (const auto& report : reports) {
        const Result<Admin::Stats> told = report ? *next++ : Admin::Stats();
        const Admin::Stats known = told.value_or(Admin::Stats());
        work.push_back(work_of(known));
        if (!told && told.error().code != Code::unknown_op)
            work.back().error = told.error().message;
        if (work.size() > view.ring.nodes.size()) continue;
        if (!view.ring.moving.empty()) stats_by_id[view.ring.nodes[work.size() - 1].id] = known;
        counted.partitions += number_in(known, "trees.complete");
        counted.records += number_in(known, "trees.records");
        disks.push_back({view.ring.nodes[work.size() - 1].name,
                         number_in(known, "storage.free_bytes"),
                         number_in(known, "storage.hourly_growth_bytes")});
        skews_ms[disks.back().node] = number_in(known, "clock.skew_ms");
    }
    take_slowest_view(admin, view, places, reports, work);
    auto health = assess_health(std::move(view.ring), std::move(reports), work,
                                std::move(view.lists), places.only_seed);
    estimate_keys(health, counted);
    note_incoming_bytes(health, ask_incoming_bytes(admin, health, stats_by_id));
    note_growth(health, disks);
    for (const auto& [node, skew_ms] : skews_ms) note_skew(health, node, skew_ms);
    for (const Result<Hello>& hello : admin.hellos_at(told_stats))
        if (hello) note_placement(health, hello->node);
    for (std::size_t at = 0; at < health.members.size(); ++at) {
        if (health.lost > 0 && work[at].lost == health.lost && health.lost_partitions.empty())
            if (const auto losses = admin.losses_at(places.addresses[at]))
                for (const PartitionLoss& loss : losses->partitions)
                    health.lost_partitions.insert(loss.partition);
    }
    return health;
}

}  // namespace

Result<ClusterHealth> Admin::health() {
    auto view = ring_with_lists();
    if (!view) return std::unexpected(view.error());
    ClusterHealth found = survey_of(*this, std::move(*view));
    // The seed may be the last to hear of a change.
    for (const MemberReport& member : found.members)
        if (member.answers() && member.status->ring > found.ring.number &&
            member.status->ring == found.newest_ring)
            if (auto newer = ring_with_lists(member.node.client_address))
                return survey_of(*this, std::move(*newer));
    return found;
}

}  // namespace dynamo
