#include "libdynamo/admin/run_reader.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/base/tree_sum.h"
#include "libdynamo/client/adaptive_window.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/ring/transition.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo {
namespace {

// The average run stays well below the limits of a page: 1,000 rows and 4 MiB.
constexpr double max_run_records = 800;
constexpr double max_run_bytes = 1U << 20;
/// With fewer, the run would be below the leaves of the tree, or vary too much in size.
constexpr double min_run_records = 16;
/// The size of a run is unknown before it arrives, so the window takes each for a large one.
constexpr std::size_t assumed_run_bytes = 1U << 20;
constexpr std::size_t max_reading_bytes = 6 * assumed_run_bytes;
/// An owner that answers nothing for longer is left out until it answers, as in a listing.
constexpr Duration max_wait_for_run = std::chrono::seconds(1);
/// After so many runs in a row that did not count, the next ones would only be read twice.
constexpr unsigned max_misses = 32;
/// The cause may pass, as when a restarted owner has built its trees.
constexpr unsigned runs_between_tries = 64;

/// The answers about one run. The callbacks share it, because they may come after take().
struct RunAnswers {
    std::size_t index = 0;  ///< of its partition, among those that are read
    std::uint32_t node = 0;
    std::multiset<std::string> awaited;       ///< addresses, once for each request
    std::optional<wire::KeysReply> page;      ///< with states
    std::optional<wire::KeyRunReply> counts;  ///< without
    std::vector<wire::TreeNodesReply> trees;
    bool is_refused = false;  ///< to a limited client, or by an older release
    AdaptiveWindow::Sent sent{};
    Instant read_at{};  ///< when the records arrived
};

Bytes bytes_of_sum(const TreeSum& sum) {
    Bytes bytes;
    append_big_endian(bytes, sum.high);
    append_big_endian(bytes, sum.low);
    return bytes;
}

/// The keys of a run, and the hash of their records.
struct ReadRun {
    std::vector<KeyInfo> keys;
    Bytes sum;
};

/// Both return none if the reply is not the whole run.
std::optional<ReadRun> run_of(wire::KeysReply page, const ClusterId& cluster) {
    if (!page.next.empty()) return std::nullopt;
    ReadRun run;
    run.keys.reserve(page.rows.size());
    TreeSum sum;
    for (wire::KeyRow& row : page.rows) {
        if (row.state.empty() || row.row.size() <= position_bytes) return std::nullopt;
        sum += tree_sum(cluster, row.row, row.state);
        row.row.erase(0, position_bytes);
        run.keys.push_back({.key = std::move(row.row), .state = {std::move(row.state)}});
    }
    run.sum = bytes_of_sum(sum);
    return run;
}

std::optional<ReadRun> run_of(wire::KeyRunReply reply) {
    const std::size_t count = reply.keys.size();
    if (reply.sum.empty() || reply.values.size() != count || reply.bytes.size() != count)
        return std::nullopt;
    ReadRun run{.keys = std::vector<KeyInfo>(count), .sum = std::move(reply.sum)};
    for (std::size_t at = 0; at < count; ++at) {
        run.keys[at].key = std::move(reply.keys[at]);
        run.keys[at].values = reply.values[at];
        run.keys[at].bytes = reply.bytes[at];
    }
    for (const std::uint32_t at : reply.tombstones) {
        if (at >= count) return std::nullopt;
        run.keys[at].tombstone = true;
    }
    return run;
}

}  // namespace

struct RunReader::Impl {
    ClientAccess::Parts& parts;
    const RingView& ring;
    std::vector<unsigned> partitions;
    unsigned level = 0;
    unsigned r = 0;
    Content content = Content::states;
    ClusterId cluster = {};
    AdaptiveWindow window = AdaptiveWindow::for_runs(max_reading_bytes, parts.options.timeout);
    /// When each owner has last answered. The callbacks share it.
    std::shared_ptr<std::map<std::string, Instant>> heard =
        std::make_shared<std::map<std::string, Instant>>();
    std::deque<std::shared_ptr<RunAnswers>> in_flight = {};
    // The run that is requested next.
    std::size_t next_index = 0;
    std::uint32_t next_node = 0;
    unsigned misses = 0;

    /// Returns how many owners have to vouch for a run of the partition.
    [[nodiscard]] std::size_t quorum(unsigned partition) const {
        const std::size_t owners = ring.owners[partition].size();
        return std::max(owners_that_meet(ring.write_quorum, owners),
                        std::min<std::size_t>(r == 0 ? ring.read_quorum : r, owners));
    }

    void ask(const std::shared_ptr<RunAnswers>& run, const std::string& address,
             wire::ClientRequest request) {
        run->awaited.insert(address);
        auto& silent = parts.silent;
        const auto take = [run, address, &silent,
                           heard_at = heard](Session::Completion completion) {
            run->awaited.erase(run->awaited.find(address));
            if (!completion.result) {
                const Code code = completion.result.error().code;
                if (code == Code::not_permitted || code == Code::unknown_op) run->is_refused = true;
                return;
            }
            silent.erase(address);
            (*heard_at)[address] = steady_now();
            if (auto* const page = std::get_if<wire::KeysReply>(&*completion.result))
                run->page = std::move(*page);
            if (auto* const counts = std::get_if<wire::KeyRunReply>(&*completion.result))
                run->counts = std::move(*counts);
            if (auto* const tree = std::get_if<wire::TreeNodesReply>(&*completion.result))
                run->trees.push_back(std::move(*tree));
            else
                run->read_at = steady_now();
        };
        parts.submit(std::move(request), take, address);
    }

    void request_next() {
        const auto run = std::make_shared<RunAnswers>(next_index, next_node);
        run->sent = window.add(assumed_run_bytes, steady_now());
        in_flight.push_back(run);
        if (++next_node >> level != 0) {
            next_node = 0;
            ++next_index;
        }
        const auto partition = static_cast<std::uint16_t>(partitions[run->index]);
        std::vector<const NodeInfo*> owners;
        for (const unsigned owner : ring.owners[partition])
            if (!parts.silent.contains(ring.nodes[owner].client_address))
                owners.push_back(&ring.nodes[owner]);
        if (owners.empty() || owners.size() < quorum(partition) ||
            std::ranges::count(ring.moving, partition, &MovingPartition::partition) > 0)
            return;
        const NodeInfo& source = *owners[run->node % owners.size()];
        const auto tree_level = static_cast<std::uint8_t>(level);
        if (content == Content::states) {
            wire::KeysRequest keys{.partition = partition, .level = tree_level, .node = run->node};
            (void)from_hex(source.id, keys.states_from);
            keys.consistent_states = true;
            ask(run, source.client_address, std::move(keys));
        } else {
            ask(run, source.client_address, wire::KeyRunRequest{partition, tree_level, run->node});
        }
        wire::TreeRequest tree{partition, tree_level, {run->node}};
        tree.consistent = true;
        for (const NodeInfo* const owner : owners) ask(run, owner->client_address, tree);
    }

    void wait_for(const RunAnswers& run) {
        const Instant began = steady_now();
        // An owner that keeps answering is only busy. Its late answer is cheaper than a new read.
        const auto time_left = [&] {
            Instant until;
            for (const std::string& owner : run.awaited)
                if (!parts.silent.contains(owner))
                    until = std::max(until, std::max(began, (*heard)[owner]) + max_wait_for_run);
            return until - steady_now();
        };
        // The first poll also sends the next requests.
        parts.poll({});
        for (Duration left = time_left(); left > Duration{0}; left = time_left()) parts.poll(left);
        parts.silent.insert(run.awaited.begin(), run.awaited.end());
    }

    [[nodiscard]] bool counts(const RunAnswers& answers, const ReadRun& run) const {
        if (answers.trees.size() < quorum(partitions[answers.index])) return false;
        const bool has_consistent_keys = std::ranges::any_of(
            run.keys, [this](const KeyInfo& info) { return ring.is_consistent(info.key); });
        if (has_consistent_keys && !is_voted_for(answers, run.sum)) return false;
        return std::ranges::all_of(
            answers.trees, [&](const auto& tree) { return tree.settled && tree.sums == run.sum; });
    }

    /// The record of a consistent key may lag behind an acknowledged write, on all owners. The
    /// votes of a majority cannot.
    [[nodiscard]] bool is_voted_for(const RunAnswers& run, const Bytes& sum) const {
        const auto votes =
            std::ranges::count(run.trees, sum, &wire::TreeNodesReply::consistent_sum);
        return 2 * votes > std::ssize(ring.owners[partitions[run.index]]);
    }
};

std::optional<unsigned> RunReader::level_for(const PartitionSize& average) {
    PartitionSize run = average;
    unsigned level = 0;
    for (; run.records > max_run_records || run.bytes > max_run_bytes; ++level) {
        run = {run.records / 2, run.bytes / 2};
        if (run.records < min_run_records) return std::nullopt;
    }
    return level;
}

RunReader::RunReader(Client& client, const RingView& ring, std::vector<unsigned> partitions,
                     unsigned level, unsigned r, Content content)
    : impl_(new Impl{ClientAccess::parts(client), ring, std::move(partitions), level, r, content}) {
    Bytes cluster;
    (void)from_hex(ring.cluster_id, cluster);
    impl_->cluster = ClusterId::from(cluster);
}

RunReader::~RunReader() = default;

unsigned RunReader::level() const { return impl_->level; }

std::optional<std::vector<KeyInfo>> RunReader::take(unsigned partition, std::uint32_t node) {
    Impl& impl = *impl_;
    if (impl.misses >= max_misses) {
        if (++impl.misses < max_misses + runs_between_tries) return std::nullopt;
        impl.misses = max_misses - 1;
    }
    const auto found = std::ranges::lower_bound(impl.partitions, partition);
    DYN_CHECK(found != impl.partitions.end() && *found == partition && node >> impl.level == 0);
    const auto index = static_cast<std::size_t>(found - impl.partitions.begin());
    auto& in_flight = impl.in_flight;
    while (!in_flight.empty() &&
           (in_flight.front()->index != index || in_flight.front()->node != node)) {
        impl.window.cancel(in_flight.front()->sent);
        in_flight.pop_front();
    }
    if (in_flight.empty()) {
        impl.next_index = index;
        impl.next_node = node;
    }
    while (!impl.window.is_full() && impl.next_index < impl.partitions.size()) impl.request_next();

    const std::shared_ptr<RunAnswers> run = std::move(in_flight.front());
    in_flight.pop_front();
    impl.wait_for(*run);
    if (run->page || run->counts)
        impl.window.finish(run->sent, true, run->read_at);
    else
        impl.window.cancel(run->sent);
    std::optional<ReadRun> read;
    if (run->page) read = run_of(std::move(*run->page), impl.cluster);
    if (run->counts) read = run_of(std::move(*run->counts));
    if (!read || !impl.counts(*run, *read)) {
        // A run that was not read has cost nothing.
        if (run->page || run->counts || run->is_refused) ++impl.misses;
        return std::nullopt;
    }
    impl.misses = 0;
    std::erase_if(read->keys, [](const KeyInfo& info) { return is_reserved_key(info.key); });
    for (KeyInfo& info : read->keys) info.partition = partition;
    return std::move(read->keys);
}

}  // namespace dynamo
