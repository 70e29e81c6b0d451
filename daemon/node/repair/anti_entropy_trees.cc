// Compares Merkle trees from the top down: the first half of anti-entropy (paper section 4.7).
#include <algorithm>
#include <utility>

#include "daemon/node/repair/anti_entropy.h"
#include "daemon/node/repair/compare.h"

namespace dynamo {
namespace {

/// Levels that one offer goes down in a tree, and the most nodes that it contains.
constexpr unsigned levels_at_once = 4;
constexpr std::size_t max_nodes_offered = 2048;
/// Up to this many equal leaves between two differing ones are read as well: this costs less than
/// another offer and its reply. They have 2 to 8 records each.
constexpr std::uint32_t leaves_read_over = 8;

}  // namespace

void AntiEntropy::begin_with(const Tree& tree) {
    pass_->level = std::min(levels_at_once, tree.depth());
    for (std::uint32_t node = 0; node < std::uint32_t{1} << pass_->level; ++node)
        pass_->nodes.push_back(node);
}

void AntiEntropy::offer_nodes(const Tree& tree) {
    wire::TreeOffer offer;
    pass_->id = offer.id = runtime_.next_id();
    pass_->sent = runtime_.now.instant;
    offer.partition = pass_->partition;
    offer.depth = static_cast<std::uint8_t>(tree.depth());
    offer.level = static_cast<std::uint8_t>(pass_->level);
    offer.nodes = pass_->nodes;
    for (const std::uint32_t node : pass_->nodes)
        append_sum(offer.sums, tree.node(pass_->level, node));
    runtime_.counters.add("exchange.tree_offers");
    runtime_.send(pass_->partner, std::move(offer));
}

void AntiEntropy::on(const NodeId& from, const wire::TreeReply& reply) {
    if (!pass_ || pass_->id != reply.id || pass_->partner != from || pass_->nodes.empty()) return;
    if (reply.status == wire::PeerStatusCode::not_owner ||
        reply.status == wire::PeerStatusCode::behind)
        return abandon_pass();
    if (!std::ranges::includes(pass_->nodes, reply.nodes)) {
        runtime_.counters.add("exchange.odd");
        return;
    }
    pass_->resent = false;
    const Tree* tree = stores_.of(pass_->partition).trees().want(pass_->partition);
    if (!tree || reply.status != wire::PeerStatusCode::ok) return compare_all_rows();
    runtime_.losses.merge({pass_->partition, reply.lost_ms});
    if (reply.nodes.empty()) return finish_pass();
    descend(*tree, reply);
}

void AntiEntropy::descend(const Tree& tree, const wire::TreeReply& reply) {
    const unsigned deepest = std::min<unsigned>(tree.depth(), reply.depth);
    if (pass_->level >= deepest) return compare_rows_under(tree, reply.nodes);
    const unsigned level = std::min(pass_->level + levels_at_once, deepest);
    const unsigned deeper = level - pass_->level;
    // With this many nodes, comparing them costs as much as comparing rows.
    if (reply.nodes.size() << deeper > max_nodes_offered)
        return compare_rows_under(tree, reply.nodes);
    pass_->level = level;
    pass_->nodes.clear();
    for (const std::uint32_t node : reply.nodes)
        for (std::uint32_t child = 0; child < std::uint32_t{1} << deeper; ++child)
            pass_->nodes.push_back(node << deeper | child);
    offer();
}

void AntiEntropy::compare_rows_under(const Tree& tree, const std::vector<std::uint32_t>& nodes) {
    runtime_.counters.add("exchange.nodes_different", nodes.size());
    const unsigned bits = stores_.of(pass_->partition).trees().partition_bits();
    // The tree may have been replaced since the offer, and be less deep.
    const unsigned below = std::max(tree.depth(), pass_->level) - pass_->level;
    const std::uint32_t nodes_read_over = leaves_read_over >> below;
    std::uint32_t next = 0;
    for (const std::uint32_t node : nodes) {
        RowRange range = rows_under(bits, pass_->partition, pass_->level, node);
        if (!pass_->ranges.empty() && node - next <= nodes_read_over)
            pass_->ranges.back().last = range.last;
        else
            pass_->ranges.push_back(std::move(range));
        next = node + 1;
    }
    std::ranges::reverse(pass_->ranges);
    pass_->nodes.clear();
    next_range() ? offer() : finish_pass();
}

void AntiEntropy::compare_all_rows() {
    pass_->nodes.clear();
    offer();
}

void AntiEntropy::on(const NodeId& from, std::uint64_t ring, const wire::TreeOffer& offer) {
    if (!is_sound(offer)) {
        runtime_.counters.add("exchange.odd");
        return;
    }
    wire::TreeReply reply;
    reply.id = offer.id;
    reply.lost_ms = runtime_.losses.since(offer.partition);
    const Tree* tree = nullptr;
    reply.status = takes_part(from, ring, offer.partition);
    // A node whose data may be outdated must not confirm anything. The other end then offers rows,
    // and the reply to those carries the fence number.
    if (reply.status == wire::PeerStatusCode::ok &&
        !stores_.of(offer.partition).rebuilding(offer.partition))
        tree = stores_.of(offer.partition).trees().want(offer.partition);
    if (tree && offer.level <= tree->depth()) {
        reply.depth = static_cast<std::uint8_t>(tree->depth());
        reply.nodes = different_nodes(*tree, offer);
    } else if (reply.status == wire::PeerStatusCode::ok) {
        reply.status = wire::PeerStatusCode::not_ready;
    }
    runtime_.send(from, std::move(reply));
}

}  // namespace dynamo
