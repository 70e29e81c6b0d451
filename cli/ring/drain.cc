#include "cli/ring/drain.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <expected>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <thread>

#include "cli/common/cluster/pairs.h"
#include "cli/common/tool/connected.h"
#include "cli/ring/absence.h"

namespace dynamo::cli {
namespace {

/// A client that still uses the node sends requests more often than this.
constexpr std::uint64_t idle_enough_ms = 500;

bool is_done(const DrainStatus& status) {
    return status.hints == 0 && status.requests == 0 && status.idle_ms >= idle_enough_ms;
}

/// An error, and the node that it is about; no name if the message has it.
struct Failure {
    Error error;
    std::string node;
};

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

std::string listed(const std::vector<std::string>& names) {
    return fmt::format("{}", fmt::join(names, " and "));
}

/// Surveys the cluster and finds the members, all of which have to answer.
std::expected<Group, Failure> look_for(Admin& admin, const std::vector<Operand>& names) {
    auto seen = admin.health();
    if (!seen) {
        return std::unexpected(Failure{seen.error(), {}});
    }
    Group group{std::move(*seen), {}};
    for (const Operand& name : names) {
        const auto node = find_member(group.survey.ring, name.text);
        if (!node) {
            return std::unexpected(Failure{node.error(), {}});
        }
        const auto& nodes = group.survey.ring.nodes;
        const auto at = std::ranges::find(nodes, node->id, &NodeInfo::id);
        group.places.insert(static_cast<unsigned>(at - nodes.begin()));
    }
    for (const MemberReport* member : group.members()) {
        const NodeInfo& node = member->node;
        if (!member->status) {
            return std::unexpected(Failure{member->status.error(), node.name});
        }
        if (member->is_stranger()) {
            return std::unexpected(
                Failure{{Code::unreachable, fmt::format("another daemon answers at {}, the address "
                                                        "of {}",
                                                        node.client_address, node.name)},
                        {}});
        }
    }
    return group;
}

/// Drains all members of the group, or ends that. If one fails, the others go on as before.
std::optional<Failure> set_drained(Admin& admin, const Group& group, bool drained) {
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
            return Failure{set.error(), member->node.name};
        }
    }
    return std::nullopt;
}

/// Waits until all members are done, or the number of their hints no longer falls for `patience`.
/// Returns their last status, in the order of Group::members().
std::expected<std::vector<DrainStatus>, Failure> wait_for(Admin& admin, const Group& group,
                                                          std::chrono::milliseconds patience) {
    auto end = std::chrono::steady_clock::now() + patience;
    std::uint64_t least = UINT64_MAX;
    for (;;) {
        std::vector<DrainStatus> statuses;
        std::uint64_t hints = 0;
        for (const MemberReport* member : group.members()) {
            const auto status = admin.drain_status_at(member->node.client_address);
            if (!status) {
                return std::unexpected(Failure{status.error(), member->node.name});
            }
            hints += status->hints;
            statuses.push_back(*status);
        }
        const auto now = std::chrono::steady_clock::now();
        if (hints < least) {
            least = hints;
            end = now + patience;
        }
        if (now >= end || std::ranges::all_of(statuses, is_done) ||
            !std::ranges::all_of(statuses, &DrainStatus::drained)) {
            return statuses;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
}

/// Why members may not be stopped yet, and what to do.
struct Unfinished {
    Error error;
    std::string next;
};

std::optional<Unfinished> unfinished(const Group& group, const std::vector<DrainStatus>& statuses) {
    const bool one = group.places.size() == 1;
    std::vector<std::string> busy;
    auto status = statuses.begin();
    for (const MemberReport* member : group.members()) {
        const std::string& name = member->node.name;
        if (!status->drained) {
            return Unfinished{{Code::timed_out, name + " was undrained or restarted meanwhile"},
                              one ? "drain it again" : "drain them again"};
        }
        if (const std::string left = left_at(group.survey, *member, *status); !left.empty()) {
            busy.push_back(fmt::format("{} still has {}", name, left));
        }
        ++status;
    }
    if (busy.empty()) {
        return std::nullopt;
    }
    return Unfinished{
        {Code::timed_out, fmt::format("{}", fmt::join(busy, ", ")), {}, Applied::yes},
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
Group outlast_rivals(Admin& admin, const std::vector<Operand>& names, Group group,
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
        parts.push_back(fmt::format("{} requests in progress", status.requests));
    } else if (status.idle_ms < idle_enough_ms) {
        parts.emplace_back("clients that still send requests");
    }
    std::uint64_t named = 0;
    for (const PeerView& peer : member.status->peers) {
        if (peer.hints > 0) {
            parts.push_back(fmt::format("{} hints for {}{}", peer.hints,
                                        survey.ring.name_by_id(peer.id),
                                        peer.suspected ? " (it does not answer)" : ""));
            named += peer.hints;
        }
    }
    if (status.hints > named) {
        parts.push_back(fmt::format("{} hints for others", status.hints - named));
    }
    return fmt::format("{}", fmt::join(parts, ", "));
}

void RingDrain::build(App& app) {
    const OperandText nodes = {.name = "NODE...",
                               .help = "names of nodes, such as all of one machine",
                               .least = 1,
                               .most = 1000,
                               .complete = CommonOptions::live_nodes};
    App& drain = app.verb("drain", "prepare nodes for a stop: other nodes take over their work");
    drain.operands(nodes, operands_);
    drain.flag({.letter = "",
                .name = "--accept-outage",
                .help = "continue although requests may fail while the nodes are stopped"},
               accept_outage_);
    drain.action(connected(common_, this, &RingDrain::drain, &CommonOptions::open_prompt_admin));
    App& undrain = app.verb("undrain", "end the drain of nodes");
    undrain.operands(nodes, operands_);
    undrain.action(
        connected(common_, this, &RingDrain::undrain, &CommonOptions::open_prompt_admin));
}

int RingDrain::drain(Admin& admin) {
    const Reporter reporter = common_.reporter();
    auto group = look_for(admin, operands_);
    if (!group) {
        return reporter.error(group.error().error, group.error().node);
    }
    if (const Absence absence = absence_of(group->survey, group->places);
        !absence.felt.empty() && !accept_outage_) {
        return reporter.error(Error{Code::refused, absence.felt}, {}, way_out(*group));
    }
    if (const auto failed = set_drained(admin, *group, true)) {
        return reporter.error(failed->error, failed->node);
    }
    const auto statuses =
        wait_for(admin, *group, common_.timeout() + std::chrono::milliseconds(idle_enough_ms));
    if (!statuses) {
        return reporter.error(statuses.error().error, statuses.error().node);
    }
    const Group before = std::move(*group);
    group = look_for(admin, operands_);
    if (!group) {
        return reporter.error(group.error().error, group.error().node);
    }
    if (!accept_outage_) {
        group = outlast_rivals(admin, operands_, std::move(*group), before);
    }
    const bool one = group->places.size() == 1;
    const std::string names = listed(group->names());
    const Absence absence = absence_of(group->survey, group->places);
    if (!absence.felt.empty() && !accept_outage_) {
        const bool is_undone = take_back(admin, before);
        return reporter.error(Error{Code::refused,
                                    absence.felt + (is_undone ? "" : "; see dyn-ring undrain"),
                                    {},
                                    is_undone ? Applied::no : Applied::yes},
                              {}, way_out(*group));
    }
    if (const auto left = unfinished(*group, *statuses)) {
        return reporter.error(left->error, {}, left->next);
    }
    reporter.remark(
        fmt::format("{} may be stopped; until {} back, {} partitions have {}{} of {} copies", names,
                    one ? "it is" : "they are", absence.partitions, one ? "" : "at least ",
                    absence.copies, group->survey.ring.copies));
    return say(
        group->names(),
        {{"drained", true}, {"partitions", absence.partitions}, {"copies_left", absence.copies}});
}

int RingDrain::undrain(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto group = look_for(admin, operands_);
    if (!group) {
        return reporter.error(group.error().error, group.error().node);
    }
    if (const auto failed = set_drained(admin, *group, false)) {
        return reporter.error(failed->error, failed->node);
    }
    reporter.remark(fmt::format("{} {} not drained any more", listed(group->names()),
                                group->places.size() == 1 ? "is" : "are"));
    return say(group->names(), {{"drained", false}});
}

int RingDrain::say(const std::vector<std::string>& nodes,
                   const nlohmann::ordered_json& fields) const {
    if (!common_.json()) {
        return exits::done;
    }
    nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
    if (nodes.size() == 1) {
        object["node"] = nodes.front();
    }
    object.update(fields);
    object["nodes"] = nodes;
    return print(dumped(object) + "\n");
}

}  // namespace dynamo::cli
