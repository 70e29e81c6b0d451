// dyn-merkle-diff: prints the keys in which replicas differ, by comparing their Merkle trees.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "cli/common/bulk/losses.h"
#include "cli/common/cluster/pace.h"
#include "cli/common/cluster/pairs.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/diff/file_sides.h"
#include "cli/diff/report.h"
#include "dynamo/diff.h"

namespace dynamo::cli {
namespace {

/// Keys read again in one round. The values of both nodes are held in memory.
constexpr std::size_t suspects_at_once = 32;

/// Differences between two nodes that have not been read again yet.
struct Found {
    Pair pair;
    Comparison comparison;
    std::vector<Suspect> suspects;
};

class MerkleDiff {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_output(App& app);
    int run();
    [[nodiscard]] int conclude(int exit) const;
    [[nodiscard]] FileSides file_sides();
    [[nodiscard]] Result<std::vector<Pair>> pairs(const RingView& ring) const;
    [[nodiscard]] int compare_nodes();
    /// Says which copies are moving or being rebuilt.
    void note_incomplete(Admin& admin, const RingView& ring, const std::vector<Pair>& pairs);
    void find_silent(Admin& admin, const RingView& ring);
    /// Takes out the pairs with a node that does not answer. Fails if none is left.
    [[nodiscard]] Result<void> leave_out_silent(std::vector<Pair>& pairs);
    /// Returns false if a rebuild does not explain the error, or both copies are required.
    [[nodiscard]] bool leave_out_rebuilding(const Pair& pair, std::span<const unsigned> partitions,
                                            const Error& error);
    [[nodiscard]] Result<void> gather(Admin& admin, const std::vector<Pair>& pairs);
    [[nodiscard]] Result<void> settle_and_print();
    [[nodiscard]] Result<void> look_at(Found& found);
    void remark_cost() const;

    CommonOptions common_{"dyn-merkle-diff"};
    std::vector<Operand> nodes_;
    bool all_replicas_ = false;
    std::set<unsigned> partitions_;
    std::vector<std::string> prefixes_;
    KeyScope scope_;
    std::chrono::milliseconds settle_{500};
    bool verify_tree_ = false;
    std::string save_;
    std::string other_cluster_;

    DiffReport::Style style_;
    DiffReport report_{common_};
    std::vector<Found> found_;
    std::map<std::string, Error> silent_;  ///< by name
    std::set<std::string> rebuilding_;
    std::map<std::string, std::set<unsigned>> left_out_;  ///< their partitions
    std::uint64_t compared_ = 0;                          // pairs of copies
    std::uint64_t leaves_ = 0;
    std::uint64_t leaves_different_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t in_flight_ = 0;
};

Spec MerkleDiff::spec() {
    return {
        .name = "dyn-merkle-diff",
        .brief = "print the keys in which replicas differ",
        .about =
            "Compares the Merkle trees of two nodes for every partition that both own, and lists "
            "only keys under leaves that differ, so the cost depends on the differences. The sign "
            "before a key: < or > only the first or only the second node holds it, + or - the "
            "first or the second is newer, ! each has a write that the other lacks, T only deletes "
            "differ. Instead of a node, one side can be a dump of dyn-dump, or the trees of a node "
            "that --save wrote earlier; then ? marks each key that may have changed since. Two "
            "dumps, and two clusters, are compared key by key; between clusters only values count.",
        .build = [this](App& app) { build(app); },
        .common = {"--all-replicas", "--prefix", "--with-cluster", "--summary", "--keys",
                   "--values"},
        .examples = {{"dyn-merkle-diff n1 n3", "Print the keys in which two nodes differ."},
                     {"dyn-merkle-diff n1 --all-replicas --keys -0 | "
                      "dyn-repair run --keys-from - -0",
                      "Repair all differences between a node and the other owners."},
                     {"dyn-merkle-diff --all-replicas", "Compare all replicas of the cluster."},
                     {"dyn-merkle-diff n1 n3 --partition 57 --values",
                      "Show the differing values of one partition."},
                     {"dyn-merkle-diff @monday.dump", "Print what has changed since a backup."},
                     {"dyn-merkle-diff --values @backups",
                      "After a restore from a folder, show that nothing differs."},
                     {"dyn-merkle-diff @monday.dump @tuesday.dump",
                      "Compare two backups, without a cluster."},
                     {"dyn-merkle-diff --with-cluster other:7100",
                      "Print the keys whose values differ in another cluster."},
                     {"dyn-merkle-diff n1 --save n1.tree", "Save the trees of a node."},
                     {"dyn-merkle-diff @n1.tree --keys",
                      "Later, print the keys that may have changed since."},
                     {"dyn-merkle-diff n1 n2 --verify-tree --summary",
                      "Rebuild the trees of both nodes, then count the differences."}},
        .exits = with_failures({{exits::done, "no differences"},
                                {exits::no, "there are differences"},
                                {exits::partial,
                                 "interrupted, an owner was left out, a dump is incomplete, or a "
                                 "partition is lost, so "
                                 "that keys may be missing on both sides"}}),
    };
}

void MerkleDiff::build(App& app) {
    app.operands({.name = "SIDE...",
                  .help = "node names or HOST:PORT; or one dump, folder of dumps or saved tree, "
                          "@FILE or -, alone "
                          "or with a node; or two dumps",
                  .least = 0,
                  .most = 2,
                  .complete = CommonOptions::live_nodes},
                 nodes_);
    app.flag({.letter = "",
              .name = "--all-replicas",
              .help = "compare the node with every other owner of its partitions; without a node, "
                      "all replicas of the cluster"},
             all_replicas_);
    app.option({.letter = "", .name = "--partition", .help = "only this partition", .value = "N"},
               partitions_);
    app.option({.letter = "",
                .name = "--prefix",
                .help = "only keys with this prefix, in the given encoding",
                .value = "P"},
               prefixes_);
    app.option({.letter = "",
                .name = "--settle",
                .help = "read each difference again after this time, and ignore keys that were "
                        "written in between; default: 500ms",
                .value = "TIME"},
               settle_);
    app.flag({.letter = "",
              .name = "--verify-tree",
              .help = "have both nodes rebuild their trees from the records first"},
             verify_tree_);
    app.option({.letter = "",
                .name = "--save",
                .help = "write the trees of one node to this file instead of comparing",
                .value = "FILE"},
               save_)
        .excludes = {"--all-replicas", "--prefix", "--settle", "--summary", "--keys", "--values"};
    app.option({.letter = "",
                .name = "--with-cluster",
                .help = "instead of sides: compare all keys with the cluster of these seeds",
                .value = "HOST:PORT,...",
                .single = true},
               other_cluster_)
        .excludes = {"--all-replicas", "--settle", "--verify-tree", "--save"};
    build_output(app);
    app.action([this] { return run(); });
}

void MerkleDiff::build_output(App& app) {
    app.flag({.letter = "",
              .name = "--summary",
              .help = "print the number of differing keys per partition instead of the keys"},
             style_.summary)
        .excludes = {"--keys", "--values"};
    app.flag({.letter = "", .name = "--keys", .help = "print only the keys, each once"},
             style_.keys)
        .excludes = {"--summary", "--values"};
    app.flag({.letter = "",
              .name = "--values",
              .help = "also print what both sides hold; with a dump or another cluster, compare "
                      "only values, expiries and the rules for prefixes"},
             style_.values)
        .excludes = {"--summary", "--keys"};
    common_.declare(app,
                    {.formats = {"human", "json", "ndjson", "tsv"}, .keys = true, .lists = true});
    app.modes().define("a file",
                       [this] { return std::ranges::any_of(nodes_, is_file, &Operand::text); });
    app.modes().define("two dumps", [this] {
        return std::ranges::count_if(nodes_, is_file, &Operand::text) == 2;
    });
    app.modes().not_with({"a file"}, Elsewhere::refused, {"--all-replicas"});
    app.modes().not_with({"a file"}, Elsewhere::warned, {"--settle"});
    app.modes().not_with({"two dumps"}, Elsewhere::warned, network_options());
    app.modes().not_with({"--keys"}, Elsewhere::warned,
                         {"--format json", "--format ndjson", "--format tsv"});
    app.modes().not_with({"--save"}, Elsewhere::warned, {"--format tsv", "--key-encoding"});
    app.modes().define("JSON output", [this] { return common_.json() && !style_.keys; });
    app.modes().not_with({"--summary", "--save", "JSON output"}, Elsewhere::warned, {"-0"});
    explain_only_seed(app, common_, [this] {
        return std::ranges::count_if(nodes_, is_file, &Operand::text) < 2;
    });
}

Result<std::vector<Pair>> MerkleDiff::pairs(const RingView& ring) const {
    if (nodes_.empty()) {
        const auto names = std::views::keys(silent_);
        return all_pairs(ring, partitions_, {names.begin(), names.end()}, rebuilding_);
    }
    const auto first = node_of_side(ring, nodes_[0].text);
    if (!first) {
        return std::unexpected(first.error());
    }
    if (all_replicas_) {
        return pairs_of(ring, *first, partitions_);
    }
    const auto second = node_of_side(ring, nodes_[1].text);
    if (!second) {
        return std::unexpected(second.error());
    }
    return pairs_of(ring, *first, *second, partitions_);
}

void MerkleDiff::find_silent(Admin& admin, const RingView& ring) {
    const auto hellos = admin.hellos_at(addresses_of(ring));
    for (std::size_t at = 0; at < hellos.size(); ++at) {
        if (!hellos[at]) {
            silent_.emplace(ring.nodes[at].name, hellos[at].error());
        }
    }
}

Result<void> MerkleDiff::leave_out_silent(std::vector<Pair>& pairs) {
    for (const Pair& pair : pairs) {
        for (const std::string& name : {pair.first.name, pair.second.name}) {
            if (silent_.contains(name)) {
                left_out_[name].insert(pair.partitions.begin(), pair.partitions.end());
            }
        }
    }
    std::erase_if(pairs, [this](const Pair& pair) {
        return silent_.contains(pair.first.name) || silent_.contains(pair.second.name);
    });
    if (pairs.empty()) {
        return std::unexpected(silent_.at(left_out_.begin()->first));
    }
    return {};
}

void MerkleDiff::note_incomplete(Admin& admin, const RingView& ring,
                                 const std::vector<Pair>& pairs) {
    const Reporter reporter = common_.reporter();
    if (!ring.moving.empty()) {
        reporter.remark("data is moving, so new owners still lack keys; see dyn-ring transfers");
    }
    std::map<std::string, std::string> addresses;
    for (const Pair& pair : pairs) {
        addresses.emplace(pair.first.name, pair.first.client_address);
        addresses.emplace(pair.second.name, pair.second.client_address);
    }
    for (const auto& [name, address] : addresses) {
        if (silent_.contains(name)) {
            continue;
        }
        const auto upkeep = admin.upkeep_at(address, false);
        if (!upkeep) {
            return;  // the comparison says why
        }
        if (upkeep->rebuilding > 0) {
            rebuilding_.insert(name);
            reporter.remark(fmt::format(
                "waiting for {}, which rebuilds {} (pace: {}); see dyn-repair status", name,
                count_text(upkeep->rebuilding, "partition"), pace_text(upkeep->pace)));
        }
    }
}

bool MerkleDiff::leave_out_rebuilding(const Pair& pair, std::span<const unsigned> partitions,
                                      const Error& error) {
    const std::string& name =
        rebuilding_.contains(pair.second.name) ? pair.second.name : pair.first.name;
    if (!all_replicas_ || error.code != Code::busy || !rebuilding_.contains(name)) {
        return false;
    }
    left_out_[name].insert(partitions.begin(), partitions.end());
    compared_ -= partitions.size();
    return true;
}

Result<void> MerkleDiff::gather(Admin& admin, const std::vector<Pair>& pairs) {
    for (const Pair& pair : pairs) {
        CompareOptions options{.prefix = scope_.common_prefix(), .anew = verify_tree_};
        // One wait for a rebuild is enough.
        if (left_out_.contains(pair.first.name) || left_out_.contains(pair.second.name)) {
            options.patience = {};
        }
        compared_ += pair.partitions.size();
        Found found{pair, {admin, pair.first.client_address, pair.second.client_address}, {}};
        const auto different = found.comparison.different(pair.partitions, options);
        if (!different) {
            return std::unexpected(different.error());
        }
        for (std::span left = *different; !left.empty(); left = left.subspan(1)) {
            auto suspects = found.comparison.partition(left.front(), options);
            // Each further partition that is incomplete would take a whole timeout.
            if (!suspects && leave_out_rebuilding(pair, left, suspects.error())) {
                break;
            }
            if (!suspects) {
                return std::unexpected(suspects.error());
            }
            std::erase_if(*suspects,
                          [this](const Suspect& one) { return !scope_.has_key(one.key); });
            std::ranges::move(*suspects, std::back_inserter(found.suspects));
        }
        const auto cost = found.comparison.cost();
        leaves_ += cost.leaves;
        leaves_different_ += cost.leaves_different;
        bytes_ += cost.octets;
        if (!found.suspects.empty()) {
            found_.push_back(std::move(found));
        }
    }
    return {};
}

Result<void> MerkleDiff::settle_and_print() {
    if (found_.empty()) {
        return {};
    }
    static_cast<void>(sleep_until(std::chrono::steady_clock::now() + settle_));
    for (Found& found : found_) {
        const auto before = found.comparison.cost().octets;
        if (const auto looked = look_at(found); !looked) {
            return looked;
        }
        bytes_ += found.comparison.cost().octets - before;
    }
    return {};
}

Result<void> MerkleDiff::look_at(Found& found) {
    std::span<const Suspect> left = found.suspects;
    while (!left.empty() && !interrupted()) {
        const auto some = left.first(std::min(left.size(), suspects_at_once));
        left = left.subspan(some.size());
        const auto looked = found.comparison.look(some, settle_ > std::chrono::milliseconds(0));
        if (!looked) {
            return std::unexpected(looked.error());
        }
        for (const auto& difference : *looked) {
            if (!difference) {
                ++in_flight_;
                continue;
            }
            if (const auto told =
                    report_.tell(found.pair.first.name, found.pair.second.name, *difference);
                !told) {
                return told;
            }
        }
    }
    return {};
}

void MerkleDiff::remark_cost() const {
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                         {"keys", report_.keys()},
                                         {"copies", compared_},
                                         {"leaves_different", leaves_different_},
                                         {"leaves", leaves_},
                                         {"octets_exchanged", bytes_},
                                         {"in_flight_ignored", in_flight_}};
        for (const auto& [name, partitions] : left_out_) {
            object["left_out"].push_back({{"node", name}, {"partitions", partitions.size()}});
        }
        static_cast<void>(write_out(dumped(object) + "\n"));
        return;
    }
    common_.reporter().remark(
        fmt::format("{} {}, {}/{} leaves of {} copies, {} exchanged, {} in flight ignored",
                    report_.keys(), report_.keys() == 1 ? "key differs" : "keys differ",
                    leaves_different_, leaves_, compared_, bytes_text(bytes_), in_flight_));
}

FileSides MerkleDiff::file_sides() {
    std::vector<std::string> sides;
    std::ranges::transform(nodes_, std::back_inserter(sides), &Operand::text);
    return {common_,
            report_,
            {.sides = std::move(sides), .keys = scope_, .anew = verify_tree_, .style = style_}};
}

int MerkleDiff::conclude(int exit) const {
    return exit == exits::done || exit == exits::no ? check_losses(common_, exit, partitions_)
                                                    : exit;
}

int MerkleDiff::run() {
    const Reporter reporter = common_.reporter();
    if (style_.values && common_.format() == Format::tsv) {
        reporter.advise("--format tsv has no columns for --values; use human, json or ndjson");
    }
    if (nodes_.empty() == other_cluster_.empty() && !all_replicas_) {
        return reporter.usage(Error{Code::bad_request, nodes_.empty()
                                                           ? "SIDE is missing"
                                                           : "--with-cluster takes no SIDE"});
    }
    auto scope = KeyScope::from(common_, prefixes_, partitions_);
    if (!scope) {
        return reporter.error(scope.error());
    }
    scope_ = std::move(*scope);
    if (!other_cluster_.empty()) {
        return file_sides().compare_with_cluster(other_cluster_);
    }
    if (!save_.empty()) {
        return file_sides().save(save_);
    }
    if (std::ranges::any_of(nodes_, is_file, &Operand::text)) {
        const int exit = file_sides().compare();
        return std::ranges::count_if(nodes_, is_file, &Operand::text) == 2 ? exit : conclude(exit);
    }
    if (all_replicas_ != (nodes_.size() <= 1)) {
        return reporter.usage(
            Error{Code::bad_request, all_replicas_ ? "--all-replicas takes one node"
                                                   : "name a second node, or --all-replicas" +
                                                         path_advice(nodes_.front().text)});
    }
    return compare_nodes();
}

int MerkleDiff::compare_nodes() {
    const Reporter reporter = common_.reporter();
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    if (all_replicas_) {
        find_silent(with->admin, with->ring);
    }
    auto wanted = pairs(with->ring);
    if (wanted) {
        note_incomplete(with->admin, with->ring, *wanted);
        // Again, so that complete copies are compared with each other.
        wanted = pairs(with->ring);
    }
    if (!wanted) {
        return reporter.error(wanted.error());
    }
    if (const auto left = leave_out_silent(*wanted); !left) {
        return reporter.error(left.error());
    }
    style_.name_second = all_replicas_;
    style_.name_first = nodes_.empty();
    report_.set_style(style_);
    if (const auto gathered = gather(with->admin, *wanted); !gathered) {
        return reporter.error(gathered.error());
    }
    // Until now nothing was printed, so a signal could end any wait at once.
    catch_interrupt();
    if (const auto printed = settle_and_print(); !printed) {
        return reporter.error(printed.error());
    }
    report_.print_summary();
    if (interrupted()) {
        return exits::partial;
    }
    if (in_flight_ > 0) {
        reporter.warn(count_text(in_flight_, "key") +
                      " changed meanwhile, and could not be compared");
    }
    if (!style_.keys || !common_.json()) {
        remark_cost();
    }
    int exit = conclude(report_.keys() == 0 ? exits::done : exits::no);
    for (const auto& [name, partitions] : left_out_) {
        exit = reporter.partial(
            fmt::format("{} {}, so its copies of {} were not compared; see dyn-ring check", name,
                        silent_.contains(name) ? "does not answer" : "is being rebuilt",
                        count_text(partitions.size(), "partition")));
    }
    return exit;
}

}  // namespace

int merkle_diff_main(int count, char** words) {
    MerkleDiff tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
