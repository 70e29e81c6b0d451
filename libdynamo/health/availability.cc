// What clients can do in each partition, by the rules of a coordinator: a request needs its quorum
// in each list of owners, and fallbacks stand in for owners that are down.
#include <algorithm>
#include <climits>
#include <set>

#include "libdynamo/health/assess.h"
#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

using NodeIds = std::set<std::string>;
using Lists = std::vector<QuorumList>;

/// The nodes that can take part in one kind of request.
struct AbleNodes {
    NodeIds all;
    NodeIds members;  ///< only they are fallbacks
};

AbleNodes able_nodes(const ClusterHealth& survey, const auto& is_able) {
    AbleNodes able;
    for (const MemberReport& member : survey.members)
        if (survey.is_up(member) && is_able(member)) able.members.insert(member.node.id);
    able.all = able.members;
    for (const MemberReport& former : survey.leaving)
        if (survey.is_up(former) && is_able(former)) able.all.insert(former.node.id);
    return able;
}

unsigned count_in(const auto& ids, const NodeIds& among) {
    return static_cast<unsigned>(
        std::ranges::count_if(ids, [&](const std::string& id) { return among.contains(id); }));
}

/// Returns the owners that answer, themselves or by a fallback. Older lists get fallbacks first.
NodeIds filled_places(const Lists& lists, const AbleNodes& able) {
    NodeIds serving;
    for (const QuorumList& list : lists) serving.insert(list.owners.begin(), list.owners.end());
    std::size_t fallbacks = able.members.size() - count_in(serving, able.members);
    NodeIds filled;
    for (const QuorumList& list : lists)
        for (const std::string& owner : list.owners) {
            if (able.all.contains(owner))
                filled.insert(owner);
            else if (fallbacks > 0 && filled.insert(owner).second)
                --fallbacks;
        }
    return filled;
}

std::optional<unsigned> max_quorum(const Lists& lists, const NodeIds& filled,
                                   unsigned Quorums::* quorum) {
    bool is_met = true;
    unsigned max = UINT_MAX;
    for (const QuorumList& list : lists)
        if (const unsigned count = count_in(list.owners, filled); count < list.owners.size()) {
            is_met = is_met && count >= list.quorums.*quorum;
            max = std::min(max, count);
        }
    return is_met ? std::nullopt : std::optional(max);
}

/// A list between the oldest and the newest never got its data.
NodeIds complete_copies(const RingView& ring, unsigned partition, const Lists& lists) {
    NodeIds holders(lists.front().owners.begin(), lists.front().owners.end());
    for (const MovingPartition& moving :
         std::ranges::equal_range(ring.moving, partition, {}, &MovingPartition::partition))
        for (const unsigned owner : ring.owners[partition])
            if (std::ranges::count(moving.complete, ring.nodes[owner].name) > 0)
                holders.insert(ring.nodes[owner].id);
    return holders;
}

/// Returns how many partitions have fewer complete copies on these nodes than they should.
unsigned count_short(const ClusterHealth& survey, const NodeIds& nodes) {
    unsigned partitions = 0;
    for (unsigned partition = 0; partition < survey.ring.owners.size(); ++partition) {
        const Lists lists = survey.lists_of(partition);
        if (count_in(complete_copies(survey.ring, partition, lists), nodes) <
            std::min(lists.front().owners.size(), lists.back().owners.size()))
            ++partitions;
    }
    return partitions;
}

NodeIds up_nodes(const ClusterHealth& survey) {
    return able_nodes(survey, [](const MemberReport&) { return true; }).all;
}

bool all_hear_each_other(const ClusterHealth& survey) {
    const NodeIds up = able_nodes(survey, [](const MemberReport&) { return true; }).members;
    return std::ranges::none_of(survey.members, [&](const MemberReport& member) {
        return member.answers() &&
               std::ranges::any_of(member.status->peers, [&](const PeerView& peer) {
                   return peer.suspected && up.contains(peer.id);
               });
    });
}

std::vector<std::string> ordinary_failures(const std::vector<Availability>& all) {
    std::vector<std::string> parts;
    const auto add = [&](const std::string& what, const auto& applies) {
        const auto count = std::ranges::count_if(all, applies);
        if (count > 0)
            parts.push_back(count == std::ssize(all)
                                ? what
                                : concat(what, " in ", count, " of ", all.size(), " partitions"));
    };
    const auto add_quorum = [&](const std::string& what,
                                std::optional<unsigned> Availability::* max) {
        unsigned lowest = UINT_MAX;
        for (const Availability& one : all)
            if (const unsigned own = (one.*max).value_or(0); own > 0)
                lowest = std::min(lowest, own);
        add(what + std::to_string(lowest), [&](const Availability& one) { return one.*max > 0U; });
    };
    const auto unreadable = std::ranges::count_if(
        all, [](const Availability& one) { return one.live_copies == 0 || one.max_r == 0U; });
    if (unreadable > 0)
        parts.push_back(concat(unreadable, " of ", all.size(), " partitions cannot be read"));
    add_quorum("reads fail without -r ", &Availability::max_r);
    add("until copies are rebuilt, reads may fail", &Availability::needs_rebuilder);
    add("writes fail", [](const Availability& one) { return one.max_w == 0U; });
    add_quorum("writes fail without -w ", &Availability::max_w);
    return parts;
}

}  // namespace

std::vector<QuorumList> ClusterHealth::lists_of(unsigned partition) const {
    if (const auto found = lists.find(partition); found != lists.end()) return found->second;
    QuorumList only{{}, ring.quorums()};
    for (const unsigned owner : ring.owners[partition]) only.owners.push_back(ring.nodes[owner].id);
    return {only};
}

unsigned ClusterHealth::degraded_partitions() const { return count_short(*this, up_nodes(*this)); }

unsigned partitions_awaiting_copies(const ClusterHealth& survey) {
    if (survey.lists.empty()) return 0;
    NodeIds nodes = up_nodes(survey);
    for (const MemberReport& member : survey.members)
        if (!survey.ring.is_out(member.node.id)) nodes.insert(member.node.id);
    return count_short(survey, nodes);
}

std::vector<Availability> ClusterHealth::availability() const {
    using Report = const MemberReport&;
    const AbleNodes up = able_nodes(*this, [](Report) { return true; });
    const AbleNodes writable = able_nodes(*this, [this](Report node) {
        return !node.status ||
               (!node.status->writes_refused && !has_heard_no_member(*node.status, ring));
    });
    // A node with a full disk accepts no value, and a read may have to write one.
    const NodeIds voters = able_nodes(*this, [](Report node) {
                               return !node.status || !node.status->writes_refused;
                           }).all;
    const NodeIds rebuilding =
        able_nodes(*this, [](Report node) { return node.work.rebuilding > 0; }).all;
    std::vector<Availability> all(ring.owners.size());
    for (unsigned partition = 0; partition < all.size(); ++partition) {
        const Lists owners = lists_of(partition);
        const NodeIds holders = complete_copies(ring, partition, owners);
        Availability& one = all[partition];
        one.live_copies =
            std::min(count_in(holders, up.all), static_cast<unsigned>(owners.back().owners.size()));
        NodeIds readers = filled_places(owners, up);
        one.max_r = max_quorum(owners, readers, &Quorums::read_quorum);
        one.max_w = max_quorum(owners, filled_places(owners, writable), &Quorums::write_quorum);
        one.has_majority = std::ranges::all_of(owners, [&](const QuorumList& list) {
            return count_in(list.owners, voters) > list.owners.size() / 2;
        });
        // No fallback stands in for an owner that rebuilds.
        std::erase_if(readers, [&](const std::string& id) { return rebuilding.contains(id); });
        one.needs_rebuilder = one.live_copies > 0 && !one.max_r &&
                              (max_quorum(owners, readers, &Quorums::read_quorum) ||
                               count_in(holders, rebuilding) == count_in(holders, up.all));
    }
    return all;
}

void add_effect(ClusterHealth& survey) {
    if (survey.healthy() || survey.ring.owners.empty()) return;
    const std::vector<Availability> all = survey.availability();
    std::vector<std::string> parts = ordinary_failures(all);
    // Through one seed, full disks and rebuilds of the other nodes are unknown.
    const bool serves = parts.empty() && survey.lost == 0 && survey.only_seed.empty() &&
                        all_hear_each_other(survey) &&
                        std::ranges::all_of(survey.members, [](const MemberReport& member) {
                            return member.work.error.empty();
                        });
    const auto without_majority = std::ranges::count(all, false, &Availability::has_majority);
    if (without_majority > 0)
        parts.push_back(concat("locks and consistent keys fail in ", without_majority, " of ",
                               all.size(), " partitions"));
    survey.is_outage = !parts.empty();

    const auto [min, max] = std::ranges::minmax(all, {}, &Availability::live_copies);
    const std::size_t owners = survey.ring.owners.front().size();
    const std::string left =
        concat(", with ", min.live_copies == max.live_copies ? "" : "at least ", min.live_copies,
               " of ", owners, " copies");
    const bool all_write = std::ranges::all_of(survey.members, [](const MemberReport& member) {
        return member.answers() && !member.status->writes_refused;
    });
    if (serves && survey.is_outage)
        parts.push_back("other keys can be read and written" + left);
    else if (serves && (!all_write || survey.state() == "changing"))
        parts.push_back("all keys can be read and written" +
                        (min.live_copies < owners ? left : ""));
    survey.effect = join_texts(parts, "; ");
}

}  // namespace dynamo
