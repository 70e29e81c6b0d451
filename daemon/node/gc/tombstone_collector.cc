#include "daemon/node/gc/tombstone_collector.h"

#include <algorithm>
#include <utility>

#include "daemon/node/comparison/compare.h"
#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

/// Every owner reads the records of a batch in one step. It ends after so many, or these bytes.
constexpr std::size_t max_rows_sent = 256;
constexpr std::size_t max_batch_bytes = 1u << 20;
/// Most rows that one step reads; the next step continues behind them.
constexpr std::size_t max_looked = 4096;
constexpr std::size_t entry_bytes = 64;

Digest digest_from(BytesView bytes) {
    Digest digest{};
    std::ranges::copy(bytes, reinterpret_cast<char*>(digest.data()));
    return digest;
}

/// An owner that has lost its registers may have to restore them from the records. Without the
/// tombstone it would take the older value of an owner that has missed the delete.
bool stands_for_register(const NodeRuntime& runtime, const LocalStore& store,
                         std::uint16_t partition, BytesView row) {
    return !store.may(CopyUse::vote, partition) && row.size() > position_bytes &&
           runtime.is_consistent(row.substr(position_bytes));
}

}  // namespace

TombstoneCollector::TombstoneCollector(NodeRuntime& runtime, LocalStores& stores,
                                       FenceKeeper& fence, BeforeReduce before_reduce)
    : runtime_(runtime),
      stores_(stores),
      fence_(fence),
      before_reduce_(std::move(before_reduce)),
      next_round_(runtime.now.instant + runtime.options.purge_interval) {}

void TombstoneCollector::stop_round() {
    batch_.reset();
    resumes_.reset();
}

void TombstoneCollector::on_new_ring() {
    objections_.clear();
    stop_round();
}

void TombstoneCollector::on(FenceKeeper::News news) {
    if (news == FenceKeeper::News::went_back) on_new_ring();
    if (news == FenceKeeper::News::all_answered) advance();
}

Instant TombstoneCollector::batch_deadline() const {
    return batch_->sent + runtime_.options.asks_again_after() +
           runtime_.late_answers.longest_delay(runtime_.now.instant);
}

void TombstoneCollector::tick() {
    if (batch_ && runtime_.now.instant >= batch_deadline()) stop_round();
    if (!batch_ && resumes_ && runtime_.now.instant >= *resumes_) go_on();
    if (!fence_.begin_step() || batch_ || resumes_) return;
    const auto work = has_work();
    if (!work || (fence_.settled() && !*work)) return;
    if (fence_.all_answered()) return advance();
    fence_.ask_members();
    if (fence_.settled() && runtime_.now.instant >= next_round_ + runtime_.options.purge_interval)
        advance();
}

void TombstoneCollector::hurry() {
    next_round_ = runtime_.now.instant;
    fence_.hurry();
}

void TombstoneCollector::hurry_with_others() {
    if (runtime_.routes.peers().size() <= FenceKeeper::max_askers) return hurry();
    fence_.step_by(runtime_.now.instant + runtime_.options.gossip_interval);
    next_round_ = std::min(next_round_, fence_.next_step());
}

Instant TombstoneCollector::wake_at() const {
    if (!runtime_.is_in_ring) return Instant::max();
    if (!batch_) return std::min(fence_.next_step(), resumes_.value_or(Instant::max()));
    return std::min(fence_.next_step(), batch_deadline());
}

Result<bool> TombstoneCollector::has_work() const {
    const auto first = stores_.next_reducible(0);
    if (!first) return std::unexpected(first.error());
    // Lost copies are healed when the fence has risen (loss_keeper.h).
    return first->has_value() || runtime_.losses.unhealed() > 0;
}

void TombstoneCollector::advance() {
    if (batch_ || resumes_ || runtime_.now.instant < next_round_) return;
    next_round_ = runtime_.now.instant + runtime_.options.purge_interval;
    objections_.clear();
    unreadable_ = 0;
    go_on();
}

/// Offers one batch after the other, then raises the number.
void TombstoneCollector::go_on() {
    const Instant now = runtime_.now.instant;
    resumes_ = runtime_.throttle.ready(BackgroundThrottle::Kind::exchange, now);
    if (*resumes_ > now) return;
    looked_ = 0;
    auto batch = next_batch();
    // An entry of the list is about as long as a key, and costs less than a record.
    runtime_.throttle.spend(BackgroundThrottle::Kind::exchange, batch ? batch->items.size() : 0,
                            looked_ * entry_bytes, now);
    if (batch) return offer(std::move(*batch));
    if (looked_ >= max_looked) return;
    resumes_.reset();
    const auto work = has_work();
    if (work && *work && fence_.all_answered()) fence_.raise(runtime_.fence.number() + 1);
}

std::optional<TombstoneCollector::Batch> TombstoneCollector::next_batch() {
    while (looked_ < max_looked) {
        const auto found = stores_.next_reducible(next_partition_);
        if (!found) return std::nullopt;
        if (!*found) {
            next_partition_ = 0;
            next_row_.clear();
            return std::nullopt;
        }
        if (**found != next_partition_) {
            next_partition_ = **found;
            next_row_.clear();
        }
        const std::uint16_t at = **found;
        if (stores_.of(at).may(CopyUse::act_alone, at) &&
            runtime_.routes.owners(at).front() == runtime_.self()) {
            Batch batch;
            batch.partition = **found;
            if (!collect(batch)) return std::nullopt;
            if (!batch.items.empty()) return batch;
            if (looked_ >= max_looked) return std::nullopt;
        }
        ++next_partition_;
        next_row_.clear();
    }
    return std::nullopt;
}

Result<void> TombstoneCollector::collect(Batch& batch) {
    std::vector<Bytes> rows;
    batch.ended_by = runtime_.time();
    const std::uint64_t own = runtime_.fence.number();
    batch.reached = fence_.all_answered() || own == 0 ? own : own - 1;
    const auto visit = [&](BytesView row, const Reducible::Entry& entry) {
        next_row_ = Bytes(row) + '\0';
        if (entry.due <= batch.ended_by && fence_.needed(entry.since) <= batch.reached)
            rows.emplace_back(row);
        return ++looked_ < max_looked && rows.size() < max_rows_sent;
    };
    if (auto scanned = stores_.of(batch.partition)
                           .reducible()
                           .scan(batch.partition, Bytes(next_row_), {}, visit);
        !scanned)
        return scanned;
    std::size_t bytes = 0;
    for (Bytes& row : rows) {
        if (bytes >= max_batch_bytes) {
            next_row_ = std::move(row);
            break;
        }
        if (stands_for_register(runtime_, stores_.of(batch.partition), batch.partition, row))
            continue;
        const auto object = stores_.of(batch.partition).read_bytes({batch.partition, {}, row});
        if (!object) ++unreadable_;
        if (!object || object->empty()) continue;
        bytes += object->size();
        batch.items.push_back({std::move(row), digest_bytes(*object)});
    }
    runtime_.throttle.spend(BackgroundThrottle::Kind::exchange, 0, bytes, runtime_.now.instant);
    return {};
}

void TombstoneCollector::offer(Batch batch) {
    DYN_CHECK(!batch_ && runtime_.routes.stable(batch.partition));
    batch.id = runtime_.next_id();
    batch.sent = runtime_.now.instant;
    batch.agreed.assign(batch.items.size(), 0);
    for (const NodeId& owner : runtime_.routes.owners(batch.partition)) {
        if (owner == runtime_.self()) continue;
        batch.waiting.insert(owner);
        runtime_.send(owner, wire::PurgeOffer{batch.id, batch.partition, batch.reached, batch.items,
                                              batch.ended_by});
    }
    batch_ = std::move(batch);
    if (batch_->waiting.empty()) finish_batch();
}

void TombstoneCollector::on(const NodeId& from, const wire::PurgeOffer& offer) {
    wire::PurgeReply reply;
    reply.id = offer.id;
    if (!runtime_.routes.is_owner(runtime_.self(), offer.partition) ||
        !runtime_.routes.is_owner(from, offer.partition)) {
        reply.status = wire::PeerStatusCode::not_owner;
    } else if (!fence_.settled() || runtime_.fence.number() < offer.fence ||
               !stores_.of(offer.partition).may(CopyUse::act_alone, offer.partition) ||
               offer.ended_by > runtime_.time() + ClusterTime::tolerance_ms) {
        reply.status = wire::PeerStatusCode::not_ready;
    } else {
        for (std::size_t i = 0; i < offer.items.size(); ++i) {
            const wire::ExchangeItem& item = offer.items[i];
            if (stands_for_register(runtime_, stores_.of(offer.partition), offer.partition,
                                    item.row))
                continue;
            const auto entry =
                stores_.of(offer.partition).reducible().find(offer.partition, item.row);
            if (!entry || !*entry || fence_.needed((*entry)->since) > offer.fence) continue;
            const auto object =
                stores_.of(offer.partition).read_bytes({offer.partition, {}, item.row});
            if (object && item.digest.size() == sizeof(Digest) &&
                digest(*object) == digest_from(item.digest))
                reply.agreed.push_back(static_cast<std::uint32_t>(i));
        }
    }
    runtime_.send(from, std::move(reply));
}

void TombstoneCollector::on(const NodeId& from, const wire::PurgeReply& reply) {
    if (!batch_ || batch_->id != reply.id || batch_->waiting.erase(from) == 0) return;
    note(from, reply);
    if (reply.status != wire::PeerStatusCode::ok) return stop_round();
    for (const std::uint32_t place : reply.agreed)
        if (place < batch_->agreed.size()) ++batch_->agreed[place];
    if (batch_->waiting.empty()) finish_batch();
}

void TombstoneCollector::note(const NodeId& from, const wire::PurgeReply& reply) {
    const bool looked = reply.status == wire::PeerStatusCode::ok;
    const std::size_t agreed = std::min(reply.agreed.size(), batch_->items.size());
    if (looked && agreed == batch_->items.size()) return;
    Objection& objection = objections_[from];
    objection.refused |= !looked;
    if (looked) objection.records += batch_->items.size() - agreed;
}

void TombstoneCollector::finish_batch() {
    DYN_CHECK(batch_ && batch_->waiting.empty());
    Batch batch = std::move(*batch_);
    batch_.reset();
    const auto owners = runtime_.routes.owners(batch.partition);
    const std::size_t others = owners.size() - 1;
    wire::PurgeOrder order{batch.partition, batch.reached, {}, batch.ended_by};
    for (std::size_t i = 0; i < batch.items.size(); ++i)
        if (batch.agreed[i] >= others) order.items.push_back(std::move(batch.items[i]));
    if (!order.items.empty()) {
        for (const NodeId& owner : owners)
            if (owner != runtime_.self()) runtime_.send(owner, order);
        reduce(order);
    }
    go_on();
}

void TombstoneCollector::on(const NodeId& from, const wire::PurgeOrder& order) {
    if (runtime_.routes.is_owner(from, order.partition) && runtime_.fence.number() >= order.fence)
        reduce(order);
}

void TombstoneCollector::reduce(const wire::PurgeOrder& order) {
    // The copy may have changed its state since the offer.
    if (!stores_.of(order.partition).may(CopyUse::act_alone, order.partition)) return;
    for (const wire::ExchangeItem& item : order.items) {
        if (item.digest.size() != sizeof(Digest) || item.row.size() <= 8) continue;
        const RecordLocation slot{order.partition, {}, item.row};
        const auto ready = before_reduce_(slot);
        const auto done =
            ready
                ? stores_.of(order.partition).reduce(slot, digest_from(item.digest), order.ended_by)
                : std::unexpected(ready.error());
        if (!done) {
            runtime_.log(Severity::error, "a record cannot be reduced: " + done.error().message);
            return;
        }
    }
}

}  // namespace dynamo
