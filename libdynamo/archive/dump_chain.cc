#include "dynamo/dump_chain.h"

#include <algorithm>
#include <bit>
#include <map>
#include <ranges>
#include <span>
#include <utility>

#include "libdynamo/archive/dump_parts.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Of the chain's live keys, and of its latest changes.
constexpr std::size_t max_witnesses = 8;

std::unexpected<Error> in_file(const DumpFile& file, const Error& error) {
    return fail(error.code, file.name + ": " + error.message);
}

struct PlacedTail {
    DumpTailBody body;
    std::uint64_t offset = 0;
};

std::optional<PlacedTail> indexed_tail(const DumpFile& file) {
    constexpr std::size_t last_bytes = 8 + 16;  // the offset and the checksum
    constexpr std::uint64_t max_tail = (IndexLeaf::bytes << IndexLeaf::max_bits) + 1024;
    const auto end =
        file.read(file.bytes - std::min<std::uint64_t>(file.bytes, last_bytes), last_bytes);
    if (!end) return std::nullopt;
    const std::uint64_t offset = big_endian_at(*end, 0);
    if (offset >= file.bytes || file.bytes - offset > max_tail) return std::nullopt;
    const auto bytes = file.read(offset, file.bytes - offset);
    if (!bytes) return std::nullopt;
    const auto frame = cut_frame(*bytes, big_endian(BytesView(*bytes).substr(1, 8)));
    if (!frame || !*frame || static_cast<DumpPart>((*frame)->kind) != DumpPart::tail)
        return std::nullopt;
    auto body = wire::decode_message<DumpTailBody>((*frame)->body, wire::Style::map);
    if (!body || body->index_bits > IndexLeaf::max_bits) return std::nullopt;
    return PlacedTail{std::move(*body), offset};
}

Result<DumpHead> head_in(const DumpFile& file) {
    for (std::uint64_t size = 4096;; size *= 16) {
        const auto bytes = file.read(0, std::min(size, file.bytes));
        if (!bytes) return std::unexpected(bytes.error());
        std::size_t taken = 0;
        auto part = DumpReader().next(*bytes, size >= file.bytes, taken);
        if (!part) return std::unexpected(part.error());
        if (auto* const head = std::get_if<DumpHead>(&*part)) return std::move(*head);
    }
}

DumpedKey dumped_key(const DumpRecord& record, BytesView row, const ClusterId& cluster) {
    Object outline = wire::decode_object(record.state.octets).value_or(Object{});
    for (Sibling& sibling : outline.siblings) {
        sibling.value.clear();
        sibling.subtotal = false;
    }
    DumpedKey dumped{record.key, {wire::encode(outline)}};
    if (const KeyState& read = record.as_read(); !read.empty()) {
        const TreeSum sum = tree_sum(cluster, row, read.octets);
        dumped.digest = to_hex(digest_bytes(read.octets));
        dumped.high = sum.high;
        dumped.low = sum.low;
    }
    return dumped;
}

/// A copy keeps the dots of such versions, whatever it collects.
bool has_only_lasting_values(const Object& object) {
    return std::ranges::none_of(object.siblings, [](const Sibling& sibling) {
        return sibling.tombstone || sibling.ends_ms != 0;
    });
}

}  // namespace

struct DumpChain::Link {
    DumpFile file;
    DumpHead head;
    std::string root;
    unsigned bits = 0;
    std::vector<IndexLeaf> leaves;
    std::uint64_t end = 0;  ///< of the records
    std::string content_root = {};

    /// Returns the leaves whose positions begin with the `count` bits of `place`.
    [[nodiscard]] std::span<const IndexLeaf> under(unsigned count, std::uint64_t place) const {
        const auto [first, last] = std::ranges::equal_range(
            leaves, place, {},
            [&](const IndexLeaf& leaf) { return std::uint64_t{leaf.place} >> (bits - count); });
        return {first, last};
    }

    /// Puts the keys of one of `leaves` in, by their rows.
    [[nodiscard]] Result<void> read(const IndexLeaf& leaf, std::map<Bytes, DumpedKey>& keys) const {
        const std::uint64_t until = &leaf == &leaves.back() ? end : (&leaf + 1)->offset;
        const auto bytes = file.read(leaf.offset, until - leaf.offset);
        if (!bytes) return in_file(file, bytes.error());
        Bytes cluster;
        (void)from_hex(head.cluster_id, cluster);
        std::uint64_t number = leaf.number;
        for (BytesView rest = *bytes; !rest.empty(); ++number) {
            const auto frame = cut_frame(rest, number);
            const auto record =
                frame && *frame ? decode_record(**frame, number) : fail(Code::corrupt, {});
            if (!record)
                return in_file(file, {Code::corrupt, "record " + std::to_string(number) +
                                                         " of the dump is damaged"});
            const Bytes row = row_of_key(record->key);
            keys[row] = dumped_key(*record, row, ClusterId::from(cluster));
            rest.remove_prefix((*frame)->octets);
        }
        return {};
    }
};

bool has_index(const DumpFile& file) { return indexed_tail(file).has_value(); }

std::optional<DumpEnd> indexed_end(const DumpFile& file) {
    const auto tail = indexed_tail(file);
    return tail ? std::optional(tail->body.end()) : std::nullopt;
}

bool has_loaded(const KeyState& held, const KeyState& witness) {
    const Object there = wire::decode_object(held.octets).value_or(Object{});
    const Object loaded = wire::decode_object(witness.octets).value_or(Object{});
    const auto is_seen = [&](const Sibling& sibling) {
        // A subtotal may have become a part of its node's base.
        return there.clock.covers(sibling.dot) ||
               std::cmp_greater_equal(there.clock.top(base_actor(sibling.dot.actor.node)),
                                      sibling.wall_ms);
    };
    const auto is_outdated = [&](const Sibling& sibling) {
        return !sibling.tombstone && loaded.clock.covers(sibling.dot) &&
               !std::ranges::binary_search(loaded.siblings, sibling.dot, {}, &Sibling::dot);
    };
    return std::ranges::none_of(there.siblings, is_outdated) &&
           (!has_only_lasting_values(loaded) || std::ranges::all_of(loaded.siblings, is_seen));
}

DumpChain::DumpChain() = default;
DumpChain::DumpChain(DumpChain&&) noexcept = default;
DumpChain& DumpChain::operator=(DumpChain&&) noexcept = default;
DumpChain::~DumpChain() = default;

Result<DumpChain> DumpChain::open(std::vector<DumpFile> files) {
    DumpChain chain;
    for (DumpFile& file : files) {
        auto head = head_in(file);
        if (!head) return in_file(file, head.error());
        const auto tail = indexed_tail(file);
        if (!tail) return in_file(file, {Code::corrupt, "the dump has no index"});
        const bool follows = chain.links_.empty()
                                 ? !head->is_incremental()
                                 : head->is_incremental() &&
                                       head->since->root == chain.links_.back().root &&
                                       tail->body.index_bits == IndexLeaf::max_bits;
        if (!follows) return in_file(file, {Code::bad_request, "the dump before it is missing"});
        if (head->partitions == 0 || head->partitions > 1u << tail->body.index_bits)
            return in_file(file, {Code::corrupt, "its index does not fit its partitions"});
        Link link{
            std::move(file), std::move(*head), to_hex(tail->body.root), tail->body.index_bits, {},
            tail->offset};
        link.content_root = to_hex(tail->body.content_root);
        for (std::size_t at = 0; at < tail->body.index.size() / IndexLeaf::bytes; ++at)
            link.leaves.push_back(IndexLeaf::at(tail->body.index, at));
        chain.links_.push_back(std::move(link));
    }
    if (chain.links_.empty()) return fail(Code::bad_request, "a chain needs a dump");
    return chain;
}

const DumpHead& DumpChain::head() const { return links_.back().head; }

const std::string& DumpChain::content_root() const { return links_.back().content_root; }

Result<DumpLink> DumpChain::link(bool is_full) const {
    DumpLink link{head().wall_ms, links_.back().root, {}, is_full};
    if (is_full) return link;
    // The first dump shows that the chain was begun, the last one with records how far it went.
    const auto last = std::ranges::find_if(links_ | std::views::reverse,
                                           [](const Link& one) { return !one.leaves.empty(); });
    if (last == links_.rend()) return link;
    constexpr std::size_t max_leaves = 64;
    std::map<Bytes, DumpedKey> changed;
    for (const IndexLeaf& leaf : last->leaves | std::views::take(max_witnesses))
        if (auto read = last->read(leaf, changed); !read) return std::unexpected(read.error());
    for (auto& [row, dumped] : changed | std::views::take(max_witnesses))
        link.witnesses.push_back({0, std::move(dumped.key), std::move(dumped.outline)});
    const Link& base = links_.front();
    const auto depth = base.bits - static_cast<unsigned>(std::countr_zero(base.head.partitions));
    for (const IndexLeaf& leaf : base.leaves | std::views::reverse | std::views::take(max_leaves)) {
        auto present = keys(leaf.place >> depth, depth, leaf.place & ((1u << depth) - 1));
        if (!present) return std::unexpected(present.error());
        for (DumpedKey& dumped : *present) {
            if (link.witnesses.size() == 2 * max_witnesses) return link;
            if (has_only_lasting_values(
                    wire::decode_object(dumped.outline.octets).value_or(Object{})))
                link.witnesses.push_back({0, std::move(dumped.key), std::move(dumped.outline)});
        }
    }
    return link;
}

PartitionTree DumpChain::tree(unsigned partition) const {
    const unsigned bits = links_.front().bits;
    const auto partition_bits =
        static_cast<unsigned>(std::countr_zero(links_.front().head.partitions));
    PartitionTree tree{partition, bits - partition_bits, {}};
    std::vector<TreeSum> sums(std::size_t{1} << tree.depth);
    for (const Link& link : links_)
        for (const IndexLeaf& leaf : link.under(partition_bits, partition))
            sums[(leaf.place >> (link.bits - bits)) & (sums.size() - 1)] += leaf.sum;
    for (std::uint32_t place = 0; place < sums.size(); ++place)
        if (sums[place] != TreeSum{})
            tree.leaves.push_back({place, {sums[place].high, sums[place].low}});
    return tree;
}

Result<std::vector<DumpedKey>> DumpChain::keys(unsigned partition, unsigned level,
                                               std::uint32_t node) const {
    const unsigned bits =
        static_cast<unsigned>(std::countr_zero(links_.front().head.partitions)) + level;
    if (bits > links_.front().bits) return fail(Code::bad_request, "the tree has no such level");
    std::map<Bytes, DumpedKey> latest;
    for (const Link& link : links_)
        for (const IndexLeaf& leaf : link.under(bits, std::uint64_t{partition} << level | node))
            if (auto read = link.read(leaf, latest); !read) return std::unexpected(read.error());
    std::vector<DumpedKey> keys;
    keys.reserve(latest.size());
    for (auto& [row, dumped] : latest) keys.push_back(std::move(dumped));
    return keys;
}

}  // namespace dynamo
