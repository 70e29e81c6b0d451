#include "daemon/node/recovery/loss_keeper.h"

#include <algorithm>
#include <utility>

#include "daemon/node/local/notes.h"
#include "libdynamo/loss/rule.h"
#include "libdynamo/ring/partition_set.h"

namespace dynamo {
namespace {

/// A rebuild changes the table with every partition, and each store is a sync.
constexpr Duration store_interval = std::chrono::milliseconds(50);
constexpr std::uint64_t rises_to_hear_all = 3;
constexpr std::size_t news_fanout = 12;
/// It grows, because a member can be down for days.
constexpr Duration first_heal_interval = std::chrono::milliseconds(20);
constexpr Duration max_heal_interval = std::chrono::seconds(10);

/// Returns when a node that may have held hints was last removed as lost; 0 if the ring has no such
/// removal.
WallMs last_lost_fallback_ms(const RingState& ring) {
    for (std::size_t at = ring.epochs.size() - 1; at > 0; --at) {
        const Epoch& before = ring.epochs[at - 1];
        for (const NodeId& node : ring.epochs[at].lost) {
            if (std::ranges::binary_search(before.lost, node)) continue;
            const bool was_leaving =
                !std::ranges::binary_search(before.members, node, {}, &Member::id);
            if (has_fallbacks(before.members.size() + (was_leaving ? 1 : 0), before.copies))
                return ring.epochs[at].issued.wall_ms;
        }
    }
    return 0;
}

}  // namespace

void LossKeeper::on(const NodeId& from, const wire::GossipDigest& gossip) {
    const std::uint64_t own = runtime_.losses.fingerprint();
    if (own != 0 && own != gossip.losses) runtime_.send_losses(from);
}

void LossKeeper::on(const NodeId& from, const wire::LossTable& table) {
    if (!runtime_.routes.find(from)) return;
    for (const wire::Loss& loss : table.losses)
        if (loss.partition < runtime_.routes.partitions()) runtime_.losses.merge(loss);
    merge_restored(table.restored);
}

void LossKeeper::on(const NodeId& from, const wire::LossGroups& message) {
    if (!runtime_.routes.find(from)) return;
    const std::uint16_t partitions = runtime_.routes.partitions();
    for (auto [loss, others] : message.groups) {
        if (loss.partition < partitions) runtime_.losses.merge(loss);
        if (others.size() != set_bytes(partitions)) continue;
        for (loss.partition = 0; loss.partition < partitions; ++loss.partition)
            if (is_in(others, loss.partition)) runtime_.losses.merge(loss);
    }
    merge_restored(message.restored);
}

void LossKeeper::merge_restored(const std::vector<wire::RestoredCopy>& copies) {
    if (!runtime_.options.reports_losses) return;
    for (const wire::RestoredCopy& copy : copies) {
        runtime_.losses.add_restored(copy);
        runtime_.count_restored(copy.partition);
    }
}

void LossKeeper::on_new_ring() {
    const RingState* const ring = ring_();
    if (!ring || runtime_.is_shut_out) return;
    for (const Epoch& epoch : ring->epochs) {
        // A member that sees the ring only after the move hears of the loss from the new owners.
        const Bytes lacking = epoch.lacking.empty()
                                  ? casualties(*ring, epoch).as_set(epoch.partitions)
                                  : epoch.lacking;
        if (lacking.empty()) continue;
        for (std::uint16_t partition = 0; partition < epoch.partitions; ++partition)
            if (is_in(lacking, partition)) runtime_.losses.merge({partition, epoch.issued.wall_ms});
    }
    for (const std::uint16_t partition : runtime_.losses.with_restored())
        runtime_.count_restored(partition);
    // A healing that is dated in the future would hide all faults until then.
    const WallMs removed_ms = last_lost_fallback_ms(*ring);
    const bool is_ahead = removed_ms > runtime_.time() + ClusterTime::tolerance_ms;
    runtime_.losses.lose_member(runtime_.routes.owned_by(runtime_.self()),
                                is_ahead ? runtime_.time() : removed_ms);
}

Instant LossKeeper::wake_at() const {
    const Losses& losses = runtime_.losses;
    return std::min(healing_.empty() ? Instant::max() : next_heal_,
                    losses.is_changed() || losses.has_news() ? next_store_ : Instant::max());
}

bool LossKeeper::compare(std::uint16_t partition, Progress::Mark since) {
    const auto owners = runtime_.routes.owners(partition);
    if (!stores_.of(partition).may(CopyUse::act_alone, partition)) return false;
    bool is_equal = true;
    for (const NodeId& owner : owners) {
        const Progress::Entry* const pair = progress_.find(partition, owner);
        if (owner == runtime_.self() || (pair && pair->copied > since &&
                                         pair->copied == pair->compared && pair->differences == 0))
            continue;
        is_equal = false;
        if (owners.front() == runtime_.self() && failure_detector_.healthy(owner))
            progress_.want(partition, owner);
    }
    return is_equal;
}

void LossKeeper::heal() {
    const auto before = std::exchange(healing_, {});
    const std::uint64_t fence = runtime_.fence.number();
    const bool knows_fence = runtime_.may(CopyUse::store);
    bool has_advanced = false;
    for (const std::uint16_t partition : runtime_.routes.owned_by(runtime_.self())) {
        const WallMs lost_ms = runtime_.losses.unhealed_since(partition);
        if (lost_ms == 0) continue;
        const auto known = before.find(partition);
        const bool goes_on =
            knows_fence && known != before.end() && known->second.lost_ms == lost_ms;
        has_advanced = has_advanced || (knows_fence && !goes_on);
        // A node that does not know its number starts over when it does.
        Healing& healing = healing_[partition] =
            goes_on ? known->second : Healing{knows_fence ? lost_ms : 0, fence};
        if (!knows_fence) continue;
        if (fence < healing.fence + rises_to_hear_all) {
            tombstones_.hurry_with_others();
            continue;
        }
        has_advanced = has_advanced || !healing.without_hints;
        if (!healing.without_hints) healing.without_hints = progress_.mark();
        if (healing.is_equal) {
            runtime_.losses.merge({.partition = partition, .healed_ms = lost_ms});
        } else if (compare(partition, *healing.without_hints)) {
            has_advanced = healing.is_equal = true;
            healing.fence = fence;
        }
    }
    heal_interval_ = has_advanced
                         ? first_heal_interval
                         : std::min<Duration>(std::max(heal_interval_ * 5 / 4, first_heal_interval),
                                              max_heal_interval);
    next_heal_ = runtime_.now.instant +
                 (healing_.empty() ? runtime_.options.gossip_interval : heal_interval_);
}

void LossKeeper::tick() {
    if (runtime_.now.instant >= next_heal_) heal();
    if (runtime_.now.instant < wake_at()) return;
    next_store_ = runtime_.now.instant + store_interval;
    next_heal_ = std::min(next_heal_, runtime_.now.instant + first_heal_interval);
    if (const auto stored = runtime_.store_losses(); !stored)
        runtime_.log_rarely("losses", Severity::error,
                            "lost partitions cannot be noted: " + stored.error().message);
    const auto news = runtime_.losses.take_news();
    if (news.empty()) return;
    for (const std::uint16_t partition : news)
        // Names that stay after an error are not listed while the partition is not lost.
        if (!runtime_.losses.is_lost(partition))
            (void)erase_notes(stores_.of(partition).storage(),
                              partition_note(lost_key_prefix, partition));
    const auto& peers = runtime_.routes.peers();
    for (const Member& peer : peers)
        if (peer.id != runtime_.self() &&
            (peers.size() <= news_fanout || runtime_.random.below(peers.size()) < news_fanout))
            runtime_.send_losses(peer.id);
    const auto lost = runtime_.losses.lost();
    if (lost.empty()) return runtime_.log(Severity::info, "all losses of data are accepted");
    runtime_.log(Severity::error,
                 "too few owners have a whole copy of partition " +
                     std::to_string(lost.front().partition) +
                     (lost.size() == 1 ? "" : " and " + std::to_string(lost.size() - 1) + " more") +
                     ", so acknowledged writes may be lost; see dyn-repair lost");
}

}  // namespace dynamo
