// Names what is wrong with a cluster, and what to do about it.
#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "libdynamo/health/assess.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

using Cause = ClusterHealth::Cause;
using Names = std::vector<std::string>;
using Members = std::vector<const MemberReport*>;

constexpr std::uint64_t slow_by_hand = 1u << 20;
constexpr std::uint64_t paused_moves = 1024;
/// From this many nodes on, one reason stands for all of them.
constexpr std::size_t many_nodes = 3;

void add_reason(ClusterHealth& survey, std::string what, std::string next,
                Cause cause = Cause::fault) {
    survey.reasons.push_back({std::move(what), std::move(next), cause});
}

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
        return concat(first.heard_by, " hears ", silent.size() == 1 ? "it" : "them",
                      ": check the way from this machine to ", first.node.client_address);
    }
    if (!survey.has_majority()) {
        return silent.size() == 1 ? "start it" : "start " + names_text(names_of(silent));
    }
    if (silent.size() > 1) {
        return concat("start them; if they are gone for good, dyn-ring remove ",
                      join_texts(names_of(silent), " "), " --lost, then dyn-ring commit");
    }
    return concat(
        "start it; if its data is gone for good, start it with an empty data directory, then "
        "dyn-ring replace ",
        first.node.name, " ", first.node.client_address,
        " --lost, then dyn-ring commit; if the host is gone too, dyn-ring remove ",
        silent_on_host_of(survey, first), " --lost, then dyn-ring commit");
}

void add_silent(ClusterHealth& survey) {
    std::map<std::string, Members> zones;
    Members others;
    for (const MemberReport& member : survey.members) {
        if (survey.ring.is_out(member.node.id)) {
            continue;
        }
        zones[member.node.zone].push_back(&member);
        if (!member.status) {
            others.push_back(&member);
        }
    }
    for (const auto& zone : zones) {
        const Members& nodes = zone.second;
        const bool is_down = std::ranges::none_of(
            nodes, [](const MemberReport* node) { return node->status.has_value(); });
        if (is_down && !zone.first.empty() && nodes.size() > 1) {
            add_reason(
                survey,
                concat("zone ", printable(zone.first), " is down (", nodes.size(), " nodes)"),
                step_for_silent(survey, nodes));
            std::erase_if(others,
                          [&](const MemberReport* node) { return node->node.zone == zone.first; });
        }
    }
    if (others.size() >= many_nodes) {
        return add_reason(survey, names_text(names_of(others)) + " do not answer",
                          step_for_silent(survey, others));
    }
    for (const MemberReport* const member : others) {
        add_reason(
            survey,
            concat(member->node.name, " at ", member->node.client_address, " does not answer"),
            step_for_silent(survey, {member}));
    }
}

/// From outside the cluster's network, silence says nothing about a member.
void add_unreached(ClusterHealth& survey) {
    const std::string seed = names_text(names_of(members_that(survey, &MemberReport::answers)));
    const std::string reached =
        concat("only ", seed, " can be reached from here, through the seed ", survey.only_seed);
    const std::string next = concat("run this command where ",
                                    survey.members.front().node.client_address, " can be reached");
    const Names heard = names_of(members_that(
        survey, [](const MemberReport& member) { return member.lives() && !member.answers(); }));
    const Names unheard = names_of(members_that(survey, std::not_fn(&MemberReport::lives)));
    if (heard.empty()) {
        survey.notes.push_back(reached + " and not at its address in the ring");
    } else {
        add_reason(survey,
                   concat(reached, "; it hears ", names_text(heard), ", whose health is unknown"),
                   next);
    }
    if (!unheard.empty()) {
        add_reason(survey, concat(seed, " does not hear ", names_text(unheard)), next);
    }
}

/// What answers at a member's address is another node.
void add_stranger(ClusterHealth& survey, const MemberReport& member) {
    add_reason(
        survey,
        concat("another daemon answers at ", member.node.client_address, ", the address of ",
               member.node.name),
        concat("if the disk of ", member.node.name,
               " is not mounted, mount it and start the daemon again; if its data is gone for "
               "good, dyn-ring replace ",
               member.node.name, " ", member.node.client_address, " --lost, then dyn-ring commit"));
}

void add_lost_majority(ClusterHealth& survey) {
    const Names gone =
        names_of(members_that(survey, [](const MemberReport& member) { return !member.lives(); }));
    add_reason(survey,
               concat("no majority: ", gone.size(), " of ", survey.members.size(),
                      " members are down, so the ring cannot change"),
               concat("start some of them; if they are gone for good, dyn-ring remove ",
                      join_texts(gone, " "), " --lost --without-majority, then dyn-ring plan"));
}

/// It holds no partition, but it is still a member.
void add_silent_out(ClusterHealth& survey, const NodeInfo& node) {
    add_reason(survey,
               concat(node.name,
                      " is out and does not answer; until it is back, no tombstone is removed, and "
                      "it cannot vote"),
               concat("start it, then dyn-ring in ", node.name,
                      ", then dyn-ring commit; if its data is gone for good, dyn-ring remove ",
                      node.name, " --lost, then dyn-ring commit"));
}

void add_missing(ClusterHealth& survey) {
    add_silent(survey);
    for (const MemberReport& member : survey.members) {
        if (!member.status && survey.ring.is_out(member.node.id)) {
            add_silent_out(survey, member.node);
        }
    }
    for (const MemberReport* const member : members_that(survey, &MemberReport::is_stranger)) {
        add_stranger(survey, *member);
    }
    if (!survey.has_majority()) {
        add_lost_majority(survey);
    }
}

void add_former(ClusterHealth& survey, const MemberReport& former) {
    const std::string& name = former.node.name;
    if (survey.is_up(former) && former.work.move_limit == paused_moves) {
        add_reason(survey, name + " has left, and has paused its moves before it has handed over",
                   "dyn-ring throttle --moves auto");
    } else if (survey.is_up(former)) {
        add_reason(survey, name + " has left and hands over what it holds", "dyn-ring wait",
                   Cause::planned);
    } else {
        add_reason(survey, name + " was removed without handing over, and does not answer",
                   concat("start it; if its data is gone for good, dyn-ring remove ", name,
                          " --lost, then dyn-ring commit"));
    }
}

// --------------------------------------------------------------------------- nodes that answer

struct Fault {
    std::function<bool(const MemberReport&)> has;
    std::function<std::pair<std::string, std::string>(const MemberReport&)> of_one;
    std::string of_many;  ///< after their names
    Cause cause = Cause::fault;
};

/// Returns whether dyn-ring cancel would take back the change under way.
bool can_cancel(const RingView& ring) {
    const RingEpoch* const change = ring.last_change();
    return change != nullptr && std::ranges::none_of(change->changes, [](const StagedChange& one) {
               return one.kind == "lost" || one.kind == "discard";
           });
}

/// Returns whether the node is about to hold less.
bool hands_over(const RingView& ring, const std::string& name) {
    return std::ranges::any_of(ring.moving, [&](const MovingPartition& moving) {
        return std::ranges::contains(moving.from, name) &&
               !std::ranges::contains(moving.waiting, name) &&
               !std::ranges::contains(moving.complete, name);
    });
}

/// A weight has no effect if each node holds everything.
std::string step_for_full(const ClusterHealth& survey, const NodeInfo& node) {
    const bool receives = std::ranges::any_of(survey.ring.moving, [&](const auto& moving) {
        return std::ranges::count(moving.waiting, node.name) > 0 &&
               std::ranges::count(moving.from, node.name) == 0;
    });
    if (receives && can_cancel(survey.ring)) {
        return "make room there, or take back the change that gives it more: dyn-ring cancel";
    }
    // The last change may be enough, and a partition takes only three changes at a time. Waiting
    // is no sure remedy: a move cannot end while a majority needs the vote of the full node.
    if (!receives && hands_over(survey.ring, node.name)) {
        return "make room there; it is already handing over partitions: dyn-ring transfers";
    }
    if (survey.members.size() - survey.ring.out().size() <= survey.ring.copies) {
        return "make room there; each node holds all keys, so it can hold less only after a join";
    }
    if (node.weight <= 1) {
        return "make room there; it already has the lowest weight";
    }
    return concat("make room there, or have it hold less: dyn-ring set ", node.name, " --weight ",
                  node.weight / 2, ", then dyn-ring commit");
}

bool has_stuck_disk(const MemberReport& member) {
    // From then on the node asks others to avoid it.
    constexpr std::uint64_t stuck_sync_ms = 5000;
    return member.work.slow_sync_ms >= stuck_sync_ms;
}

std::vector<Fault> faults_in(const ClusterHealth& survey) {
    using Report = const MemberReport&;
    const std::uint64_t ring = survey.newest_ring;
    return {
        {[ring](Report node) { return node.status->ring != ring; },
         [ring](Report node) {
             return std::pair(
                 concat(node.node.name, " knows ring ", node.status->ring, ", not ", ring),
                 "it is told within seconds: dyn-ring wait");
         },
         concat("do not know ring ", ring), Cause::planned},
        {[](Report node) { return node.status->writes_refused; },
         [&survey](Report node) {
             return std::pair(node.node.name + " refuses writes: its disk is full",
                              step_for_full(survey, node.node));
         },
         "refuse writes: their disks are full"},
        {has_stuck_disk,
         [](Report node) {
             return std::pair(concat("the disk of ", node.node.name, " is stuck: a sync has taken ",
                                     node.work.slow_sync_ms / 1000, " s"),
                              "see dmesg on its host; the other nodes take over meanwhile");
         },
         "have stuck disks"},
        {[](Report node) { return node.status->drained; },
         [](Report node) {
             return std::pair(node.node.name + " is drained", "dyn-ring undrain " + node.node.name);
         },
         "are drained"},
        {[](Report node) { return !node.work.error.empty(); },
         [](Report node) {
             return std::pair(concat(node.node.name, " does not tell whether data is lost: ",
                                     printable(node.work.error)),
                              "try again, or see its log");
         },
         "do not tell whether data is lost"},
        {[](Report node) { return node.work.rebuilding > 0; },
         [](Report node) {
             return std::pair(
                 concat(node.node.name, " rebuilds ", node.work.rebuilding, " partitions"),
                 "the others send it what it lost: dyn-repair status");
         },
         "rebuild partitions"},
        // Paused, that is: a rate that an operator sets is meant to last.
        {[](Report node) {
             return node.work.fixed_rate > 0 && node.work.fixed_rate < slow_by_hand;
         },
         [](Report node) {
             return std::pair(concat(node.node.name, " is held to ",
                                     bytes_text(node.work.fixed_rate), "/s of background work"),
                              "dyn-ring throttle auto");
         },
         "are held to little background work"},
        // It outlasts restarts, and would hold up the replacement of a lost node.
        {[](Report node) { return node.work.move_limit == paused_moves; },
         [](Report node) {
             return std::pair(concat(node.node.name, " has paused its moves"),
                              "dyn-ring throttle --moves auto");
         },
         "have paused their moves"}};
}

void add_states(ClusterHealth& survey) {
    for (const Fault& fault : faults_in(survey)) {
        const Members nodes = members_that(survey, [&](const MemberReport& member) {
            return member.answers() && fault.has(member);
        });
        if (nodes.size() >= many_nodes) {
            add_reason(survey, names_text(names_of(nodes)) + " " + fault.of_many,
                       fault.of_one(*nodes.front()).second, fault.cause);
            continue;
        }
        for (const MemberReport* const node : nodes) {
            auto [reason, step] = fault.of_one(*node);
            add_reason(survey, std::move(reason), std::move(step), fault.cause);
        }
    }
}

/// No fault: nothing is lost, and writes do not wait for it while W other disks are quick.
void add_slow_disks(ClusterHealth& survey) {
    const Members slow = members_that(survey, [](const MemberReport& member) {
        return member.answers() && member.work.slow_sync_ms > 0;
    });
    if (slow.empty()) {
        return;
    }
    const auto time_of = [](const MemberReport* member) { return member->work.slow_sync_ms; };
    const std::uint64_t longest = time_of(std::ranges::max(slow, {}, time_of));
    survey.notes.push_back(
        concat(slow.size() == 1 ? "the disk of " : "the disks of ", names_text(names_of(slow)),
               slow.size() == 1 ? " is slow: a sync takes " : " are slow: a sync takes up to ",
               longest, " ms"));
}

void add_out_members(ClusterHealth& survey) {
    for (const MemberReport* const member : members_that(survey, &MemberReport::answers)) {
        const std::string& name = member->node.name;
        if (!survey.ring.is_out(member->node.id)) {
            continue;
        }
        if (member->work.leaving > 0) {
            add_reason(survey,
                       concat(name, " is out and hands over ",
                              count_text(member->work.leaving, "partition")),
                       "it does that by itself: dyn-ring cleanup", Cause::planned);
        } else {
            survey.notes.push_back(
                concat(name, " is out, and gets its share back with dyn-ring in ", name));
        }
    }
}

/// A pause is a fault, and has its reason.
void add_move_limits(ClusterHealth& survey) {
    std::map<std::uint64_t, Names> by_limit;
    for (const auto* reports : {&survey.members, &survey.leaving}) {
        for (const MemberReport& report : *reports) {
            if (report.answers() && report.work.move_limit > paused_moves) {
                by_limit[report.work.move_limit].push_back(report.node.name);
            }
        }
    }
    for (const auto& [limit, names] : by_limit) {
        const bool is_of_all = names.size() == survey.members.size() + survey.leaving.size();
        survey.notes.push_back(concat("moves are limited to ", bytes_text(limit), "/s on ",
                                      is_of_all ? "each node" : names_text(names)));
    }
}

/// Names, addresses and identities that do not fit. Several nodes report the same.
void add_warnings(ClusterHealth& survey, const NodeStatus& status) {
    for (const NodeWarning& warning : status.warnings) {
        if (std::ranges::count(survey.reasons, warning.what, &ClusterHealth::Reason::what) == 0) {
            add_reason(survey, warning.what, warning.next);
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
        add_reason(
            survey,
            concat("access files differ between ", join_texts(parts, " and "),
                   ", so a client may be revoked only on some"),
            "give all nodes the same lines for clients and admins; each reads its file again by "
            "itself");
    }
    parts.clear();
    for (const auto& [release, names] : grouped_by(survey, &NodeStatus::release)) {
        parts.push_back(
            concat(release.empty() ? "before 0.8" : printable(release), " on ", names_text(names)));
    }
    // An upgrade waits for "healthy" after each node.
    if (parts.size() > 1) {
        survey.notes.push_back(concat("releases differ: ", join_texts(parts, " and ")));
    }
}

/// An interrupted command leaves them.
void add_closed_prefixes(ClusterHealth& survey) {
    for (const PrefixRule& rule : survey.ring.rules) {
        if (rule.consistency == PrefixRule::Consistency::closed) {
            add_reason(survey,
                       concat("keys with the prefix '", printable(rule.prefix),
                              "' refuse writes, because its change to or from consistent has not "
                              "ended"),
                       concat("end it: ", consistent_command(rule.prefix), "; or with --remove"));
        }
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
        add_reason(
            survey,
            concat("a key pair is refused between ", node.key(), " and ",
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
        add_reason(survey,
                   concat(names_text(deaf), " ", deaf.size() == 1 ? "does" : "do", " not hear ",
                          names_text(names_of(unheard))),
                   concat("check the network between them: ", unheard.front()->node.peer_address,
                          " must be reached from there; to see who answers here: dyn-ring rtt"));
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
                owners.insert(survey.ring.name_by_id(peer.id));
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
    add_reason(survey,
               concat(holders.size() == 1 ? holders.front() + " holds"
                                          : concat(holders.size(), " nodes hold"),
                      " ", hints, " hints for ",
                      owners.empty() ? "others" : names_text({owners.begin(), owners.end()})),
               concat("they are delivered ",
                      owners.empty()       ? "by themselves"
                      : owners.size() == 1 ? "when it answers"
                                           : "when those answer",
                      ": dyn-repair hints list"),
               survey.healthy() ? Cause::fault : Cause::follows);
}

}  // namespace

void note_growth(ClusterHealth& health, const std::vector<DiskUse>& disks) {
    const Members down =
        members_that(health, [](const MemberReport& member) { return !member.status; });
    const auto hours_left = [](const DiskUse& disk) {
        return disk.hourly_growth_bytes == 0 ? UINT64_MAX
                                             : disk.free_bytes / disk.hourly_growth_bytes;
    };
    const auto first = std::ranges::min_element(disks, {}, hours_left);
    if (down.empty() || !health.only_seed.empty() || first == disks.end() ||
        first->hourly_growth_bytes == 0) {
        return;
    }
    constexpr std::uint64_t day = 24;
    const std::uint64_t hours = hours_left(*first);
    health.notes.push_back(concat("hints and tombstones stay while ", names_text(names_of(down)),
                                  down.size() == 1 ? " is" : " are", " down: ", first->node,
                                  " grows by ", bytes_text(first->hourly_growth_bytes),
                                  " an hour, and at this rate its disk is full ",
                                  hours < 2         ? "within 2 hours"
                                  : hours < 2 * day ? concat("in ", hours, " hours")
                                                    : concat("in ", hours / day, " days")));
}

void note_skew(ClusterHealth& health, const std::string& node, std::uint64_t skew_ms) {
    constexpr std::uint64_t min_noted_ms = 500;
    constexpr std::uint64_t min_warned_ms = 5000;
    if (skew_ms >= min_noted_ms && skew_ms < min_warned_ms) {
        health.notes.push_back(concat("the clock of ", node, " differs from the other members' by ",
                                      skew_ms, " ms; set it, for example with NTP"));
    }
}

void note_placement(ClusterHealth& health, const NodeInfo& started) {
    const auto& nodes = health.ring.nodes;
    const auto member = std::ranges::find(nodes, started.id, &NodeInfo::id);
    if (member == nodes.end()) {
        return;
    }
    const std::string text = unused_placement_text(member->name, {started.zone, started.weight},
                                                   {member->zone, member->weight});
    if (!text.empty()) {
        health.notes.push_back(printable(text));
    }
}

void add_reasons(ClusterHealth& survey) {
    if (survey.lost > 0) {
        add_reason(survey, lost_text(survey.lost) + ": keys may be missing", "dyn-repair lost");
    }
    // Nodes that are gone come first: most of the rest follows from that.
    survey.only_seed.empty() ? add_missing(survey) : add_unreached(survey);
    add_states(survey);
    add_slow_disks(survey);
    add_out_members(survey);
    add_move_limits(survey);
    add_unheard(survey);
    for (const MemberReport* const member : members_that(survey, &MemberReport::answers)) {
        add_warnings(survey, *member->status);
    }
    add_differences(survey);
    const std::size_t nodes = survey.members.size();
    // One node alone is a beginning, and no fault.
    if (nodes == 1 && survey.ring.copies > 1) {
        survey.notes.push_back(
            concat("the ring has one node, so each key has 1 of ", survey.ring.copies, " copies"));
    } else if (nodes < survey.ring.copies) {
        add_reason(
            survey, concat(nodes, " nodes cannot hold ", survey.ring.copies, " copies of a key"),
            "start another daemon with --seeds, then dyn-ring join ADDRESS, then dyn-ring commit");
    }
    if (survey.open_vote > 0) {
        add_reason(survey, concat("the vote on ring ", survey.open_vote, " is open"),
                   "it ends when most members answer: dyn-ring wait", Cause::planned);
    }
    if (const unsigned lacking = partitions_awaiting_copies(survey); lacking > 0) {
        add_reason(survey,
                   concat(lacking, lacking == 1 ? " partition lacks" : " partitions lack",
                          survey.ring.out().empty() ? " the copy of a removed node"
                                                    : " the copy of a node that is out or removed"),
                   "stop or wipe no other node until the new copies are made: dyn-ring wait");
    }
    if (survey.moving > 0) {
        add_reason(survey, moving_text(survey.moving), "dyn-ring wait", Cause::planned);
    }
    for (const MemberReport& former : survey.leaving) {
        add_former(survey, former);
    }
    add_closed_prefixes(survey);
    add_hints(survey);
    // The newer ring could not be fetched, so its new members were not asked.
    if (survey.healthy() && survey.ring.number < survey.newest_ring) {
        add_reason(survey, concat("ring ", survey.newest_ring, " was committed meanwhile"),
                   "dyn-ring wait", Cause::planned);
    }
}

}  // namespace dynamo
