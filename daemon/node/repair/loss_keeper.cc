#include "daemon/node/repair/loss_keeper.h"

#include "daemon/node/local/notes.h"

namespace dynamo {
namespace {

/// A rebuild changes the table with every partition, and each store is a sync.
constexpr Duration store_interval = std::chrono::milliseconds(50);

}  // namespace

void LossKeeper::on(const NodeId& from, const wire::GossipDigest& gossip) {
    const std::uint64_t own = runtime_.losses.fingerprint();
    if (own != 0 && own != gossip.losses) runtime_.send(from, runtime_.losses.table());
}

void LossKeeper::on(const NodeId& from, const wire::LossTable& table) {
    if (!runtime_.routes.find(from)) return;
    for (const wire::Loss& loss : table.losses)
        if (loss.partition < runtime_.routes.partitions()) runtime_.losses.merge(loss);
}

Instant LossKeeper::wake_at() const {
    const Losses& losses = runtime_.losses;
    return losses.is_changed() || losses.has_news() ? next_store_ : Instant::max();
}

void LossKeeper::tick() {
    if (runtime_.now.instant < wake_at()) return;
    next_store_ = runtime_.now.instant + store_interval;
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
    for (const Member& peer : runtime_.routes.peers())
        if (peer.id != runtime_.self()) runtime_.send(peer.id, runtime_.losses.table());
    const auto lost = runtime_.losses.lost();
    if (lost.empty()) return runtime_.log(Severity::info, "all losses of data are accepted");
    runtime_.log(Severity::error,
                 "too few owners have a whole copy of partition " +
                     std::to_string(lost.front().partition) +
                     (lost.size() == 1 ? "" : " and " + std::to_string(lost.size() - 1) + " more") +
                     ", so acknowledged writes may be lost; see dyn-repair lost");
}

}  // namespace dynamo
