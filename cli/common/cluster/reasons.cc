#include "cli/common/cluster/reasons.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "cli/common/bulk/losses.h"
#include "cli/common/cluster/availability.h"
#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

using Cause = ClusterHealth::Cause;
using Names = std::vector<std::string>;
using Members = std::vector<const MemberReport*>;

constexpr std::uint64_t slow_by_hand = 1u << 20;
/// From this many nodes on, one reason stands for all of them.
constexpr std::size_t many_nodes = 3;

Members members_that(const ClusterHealth& survey,
                     const std::function<bool(const MemberReport&)>& is_such) {
    Members found;
    for (const MemberReport& member : survey.members) {
        if (is_such(member)) {
            found.push_back(&member);
        }
    }
    return found;
}

Names names_of(const Members& members) {
    Names names(members.size());
    std::ranges::transform(members, names.begin(),
                           [](const MemberReport* member) { return member->node.name; });
    return names;
}

// ---------------------------------------------------------------------------- nodes that are down

/// Returns the silent nodes on the host of `member`. If they were removed one after the other, each
/// would first be given what the one before had.
std::string silent_on_host_of(const ClusterHealth& survey, const MemberReport& member) {
    const auto host_of = [](const NodeInfo& node) {
        return std::pair(node.zone, node.client_address.substr(0, node.client_address.rfind(':')));
    };
    std::string names = member.node.name;
    for (const MemberReport& other : survey.members) {
        if (&other != &member && !other.lives() && !other.node.zone.empty() &&
            host_of(other.node) == host_of(member.node)) {
            names += " " + other.node.name;
        }
    }
    return names;
}

std::string step_for_silent(const ClusterHealth& survey, const Members& silent) {
    const MemberReport& first = *silent.front();
    if (std::ranges::all_of(silent, &MemberReport::lives)) {
        return fmt::format("{} hears {}: check the way from this machine to {}", first.heard_by,
                           silent.size() == 1 ? "it" : "them", first.node.client_address);
    }
    if (!survey.has_majority()) {
        return silent.size() == 1 ? "start it" : "start " + names_text(names_of(silent));
    }
    if (silent.size() > 1) {
        return fmt::format(
            "start them; if they are gone for good, dyn-ring remove {} --lost, then dyn-ring "
            "commit",
            fmt::join(names_of(silent), " "));
    }
    return fmt::format(
        "start it; if its data is gone for good, start it with an empty data directory, then "
        "dyn-ring replace {0} {1} --lost, then dyn-ring commit; "
        "if the host is gone too, dyn-ring remove {2} --lost, then dyn-ring commit",
        first.node.name, first.node.client_address, silent_on_host_of(survey, first));
}

void add_silent(ClusterHealth& survey) {
    std::map<std::string, Members> zones;
    for (const MemberReport& member : survey.members) {
        zones[member.node.zone].push_back(&member);
    }
    Members others =
        members_that(survey, [](const MemberReport& member) { return !member.status; });
    for (const auto& zone : zones) {
        const Members& nodes = zone.second;
        const bool is_down = std::ranges::none_of(
            nodes, [](const MemberReport* node) { return node->status.has_value(); });
        if (is_down && !zone.first.empty() && nodes.size() > 1) {
            survey.add_reason(
                fmt::format("zone {} is down ({} nodes)", printable(zone.first), nodes.size()),
                step_for_silent(survey, nodes));
            std::erase_if(others,
                          [&](const MemberReport* node) { return node->node.zone == zone.first; });
        }
    }
    if (others.size() >= many_nodes) {
        return survey.add_reason(names_text(names_of(others)) + " do not answer",
                                 step_for_silent(survey, others));
    }
    for (const MemberReport* const member : others) {
        survey.add_reason(
            fmt::format("{} at {} does not answer", member->node.name, member->node.client_address),
            step_for_silent(survey, {member}));
    }
}

/// From outside the cluster's network, silence says nothing about a member.
void add_unreached(ClusterHealth& survey) {
    const std::string seed = names_text(names_of(members_that(survey, &MemberReport::answers)));
    const std::string reached = fmt::format("only {} can be reached from here, through the seed {}",
                                            seed, survey.only_seed);
    const std::string next = fmt::format("run this command where {} can be reached",
                                         survey.members.front().node.client_address);
    const Names heard = names_of(members_that(
        survey, [](const MemberReport& member) { return member.lives() && !member.answers(); }));
    const Names unheard = names_of(members_that(survey, std::not_fn(&MemberReport::lives)));
    if (heard.empty()) {
        survey.notes.push_back(reached + " and not at its address in the ring");
    } else {
        survey.add_reason(
            fmt::format("{}; it hears {}, whose health is unknown", reached, names_text(heard)),
            next);
    }
    if (!unheard.empty()) {
        survey.add_reason(fmt::format("{} does not hear {}", seed, names_text(unheard)), next);
    }
}

/// What answers at a member's address is another node.
void add_stranger(ClusterHealth& survey, const MemberReport& member) {
    survey.add_reason(
        fmt::format("another daemon answers at {}, the address of {}", member.node.client_address,
                    member.node.name),
        fmt::format("if the disk of {0} is not mounted, mount it and start the daemon again; if "
                    "its data is gone for good, dyn-ring replace {0} {1} --lost, then dyn-ring "
                    "commit",
                    member.node.name, member.node.client_address));
}

void add_lost_majority(ClusterHealth& survey) {
    const Names gone =
        names_of(members_that(survey, [](const MemberReport& member) { return !member.lives(); }));
    survey.add_reason(
        fmt::format("no majority: {} of {} members are down, so the ring cannot change",
                    gone.size(), survey.members.size()),
        fmt::format("start some of them; if they are gone for good, dyn-ring remove {} --lost "
                    "--without-majority, then dyn-ring plan",
                    fmt::join(gone, " ")));
}

void add_missing(ClusterHealth& survey) {
    add_silent(survey);
    for (const MemberReport* const member : members_that(survey, &MemberReport::is_stranger)) {
        add_stranger(survey, *member);
    }
    if (!survey.has_majority()) {
        add_lost_majority(survey);
    }
}

void add_former(ClusterHealth& survey, const MemberReport& former) {
    const std::string& name = former.node.name;
    if (survey.is_up(former)) {
        survey.add_reason(name + " has left and hands over what it holds", "dyn-ring wait",
                          Cause::planned);
    } else {
        survey.add_reason(name + " was removed without handing over, and does not answer",
                          fmt::format("start it; if its data is gone for good, dyn-ring remove {} "
                                      "--lost, then dyn-ring commit",
                                      name));
    }
}

// --------------------------------------------------------------------------- nodes that answer

struct Fault {
    std::function<bool(const MemberReport&)> has;
    std::function<std::pair<std::string, std::string>(const MemberReport&)> of_one;
    std::string of_many;  ///< after their names
    Cause cause = Cause::fault;
};

std::vector<Fault> faults_in(const ClusterHealth& survey) {
    using Report = const MemberReport&;
    const std::uint64_t ring = survey.newest_ring;
    return {
        {[ring](Report node) { return node.status->ring != ring; },
         [ring](Report node) {
             return std::pair(
                 fmt::format("{} knows ring {}, not {}", node.node.name, node.status->ring, ring),
                 "it is told within seconds: dyn-ring wait");
         },
         fmt::format("do not know ring {}", ring), Cause::planned},
        {[](Report node) { return node.status->writes_refused; },
         [](Report node) {
             return std::pair(node.node.name + " refuses writes: its disk is full",
                              fmt::format("make room there, or have it hold less: dyn-ring set {} "
                                          "--weight {}, then dyn-ring commit",
                                          node.node.name, std::max(node.node.weight / 2, 1U)));
         },
         "refuse writes: their disks are full"},
        {[](Report node) { return node.status->drained; },
         [](Report node) {
             return std::pair(node.node.name + " is drained", "dyn-ring undrain " + node.node.name);
         },
         "are drained"},
        {[](Report node) { return node.work.rebuilding > 0; },
         [](Report node) {
             return std::pair(
                 fmt::format("{} rebuilds {} partitions", node.node.name, node.work.rebuilding),
                 "the others send it what it lost: dyn-repair status");
         },
         "rebuild partitions"},
        // Paused, that is: a rate that an operator sets is meant to last.
        {[](Report node) { return node.work.held_at > 0 && node.work.held_at < slow_by_hand; },
         [](Report node) {
             return std::pair(fmt::format("{} is held to {}/s of background work", node.node.name,
                                          bytes_text(node.work.held_at)),
                              "dyn-ring throttle auto");
         },
         "are held to little background work"}};
}

void add_states(ClusterHealth& survey) {
    for (const Fault& fault : faults_in(survey)) {
        const Members nodes = members_that(survey, [&](const MemberReport& member) {
            return member.answers() && fault.has(member);
        });
        if (nodes.size() >= many_nodes) {
            survey.add_reason(names_text(names_of(nodes)) + " " + fault.of_many,
                              fault.of_one(*nodes.front()).second, fault.cause);
            continue;
        }
        for (const MemberReport* const node : nodes) {
            auto [reason, step] = fault.of_one(*node);
            survey.add_reason(std::move(reason), std::move(step), fault.cause);
        }
    }
}

/// Names, addresses and identities that do not fit. Several nodes report the same.
void add_warnings(ClusterHealth& survey, const NodeStatus& status) {
    for (const NodeWarning& warning : status.warnings) {
        if (std::ranges::find(survey.reasons, warning.what) == survey.reasons.end()) {
            survey.add_reason(warning.what, warning.next);
        }
    }
}

/// Returns the members that answer, by one of the texts of their status.
std::map<std::string, Names> grouped_by(const ClusterHealth& survey,
                                        std::string NodeStatus::* text) {
    std::map<std::string, Names> groups;
    for (const MemberReport* const member : members_that(survey, &MemberReport::answers)) {
        groups[(*member->status).*text].push_back(member->node.name);
    }
    return groups;
}

void add_differences(ClusterHealth& survey) {
    auto files = grouped_by(survey, &NodeStatus::access);
    files.erase("");
    Names parts;
    for (const auto& [digest, names] : files) {
        parts.push_back(names_text(names));
    }
    if (parts.size() > 1) {
        std::ranges::sort(parts);
        survey.add_reason(
            fmt::format("access files differ between {}, so a client may be revoked only on some",
                        fmt::join(parts, " and ")),
            "give all nodes the same lines for clients and admins; each reads its file again by "
            "itself");
    }
    parts.clear();
    for (const auto& [release, names] : grouped_by(survey, &NodeStatus::release)) {
        parts.push_back(fmt::format("{} on {}", release.empty() ? "before 0.8" : printable(release),
                                    names_text(names)));
    }
    // An upgrade waits for "healthy" after each node.
    if (parts.size() > 1) {
        survey.notes.push_back(fmt::format("releases differ: {}", fmt::join(parts, " and ")));
    }
}

// ------------------------------------------------------------------------------- between nodes

/// For each node, the others that it has trouble with.
using Troubles = std::map<std::string, std::set<std::string>>;

/// Names the node with the most refusals first: its key pair is probably the new one.
void add_refused_keys(ClusterHealth& survey, Troubles refusals) {
    while (!refusals.empty()) {
        const auto worst = std::ranges::max_element(
            refusals, {}, [](const auto& node) { return node.second.size(); });
        const auto node = refusals.extract(worst);
        survey.add_reason(
            fmt::format("a key pair is refused between {} and {}", node.key(),
                        names_text({node.mapped().begin(), node.mapped().end()})),
            "add the peer line of each to the access file of the other; their logs name the keys");
        for (auto& [name, others] : refusals) {
            others.erase(node.key());
        }
        std::erase_if(refusals, [](const auto& one) { return one.second.empty(); });
    }
}

void add_unheard(ClusterHealth& survey) {
    Troubles deaf_to;
    Troubles refusals;
    for (const MemberReport* const member : members_that(survey, &MemberReport::answers)) {
        // In the first seconds after its start, a node suspects nobody yet.
        const bool hears_nobody = std::ranges::all_of(
            member->status->peers, [](const PeerView& peer) { return peer.silent_ms < 0; });
        for (const PeerView& peer : member->status->peers) {
            const auto other = std::ranges::find(
                survey.members, peer.id, [](const MemberReport& one) { return one.node.id; });
            if (other == survey.members.end() || !other->answers()) {
                continue;
            }
            if (peer.refuses_key) {
                refusals[member->node.name].insert(other->node.name);
                refusals[other->node.name].insert(member->node.name);
            } else if (peer.suspected || hears_nobody) {
                deaf_to[other->node.name].insert(member->node.name);
            }
        }
    }
    std::map<Names, Members> unheard_by;
    for (const MemberReport& member : survey.members) {
        Names deaf(deaf_to[member.node.name].begin(), deaf_to[member.node.name].end());
        std::erase_if(deaf, [&](const std::string& name) {
            return refusals.contains(name) && refusals.at(name).contains(member.node.name);
        });
        if (!deaf.empty()) {
            unheard_by[deaf].push_back(&member);
        }
    }
    add_refused_keys(survey, std::move(refusals));
    for (const auto& [deaf, unheard] : unheard_by) {
        survey.add_reason(
            fmt::format("{} {} not hear {}", names_text(deaf), deaf.size() == 1 ? "does" : "do",
                        names_text(names_of(unheard))),
            fmt::format("check the network between them: {} must be reached from there; to see who "
                        "answers here: dyn-ring rtt",
                        unheard.front()->node.peer_address));
    }
}

void add_hints(ClusterHealth& survey) {
    Names holders;
    std::set<std::string> owners;
    std::uint64_t hints = 0;
    for (const MemberReport* const member : members_that(survey, &MemberReport::answers)) {
        std::uint64_t named = 0;
        for (const PeerView& peer : member->status->peers) {
            named += peer.hints;
            if (peer.hints > 0) {
                owners.insert(name_by_id(survey.ring, peer.id));
            }
        }
        if (const std::uint64_t held = std::max(named, member->status->hints_held); held > 0) {
            holders.push_back(member->node.name);
            hints += held;
        }
    }
    if (hints == 0) {
        return;
    }
    survey.add_reason(
        fmt::format("{} {} hints for {}",
                    holders.size() == 1 ? holders.front() + " holds"
                                        : fmt::format("{} nodes hold", holders.size()),
                    hints, owners.empty() ? "others" : names_text({owners.begin(), owners.end()})),
        fmt::format("they are delivered {}: dyn-repair hints list", owners.empty() ? "by themselves"
                                                                    : owners.size() == 1
                                                                        ? "when it answers"
                                                                        : "when those answer"),
        survey.healthy() ? Cause::fault : Cause::follows);
}

}  // namespace

void add_reasons(ClusterHealth& survey) {
    if (survey.lost > 0) {
        survey.add_reason(lost_text(survey.lost) + ": keys may be missing", "dyn-repair lost");
    }
    // Nodes that are gone come first: most of the rest follows from that.
    survey.only_seed.empty() ? add_missing(survey) : add_unreached(survey);
    add_states(survey);
    add_unheard(survey);
    for (const MemberReport* const member : members_that(survey, &MemberReport::answers)) {
        add_warnings(survey, *member->status);
    }
    add_differences(survey);
    // One node alone is a beginning, not a ring that has lost its others.
    if (const std::size_t nodes = survey.members.size(); nodes > 1 && nodes < survey.ring.copies) {
        survey.add_reason(
            fmt::format("{} nodes cannot hold {} copies of a key", nodes, survey.ring.copies),
            "start another daemon with --seeds, then dyn-ring join ADDRESS, then dyn-ring commit");
    }
    if (survey.open_vote > 0) {
        survey.add_reason(fmt::format("the vote on ring {} is open", survey.open_vote),
                          "it ends when most members answer: dyn-ring wait", Cause::planned);
    }
    if (survey.moving > 0) {
        survey.add_reason(survey.moving_text(), "dyn-ring wait", Cause::planned);
    }
    for (const MemberReport& former : survey.leaving) {
        add_former(survey, former);
    }
    add_hints(survey);
    add_effect(survey);
}

}  // namespace dynamo::cli
