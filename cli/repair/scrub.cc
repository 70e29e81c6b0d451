#include "cli/repair/scrub.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/bulk/losses.h"
#include "cli/common/cluster/pace.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/kv/key_scope.h"
#include "cli/repair/upkeep.h"

namespace dynamo::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;
/// How long to wait for the repair of damaged records, which takes some round trips.
constexpr auto repair_time = std::chrono::seconds(30);
/// How long a node may be away, for example for a restart after it has met damage.
constexpr auto away_timeout = std::chrono::seconds(10);
constexpr auto between_counts = milliseconds(200);
/// Trees that a node builds at the same time; this limits its memory.
constexpr std::size_t trees_at_once = 16;
constexpr auto first_try_after = milliseconds(2);
constexpr auto longest_time_between_tries = milliseconds(100);

/// Returns how many damaged files a node has met since its start.
std::uint64_t damaged_files_in(Admin::Stats stats) {
    return static_cast<std::uint64_t>(
        std::max(stats["scrub.damaged_files"], stats["storage.salvaged_tables"]));
}

}  // namespace

void Scrub::build(App& app) {
    App& scrub_verb = app.verb("scrub", "read and verify everything that the nodes have stored");
    declare_node(scrub_verb, nodes_, "only this node");
    scrub_verb.option({.letter = "",
                       .name = "--partition",
                       .help = "only this partition, without files and hints",
                       .value = "N"},
                      partitions_);
    restraint_.declare(scrub_verb, "most records to read");
    scrub_verb.action([this] { return scrub(); });

    App& trees_verb = app.verb("rebuild-tree", "rebuild the Merkle trees from the records");
    declare_node(trees_verb, nodes_, "only the trees of this node");
    trees_verb.option(
        {.letter = "", .name = "--partition", .help = "only this partition", .value = "N"},
        partitions_);
    trees_verb.flag({.letter = "",
                     .name = "--check",
                     .help = "compare the trees with new ones built from the records, and print "
                             "those that were wrong"},
                    check_);
    trees_verb.modes().only_with({"--check"}, Elsewhere::warned, {"--format tsv"});
    trees_verb.action([this] { return trees(); });
}

Result<std::vector<NodeInfo>> Scrub::chosen_nodes(const RingView& ring) const {
    auto nodes = nodes_chosen(ring, nodes_);
    if (const auto exist = check_partitions(partitions_, ring.partitions); nodes && !exist) {
        return std::unexpected(exist.error());
    }
    if (nodes && nodes->size() == 1) {
        const auto owned = partitions_of(ring, nodes->front());
        for (const unsigned partition : partitions_) {
            if (std::ranges::count(owned, partition) == 0) {
                return fail(Code::bad_request, fmt::format("{} does not own partition {}",
                                                           nodes->front().name, partition));
            }
        }
    }
    return nodes;
}

std::vector<unsigned> Scrub::partitions_of(const RingView& ring, const NodeInfo& node) const {
    std::vector<unsigned> partitions;
    for (unsigned at = 0; at < ring.partitions; ++at) {
        if (!KeyScope::is_selected(partitions_, at)) {
            continue;
        }
        if (std::ranges::any_of(ring.owners[at],
                                [&](unsigned owner) { return ring.nodes[owner].id == node.id; })) {
            partitions.push_back(at);
        }
    }
    return partitions;
}

// ----------------------------------------------------------------------------------------- scrub

auto Scrub::patiently(const NodeInfo& node, const auto& request) {
    const auto end = steady_clock::now() + away_timeout;
    for (;;) {
        auto answer = request();
        if (answer || exit_code_of(answer.error().code) == exits::server ||
            !is_retryable(answer.error().code)) {
            return answer;
        }
        if (away_.contains(node.id) || steady_clock::now() >= end ||
            !sleep_until(steady_clock::now() + between_counts)) {
            away_.insert(node.id);
            return answer;
        }
    }
}

bool Scrub::scrub_files(Admin& admin, const RingView& ring, const NodeInfo& node) {
    const std::string& address = node.client_address;
    const auto stats = [&] { return patiently(node, [&] { return admin.stats_at(address); }); };
    const auto before = stats();
    if (!before) {
        ++failed_;
        progress_.clear();
        common_.reporter().error(before.error(), node.name);
        return false;
    }
    const auto begun = steady_clock::now();
    Stretch files{node, {0, {}, {}, true}, 0};
    failed_ += read(admin, ring, files) || interrupted() ? 0 : 1;

    // The answer that told of damage is lost if it came late, or if the node has restarted.
    const std::uint64_t after = damaged_files_in(stats().value_or(Admin::Stats()));
    const auto elapsed = std::chrono::floor<milliseconds>(steady_clock::now() - begun);
    const auto status = admin.status_at(address);
    const bool restarted = status && status->uptime_ms < elapsed.count();
    const std::uint64_t damaged = std::max(
        files.damaged, restarted ? after : after - std::min(after, damaged_files_in(*before)));
    if (damaged == 0) {
        return true;
    }
    damaged_files_ += damaged;
    progress_.clear();
    common_.reporter().remark(
        fmt::format("{}: {} damaged {}", node.name, damaged, damaged == 1 ? "file" : "files"));
    // Before the next node is read: its copies may be needed for these rebuilds.
    const auto end = steady_clock::now() + repair_time;
    while (sleep_until(steady_clock::now() + between_counts) && steady_clock::now() < end) {
        if (const auto now = admin.upkeep_at(address, false); now && now->rebuilding == 0) {
            return true;
        }
    }
    unrepaired_files_ += damaged;
    common_.reporter().remark(node.name + " is still rebuilding; see dyn-repair status");
    return true;
}

std::vector<Scrub::Stretch> Scrub::stretches(Admin& admin, const RingView& ring,
                                             const NodeInfo& node) {
    std::vector<Stretch> found;
    for (const unsigned partition : partitions_of(ring, node)) {
        found.push_back({node, {partition, {}, {}}, 0});
    }
    if (!partitions_.empty()) {
        return found;
    }
    const auto status =
        patiently(node, [&] { return admin.upkeep_at(node.client_address, false); });
    if (!status) {
        ++failed_;
        static_cast<void>(common_.reporter().error(status.error(), node.name));
        return {};
    }
    for (const HeldHints& held : status->hints) {
        found.push_back({node, {0, held.node_id, {}}, 0});
    }
    return found;
}

bool Scrub::read(Admin& admin, const RingView& ring, Stretch& stretch) {
    stretch.damaged = 0;
    for (;;) {
        if (!restraint_.wait(admin, ring, records_, common_.reporter())) {
            return false;
        }
        const auto slice = patiently(stretch.node, [&] {
            return admin.scrub_at(stretch.node.client_address, stretch.place);
        });
        if (!slice) {
            progress_.clear();
            if (stretch.place.files && slice.error().code == Code::unknown_op) {
                common_.reporter().warn(stretch.node.name +
                                        " runs an older release, so only its records are read");
                return true;
            }
            const std::string what = stretch.place.files ? "files"
                                     : stretch.place.hints_for.empty()
                                         ? fmt::format("partition {}", stretch.place.partition)
                                         : "hints";
            static_cast<void>(common_.reporter().error(
                slice.error(), fmt::format("{}: {}", stretch.node.name, what)));
            return false;
        }
        records_ += slice->records;
        (stretch.place.files ? file_bytes_ : bytes_) += slice->octets;
        stretch.damaged += slice->damaged;
        if (slice->ended) {
            return true;
        }
        static_cast<void>(sleep_until(steady_clock::now() + milliseconds(slice->rest_ms)));
    }
}

std::uint64_t Scrub::wait_for_repair(Admin& admin, const RingView& ring,
                                     std::vector<Stretch> damaged) {
    const auto end = steady_clock::now() + repair_time;
    const std::uint64_t records = records_;
    const std::uint64_t octets = bytes_;
    std::uint64_t left = 0;
    for (;;) {
        left = 0;
        for (Stretch& stretch : damaged) {
            if (!read(admin, ring, stretch)) {
                stretch.damaged = 1;
            }
            left += stretch.damaged;
        }
        std::erase_if(damaged, [](const Stretch& stretch) { return stretch.damaged == 0; });
        if (damaged.empty() || steady_clock::now() >= end ||
            !sleep_until(steady_clock::now() + between_counts)) {
            break;
        }
    }
    // Records that are read twice count once.
    records_ = records;
    bytes_ = octets;
    return left;
}

int Scrub::report(std::uint64_t left, std::size_t lost) {
    progress_.clear();
    const std::uint64_t damaged = damaged_ + damaged_files_;
    // With a loss, the end of a repair does not show that the data is back.
    const std::uint64_t mended =
        lost > 0 ? 0 : damaged - std::min(damaged_, left) - unrepaired_files_;
    if (common_.json()) {
        static_cast<void>(write_out(dumped({{"schema", common_.reporter().schema()},
                                            {"records", records_},
                                            {"octets", bytes_},
                                            {"damaged", damaged},
                                            {"mended", mended},
                                            {"damaged_hints", damaged_hints_},
                                            {"failed", failed_},
                                            {"file_bytes", file_bytes_},
                                            {"damaged_files", damaged_files_},
                                            {"lost", lost}}) +
                                    "\n"));
    } else {
        common_.reporter().remark(fmt::format(
            "{} records read, {}{}; {} damaged, {} of them repaired{}", records_,
            bytes_text(bytes_),
            file_bytes_ == 0 ? "" : fmt::format(", and {} of files", bytes_text(file_bytes_)),
            damaged, mended,
            damaged_hints_ == 0
                ? ""
                : fmt::format("; {} damaged hints, whose owners get the writes from other replicas",
                              damaged_hints_)));
    }
    if (failed_ > 0 && !common_.json()) {
        common_.reporter().remark(
            "the scrub is incomplete: what it could not read may be damaged; see the logs of those "
            "nodes");
    }
    if (lost > 0) {
        common_.reporter().remark(lost_text(lost) + "; see dyn-repair lost");
    }
    if (failed_ > 0 || interrupted()) {
        return exits::partial;
    }
    return damaged + damaged_hints_ + lost > 0 ? exits::no : exits::done;
}

int Scrub::scrub() {
    auto with = common_.open_with_ring();
    if (!with) {
        return common_.reporter().error(with.error());
    }
    const auto nodes = chosen_nodes(with->ring);
    if (!nodes) {
        return common_.reporter().usage(nodes.error());
    }
    warn_of_pause(common_, with->ring);
    catch_interrupt();
    std::vector<Stretch> all;
    for (const NodeInfo& node : *nodes) {
        progress_.show(0, damaged_files_, std::nullopt);
        if (interrupted() || (partitions_.empty() && !scrub_files(with->admin, with->ring, node))) {
            continue;
        }
        const auto found = stretches(with->admin, with->ring, node);
        all.insert(all.end(), found.begin(), found.end());
    }
    std::vector<Stretch> damaged;
    for (std::size_t at = 0; at < all.size() && !interrupted(); ++at) {
        Stretch& stretch = all[at];
        progress_.show(records_, damaged_,
                       static_cast<double>(at) / static_cast<double>(all.size()));
        if (!read(with->admin, with->ring, stretch)) {
            failed_ += interrupted() ? 0 : 1;
        } else if (stretch.damaged > 0 && !stretch.place.hints_for.empty()) {
            damaged_hints_ += stretch.damaged;
        } else if (stretch.damaged > 0) {
            damaged_ += stretch.damaged;
            damaged.push_back(stretch);
        }
    }
    const std::uint64_t left = wait_for_repair(with->admin, with->ring, std::move(damaged));
    auto losses = with->admin.losses();
    if (!losses) {
        ++failed_;
        progress_.clear();
        static_cast<void>(report_unknown_losses(common_.reporter(), losses.error()));
        return report(left, 0);
    }
    std::erase_if(*losses, [&](const PartitionLoss& loss) {
        return !KeyScope::is_selected(partitions_, loss.partition);
    });
    return report(left, losses->size());
}

// ----------------------------------------------------------------------------------------- trees

Result<bool> Scrub::make_tree(Admin& admin, const NodeInfo& node, unsigned partition, bool first) {
    if (!check_) {
        return admin.build_tree_at(node.client_address, partition, first);
    }
    const auto checked = admin.check_tree_at(node.client_address, partition);
    if (!checked) {
        return std::unexpected(checked.error());
    }
    if (!*checked) {
        return false;
    }
    if (!(*checked)->right) {
        ++wrong_;
        progress_.clear();
        static_cast<void>(write_out(
            common_.json() ? dumped({{"node", node.name}, {"partition", partition}}) + "\n"
            : common_.format() == Format::tsv
                ? fmt::format("{}\t{}\n", node.name, partition)
                : fmt::format("{} partition {}: the tree was wrong\n", node.name, partition)));
    }
    return true;
}

bool Scrub::make_trees(Admin& admin, const NodeInfo& node, std::set<unsigned> partitions) {
    bool first = true;
    for (auto pause = first_try_after; !partitions.empty();
         pause = std::min(2 * pause, milliseconds(longest_time_between_tries))) {
        for (auto at = partitions.begin(); at != partitions.end();) {
            const auto made = make_tree(admin, node, *at, first);
            if (!made) {
                progress_.clear();
                static_cast<void>(common_.reporter().error(
                    made.error(), fmt::format("{}: partition {}", node.name, *at)));
                return false;
            }
            made_ += *made ? 1 : 0;
            at = *made ? partitions.erase(at) : std::next(at);
        }
        first = false;
        if (!partitions.empty() && !sleep_until(steady_clock::now() + pause)) {
            return false;
        }
    }
    return true;
}

int Scrub::trees() {
    auto with = common_.open_with_ring();
    if (!with) {
        return common_.reporter().error(with.error());
    }
    const auto nodes = chosen_nodes(with->ring);
    if (!nodes) {
        return common_.reporter().usage(nodes.error());
    }
    catch_interrupt();
    for (const NodeInfo& node : *nodes) {
        const auto partitions = partitions_of(with->ring, node);
        for (std::size_t at = 0; at < partitions.size() && !interrupted(); at += trees_at_once) {
            const auto end = std::min(partitions.size(), at + trees_at_once);
            progress_.count("trees");
            progress_.show(made_, wrong_,
                           static_cast<double>(at) / static_cast<double>(partitions.size()));
            if (!make_trees(with->admin, node,
                            {partitions.begin() + static_cast<std::ptrdiff_t>(at),
                             partitions.begin() + static_cast<std::ptrdiff_t>(end)})) {
                ++failed_;
                break;
            }
        }
    }
    progress_.clear();
    if (common_.json()) {
        static_cast<void>(write_out(dumped({{"schema", common_.reporter().schema()},
                                            {"trees", made_},
                                            {"wrong", wrong_},
                                            {"failed", failed_}}) +
                                    "\n"));
    } else {
        common_.reporter().remark(
            check_
                ? fmt::format("{} trees compared with their records, {} were wrong", made_, wrong_)
                : fmt::format("{} trees built", made_));
    }
    if (failed_ > 0 || interrupted()) {
        return exits::partial;
    }
    return wrong_ > 0 ? exits::no : exits::done;
}

}  // namespace dynamo::cli
