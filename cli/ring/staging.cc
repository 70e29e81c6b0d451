#include "cli/ring/staging.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/common/cluster/pairs.h"
#include "cli/common/cluster/print.h"
#include "cli/common/io/output.h"
#include "cli/common/tool/connected.h"
#include "cli/common/tool/only_seed.h"
#include "dynamo/health.h"
#include "libdynamo/recipes/find_member.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

/// The first daemon looks for members for some seconds before it creates the cluster.
constexpr std::chrono::seconds creation_time{8};

/// Refuses to do without members that another one still hears: it is this machine that is cut off
/// from them. The exit status; none when nobody hears them.
std::optional<int> refused_as_heard(const Reporter& reporter, const ClusterHealth& seen,
                                    const std::vector<NodeInfo>& nodes) {
    for (const auto* reports : {&seen.members, &seen.leaving}) {
        for (const MemberReport& report : *reports) {
            if (!report.heard_by.empty() &&
                std::ranges::find(nodes, report.node.id, &NodeInfo::id) != nodes.end()) {
                return reporter.error(
                    Error{Code::refused,
                          fmt::format("{} does not answer here, but {} has heard it within seconds",
                                      report.node.name, report.heard_by),
                          report.node.client_address},
                    {},
                    "look at the network between here and it; if it has died just now, say so "
                    "again in 10 s");
            }
        }
    }
    return std::nullopt;
}

/// Returns the member as the changes that are staged would make it.
NodeInfo staged_state(const RingView& ring, NodeInfo member) {
    for (const StagedChange& change : ring.staged) {
        if (change.kind == "set" && change.node.id == member.id) {
            member = change.node;
        }
    }
    return member;
}

std::optional<std::string> named_twice(const std::vector<Operand>& operands) {
    std::set<std::string> known;
    for (const Operand& operand : operands) {
        if (!known.insert(operand.text).second) {
            return operand.text;
        }
    }
    return std::nullopt;
}

}  // namespace

void RingStaging::build(App& app) {
    App& join = app.verb("join", "stage the joining of waiting daemons");
    join.operands(
        {.name = "HOST:PORT...", .help = "their addresses for clients", .least = 1, .most = 1000},
        operands_);
    declare_attributes(join, "its own when not given");
    declare_note(join);
    join.action([this] { return this->join(); });

    App& leave = app.verb("leave", "stage that members hand over what they hold, and go");
    declare_nodes(leave);
    declare_note(leave);
    leave.action(connected(common_, this, &RingStaging::leave));

    App& remove = app.verb("remove", "stage the removal of members that will not come back");
    declare_nodes(remove);
    declare_lost(remove);
    declare_note(remove);
    remove.action(connected(common_, this, &RingStaging::remove));

    App& replace = app.verb("replace", "stage that waiting daemons take the places of members");
    replace.operands({.name = "OLD HOST:PORT...",
                      .help = "the member's name, and the daemon's address for clients; further "
                              "pairs replace further members",
                      .least = 2,
                      .most = 1000,
                      .complete = CommonOptions::live_nodes},
                     operands_);
    declare_lost(replace);
    declare_attributes(replace, "its own when not given, zone and weight those of OLD");
    declare_note(replace);
    replace.action([this] { return this->replace(); });

    App& out = app.verb(
        "out", "stage that members hold no partitions, and stay members; they may be down");
    declare_nodes(out);
    declare_note(out);
    out.action(connected(common_, this, &RingStaging::take_out));

    App& in = app.verb("in", "stage that members that are out get their shares back");
    declare_nodes(in);
    declare_note(in);
    in.action(connected(common_, this, &RingStaging::take_in));

    App& set = app.verb("set", "stage another weight, zone, name or address of members");
    declare_nodes(set);
    declare_attributes(set, "as it is when not given");
    set.option({.letter = "",
                .name = "--client-address",
                .help = "where clients reach it; as it is when not given",
                .value = "HOST:PORT"},
               client_address_);
    set.option({.letter = "",
                .name = "--peer-address",
                .help = "where peers reach it; as it is when not given",
                .value = "HOST:PORT"},
               peer_address_);
    declare_note(set);
    set.action([this] { return this->set(); });

    App& rebalance =
        app.verb("rebalance", "stage a new placement of all partitions; exit 1 if none would move");
    declare_note(rebalance);
    rebalance.action(connected(common_, this, &RingStaging::rebalance));

    build_replication(app);
    app.verb("discard", "discard what is staged")
        .action(connected(common_, this, &RingStaging::discard));
}

void RingStaging::declare_nodes(App& verb) {
    verb.operands({.name = "NODE...",
                   .help = "their names",
                   .least = 1,
                   .most = 1000,
                   .complete = CommonOptions::live_nodes},
                  operands_);
}

void RingStaging::declare_note(App& verb) {
    verb.option({.letter = "", .name = "--note", .help = "kept with the change", .value = "TEXT"},
                note_);
}

void RingStaging::declare_attributes(App& verb, const std::string& otherwise) {
    verb.option({.letter = "",
                 .name = "--name",
                 .help = "its name in the ring, for one node; " + otherwise,
                 .value = "NAME"},
                name_);
    verb.option({.letter = "",
                 .name = "--zone",
                 .help = "where it stands: a rack, a building; " + otherwise,
                 .value = "ZONE"},
                zone_);
    verb.option({.letter = "",
                 .name = "--weight",
                 .help = "its share of the ring against that of others; " + otherwise,
                 .value = "N"},
                weight_);
}

void RingStaging::declare_lost(App& verb) {
    verb.flag({.letter = "",
               .name = "--lost",
               .help = "what was stored there is gone for good: nobody waits for it, and it never "
                       "comes back"},
              lost_);
    verb.flag({.letter = "",
               .name = "--without-majority",
               .help = "when half of the members or more are gone: the commit needs "
                       "all other members instead of a majority. Acknowledged writes may be lost"},
              without_majority_);
    verb.modes().only_with({"--lost"}, Elsewhere::refused, {"--without-majority"});
}

void RingStaging::build_replication(App& app) {
    App& verb = app.verb("replication", "print N, R and W, or stage others");
    verb.count({.letter = "",
                .name = "--copies",
                .help = "how many nodes hold each key; as it is when not given",
                .value = "N"},
               quorums_.copies);
    const std::string otherwise = "; default: as it is, or a majority if N changes";
    verb.count({.letter = "",
                .name = "--read-quorum",
                .help = "how many answer a read" + otherwise,
                .value = "R"},
               quorums_.read_quorum);
    verb.count({.letter = "",
                .name = "--write-quorum",
                .help = "how many store a write" + otherwise,
                .value = "W"},
               quorums_.write_quorum);
    declare_note(verb);
    verb.modes().only_with({"--copies", "--read-quorum", "--write-quorum"}, Elsewhere::warned,
                           {"--note"});
    verb.modes().not_with({"--copies", "--read-quorum", "--write-quorum"}, Elsewhere::warned,
                          {"--format tsv"});
    verb.action(connected(common_, this, &RingStaging::replication));
}

Admin::Leaving RingStaging::how_they_leave() const {
    return without_majority_ ? Admin::Leaving::lost_without_majority
           : lost_           ? Admin::Leaving::lost
                             : Admin::Leaving::hands_over;
}

std::optional<int> RingStaging::refused_loss(Admin& admin,
                                             const std::vector<NodeInfo>& nodes) const {
    const Reporter reporter = common_.reporter();
    const auto seen = admin.health();
    if (!seen) {
        return reporter.error(seen.error());
    }
    if (!seen->only_seed.empty()) {
        return reporter.error(
            Error{Code::refused, "whether a member is gone cannot be seen from here"});
    }
    if (const auto refused = refused_as_heard(reporter, *seen, nodes)) {
        return refused;
    }
    if (without_majority_ && seen->has_majority()) {
        return reporter.error(Error{Code::refused, "a majority of the members is up"}, {},
                              "leave --without-majority out");
    }
    if (!without_majority_ && !seen->has_majority()) {
        reporter.remark(
            "no majority of the members is up, so a commit will fail; if these are gone for good, "
            "say so again with --lost --without-majority");
    }
    return std::nullopt;
}

int RingStaging::replication(CommonOptions::Operator& with) {
    Quorums wanted = with.ring.quorums();
    if (quorums_ == Quorums{}) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
        object.update(quorums_json(wanted));
        return print(common_.json() ? dumped(object) + "\n"
                     : common_.format() == Format::tsv
                         ? fmt::format("{}\t{}\t{}\n", wanted.copies, wanted.read_quorum,
                                       wanted.write_quorum)
                         : quorums_text(wanted) + "\n");
    }
    for (const StagedChange& change : with.ring.staged) {
        wanted = change.kind == "replication" ? change.quorums : wanted;
    }
    if (quorums_.copies != 0 && quorums_.copies != wanted.copies) {
        wanted = {quorums_.copies, quorums_.copies / 2 + 1, quorums_.copies / 2 + 1};
    }
    wanted.read_quorum = quorums_.read_quorum != 0 ? quorums_.read_quorum : wanted.read_quorum;
    wanted.write_quorum = quorums_.write_quorum != 0 ? quorums_.write_quorum : wanted.write_quorum;
    return stage(with, {{quorums_text(wanted),
                         [&] { return with.admin.stage_replication(wanted, note_); }}});
}

int RingStaging::join() {
    const Reporter reporter = common_.reporter();
    if (operands_.size() > 1 && !name_.empty()) {
        return reporter.usage(Error{Code::bad_request, "--name goes with one daemon"});
    }
    auto with = common_.open_with_ring();
    if (!with && with.error().code == Code::not_joined) {
        with = common_.await_ring(std::chrono::steady_clock::now() + creation_time);
    }
    if (!with) {
        return reporter.error(with.error());
    }
    const Admin::JoinOptions options{name_, zone_.value_or(""), weight_, note_};
    std::vector<Step> steps;
    for (const Operand& operand : operands_) {
        const std::string& address = operand.text;
        if (const auto refused = refused_join(with->admin, address, options)) {
            return *refused;
        }
        steps.push_back({address, [&with, &options, address] {
                             return with->admin.stage_join(address, options);
                         }});
    }
    return stage(*with, steps);
}

int RingStaging::leave(CommonOptions::Operator& with) {
    const Reporter reporter = common_.reporter();
    std::vector<Step> steps;
    for (const Operand& name : operands_) {
        const auto node = find_member(with.ring, name.text);
        if (!node) {
            return reporter.usage(node.error());
        }
        // Another daemon may have taken the address of one that is gone.
        if (const auto there = with.admin.hello_at(node->client_address);
            !there || there->node.id != node->id) {
            return reporter.error(
                Error{Code::refused, name.text + " does not answer, so it cannot hand over",
                      node->client_address},
                {},
                check_members_reached(common_)
                    ? "start it first, or do without it: dyn-ring remove " +
                          shell_word(name.text, "NODE")
                    : "");
        }
        steps.push_back(leaving(with.admin, *node, Admin::Leaving::hands_over));
    }
    return stage(with, steps);
}

int RingStaging::remove(CommonOptions::Operator& with) {
    const Reporter reporter = common_.reporter();
    std::vector<NodeInfo> nodes;
    for (const Operand& name : operands_) {
        const auto node = find_member(with.ring, name.text, lost_);
        if (!node) {
            return reporter.usage(node.error());
        }
        const auto there = with.admin.hello_at(node->client_address);
        if (there && there->node.id == node->id) {
            return reporter.error(
                Error{Code::refused, name.text + " answers, and may hold what nobody else does",
                      node->client_address},
                {},
                fmt::format("have it hand over: dyn-ring leave {}; or stop it first",
                            shell_word(name.text, "NODE")));
        }
        nodes.push_back(*node);
    }
    if (const auto refused = refused_loss(with.admin, nodes)) {
        return *refused;
    }
    std::vector<Step> steps;
    for (const NodeInfo& node : nodes) {
        steps.push_back(leaving(with.admin, node, how_they_leave()));
    }
    return stage(with, steps);
}

int RingStaging::replace() {
    const Reporter reporter = common_.reporter();
    if (operands_.size() % 2 != 0) {
        return reporter.usage(
            Error{Code::bad_request, "no HOST:PORT follows " + operands_.back().text});
    }
    if (operands_.size() > 2 && !name_.empty()) {
        return reporter.usage(Error{Code::bad_request, "--name goes with one daemon"});
    }
    if (const auto twice = named_twice(operands_)) {
        return reporter.usage(Error{Code::bad_request, *twice + " is named twice"});
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    std::vector<NodeInfo> members;
    for (std::size_t at = 0; at < operands_.size(); at += 2) {
        const auto old = find_member(with->ring, operands_[at].text);
        if (!old) {
            return reporter.usage(old.error());
        }
        const auto there = with->admin.hello_at(old->client_address);
        if (lost_ && there && there->node.id == old->id) {
            return reporter.error(Error{Code::refused, old->name + " answers, so it is not lost",
                                        old->client_address},
                                  {}, "leave --lost out, or stop it first");
        }
        members.push_back(*old);
    }
    if (lost_) {
        if (const auto refused = refused_loss(with->admin, members)) {
            return *refused;
        }
    }
    std::vector<Step> joins;
    std::vector<Step> leaves;
    for (std::size_t at = 0; at < members.size(); ++at) {
        const NodeInfo& old = members[at];
        const std::string& address = operands_[2 * at + 1].text;
        const Admin::JoinOptions joining{name_, zone_.value_or(old.zone),
                                         weight_ ? weight_ : old.weight, note_};
        if (const auto refused = refused_join(with->admin, address, joining)) {
            return *refused;
        }
        joins.push_back({address, [&with, address, joining] {
                             return with->admin.stage_join(address, joining);
                         }});
        leaves.push_back(leaving(with->admin, old, how_they_leave()));
    }
    // Lost members go first, so that the new ones may take their names and addresses.
    std::vector<Step>& steps = lost_ ? leaves : joins;
    std::vector<Step>& others = lost_ ? joins : leaves;
    std::ranges::move(others, std::back_inserter(steps));
    return stage(*with, steps);
}

int RingStaging::set() {
    const Reporter reporter = common_.reporter();
    if (operands_.size() > 1 &&
        !(name_.empty() && client_address_.empty() && peer_address_.empty())) {
        return reporter.usage(Error{
            Code::bad_request, "--name, --client-address and --peer-address go with one node"});
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    std::vector<Step> steps;
    std::vector<std::string> names;
    for (const Operand& operand : operands_) {
        const auto member = find_member(with->ring, operand.text);
        if (!member) {
            return reporter.usage(member.error());
        }
        names.push_back(member->name);
        const NodeInfo before = staged_state(with->ring, *member);
        NodeInfo node = before;
        node.name = name_.empty() ? node.name : name_;
        node.zone = zone_.value_or(node.zone);
        node.weight = weight_.value_or(node.weight);
        node.client_address = client_address_.empty() ? node.client_address : client_address_;
        node.peer_address = peer_address_.empty() ? node.peer_address : peer_address_;
        if (node != before) {
            steps.push_back(
                {names.back(), [&with, node, this] { return with->admin.stage_set(node, note_); }});
        }
    }
    if (steps.empty()) {
        return reporter.usage(
            Error{Code::bad_request,
                  fmt::format("that is what the ring says of {} already", fmt::join(names, ", "))},
            "say what is to change: --weight, --zone, --name, --client-address, --peer-address");
    }
    return stage(*with, steps);
}

int RingStaging::take_out(CommonOptions::Operator& with) {
    return stage_each(with, &Admin::stage_out);
}

int RingStaging::take_in(CommonOptions::Operator& with) {
    return stage_each(with, &Admin::stage_in);
}

int RingStaging::stage_each(CommonOptions::Operator& with, StageOne stage_one) {
    std::vector<Step> steps;
    for (const Operand& name : operands_) {
        const auto node = find_member(with.ring, name.text);
        if (!node) {
            return common_.reporter().usage(node.error());
        }
        steps.push_back({node->name, [&with, stage_one, node = *node, this] {
                             return (with.admin.*stage_one)(node, note_);
                         }});
    }
    return stage(with, steps);
}

int RingStaging::rebalance(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto staged = admin.stage_rebalance(note_);
    if (!staged) {
        return reporter.error(staged.error());
    }
    if (*staged > 0) {
        return say_staged(*staged);
    }
    const int said = say("moves", 0, "the ring is in balance: nothing would move");
    return said == exits::done ? exits::no : said;
}

int RingStaging::discard(Admin& admin) {
    const auto staged = admin.stage_discard(false, note_);
    return staged ? say("staged", *staged, "what was staged is discarded")
                  : common_.reporter().error(staged.error());
}

std::optional<int> RingStaging::refused_join(Admin& admin, const std::string& address,
                                             const Admin::JoinOptions& options) const {
    const auto hello = admin.hello_at(address);
    if (!hello) {
        return common_.reporter().error(hello.error(), address);
    }
    if (hello->state == "waiting") {
        return std::nullopt;
    }
    const auto joined = admin.stage_join(address, options);
    return joined ? std::nullopt : std::optional(common_.reporter().error(joined.error(), address));
}

RingStaging::Step RingStaging::leaving(Admin& admin, const NodeInfo& node,
                                       Admin::Leaving how) const {
    return {node.name, [&admin, node, how, this] { return admin.stage_leave(node, how, note_); }};
}

int RingStaging::stage(CommonOptions::Operator& with, const std::vector<Step>& steps) const {
    unsigned staged = 0;
    for (const Step& step : steps) {
        const auto done = step.stage();
        if (!done) {
            return common_.reporter().error(done.error(), step.about,
                                            staged == 0 ? "" : taken_back(with, staged));
        }
        staged = *done;
    }
    return say_staged(staged);
}

std::string RingStaging::taken_back(CommonOptions::Operator& with, unsigned staged) const {
    // A discard drops everything that is staged, so there must be nothing else.
    const auto ring = with.admin.ring();
    const bool only_these = with.ring.staged.empty() && ring && ring->staged.size() == staged;
    return only_these && with.admin.stage_discard(false, note_)
               ? "nothing is staged"
               : "a part of this is staged; see dyn-ring status, and drop all that is staged with "
                 "dyn-ring discard";
}

int RingStaging::say_staged(unsigned staged) const {
    return say("staged", staged,
               fmt::format("{} {} staged; next: dyn-ring plan", staged,
                           staged == 1 ? "change is" : "changes are"));
}

int RingStaging::say(const std::string& field, unsigned count, const std::string& remark) const {
    const Reporter reporter = common_.reporter();
    reporter.remark(remark);
    if (!common_.json()) {
        return exits::done;
    }
    const nlohmann::ordered_json object = {{"schema", reporter.schema()}, {field, count}};
    return print(dumped(object) + "\n");
}

}  // namespace dynamo::cli
