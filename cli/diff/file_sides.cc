#include "cli/diff/file_sides.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/bulk/key_pages.h"
#include "cli/common/cluster/pairs.h"
#include "cli/common/dumps/chain_files.h"
#include "cli/common/dumps/folder.h"
#include "cli/common/io/interrupt.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

std::string file_in(const std::string& side) { return side == "-" ? side : side.substr(1); }

std::string dump_name(const std::string& side) { return side == "-" ? "the dump" : side.substr(1); }

/// A folder stands for its latest dump.
Result<std::string> latest_in(const std::string& side) {
    if (!is_file(side) || !is_folder(file_in(side))) {
        return side;
    }
    const auto folder = DumpFolder::read(file_in(side));
    const auto chain = folder ? folder->state_at({}) : std::unexpected(folder.error());
    return chain ? Result<std::string>("@" + chain->back().path) : std::unexpected(chain.error());
}

DumpSettings settings_of(const RingView& ring) {
    return {ring.quorums(), ring.last_write_wins, ring.rules};
}

}  // namespace

bool is_file(const std::string& side) { return side == "-" || side.starts_with("@"); }

std::string path_advice(const std::string& side) {
    std::error_code unknown;
    if (!std::filesystem::exists(side, unknown)) return "";
    return "; for a dump or a folder of dumps, write @" + shell_word(side, "PATH");
}

Result<NodeInfo> node_of_side(const RingView& ring, const std::string& side) {
    auto node = member_named(ring, side);
    if (!node) node.error().message += path_advice(side);
    return node;
}

const std::string& FileSides::file() const { return *std::ranges::find_if(wanted_.sides, is_file); }

std::string FileSides::file_name() const { return file_in(file()); }

Result<std::optional<NodeInfo>> FileSides::other_node(const RingView& ring) const {
    const auto at = std::ranges::find_if_not(wanted_.sides, is_file);
    if (at == wanted_.sides.end()) {
        return std::nullopt;
    }
    return node_of_side(ring, *at);
}

Result<SideScope> FileSides::scope_in(const RingView& ring) const {
    if (const auto exist = check_partitions(wanted_.keys.partitions(), ring.partitions); !exist) {
        return std::unexpected(exist.error());
    }
    if (wanted_.anew) {
        return fail(Code::bad_request, "--verify-tree goes with nodes; a dump has no tree");
    }
    auto node = other_node(ring);
    if (!node) {
        return std::unexpected(node.error());
    }
    return SideScope{ring, std::move(*node), wanted_.keys, wanted_.style.values,
                     wanted_.style.values};
}

/// An incremental dump stands for its chain.
Result<ChainInput> FileSides::open_dump(const std::string& side, Source source) {
    auto input = ChainInput::open(file_in(side), std::move(source));
    if (!input || !input->head().is_incremental()) {
        return input;
    }
    if (!input->is_of_files()) {
        return missing_link(file_in(side), *input->head().since,
                            "a pipe has no directory to find that in");
    }
    const auto paths = chain_ending_in(file_in(side));
    return paths ? ChainInput::open(*paths) : std::unexpected(paths.error());
}

int FileSides::conclude(const ChainInput& input, int exit) const {
    if (input.is_of_limited_client()) {
        common_.reporter().warn("the dump has only the keys of a limited client");
    }
    if (input.tail() && !input.tail()->complete()) {
        common_.reporter().warn(
            "the dump is incomplete: some keys could not be read when it was made");
        return exit == exits::done ? exits::partial : exit;
    }
    return exit;
}

void FileSides::compare_rules(const std::array<std::string, 2>& names,
                              const std::optional<DumpSettings>& first,
                              const std::optional<DumpSettings>& second, const SideScope& scope) {
    if (wanted_.style.values && first && second) {
        report_.tell_rules(names, {*first, *second}, scope.keys);
    } else if (wanted_.style.values) {
        common_.reporter().advise(names[first ? 1 : 0] + " has no rules to compare");
    }
}

int FileSides::run_dump(CommonOptions::Operator& with, Source source) {
    const Reporter reporter = common_.reporter();
    auto scope = scope_in(with.ring);
    auto client = common_.open_client();
    if (!scope || !client) {
        return reporter.error(scope ? client.error() : scope.error());
    }
    auto input = open_dump(file(), std::move(source));
    if (const auto fits = input ? scope->narrow(*input, reporter) : std::unexpected(input.error());
        !fits) {
        return interrupted() ? exits::partial : reporter.error(fits.error());
    }
    warn_if_limited(reporter, *client, scope->keys);
    DumpSide dump(*input, *scope);
    ClusterSide cluster(*client, with, *scope);
    const std::string other = scope->node ? scope->node->name : "the cluster";
    if (input->head().cluster_id == with.ring.cluster_id) {
        scope->is_first_later = !is_file(wanted_.sides[0]);
    }
    compare_rules({dump_name(file()), other}, input->head().settings, settings_of(with.ring),
                  *scope);
    const int exit = is_file(wanted_.sides[0])
                         ? run_sides(dump, cluster, *scope, {dump_name(file()), other})
                         : run_sides(cluster, dump, *scope, {other, dump_name(file())});
    return conclude(*input, exit);
}

int FileSides::run_two_dumps() {
    const Reporter reporter = common_.reporter();
    std::vector<ChainInput> inputs;
    for (const std::string& side : wanted_.sides) {
        auto source = Source::named(file_in(side));
        if (source && is_saved_tree(*source).value_or(false)) {
            return reporter.usage(
                Error{Code::bad_request, "a saved tree can only be compared with a node"});
        }
        auto input = source ? open_dump(side, std::move(*source)) : std::unexpected(source.error());
        if (!input) {
            return reporter.error(input.error(), dump_name(side));
        }
        inputs.push_back(std::move(*input));
    }
    const DumpHead& head = inputs[0].head();
    RingView ring;
    ring.cluster_id = head.cluster_id;
    ring.partitions = head.partitions;
    ring.last_write_wins = head.settings && head.settings->last_write_wins;
    ring.rules = head.settings ? head.settings->rules : ring.rules;
    auto scope = scope_in(ring);
    for (const ChainInput& input : inputs) {
        if (const auto fits =
                scope ? scope->narrow(input, reporter) : std::unexpected(scope.error());
            !fits) {
            return reporter.error(fits.error());
        }
    }
    scope->values_only |= head.cluster_id != inputs[1].head().cluster_id;
    scope->is_first_later = head.wall_ms > inputs[1].head().wall_ms;
    scope->as_of_ms = std::max(head.wall_ms, inputs[1].head().wall_ms);
    const std::array names = {dump_name(wanted_.sides[0]), dump_name(wanted_.sides[1])};
    compare_rules(names, head.settings, inputs[1].head().settings, *scope);
    DumpSide first(inputs[0], *scope);
    DumpSide second(inputs[1], *scope);
    int exit = run_sides(first, second, *scope, names);
    for (const ChainInput& input : inputs) {
        exit = conclude(input, exit);
    }
    return exit;
}

int FileSides::compare_with_cluster(const std::string& seeds) {
    const Reporter reporter = common_.reporter();
    const CommonOptions other = common_.with_seeds(seeds);
    auto here = common_.open_with_ring();
    auto there = other.open_with_ring();
    if (!here || !there) {
        return here ? reporter.error(there.error(), seeds) : reporter.error(here.error());
    }
    if (here->ring.cluster_id == there->ring.cluster_id) {
        return reporter.usage(Error{Code::bad_request, seeds + " is of the same cluster"},
                              "to compare replicas, name two nodes");
    }
    auto own_client = common_.open_client();
    auto other_client = other.open_client();
    auto scope = scope_in(here->ring);
    if (!scope || !own_client || !other_client) {
        return reporter.error(!scope       ? scope.error()
                              : own_client ? other_client.error()
                                           : own_client.error());
    }
    catch_interrupt();
    report_.set_style(wanted_.style);
    scope->values_only = true;
    compare_rules({"this cluster", seeds}, settings_of(here->ring), settings_of(there->ring),
                  *scope);
    if (is_limited(*own_client, scope->keys) || is_limited(*other_client, scope->keys)) {
        reporter.warn("this client may read only some prefixes, and other keys are not compared");
    }
    ClusterSide first(*own_client, *here, *scope);
    ClusterSide second(*other_client, *there, *scope);
    const int exit = run_sides(first, second, *scope, {"this cluster", seeds});
    return conclude_listing(second.pager(), reporter,
                            conclude_listing(first.pager(), reporter, exit));
}

int FileSides::run_sides(Side& first, Side& second, const SideScope& scope,
                         const std::array<std::string, 2>& names) {
    const Reporter reporter = common_.reporter();
    const auto compared = compare_sides(first, second, scope, [&](const KeyDifference& difference) {
        return report_.tell(names[0], names[1], difference);
    });
    if (!compared) {
        return reporter.error(compared.error());
    }
    report_.print_summary();
    if (interrupted()) {
        return exits::partial;
    }
    if (common_.json() && !wanted_.style.keys) {
        const nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                               {"keys", report_.keys()},
                                               {"compared", *compared},
                                               {"rules", report_.rules()}};
        static_cast<void>(write_out(dumped(object) + "\n"));
    }
    reporter.remark(fmt::format("{} of {} keys {}{}", report_.keys(), *compared,
                                report_.keys() == 1 ? "differs" : "differ",
                                report_.rules() == 0 ? "" : "; the rules differ"));
    return report_.keys() + report_.rules() == 0 ? exits::done : exits::no;
}

void FileSides::remark_tree(const TreeSide& side) const {
    const TreeSide::Cost& cost = side.cost();
    if (common_.json() && !wanted_.style.keys) {
        const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                               {"keys", report_.keys()},
                                               {"copies", cost.trees},
                                               {"leaves_different", cost.leaves_different},
                                               {"leaves", cost.leaves},
                                               {"leaves_empty", cost.leaves_empty},
                                               {"saved_of", as_utf8(side.head().node)},
                                               {"saved_ms", side.head().wall_ms},
                                               {"octets_exchanged", cost.octets}};
        static_cast<void>(write_out(dumped(object) + "\n"));
    }
    common_.reporter().remark(fmt::format(
        "{}/{} leaves of {} trees differ from those of {} of {}; {} holds {} {} under them, and "
        "nothing under {}; {} exchanged",
        cost.leaves_different, cost.leaves, cost.trees, side.head().node,
        time_text(side.head().wall_ms), side.node().name, report_.keys(),
        report_.keys() == 1 ? "key" : "keys", cost.leaves_empty, bytes_text(cost.octets)));
    if (cost.not_owned > 0) {
        common_.reporter().warn(
            fmt::format("{} of the saved trees are of partitions that {} "
                        "does not own",
                        cost.not_owned, side.node().name));
    }
}

int FileSides::run_tree(CommonOptions::Operator& with, Source source) {
    const Reporter reporter = common_.reporter();
    if (wanted_.style.values || !wanted_.keys.prefixes().front().empty()) {
        return reporter.usage(
            Error{Code::bad_request,
                  "a saved tree has no keys, so --values and --prefix cannot be used with it"});
    }
    const auto node = other_node(with.ring);
    if (!node) {
        return reporter.error(node.error());
    }
    TreeSide side(with.admin, with.ring, {*node, wanted_.keys.partitions(), wanted_.anew});
    auto done = side.open(source);
    if (done && !interrupted()) {
        const bool tree_first = is_file(wanted_.sides[0]);
        done = side.compare(source, [&](const std::string& key, unsigned partition) {
            const KeyDifference difference{
                key, partition, KeyDifference::Kind::under_changed_leaf, {}, {}};
            return tree_first ? report_.tell(file_name(), side.node().name, difference)
                              : report_.tell(side.node().name, file_name(), difference);
        });
    }
    if (!done) {
        return reporter.error(done.error());
    }
    report_.print_summary();
    if (interrupted()) {
        return exits::partial;
    }
    remark_tree(side);
    return side.cost().leaves_different == 0 ? exits::done : exits::no;
}

int FileSides::compare() {
    const Reporter reporter = common_.reporter();
    catch_interrupt();
    report_.set_style(wanted_.style);
    for (std::string& side : wanted_.sides) {
        const auto latest = latest_in(side);
        if (!latest) {
            return reporter.error(latest.error());
        }
        side = *latest;
    }
    if (std::ranges::count_if(wanted_.sides, is_file) == 2) {
        return std::ranges::count(wanted_.sides, "-") == 2
                   ? reporter.usage(Error{Code::bad_request, "only one side can be standard input"})
                   : run_two_dumps();
    }
    auto source = Source::named(file_name());
    if (!source) {
        return reporter.error(source.error());
    }
    const auto is_tree = is_saved_tree(*source);
    if (!is_tree) {
        return reporter.error(is_tree.error());
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    return *is_tree ? run_tree(*with, std::move(*source)) : run_dump(*with, std::move(*source));
}

int FileSides::save(const std::string& path) {
    const Reporter reporter = common_.reporter();
    if (wanted_.sides.size() != 1 || is_file(wanted_.sides[0])) {
        return reporter.usage(Error{Code::bad_request, "--save takes one node"});
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    auto node = other_node(with->ring);
    if (!node) {
        return reporter.error(node.error());
    }
    catch_interrupt();
    TreeSide side(with->admin, with->ring,
                  {std::move(*node), wanted_.keys.partitions(), wanted_.anew});
    if (const auto saved = side.save(path); !saved) {
        return reporter.error(saved.error());
    }
    if (interrupted()) {
        return exits::partial;
    }
    const TreeSide::Cost& cost = side.cost();
    if (common_.json()) {
        const nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                               {"node", as_utf8(side.node().name)},
                                               {"copies", cost.trees},
                                               {"leaves", cost.leaves},
                                               {"octets_exchanged", cost.octets}};
        static_cast<void>(write_out(dumped(object) + "\n"));
    }
    reporter.remark(fmt::format("{} trees of {} with {} leaves that are not empty are in {}",
                                cost.trees, side.node().name, cost.leaves, path));
    return exits::done;
}

}  // namespace dynamo::cli
