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
void note_silences(std::vector<MemberReport>& members, std::vector<MemberReport>& leaving,
                   bool has_one_witness) {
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
                if (!peer.suspected && (has_one_witness || peer.silent_ms < heard_lately_ms)) {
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
    if (std::string text = progress_text(); !text.empty()) {
        parts.push_back(std::move(text));
    }
    if (!effect.empty()) {
        parts.insert(is_outage ? parts.begin() : parts.end(), effect);
    }
    parts.insert(parts.end(), notes.begin(), notes.end());
    return fmt::format("{}: {}", word(), fmt::join(parts, "; "));
}

std::optional<ClusterHealth::Progress> ClusterHealth::progress(std::int64_t now_ms) const {
    if (ring.moving.empty() || ring.history.empty()) {
        return std::nullopt;
    }
    unsigned left = 0;
    for (const auto& [partition, of_partition] : lists) {
        const auto& waiting =
            std::ranges::lower_bound(ring.moving, partition, {}, &MovingPartition::partition)
                ->waiting;
        left += static_cast<unsigned>(std::ranges::count_if(
            ring.owners[partition], [&, &oldest = of_partition.front()](unsigned owner) {
                return std::ranges::count(waiting, ring.nodes[owner].name) > 0 &&
                       std::ranges::count(oldest.owners, ring.nodes[owner].id) == 0;
            }));
    }
    const unsigned total = std::max(left, ring.history.back().moves);
    Progress made{total - left, total, {}};
    const std::int64_t elapsed_ms = now_ms - ring.history.back().wall_ms;
    const bool goes_on = std::ranges::all_of(members, [](const MemberReport& member) {
        constexpr std::uint64_t paused = 1024;
        return member.answers() && !member.status->writes_refused &&
               (member.work.held_at == 0 || member.work.held_at > paused);
    });
    if (made.done > 0 && left > 0 && elapsed_ms > 0 && goes_on) {
        made.left_ms = elapsed_ms * left / made.done;
    }
    return total > 0 ? std::optional(made) : std::nullopt;
}

std::string ClusterHealth::progress_text() const {
    const auto made = progress(wall_now_ms());
    return !made ? ""
                 : fmt::format("{} of {} copies have moved ({}%){}", made->done, made->total,
                               100 * made->done / made->total,
                               made->left_ms
                                   ? ", about " +
                                         age_text(std::max<std::int64_t>(*made->left_ms, 1000)) +
                                         " left"
                                   : "");
}

std::string ClusterHealth::moving_text() const {
    return moving == 1 ? "1 partition is moving" : fmt::format("{} partitions are moving", moving);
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
                            const std::vector<Work>& work, QuorumLists lists,
                            std::string only_seed) {
    ClusterHealth survey;
    survey.lists = std::move(lists);
    survey.only_seed = std::move(only_seed);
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
    note_silences(survey.members, survey.leaving, !survey.only_seed.empty());
    add_reasons(survey);
    return survey;
}

}  // namespace dynamo::cli
