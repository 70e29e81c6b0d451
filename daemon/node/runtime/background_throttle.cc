#include "daemon/node/runtime/background_throttle.h"

#include <algorithm>

namespace dynamo {
namespace {

constexpr std::size_t bytes_a_record = 1024;
/// With fewer requests than this in the window there is no load, and their p99 means nothing.
constexpr std::uint64_t least_requests = 50;
/// Fewer than this take a few hundredths of a core. They count as quick up to the limit that the
/// paper gives as an example. Their p99 would be the slowest one, which may have met a checkpoint.
constexpr std::uint64_t max_trickle_requests = 1000;
constexpr Duration max_trickle_latency = std::chrono::milliseconds(50);
/// A put waits for a sync that is running and then for its own, whatever else the node does. But a
/// disk that is slower than this may be so because of the background work.
constexpr int syncs_per_put = 2;
constexpr Duration max_trickle_sync = std::chrono::milliseconds(25);
constexpr double trickle_quantile = 0.95;
/// Lower targets would only measure noise.
constexpr Duration least_target = std::chrono::milliseconds(1);
/// Work that is paid for within this time does not wait: a wake-up would cost more.
constexpr Duration not_worth_waiting = std::chrono::milliseconds(10);
constexpr double microseconds = 1e6;

Duration p99_of(const Histogram& latencies) {
    return Duration(static_cast<Duration::rep>(latencies.at(0.99)));
}

}  // namespace

void BackgroundThrottle::answered(Instant now, Duration took) {
    advance(now);
    window_[present_].latencies.record(
        static_cast<std::uint64_t>(std::max<Duration::rep>(took.count(), 0)));
}

void BackgroundThrottle::answered(Instant now, const Histogram& took) {
    advance(now);
    window_[present_].latencies.add(took);
}

void BackgroundThrottle::spend(Kind kind, std::size_t records, std::size_t bytes, Instant now) {
    advance(now);
    const auto cost = static_cast<double>(bytes + records * bytes_a_record);
    window_[present_].spent += cost;
    if (has_own_limit(kind) && by_hand_ == 0) return;
    Account& account = accounts_[static_cast<std::size_t>(kind)];
    settle(account, now);
    account.debt += cost;
    account.last_spent = now;
    account.used = true;
}

void BackgroundThrottle::moved(Kind kind, std::size_t bytes, Instant now) {
    advance(now);
    if (kind == Kind::moves) window_[present_].moved_bytes += bytes;
    charge(kind, bytes, now);
}

void BackgroundThrottle::charge(Kind kind, std::size_t bytes, Instant now) {
    if (has_own_limit(kind)) move_account(kind, now).debt += static_cast<double>(bytes);
}

/// The debt may fall below zero, so that the time of a round trip is not lost.
BackgroundThrottle::Account& BackgroundThrottle::move_account(Kind kind, Instant now) {
    Account& account = move_accounts_[kind == Kind::moves ? 0 : 1];
    const auto passed = static_cast<double>((now - account.as_of).count());
    account.debt =
        std::max(-static_cast<double>(burst_bytes(kind)),
                 account.debt - passed * static_cast<double>(move_limit_) / microseconds);
    account.as_of = now;
    return account;
}

void BackgroundThrottle::limit_moves(std::uint64_t rate, Instant now) {
    move_limit_ = rate;
    move_accounts_.fill({.as_of = now});
}

std::uint64_t BackgroundThrottle::move_rate(Instant now) {
    advance(now);
    std::uint64_t bytes = 0;
    for (const Slice& one : window_) bytes += one.moved_bytes;
    // The present second is not over.
    return (bytes - window_[present_].moved_bytes) / (slices - 1);
}

Duration BackgroundThrottle::owed(Kind kind, Instant now) {
    advance(now);
    Account& account = accounts_[static_cast<std::size_t>(kind)];
    settle(account, now);
    double seconds = account.debt / share(now);
    if (has_own_limit(kind))
        seconds =
            std::max(seconds, move_account(kind, now).debt / static_cast<double>(move_limit_));
    const Duration wait(static_cast<Duration::rep>(seconds * microseconds));
    return wait <= not_worth_waiting ? Duration{0} : wait;
}

Instant BackgroundThrottle::ready(Kind kind, Instant now) {
    return now + std::min(owed(kind, now), slice);
}

void BackgroundThrottle::settle(Account& account, Instant now) const {
    const auto passed = static_cast<double>((now - account.as_of).count());
    account.debt = std::max(0.0, account.debt - passed * share(now) / microseconds);
    account.as_of = now;
}

double BackgroundThrottle::share(Instant now) const {
    const auto working = std::ranges::count_if(accounts_, [&](const Account& account) {
        return account.used && (account.debt > 0 || account.last_spent + slice > now);
    });
    return static_cast<double>(rate()) / static_cast<double>(std::max<std::ptrdiff_t>(working, 1));
}

void BackgroundThrottle::moving(bool is) {
    moving_ = is;
    controlled_ = std::max(controlled_, floor());
}

void BackgroundThrottle::fix(std::uint64_t rate, Instant now) {
    advance(now);
    for (Account& account : accounts_) settle(account, now);
    by_hand_ = rate;
}

std::uint64_t BackgroundThrottle::rate() const {
    if (by_hand_ > 0) return by_hand_;
    return has_few_requests_ ? most_rate : controlled_;
}

Duration BackgroundThrottle::target() const {
    if (fixed_target_ > Duration{0}) return fixed_target_;
    if (undisturbed_ == Duration{0}) return Duration{0};
    return std::max(undisturbed_ * 3 / 2, least_target);
}

void BackgroundThrottle::advance(Instant now) {
    if (now < slice_ends_) return;
    // A kind whose work has ended would keep its debt, and with it a share of the rate.
    for (Account& account : accounts_) settle(account, now);
    // After a long pause the whole window is empty.
    if (now >= slice_ends_ + slice * static_cast<Duration::rep>(slices)) {
        window_.fill({});
        idle_ = has_few_requests_ = true;
        p99_ = Duration{0};
        slice_ends_ = now + slice;
        return;
    }
    while (now >= slice_ends_) {
        decide();
        present_ = (present_ + 1) % slices;
        window_[present_] = {};
        slice_ends_ += slice;
    }
}

void BackgroundThrottle::decide() {
    Histogram all;
    Histogram calm;
    for (const Slice& one : window_) {
        all.add(one.latencies);
        if (one.spent <= static_cast<double>(least_rate)) calm.add(one.latencies);
    }
    idle_ = all.count() < least_requests;
    p99_ = p99_of(all);
    if (calm.count() >= least_requests) {
        const Duration seen = p99_of(calm);
        undisturbed_ =
            undisturbed_ == Duration{0} ? seen : undisturbed_ + (seen - undisturbed_) / 4;
    }
    const Duration usual(static_cast<Duration::rep>(all.at(trickle_quantile)));
    has_few_requests_ =
        idle_ ||
        (fixed_target_ == Duration{0} && all.count() < max_trickle_requests &&
         usual <= max_trickle_latency + syncs_per_put * std::min(sync_time_, max_trickle_sync));
    if (has_few_requests_) return;
    const Duration limit = target();
    if (limit == Duration{0} || p99_ > limit)
        controlled_ = std::max(controlled_ / 2, floor());
    else if (p99_ <= limit * 4 / 5 &&
             window_[present_].spent >= static_cast<double>(controlled_) / 2)
        controlled_ = std::min(controlled_ + controlled_ / 4, most_rate);
}

wire::Pace BackgroundThrottle::pace(Instant now) {
    advance(now);
    return {rate(), by_hand_ > 0, has_few_requests_, static_cast<std::uint64_t>(p99_.count()),
            static_cast<std::uint64_t>(target().count())};
}

}  // namespace dynamo
