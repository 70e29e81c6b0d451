#include "cli/common/cluster/cluster_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "cli/common/cluster/reasons.h"
#include "cli/common/io/output.h"
#include "libdynamo/text/words.h"

namespace dynamo::cli {
namespace {

/// A member gossips with another each second.
constexpr std::int64_t heard_lately_ms = 10'000;

void count_shares(const RingView& ring, std::vector<MemberReport>& members) {
    std::size_t copies = 0;
    for (const auto& list : ring.owners) {
        copies += list.size();
        for (const unsigned owner : list) {
            ++members[owner].partitions;
        }
    }
    for (MemberReport& member : members) {
        member.share =
            copies == 0 ? 0 : static_cast<double>(member.partitions) / static_cast<double>(copies);
    }
}

/// What the members say of each other: the shortest silence counts.
void note_silences(std::vector<MemberReport>& members, std::vector<MemberReport>& leaving) {
    std::map<std::string, std::int64_t> shortest;
    std::map<std::string, std::string> by;
    for (const MemberReport& member : members) {
        if (!member.status) {
            continue;
        }
        for (const PeerView& peer : member.status->peers) {
            if (peer.silent_ms >= 0) {
                const auto [at, first] = shortest.try_emplace(peer.id, peer.silent_ms);
                at->second = std::min(at->second, peer.silent_ms);
                if (!peer.suspected && peer.silent_ms < heard_lately_ms) {
                    by.try_emplace(peer.id, member.node.name);
                }
            }
        }
    }
    for (auto* reports : {&members, &leaving}) {
        for (MemberReport& member : *reports) {
            const auto found = shortest.find(member.node.id);
            member.silent_ms = found == shortest.end() ? -1 : found->second;
            member.heard_by = by[member.node.id];
        }
    }
}

/// The number of the ring that a vote is open on. Who knows an older ring has not heard yet how a
/// vote on the present one ended.
std::uint64_t open_vote_of(const ClusterHealth& survey) {
    const bool is_open = std::ranges::any_of(survey.members, [&](const MemberReport& member) {
        return member.status && !member.is_stranger() && member.status->vote_open &&
               member.status->ring == survey.newest_ring;
    });
    return is_open ? survey.newest_ring + 1 : 0;
}

std::uint64_t number_in(const Admin::Stats& stats, const std::string& name) {
    const auto found = stats.find(name);
    return found == stats.end() ? 0 : static_cast<std::uint64_t>(found->second);
}

Work work_of(const Admin::Stats& stats) {
    return {
        .rebuilding = static_cast<unsigned>(number_in(stats, "partitions.rebuilding")),
        .leaving = static_cast<unsigned>(number_in(stats, "partitions.leaving")),
        .offers = number_in(stats, "exchange.offers") + number_in(stats, "exchange.tree_offers"),
        .comparisons = number_in(stats, "exchange.passes") + number_in(stats, "exchange.abandoned"),
        .hints = number_in(stats, "hints.held"),
        .held_at = number_in(stats, "background.fixed"),
        .lost = static_cast<unsigned>(number_in(stats, "partitions.lost")),
        .moving = static_cast<unsigned>(number_in(stats, "partitions.moving"))};
}

/// Members, and where they are asked.
struct Places {
    std::vector<std::string> ids;
    std::vector<std::string> addresses;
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
    for (std::size_t at = 0; at < places.ids.size(); ++at) {
        if (const auto report = answered.find(places.ids[at]); report != answered.end()) {
            std::tie(places.addresses[at], reports[at]) = report->second;
        }
    }
}

}  // namespace

std::string name_by_id(const RingView& ring, const std::string& id) {
    for (const auto* nodes : {&ring.nodes, &ring.leaving}) {
        const auto found = std::ranges::find(*nodes, id, &NodeInfo::id);
        if (found != nodes->end()) {
            return found->name;
        }
    }
    return id.substr(0, 8);
}

std::string names_text(std::vector<std::string> names) {
    constexpr std::size_t max_named = 6;
    std::ranges::sort(names, is_named_before);
    const std::size_t more = names.size() > max_named + 1 ? names.size() - max_named : 0;
    names.resize(names.size() - more);
    return fmt::format("{}{}", fmt::join(names, ", "),
                       more == 0 ? "" : fmt::format(" and {} more", more));
}

Result<NodeInfo> find_member(const RingView& ring, const std::string& name, bool former) {
    const auto member = std::ranges::find(ring.nodes, name, &NodeInfo::name);
    if (member != ring.nodes.end()) {
        return *member;
    }
    const auto left = std::ranges::find(ring.leaving, name, &NodeInfo::name);
    if (former && left != ring.leaving.end()) {
        return *left;
    }
    std::vector<std::string> names;
    std::ranges::transform(ring.nodes, std::back_inserter(names), &NodeInfo::name);
    return fail(Code::bad_request,
                fmt::format("no member is named {}; there are {}", name, fmt::join(names, ", ")));
}

bool MemberReport::lives() const { return answers() || !heard_by.empty(); }

bool MemberReport::is_stranger() const {
    return status && !status->node.id.empty() && status->node.id != node.id;
}

std::string MemberReport::state(std::uint64_t ring) const {
    if (!status) {
        return "down";
    }
    if (is_stranger()) {
        return "stranger";
    }
    if (status->writes_refused) {
        return "full";
    }
    if (status->drained) {
        return "drained";
    }
    return status->ring == ring ? "up" : "behind";
}

std::string MemberReport::leaving_state() const {
    return status && !is_stranger() ? "leaving" : "gone";
}

void ClusterHealth::add_reason(std::string reason, std::string next_step, Cause cause) {
    reasons.push_back(std::move(reason));
    next.push_back(std::move(next_step));
    causes.push_back(cause);
}

bool ClusterHealth::has_majority() const {
    return static_cast<std::size_t>(std::ranges::count_if(members, &MemberReport::lives)) >
           members.size() / 2;
}

std::string ClusterHealth::word() const {
    return healthy()                                       ? "healthy"
           : std::ranges::count(causes, Cause::fault) == 0 ? "changing"
                                                           : "degraded";
}

std::string ClusterHealth::verdict() const {
    std::vector<std::string> parts;
    if (healthy()) {
        parts.push_back(fmt::format("{0} of {0} nodes up", members.size()));
    }
    for (std::size_t at = 0; at < reasons.size(); ++at) {
        if (causes[at] != Cause::follows) {
            parts.push_back(reasons[at]);
        }
    }
    if (!effect.empty()) {
        parts.insert(is_outage ? parts.begin() : parts.end(), effect);
    }
    parts.insert(parts.end(), notes.begin(), notes.end());
    return fmt::format("{}: {}", word(), fmt::join(parts, "; "));
}

/// Keys are spread evenly, so the partitions that were counted stand for the others.
ClusterHealth::Data ClusterHealth::data() const {
    Data data;
    Counted all;
    for (const MemberReport& member : members) {
        data.bytes += member.status ? member.status->stored_bytes : 0;
        all.partitions += member.counted.partitions;
        all.records += member.counted.records;
    }
    std::size_t copies = 0;
    for (const auto& owners : ring.owners) {
        copies += owners.size();
    }
    data.is_estimate = all.partitions != copies;
    if (all.partitions > 0) {
        data.keys = static_cast<std::uint64_t>(
            std::llround(static_cast<double>(all.records) / static_cast<double>(all.partitions) *
                         static_cast<double>(ring.partitions)));
    }
    return data;
}

ClusterHealth assess_health(RingView ring, std::vector<Result<NodeStatus>> reports,
                            const std::vector<Work>& work) {
    ClusterHealth survey;
    survey.ring = std::move(ring);
    survey.newest_ring = survey.ring.number;
    survey.moving = survey.ring.moving.size();
    const auto report_of = [&](const NodeInfo& node, std::size_t at) {
        return MemberReport{.node = node,
                            .status = std::move(reports[at]),
                            .work = at < work.size() ? work[at] : Work{}};
    };
    const std::size_t nodes = survey.ring.nodes.size();
    for (std::size_t at = 0; at < nodes; ++at) {
        survey.members.push_back(report_of(survey.ring.nodes[at], at));
        const MemberReport& member = survey.members.back();
        if (member.status && !member.is_stranger()) {
            survey.newest_ring = std::max(survey.newest_ring, member.status->ring);
            survey.lost = std::max(survey.lost, member.work.lost);
            if (member.status->ring >= survey.ring.number) {
                survey.moving = std::max<std::size_t>(survey.moving, member.work.moving);
            }
        }
    }
    for (std::size_t at = 0; at < survey.ring.leaving.size(); ++at) {
        survey.leaving.push_back(report_of(survey.ring.leaving[at], nodes + at));
    }
    survey.open_vote = open_vote_of(survey);
    count_shares(survey.ring, survey.members);
    note_silences(survey.members, survey.leaving);
    add_reasons(survey);
    return survey;
}

Result<ClusterHealth> survey(Admin& admin) {
    auto ring = admin.ring();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    Places places;
    for (const auto* nodes : {&ring->nodes, &ring->leaving}) {
        for (const NodeInfo& node : *nodes) {
            places.ids.push_back(node.id);
            places.addresses.push_back(node.client_address);
        }
    }
    auto reports = admin.statuses_at(places.addresses);
    look_elsewhere(admin, places, reports);
    // A node that has just been silent is not asked again.
    std::vector<std::string> there;
    for (std::size_t at = 0; at < reports.size(); ++at) {
        if (reports[at]) {
            there.push_back(places.addresses[at]);
        }
    }
    const auto stats = admin.all_stats_at(there);
    std::vector<Work> work;
    std::vector<Counted> counted;
    auto next = stats.begin();
    for (const auto& report : reports) {
        // Of one that does not answer any more nothing is known.
        const Admin::Stats known = report ? (next++)->value_or(Admin::Stats()) : Admin::Stats();
        work.push_back(work_of(known));
        counted.push_back({number_in(known, "trees.complete"), number_in(known, "trees.records")});
    }
    auto health = assess_health(std::move(*ring), std::move(reports), work);
    for (std::size_t at = 0; at < health.members.size(); ++at) {
        health.members[at].counted = counted[at];
    }
    return health;
}

}  // namespace dynamo::cli
