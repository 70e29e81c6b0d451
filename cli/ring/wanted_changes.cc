#include "cli/ring/wanted_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace dynamo::cli {
namespace {

class ListComparison {
  public:
    ListComparison(const ClusterHealth& cluster, AllowedRemovals allowed)
        : cluster_(cluster), allowed_(allowed) {}

    Result<void> take_member(const Hello& hello) {
        const MemberReport* const member = member_with(&NodeInfo::id, hello.node.id);
        if (member == nullptr || hello.state != "member")
            return fail(Code::busy, hello.node.name + " knows another version of the ring");
        NodeInfo moved = member->node;
        moved.client_address = hello.node.client_address;
        moved.peer_address = hello.node.peer_address;
        if (taken_.insert(moved.id).second && moved.peer_address != member->node.peer_address)
            wanted_.changes.push_back({"set", moved});
        return {};
    }

    /// Only the name identifies its predecessor: addresses pass from pod to pod.
    Result<void> take_waiting(const ListedNode& listed) {
        NodeInfo node = listed.hello.node;
        if (member_with(&NodeInfo::id, node.id) != nullptr) return take_member(listed.hello);
        if (!taken_.insert(node.id).second) return {};
        const MemberReport* const old = member_with(&NodeInfo::name, node.name);
        if (!new_names_.insert(node.name).second || (old != nullptr && old->answers()))
            return fail(
                Code::refused,
                fmt::format("two daemons are named {}; start the one at {} with another --name",
                            node.name, listed.address));
        if (old != nullptr) {
            if (!allowed_.lost)
                return fail(Code::refused,
                            fmt::format("{} is a member, but the daemon of that name at {} has an "
                                        "empty data directory; mount its disk and restart it, or, "
                                        "if the data is gone for good, add --replace-lost",
                                        node.name, listed.address));
            if (old->lives())
                return fail(Code::busy, fmt::format("{} has heard the old {} within seconds",
                                                    old->heard_by, node.name));
            taken_.insert(old->node.id);
            wanted_.changes.push_back({"lost", old->node});
            node.zone = node.zone.empty() ? old->node.zone : node.zone;
            node.weight = old->node.weight;
        }
        wanted_.changes.push_back({"add", node, listed.address});
        return {};
    }

    Result<WantedChanges> finish(const std::vector<ListedNode>& listed) {
        for (const MemberReport& member : cluster_.members) {
            if (taken_.contains(member.node.id)) continue;
            if (!allowed_.others)
                wanted_.unlisted.push_back(member.node.name);
            else if (std::ranges::count(listed, member.node.client_address, &ListedNode::address) >
                     0)
                return fail(Code::busy, fmt::format("another daemon answers at the address of {}",
                                                    member.node.name));
            else if (member.answers())
                wanted_.changes.push_back({"leave", member.node});
            else
                return fail(Code::refused, fmt::format("{0} does not answer, so it cannot hand "
                                                       "over; start it, or see dyn-ring remove {0}",
                                                       member.node.name));
        }
        // Names and addresses are given up before they are taken.
        std::ranges::stable_sort(wanted_.changes, {}, [](const WantedChange& change) {
            return change.kind == "lost" ? 0 : change.kind == "set" ? 1 : 2;
        });
        return std::move(wanted_);
    }

  private:
    [[nodiscard]] const MemberReport* member_with(std::string NodeInfo::* field,
                                                  const std::string& value) const {
        const auto found = std::ranges::find_if(
            cluster_.members, [&](const MemberReport& one) { return one.node.*field == value; });
        return found == cluster_.members.end() ? nullptr : &*found;
    }

    const ClusterHealth& cluster_;
    AllowedRemovals allowed_;
    WantedChanges wanted_;
    std::set<std::string> taken_;  ///< ids
    std::set<std::string> new_names_;
};

}  // namespace

bool WantedChange::is(const StagedChange& staged) const {
    return staged.kind == kind && staged.node == node && !staged.without_majority;
}

Result<WantedChanges> wanted_changes(const ClusterHealth& cluster,
                                     const std::vector<ListedNode>& listed,
                                     AllowedRemovals allowed) {
    ListComparison comparison(cluster, allowed);
    for (const ListedNode& node : listed) {
        const auto taken = node.hello.state == "waiting" ? comparison.take_waiting(node)
                                                         : comparison.take_member(node.hello);
        if (!taken) return std::unexpected(taken.error());
    }
    return comparison.finish(listed);
}

}  // namespace dynamo::cli
