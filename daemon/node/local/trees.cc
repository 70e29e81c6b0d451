#include "daemon/node/local/trees.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "daemon/node/local/record.h"

namespace dynamo {
namespace {

constexpr unsigned first_depth = 4;
constexpr unsigned deeper_by = 2;
/// If there are more records per leaf on average, the tree is started again with more levels, so
/// each leaf has at least a quarter as many. All records of a differing leaf are listed, which
/// costs more than the levels above it.
constexpr std::size_t records_a_leaf = 8;
/// A finished tree may grow to this many.
constexpr std::size_t most_records_a_leaf = 2 * records_a_leaf;
/// Cost that one slice may have: a row costs 1, each KiB 1, and the start of a scan `scan_cost`.
constexpr std::size_t slice_cost = 1024;
constexpr std::size_t scan_cost = 16;
/// Pause between two slices, in which the node only serves requests.
constexpr Duration pause_between_slices = std::chrono::milliseconds(5);
/// Tools ask again much sooner while they wait.
constexpr Duration awaited_for = std::chrono::seconds(2);
constexpr Duration fresh_for = std::chrono::seconds(10);
/// Parts that one slice stores.
constexpr std::size_t kept_a_slice = 64;
constexpr std::size_t kept_bytes = 300;

}  // namespace

unsigned Trees::partition_bits() const {
    return static_cast<unsigned>(std::countr_zero(unsigned{runtime_.routes.partitions()}));
}

unsigned Trees::most_depth() const { return std::min(max_tree_depth, 64 - partition_bits()); }

Trees::Growing Trees::growing_of(unsigned depth) const {
    const std::size_t parts = std::size_t{1} << (depth - part_levels);
    return {.tree = Tree(partition_bits(), depth),
            .cursor = {},
            .parts = std::vector<PartState>(parts)};
}

std::uint32_t Trees::part_of(const Growing& growing, BytesView row) const {
    return node_over(partition_bits(), growing.tree.depth() - part_levels, row);
}

Bytes Trees::first_row(std::uint16_t partition, const Growing& growing, std::uint32_t part) const {
    if (part == growing.parts.size()) return {};
    return rows_under(partition_bits(), partition, growing.tree.depth() - part_levels, part).first;
}

/// Keys are spread evenly, so all partitions have about the same number of records. A partition
/// that is still being copied here starts at that depth, and need not be scanned once per depth.
unsigned Trees::usual_depth() const {
    const auto other =
        std::ranges::find_if(trees_, [](const auto& entry) { return entry.second.complete; });
    if (other == trees_.end()) return first_depth;
    // It may expect more records than it ever gets.
    return std::min(other->second.tree.depth(), depth_for(other->second.records));
}

const Tree* Trees::want_now(std::uint16_t partition) {
    const Tree* const tree = want(partition);
    if (tree == nullptr) hurry();
    return tree;
}

void Trees::hurry() {
    awaited_until_ = runtime_.now.instant + awaited_for;
    next_slice_ = std::min(next_slice_, runtime_.now.instant + pause_between_slices);
}

/// Returns true if it has made one. It looks only once, because every write asks.
bool Trees::begin_if_empty(std::uint16_t partition) {
    if (partition >= is_looked_at_.size()) is_looked_at_.resize(std::size_t{partition} + 1);
    if (is_looked_at_[partition]) return false;
    is_looked_at_[partition] = true;
    if (trees_.contains(partition)) return false;
    bool is_empty = true;
    const auto scanned = runtime_.storage.scan(
        Table::objects(partition), {}, {}, [&](BytesView, BytesView) { return is_empty = false; });
    if (!scanned || !is_empty) return false;
    trees_.emplace(partition, growing_of(usual_depth())).first->second.complete = true;
    return true;
}

const Tree* Trees::want(std::uint16_t partition) {
    const auto at = trees_.find(partition);
    if (at != trees_.end()) return at->second.complete ? &at->second.tree : nullptr;
    if (begin_if_empty(partition)) return &trees_.at(partition).tree;
    const auto kept = kept_.depth(partition);
    const unsigned depth = kept && *kept ? **kept : usual_depth();
    trees_.emplace(partition, growing_of(std::min(depth, most_depth())));
    unfinished_.insert(partition);
    next_slice_ = std::max(next_slice_, runtime_.now.instant);
    return nullptr;
}

std::optional<TreeSum> Trees::worth(BytesView row, BytesView record) const {
    const auto object = object_bytes(row, record);
    if (!object || is_partial(record)) return std::nullopt;
    return tree_sum(runtime_.cluster, row, *object);
}

Result<void> Trees::changes(std::uint16_t partition, BytesView row) {
    (void)begin_if_empty(partition);
    return kept_.changes(partition, partition_bits(), row);
}

void Trees::changed(std::uint16_t partition, BytesView row, BytesView before, BytesView after) {
    const auto at = trees_.find(partition);
    if (at == trees_.end()) return;
    Growing& growing = at->second;
    if (!growing.complete && row >= growing.cursor) return;
    // The hash of an incomplete record would never equal the other owners'.
    if ((!before.empty() && is_partial(before)) || (!after.empty() && is_partial(after)))
        return forget(partition);
    Change change;
    const TreeSeed seed = tree_seed(runtime_.cluster, row);
    if (!before.empty()) {
        change.sum -= tree_sum(seed, known_object_bytes(before));
        change.bytes_before = content_bytes(row, before);
    }
    if (!after.empty()) {
        change.sum += tree_sum(seed, known_object_bytes(after));
        change.bytes_after = content_bytes(row, after);
    }
    apply(growing, row, change);
    if (const auto made = checks_.find(partition);
        made != checks_.end() && row < made->second.cursor)
        apply(made->second, row, change);
    if (const auto made = deeper_.find(partition); made == deeper_.end())
        deepen_if_full(partition, growing);
    else if (row < made->second.cursor)
        apply(made->second, row, change);
}

void Trees::deepen_if_full(std::uint16_t partition, const Growing& growing) {
    const unsigned depth = growing.tree.depth();
    if (!growing.complete || growing.records <= most_records_a_leaf << depth ||
        depth >= most_depth())
        return;
    deeper_.emplace(partition, growing_of(depth_for(growing.records)));
    next_slice_ = std::max(next_slice_, runtime_.now.instant);
}

/// A shard calls it by itself, so records are read only later, in a step that can pay for them.
void Trees::expect(std::uint16_t partition, std::size_t records) {
    (void)begin_if_empty(partition);
    const auto at = trees_.find(partition);
    if (at == trees_.end() || !at->second.complete || checks_.contains(partition) ||
        deeper_.contains(partition) || records <= most_records_a_leaf << at->second.tree.depth())
        return;
    Growing deeper = growing_of(depth_for(records));
    if (at->second.records == 0) {
        deeper.complete = true;
        at->second = std::move(deeper);
        return;
    }
    deeper_.emplace(partition, std::move(deeper));
    next_slice_ = std::max(next_slice_, runtime_.now.instant);
}

unsigned Trees::depth_for(std::size_t records) const {
    unsigned depth = first_depth;
    while (records > records_a_leaf << depth) depth += deeper_by;
    return std::min(depth, most_depth());
}

std::size_t Trees::go_on_deepening(std::uint16_t partition, Growing& made, std::size_t left) {
    Growing& present = trees_.at(partition);
    // It may have waited while the partition grew further.
    if (const unsigned depth = depth_for(present.records);
        made.cursor.empty() && depth > made.tree.depth())
        made = growing_of(depth);
    std::size_t cost = 0;
    if (!read_into(partition, made, {}, left, cost)) {
        forget(partition);
    } else if (made.complete) {
        present = std::move(made);
        deeper_.erase(partition);
        deepen_if_full(partition, present);
    }
    return cost;
}

void Trees::apply(Growing& growing, BytesView row, const Change& change) const {
    growing.tree.add(row, change.sum);
    PartState& part = growing.parts[part_of(growing, row)];
    part.is_touched = true;
    part.bytes = part.bytes + change.bytes_after - change.bytes_before;
    growing.bytes = growing.bytes + change.bytes_after - change.bytes_before;
    if (change.bytes_before == 0) ++growing.records, ++part.records;
    if (change.bytes_after == 0) --growing.records, --part.records;
}

void Trees::forget(std::uint16_t partition) {
    trees_.erase(partition);
    unfinished_.erase(partition);
    deeper_.erase(partition);
    checks_.erase(partition);
    checked_.erase(partition);
}

void Trees::damaged(std::uint16_t partition, BytesView row) {
    kept_.doubt(partition, partition_bits(), row);
    forget(partition);
}

void Trees::distrust(std::uint16_t partition) {
    kept_.doubt_all(partition);
    forget(partition);
}

void Trees::rolled_back() {
    kept_.rolled_back();
    trees_.clear();
    unfinished_.clear();
    deeper_.clear();
    is_looked_at_.clear();
    checks_.clear();
    checked_.clear();
}

Result<void> Trees::drop_all() {
    rolled_back();
    return kept_.drop_all();
}

Result<void> Trees::drop(std::uint16_t partition) {
    forget(partition);
    if (partition < is_looked_at_.size()) is_looked_at_[partition] = false;
    return kept_.drop(partition);
}

std::optional<Trees::Checked> Trees::check(std::uint16_t partition) {
    if (const auto at = checked_.find(partition); at != checked_.end()) {
        const Checked checked = at->second;
        checked_.erase(at);
        // An old result was never fetched; the caller means the present tree.
        if (runtime_.now.instant < checked.at + fresh_for) return checked;
    }
    const Tree* kept = want(partition);
    if (kept && checks_.try_emplace(partition, growing_of(kept->depth())).second)
        next_slice_ = std::max(next_slice_, runtime_.now.instant);
    hurry();
    return std::nullopt;
}

bool Trees::is_awaited() const {
    return runtime_.now.instant < awaited_until_ && !(unfinished_.empty() && checks_.empty());
}

void Trees::pay(std::size_t rows, std::size_t bytes) {
    if (!is_awaited())
        runtime_.throttle.spend(BackgroundThrottle::Kind::trees, rows, bytes, runtime_.now.instant);
}

void Trees::tick() {
    const Instant now = runtime_.now.instant;
    if (now < next_slice_) return;
    next_slice_ = runtime_.throttle.ready(BackgroundThrottle::Kind::trees, now);
    if (now < next_slice_ && !is_awaited()) return;
    const bool pauses =
        !is_awaited() || !runtime_.throttle.is_free(BackgroundThrottle::Kind::trees);
    std::size_t left = slice_cost;
    while (left > 0) {
        std::size_t cost = scan_cost;
        // A check comes before the deeper tree, which would replace the one that it is about.
        if (!unfinished_.empty())
            cost += build(*unfinished_.begin(), trees_.at(*unfinished_.begin()), left);
        else if (!checks_.empty())
            cost += go_on_checking(checks_.begin()->first, checks_.begin()->second, left);
        else if (!deeper_.empty())
            cost += go_on_deepening(deeper_.begin()->first, deeper_.begin()->second, left);
        else
            return keep();
        left -= std::min(left, cost);
        next_slice_ = now + (pauses ? pause_between_slices : Duration(1));
    }
}

bool Trees::read_into(std::uint16_t partition, Growing& growing, BytesView limit, std::size_t left,
                      std::size_t& cost) {
    std::size_t rows = 0;
    std::size_t octets = 0;
    bool ended = true;
    bool whole = true;
    const auto visit = [&](BytesView row, BytesView record) {
        if (rows > 0 && rows + octets / 1024 >= left) {
            growing.cursor = Bytes(row);
            return ended = false;
        }
        ++rows;
        octets += row.size() + record.size();
        const auto sum = worth(row, record);
        if (!sum) return whole = false;
        growing.tree.add(row, *sum);
        PartState& part = growing.parts[part_of(growing, row)];
        const std::size_t content = content_bytes(row, record);
        ++part.records;
        part.bytes += content;
        growing.bytes += content;
        return true;
    };
    const auto scanned =
        runtime_.storage.scan(Table::objects(partition), Bytes(growing.cursor), limit, visit);
    pay(rows, octets);
    cost += rows + octets / 1024;
    growing.records += rows;
    if (!limit.empty() && ended) growing.cursor = Bytes(limit);
    growing.complete = ended && whole && limit.empty();
    return scanned.has_value() && whole;
}

Result<Bytes> Trees::take_kept(std::uint16_t partition, Growing& growing, std::size_t left,
                               std::size_t& cost) {
    const auto depth = kept_.depth(partition);
    if (!depth) return std::unexpected(depth.error());
    if (*depth != growing.tree.depth()) return Bytes{};
    std::uint32_t next = growing.cursor.empty() ? 0 : part_of(growing, growing.cursor);
    // A part that was begun with records is continued with records.
    if (!growing.cursor.empty() && growing.cursor != first_row(partition, growing, next)) ++next;
    const bool at_its_first =
        growing.cursor.empty() || growing.cursor == first_row(partition, growing, next);
    std::size_t taken = 0;
    Bytes limit;
    const auto scanned =
        kept_.scan(partition, next, [&](std::uint32_t number, const StoredTrees::Part& part) {
            if (!at_its_first || number != next || taken >= left) {
                limit = first_row(partition, growing, number);
                return false;
            }
            std::ranges::copy(part.leaves, growing.tree.leaves().begin() +
                                               static_cast<std::ptrdiff_t>(number * part_leaves));
            growing.parts[number] = {part.bytes, static_cast<std::uint32_t>(part.records)};
            growing.records += part.records;
            growing.bytes += part.bytes;
            ++next, ++taken;
            return true;
        });
    if (!scanned) return std::unexpected(scanned.error());
    cost += taken;
    pay(0, taken * kept_bytes);
    runtime_.counters.add("trees.parts_kept", taken);
    if (taken > 0) growing.cursor = first_row(partition, growing, next);
    growing.complete = taken > 0 && next == growing.parts.size();
    return limit;
}

std::size_t Trees::build(std::uint16_t partition, Growing& growing, std::size_t left) {
    std::size_t cost = 0;
    const auto limit = take_kept(partition, growing, left, cost);
    // Comparing records will find and repair what cannot be read or is damaged.
    if (!limit || (!growing.complete && cost < left &&
                   !read_into(partition, growing, *limit, left - cost, cost))) {
        failed_.insert(partition);
        forget(partition);
        return cost;
    }
    const unsigned depth = growing.tree.depth();
    if (growing.records > records_a_leaf << depth && depth < most_depth())
        growing = growing_of(std::min(depth + deeper_by, most_depth()));
    if (growing.complete) {
        unfinished_.erase(partition);
        failed_.erase(partition);
    }
    return cost;
}

std::size_t Trees::go_on_checking(std::uint16_t partition, Growing& made, std::size_t left) {
    std::size_t cost = 0;
    if (!runtime_.routes.serves(runtime_.self(), partition) ||
        !read_into(partition, made, {}, left, cost)) {
        forget(partition);
        return cost;
    }
    if (!made.complete) return cost;
    const auto kept = trees_.find(partition);
    const Checked checked{kept->second.tree == made.tree, made.records, runtime_.now.instant};
    if (!checked.right) {
        runtime_.counters.add("trees.wrong");
        runtime_.log(Severity::error, "the Merkle tree of partition " + std::to_string(partition) +
                                          " did not match its records; it was replaced");
        kept_.doubt_all(partition);
        kept->second = std::move(made);
    }
    checks_.erase(partition);
    checked_[partition] = checked;
    return cost;
}

Instant Trees::wake_at() const {
    if (trees_.empty()) return Instant::max();
    const bool built = unfinished_.empty() && checks_.empty() && deeper_.empty();
    return built ? std::max(next_slice_, next_keeping_) : next_slice_;
}

void Trees::keep() {
    if (runtime_.now.instant < next_keeping_) return;
    next_keeping_ = runtime_.now.instant + runtime_.options.keep_trees_every;
    // A full disk has no room for data that can be computed again.
    if (runtime_.load.refuse_writes) return;
    std::size_t left = kept_a_slice;
    for (auto at = trees_.lower_bound(static_cast<std::uint16_t>(keeping_partition_));
         at != trees_.end() && left > 0; ++at) {
        if (at->first != keeping_partition_) keeping_part_ = 0;
        keeping_partition_ = at->first;
        const auto stored = keep_some(at->first, at->second, left);
        if (!stored) break;
        left -= *stored;
    }
    runtime_.throttle.spend(BackgroundThrottle::Kind::trees, 0, (kept_a_slice - left) * kept_bytes,
                            runtime_.now.instant);
    if (left == 0)
        next_keeping_ = runtime_.now.instant + pause_between_slices;
    else
        keeping_partition_ = keeping_part_ = 0;
}

Result<std::size_t> Trees::keep_some(std::uint16_t partition, Growing& growing, std::size_t left) {
    std::size_t stored = 0;
    for (; keeping_part_ < growing.parts.size(); ++keeping_part_) {
        const std::uint32_t part = keeping_part_;
        if (std::exchange(growing.parts[part].is_touched, false)) continue;
        const auto depth = kept_.depth(partition);
        if (!depth) return std::unexpected(depth.error());
        if (*depth == growing.tree.depth() && kept_.is_stored(partition, part)) continue;
        if (stored == left) return stored;
        if (*depth != growing.tree.depth())
            if (auto begun = kept_.begin(partition, growing.tree.depth()); !begun)
                return std::unexpected(begun.error());
        StoredTrees::Part one{growing.parts[part].records, growing.parts[part].bytes, {}};
        std::ranges::copy_n(
            growing.tree.leaves().begin() + static_cast<std::ptrdiff_t>(part * part_leaves),
            part_leaves, one.leaves.begin());
        if (auto put = kept_.store(partition, part, one); !put) return std::unexpected(put.error());
        ++stored;
    }
    return stored;
}

std::optional<std::size_t> Trees::records(std::uint16_t partition) const {
    const auto at = trees_.find(partition);
    return at == trees_.end() || !at->second.complete ? std::nullopt
                                                      : std::optional(at->second.records);
}

std::optional<std::uint64_t> Trees::bytes(std::uint16_t partition) const {
    const auto at = trees_.find(partition);
    if (at == trees_.end() || !at->second.complete) return std::nullopt;
    return at->second.bytes;
}

Result<bool> Trees::is_right(std::uint16_t partition) const {
    const auto at = trees_.find(partition);
    if (at == trees_.end() || !at->second.complete) return true;
    Tree made(partition_bits(), at->second.tree.depth());
    bool whole = true;
    std::size_t rows = 0;
    std::uint64_t content = 0;
    const auto scanned = runtime_.storage.scan(Table::objects(partition), {}, {},
                                               [&](BytesView row, BytesView record) {
                                                   const auto sum = worth(row, record);
                                                   if (!sum) return whole = false;
                                                   made.add(row, *sum);
                                                   ++rows;
                                                   content += content_bytes(row, record);
                                                   return true;
                                               });
    if (!scanned) return std::unexpected(scanned.error());
    const Growing& present = at->second;
    return !whole || (made == present.tree && rows == present.records && content == present.bytes);
}

}  // namespace dynamo
