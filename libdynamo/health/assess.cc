#include "libdynamo/health/assess.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

/// A member gossips with another each second.
constexpr std::int64_t heard_lately_ms = 10'000;

std::size_t copies_in(const RingView& ring) {
    std::size_t copies = 0;
    for (const auto& list : ring.owners) {
        copies += list.size();
    }
    return copies;
}

void count_shares(const RingView& ring, std::vector<MemberReport>& members) {
    const std::size_t copies = copies_in(ring);
    for (const auto& list : ring.owners) {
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
        return member.answers() && member.status->vote_open &&
               member.status->ring == survey.newest_ring;
    });
    return is_open ? survey.newest_ring + 1 : 0;
}

std::string state_of(const MemberReport& member, const ClusterHealth& survey) {
    return !member.status                              ? "down"
           : member.is_stranger()                      ? "stranger"
           : member.status->writes_refused             ? "full"
           : member.status->drained                    ? "drained"
           : member.status->ring != survey.newest_ring ? "behind"
           : survey.ring.is_out(member.node.id)        ? "out"
                                                       : "up";
}

}  // namespace

bool MemberReport::is_stranger() const {
    return status && !status->node.id.empty() && status->node.id != node.id;
}

bool has_heard_no_member(const NodeStatus& status, const RingView& ring) {
    bool has_others = false;
    for (const PeerView& peer : status.peers) {
        if (std::ranges::count(ring.nodes, peer.id, &NodeInfo::id) == 0) {
            continue;
        }
        if (peer.silent_ms >= 0) {
            return false;
        }
        has_others = true;
    }
    return has_others;
}

bool ClusterHealth::serves_all_keys() const {
    return !is_outage && lost == 0 && std::ranges::any_of(members, [](const MemberReport& member) {
        return member.answers() && member.work.error.empty();
    });
}

std::optional<std::uint64_t> ClusterHealth::compared_age_ms() const {
    std::uint64_t oldest = 0;
    for (const MemberReport& member : members) {
        if (!member.answers() || !member.work.compared_age_ms) return std::nullopt;
        oldest = std::max(oldest, *member.work.compared_age_ms);
    }
    return oldest;
}

bool ClusterHealth::has_majority() const {
    return static_cast<std::size_t>(std::ranges::count_if(members, &MemberReport::lives)) >
           members.size() / 2;
}

std::string ClusterHealth::state() const {
    return healthy()                                                        ? "healthy"
           : std::ranges::count(reasons, Cause::fault, &Reason::cause) == 0 ? "changing"
                                                                            : "degraded";
}

std::string ClusterHealth::verdict() const {
    std::vector<std::string> parts;
    if (healthy()) {
        parts.push_back(concat(members.size(), " of ", members.size(), " nodes up"));
    }
    for (const Reason& reason : reasons) {
        if (reason.cause != Cause::follows) {
            parts.push_back(reason.what);
        }
    }
    if (std::string text = progress_text(); !text.empty()) {
        parts.push_back(std::move(text));
    }
    if (!effect.empty()) {
        parts.insert(is_outage ? parts.begin() : parts.end(), effect);
    }
    parts.insert(parts.end(), notes.begin(), notes.end());
    return concat(state(), ": ", join_texts(parts, "; "));
}

/// Keys are spread evenly, so the partitions that were counted stand for the others.
void estimate_keys(ClusterHealth& health, CountedRecords counted) {
    health.data.is_estimate = counted.partitions != copies_in(health.ring);
    if (counted.partitions > 0) {
        health.data.keys = static_cast<std::uint64_t>(std::llround(
            static_cast<double>(counted.records) / static_cast<double>(counted.partitions) *
            static_cast<double>(health.ring.partitions)));
    }
}

ClusterHealth assess_health(RingView ring, std::vector<Result<NodeStatus>> reports,
                            const std::vector<NodeWork>& work, QuorumLists lists,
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
                            .work = at < work.size() ? work[at] : NodeWork{}};
    };
    const std::size_t nodes = survey.ring.nodes.size();
    for (std::size_t at = 0; at < nodes; ++at) {
        survey.members.push_back(report_of(survey.ring.nodes[at], at));
        const MemberReport& member = survey.members.back();
        if (member.answers()) {
            survey.newest_ring = std::max(survey.newest_ring, member.status->ring);
            survey.lost = std::max(survey.lost, member.work.lost);
            if (member.status->ring >= survey.ring.number) {
                survey.moving = std::max<std::size_t>(survey.moving, member.work.moving);
            }
        }
    }
    for (std::size_t at = 0; at < survey.ring.leaving.size(); ++at) {
        survey.leaving.push_back(report_of(survey.ring.leaving[at], nodes + at));
        survey.leaving.back().state = survey.leaving.back().answers() ? "leaving" : "gone";
    }
    for (MemberReport& member : survey.members) {
        member.state = state_of(member, survey);
        survey.data.bytes += member.status ? member.status->stored_bytes : 0;
    }
    survey.open_vote = open_vote_of(survey);
    count_shares(survey.ring, survey.members);
    note_silences(survey.members, survey.leaving, !survey.only_seed.empty());
    add_reasons(survey);
    add_effect(survey);
    return survey;
}

}  // namespace dynamo
