#include "daemon/node/watches/expiries.h"

#include <algorithm>
#include <iterator>

namespace dynamo {
namespace {

constexpr std::size_t max_keys_per_step = 256;
constexpr Duration step_interval = std::chrono::milliseconds(5);

constexpr Duration failure_interval = std::chrono::seconds(1);

}  // namespace

void Expiries::start() {
    if (!std::exchange(is_running_, true)) scan_ = Scan{runtime_.time()};
}

void Expiries::stop() {
    is_running_ = false;
    timers_.clear();
    times_.clear();
    dropped_from_.reset();
    scan_.reset();
}

void Expiries::add(const Bytes& key, WallMs at) {
    if (!is_running_ || at == 0) return;
    // The earlier timer finds the later expiry.
    const auto [known, is_new] = times_.try_emplace(key, at);
    if (!is_new && known->second <= at) return;
    timers_.erase({std::exchange(known->second, at), key});
    timers_.emplace(at, key);
    if (timers_.size() <= max_timers) return;
    const auto last = timers_.extract(std::prev(timers_.end()));
    const WallMs dropped = last.value().first;
    dropped_from_ = std::min(dropped_from_.value_or(dropped), dropped);
    times_.erase(last.value().second);
}

bool Expiries::has_told(const Bytes& key, WallMs at) const {
    const auto timer = times_.find(key);
    return (timer == times_.end() || timer->second > at) && (!scan_ || at <= scan_->after) &&
           (!dropped_from_ || at < *dropped_from_);
}

Result<WallMs> Expiries::first_expiry(const Bytes& key, WallMs after) {
    const auto slot = RecordLocation::of(runtime_.routes, key);
    const auto record = stores_.of(slot.partition).read(slot);
    if (record) return first_end((*record)->object, after);
    // Its repair is a write, and sets the timer.
    if (record.error().code == Code::corrupt) return 0;
    return std::unexpected(record.error());
}

Result<void> Expiries::scan_some() {
    const auto partition = stores_.next_reducible(scan_->partition);
    if (!partition) return std::unexpected(partition.error());
    if (!*partition) {
        scan_.reset();
        return {};
    }
    if (std::exchange(scan_->partition, **partition) != **partition) scan_->row.clear();
    std::vector<std::pair<Bytes, WallMs>> rows;
    const auto scanned =
        stores_.of(**partition)
            .reducible()
            .scan(**partition, scan_->row, {}, [&](BytesView row, const Reducible::Entry& entry) {
                rows.emplace_back(row, entry.due);
                return rows.size() < max_keys_per_step;
            });
    if (!scanned) return scanned;
    for (const auto& [row, due] : rows) {
        const Bytes key = row.substr(position_bytes);
        const auto at = due > scan_->after ? due : first_expiry(key, scan_->after);
        if (!at) return std::unexpected(at.error());
        add(key, *at);
        scan_->row = row + '\0';
    }
    if (rows.size() < max_keys_per_step) scan_ = Scan{scan_->after, scan_->partition + 1};
    return {};
}

std::vector<Bytes> Expiries::tick() {
    std::vector<Bytes> expired;
    if (runtime_.now.instant < wake_at()) return expired;
    const WallMs now = runtime_.time();
    if (!scan_ && dropped_from_ && *dropped_from_ <= now)
        scan_ = Scan{*std::exchange(dropped_from_, std::nullopt) - 1};
    bool has_failed = false;
    // Most partitions have few entries.
    for (int left = 16; left > 0 && scan_ && !has_failed; --left) {
        has_failed = !scan_some();
        if (scan_ && !scan_->row.empty()) break;
    }
    for (std::size_t left = max_keys_per_step; left > 0 && !timers_.empty() && !has_failed;
         --left) {
        const auto [at, key] = *timers_.begin();
        if (at > now) break;
        const auto first = first_expiry(key, at - 1);
        const auto next = first && *first <= now ? first_expiry(key, now) : first;
        has_failed = !next;
        if (has_failed) break;
        timers_.erase(timers_.begin());
        times_.erase(key);
        if (*first != 0 && *first <= now) expired.push_back(key);
        add(key, *next);
    }
    next_step_ = runtime_.now.instant + (has_failed ? failure_interval : step_interval);
    return expired;
}

Instant Expiries::wake_at() const {
    if (scan_) return next_step_;
    if (timers_.empty() && !dropped_from_) return Instant::max();
    WallMs first = dropped_from_.value_or(INT64_MAX);
    if (!timers_.empty()) first = std::min(first, timers_.begin()->first);
    // At most a second, because the wall clock may jump.
    const std::chrono::milliseconds left(std::clamp<WallMs>(first - runtime_.time(), 0, 1000));
    return std::max(next_step_, runtime_.now.instant + left);
}

}  // namespace dynamo
