#include "cli/ring/healing.h"

#include <algorithm>
#include <optional>
#include <set>

#include "libdynamo/text/phrases.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli {
namespace {

/// What another member says of a node.
struct Witness {
    const NodeStatus* status = nullptr;
    const PeerView* view = nullptr;
};

std::vector<Witness> witnesses_of(const ClusterHealth& survey, const NodeInfo& node) {
    std::vector<Witness> witnesses;
    for (const MemberReport& member : survey.members) {
        if (!member.answers()) continue;
        const auto& peers = member.status->peers;
        if (const auto view = std::ranges::find(peers, node.id, &PeerView::id); view != peers.end())
            witnesses.push_back({&*member.status, &*view});
    }
    return witnesses;
}

struct Silence {
    std::int64_t ms = 0;
    bool was_drained = false;
};

/// A member that has not heard the node since its own start tells only that it is silent so long.
Silence silence_of(const ClusterHealth& survey, const NodeInfo& node) {
    std::optional<Silence> latest;
    std::int64_t longest_unheard_ms = 0;
    for (const auto& [status, view] : witnesses_of(survey, node)) {
        if (view->silent_ms < 0)
            longest_unheard_ms = std::max(longest_unheard_ms, status->uptime_ms);
        else if (!latest || view->silent_ms < latest->ms)
            latest = Silence{view->silent_ms, view->drained()};
    }
    return latest.value_or(Silence{longest_unheard_ms});
}

/// Returns for how long a member has run and been reached by all others.
std::int64_t up_ms_of(const ClusterHealth& survey, const MemberReport& member) {
    std::int64_t up_ms = member.status->uptime_ms;
    for (const auto& [status, view] : witnesses_of(survey, member.node)) {
        if (view->suspected) return 0;
        if (view->healthy_ms() >= 0) up_ms = std::min(up_ms, view->healthy_ms());
    }
    return up_ms;
}

/// Returns the nodes that do not answer, without those whose copies have been made again.
std::vector<std::string> down_with_copies(const ClusterHealth& survey) {
    const auto is_needed = [&](const MemberReport& report) {
        return report.partitions > 0 ||
               std::ranges::any_of(survey.ring.moving, [&](const MovingPartition& moving) {
                   return std::ranges::count(moving.from, report.node.name) > 0;
               });
    };
    std::vector<std::string> names;
    for (const auto* reports : {&survey.members, &survey.leaving})
        for (const MemberReport& report : *reports)
            if (!report.answers() && is_needed(report)) names.push_back(report.node.name);
    return names;
}

Result<void> look_at_silent(const ClusterHealth& survey, const NodeInfo& node,
                            const HealOptions& options, Healing& healing) {
    const Silence silence = silence_of(survey, node);
    if (silence.ms < options.after.count()) {
        healing.waits.push_back(concat(node.name, " does not answer, and was heard ",
                                       age_text(silence.ms), " ago; it goes out after ",
                                       age_text(options.after.count())));
    } else if (silence.was_drained) {
        return fail(Code::refused, concat(node.name,
                                          " was drained before it stopped, so it is meant to come "
                                          "back; start it, or run dyn-ring out ",
                                          node.name));
    } else {
        healing.out.push_back(node);
    }
    return {};
}

void look_at_returned(const ClusterHealth& survey, const MemberReport& member,
                      const HealOptions& options, Healing& healing) {
    const std::string& name = member.node.name;
    const std::int64_t up_ms = up_ms_of(survey, member);
    if (member.status->drained)
        healing.waits.push_back(
            concat(name, " is drained, so it stays out; see dyn-ring undrain ", name));
    else if (up_ms < options.after.count())
        healing.waits.push_back(concat(name, " has been up for ", age_text(up_ms),
                                       "; it comes in after ", age_text(options.after.count())));
    else
        healing.in.push_back(member.node);
}

bool is_out_by_heal(const RingView& ring, const NodeInfo& node) {
    return std::ranges::any_of(ring.out(), [&](const StagedChange& change) {
        return change.node.id == node.id && change.note == heal_note;
    });
}

std::set<std::string> zones_in(const RingView& ring) {
    std::set<std::string> zones;
    for (const NodeInfo& node : ring.nodes)
        if (!ring.is_out(node.id)) zones.insert(node.zone);
    return zones;
}

}  // namespace

std::vector<std::string> Healing::all_out(const RingView& ring) const {
    std::vector<std::string> ids;
    for (const StagedChange& change : ring.out())
        if (std::ranges::count(in, change.node.id, &NodeInfo::id) == 0)
            ids.push_back(change.node.id);
    for (const NodeInfo& node : out) ids.push_back(node.id);
    return ids;
}

Result<Healing> choose_healing(const ClusterHealth& survey, const HealOptions& options) {
    if (!survey.only_seed.empty())
        return fail(Code::refused,
                    "whether a member is down cannot be seen from here; run this where all members "
                    "can be reached");
    Healing healing;
    for (const MemberReport& member : survey.members) {
        if (member.answers() && is_out_by_heal(survey.ring, member.node))
            look_at_returned(survey, member, options, healing);
        if (member.answers() || survey.ring.is_out(member.node.id)) continue;
        if (auto looked = look_at_silent(survey, member.node, options, healing); !looked)
            return std::unexpected(looked.error());
    }
    if (healing.is_empty()) return healing;
    if (const auto down = down_with_copies(survey); down.size() > options.max_down)
        return fail(
            Code::refused,
            concat(names_text(down), " are down, which is more than --max ", options.max_down,
                   " and may be a fault of the network; see dyn-ring check"));
    if (!survey.has_majority())
        return fail(
            Code::refused,
            "no majority of the members is up, so the ring cannot change; see dyn-ring check");
    return healing;
}

Result<void> check_healing(const RingView& before, const Plan& plan, const PlanEstimate& costs) {
    const std::set<std::string> zones = zones_in(plan.after);
    for (const std::string& zone : zones_in(before))
        if (!zones.contains(zone) && zones.size() < plan.after.copies)
            return fail(Code::refused,
                        concat("zone ", zone.empty() ? "-" : printable(zone),
                               " has no other node, so two copies of a key would be in one zone; "
                               "start its node, or accept that with dyn-ring out"));
    if (costs.stuck > 0) return fail(Code::refused, costs.stuck_text());
    for (std::size_t at = 0; at < plan.rows.size(); ++at)
        if (plan.rows[at].gains > 0 && costs.nodes.at(at).is_too_full())
            return fail(Code::refused,
                        concat("the disk of ", plan.rows[at].node.name, " would not hold ",
                               bytes_text(costs.nodes[at].receives),
                               " more; make room there, or join another node"));
    return {};
}

}  // namespace dynamo::cli
