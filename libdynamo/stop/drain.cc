#include "libdynamo/stop/drain.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <thread>

#include "dynamo/stop.h"
#include "libdynamo/os/bounded_wait.h"
#include "libdynamo/recipes/find_member.h"
#include "libdynamo/stop/absence.h"
#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

/// A client that still uses the node sends requests more often than this.
constexpr std::uint64_t idle_enough_ms = 500;

bool is_done(const DrainStatus& status) {
    return status.hints == 0 && status.requests == 0 && status.idle_ms >= idle_enough_ms;
}

/// The members that a command names.
struct Group {
    ClusterHealth survey;
    std::set<unsigned> places;  ///< indexes into survey.members

    [[nodiscard]] std::vector<const MemberReport*> members() const {
        std::vector<const MemberReport*> list;
        for (const unsigned place : places) {
            list.push_back(&survey.members[place]);
        }
        return list;
    }
    [[nodiscard]] std::vector<std::string> names() const {
        std::vector<std::string> list;
        for (const MemberReport* member : members()) {
            list.push_back(member->node.name);
        }
        return list;
    }
};

/// Surveys the cluster and finds the members, all of which have to answer.
std::expected<Group, DrainError> look_for(Admin& admin, const std::vector<std::string>& names) {
    if (names.empty()) {
        return std::unexpected(DrainError{{Code::bad_request, "no node is named"}});
    }
    auto seen = admin.health();
    if (!seen) {
        return std::unexpected(DrainError{seen.error(), {}});
    }
    Group group{std::move(*seen), {}};
    for (const std::string& name : names) {
        const auto node = find_member(group.survey.ring, name);
        if (!node) {
            return std::unexpected(DrainError{node.error(), {}});
        }
        const auto& nodes = group.survey.ring.nodes;
        const auto at = std::ranges::find(nodes, node->id, &NodeInfo::id);
        group.places.insert(static_cast<unsigned>(at - nodes.begin()));
    }
    for (const MemberReport* member : group.members()) {
        const NodeInfo& node = member->node;
        if (!member->status) {
            return std::unexpected(DrainError{member->status.error(), node.name});
        }
        if (member->is_stranger()) {
            return std::unexpected(DrainError{
                {Code::unreachable, concat("another daemon answers at ", node.client_address,
                                           ", the address of ", node.name)},
                {}});
        }
    }
    return group;
}

/// Drains all members of the group, or ends that. If one fails, the others go on as before.
std::optional<DrainError> set_drained(Admin& admin, const Group& group, bool drained) {
    std::vector<std::string> changed;
    for (const MemberReport* member : group.members()) {
        const std::string& address = member->node.client_address;
        if (member->status->drained != drained) {
            changed.push_back(address);
        }
        if (const auto set = admin.set_drained_at(address, drained); !set) {
            for (const std::string& other : changed) {
                static_cast<void>(admin.set_drained_at(other, !drained));
            }
            return DrainError{set.error(), member->node.name};
        }
    }
    return std::nullopt;
}

/// Waits until all members are done, or the number of their hints no longer falls for
/// `idle_timeout`. Returns their last status, in the order of Group::members().
std::expected<std::vector<DrainStatus>, DrainError> wait_until_idle(
    Admin& admin, const Group& group, std::chrono::milliseconds idle_timeout) {
    auto end = std::chrono::steady_clock::now() + idle_timeout;
    std::uint64_t least = UINT64_MAX;
    for (;;) {
        std::vector<DrainStatus> statuses;
        std::uint64_t hints = 0;
        for (const MemberReport* member : group.members()) {
            const auto status = admin.drain_status_at(member->node.client_address);
            if (!status) {
                return std::unexpected(DrainError{status.error(), member->node.name});
            }
            hints += status->hints;
            statuses.push_back(*status);
        }
        const auto now = std::chrono::steady_clock::now();
        if (hints < least) {
            least = hints;
            end = now + idle_timeout;
        }
        if (now >= end || std::ranges::all_of(statuses, is_done) ||
            !std::ranges::all_of(statuses, &DrainStatus::drained)) {
            return statuses;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
}

/// Returns why the members may not be stopped yet.
std::optional<DrainError> unfinished(const Group& group, const std::vector<DrainStatus>& statuses) {
    const bool one = group.places.size() == 1;
    std::vector<std::string> busy;
    auto status = statuses.begin();
    for (const MemberReport* member : group.members()) {
        const std::string& name = member->node.name;
        if (!status->drained) {
            return DrainError{{Code::timed_out, name + " was undrained or restarted meanwhile"},
                              {},
                              one ? "drain it again" : "drain them again"};
        }
        if (const std::string left = left_at(group.survey, *member, *status); !left.empty()) {
            busy.push_back(concat(name, " still has ", left));
        }
        ++status;
    }
    if (busy.empty()) {
        return std::nullopt;
    }
    return DrainError{
        {Code::timed_out, join_texts(busy, ", "), {}, Applied::yes},
        {},
        one ? "it stays drained; drain it again to continue waiting, or undrain it"
            : "all stay drained; drain them again to continue waiting, or undrain them"};
}

/// Returns the names of the members outside of the group that were drained after `before`.
std::vector<std::string> rivals_of(const Group& group, const Group& before) {
    std::vector<std::string> names;
    for (unsigned at = 0; at < group.survey.members.size(); ++at) {
        const MemberReport& member = group.survey.members[at];
        const auto earlier =
            std::ranges::find(before.survey.members, member.node, &MemberReport::node);
        if (!group.places.contains(at) && member.state == "drained" &&
            (earlier == before.survey.members.end() || earlier->state != "drained")) {
            names.push_back(member.node.name);
        }
    }
    return names;
}

/// Of two drains that are in each other's way, that with the first name waits for the other to give
/// up. Returns the group as it is then.
Group outlast_rivals(Admin& admin, const std::vector<std::string>& names, Group group,
                     const Group& before) {
    constexpr std::chrono::seconds max_rival_time{10};
    const auto end = std::chrono::steady_clock::now() + max_rival_time;
    for (;;) {
        const auto rivals = rivals_of(group, before);
        if (rivals.empty() || std::ranges::min(rivals) < std::ranges::min(group.names()) ||
            absence_of(group.survey, group.places).felt.empty() ||
            std::chrono::steady_clock::now() >= end) {
            return group;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        auto now = look_for(admin, names);
        if (!now) {
            return group;
        }
        group = std::move(*now);
    }
}

/// Ends the drain of the members that had none before. Returns false if one did not answer.
bool take_back(Admin& admin, const Group& before) {
    bool all = true;
    for (const MemberReport* member : before.members()) {
        if (!member->status->drained) {
            all = admin.set_drained_at(member->node.client_address, false).has_value() && all;
        }
    }
    return all;
}

std::string way_out(const Group& group) {
    // Waiting does not end a loss, and a loss does not keep a node from stopping.
    const bool is_sound = group.survey.reasons.size() == (group.survey.lost > 0 ? 1U : 0U);
    return is_sound && group.places.size() > 1
               ? "stop fewer nodes at a time, or add --accept-outage"
               : "wait until dyn-ring check prints healthy, or add --accept-outage";
}

}  // namespace

std::string left_at(const ClusterHealth& survey, const MemberReport& member,
                    const DrainStatus& status) {
    std::vector<std::string> parts;
    if (status.requests > 0) {
        parts.push_back(concat(status.requests, " requests in progress"));
    } else if (status.idle_ms < idle_enough_ms) {
        parts.emplace_back("clients that still send requests");
    }
    std::uint64_t named = 0;
    for (const PeerView& peer : member.status->peers) {
        if (peer.hints > 0) {
            parts.push_back(concat(peer.hints, " hints for ", survey.ring.name_by_id(peer.id),
                                   peer.suspected ? " (it does not answer)" : ""));
            named += peer.hints;
        }
    }
    if (status.hints > named) {
        parts.push_back(concat(status.hints - named, " hints for others"));
    }
    return join_texts(parts, ", ");
}

std::expected<DrainedNodes, DrainError> drain_nodes(Admin& admin,
                                                    const std::vector<std::string>& names,
                                                    const DrainOptions& options) {
    const auto before = look_for(admin, names);
    if (!before) {
        return std::unexpected(before.error());
    }
    if (const Absence absence = absence_of(before->survey, before->places);
        !absence.felt.empty() && !options.accept_outage) {
        return std::unexpected(DrainError{{Code::refused, absence.felt}, {}, way_out(*before)});
    }
    if (const auto failed = set_drained(admin, *before, true)) {
        return std::unexpected(*failed);
    }
    const auto idle_timeout =
        bounded_wait(options.idle_timeout) + std::chrono::milliseconds(idle_enough_ms);
    const auto statuses = wait_until_idle(admin, *before, idle_timeout);
    if (!statuses) {
        return std::unexpected(statuses.error());
    }
    auto group = look_for(admin, names);
    if (!group) {
        return std::unexpected(group.error());
    }
    if (!options.accept_outage) {
        group = outlast_rivals(admin, names, std::move(*group), *before);
    }
    const Absence absence = absence_of(group->survey, group->places);
    if (!absence.felt.empty() && !options.accept_outage) {
        const bool is_undone = take_back(admin, *before);
        const Error refusal{Code::refused,
                            absence.felt + (is_undone ? "" : "; see dyn-ring undrain"),
                            {},
                            is_undone ? Applied::no : Applied::yes};
        return std::unexpected(DrainError{refusal, {}, way_out(*group)});
    }
    if (const auto left = unfinished(*group, *statuses)) {
        return std::unexpected(*left);
    }
    return DrainedNodes{.names = group->names(),
                        .partitions = absence.partitions,
                        .copies_left = absence.copies,
                        .copies = group->survey.ring.copies};
}

std::expected<std::vector<std::string>, DrainError> undrain_nodes(
    Admin& admin, const std::vector<std::string>& names) {
    const auto group = look_for(admin, names);
    if (!group) {
        return std::unexpected(group.error());
    }
    if (const auto failed = set_drained(admin, *group, false)) {
        return std::unexpected(*failed);
    }
    return group->names();
}

}  // namespace dynamo
