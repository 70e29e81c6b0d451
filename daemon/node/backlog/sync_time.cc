#include "daemon/node/backlog/sync_time.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace dynamo {
namespace {

constexpr std::size_t light_sync_cost = 3U << 10;
constexpr std::size_t usual_variation = 4;
constexpr Duration quick_sync = std::chrono::milliseconds(25);
constexpr Duration sudden_slow_sync = quick_sync * usual_variation;
constexpr Duration max_fixed_time = std::chrono::seconds(2);
constexpr std::size_t max_compared_syncs = 8;

}  // namespace

void SyncTime::note(Duration took, std::size_t cost) {
    const bool was_quick = std::exchange(last_took_, took) < quick_sync;
    const bool is_as_before = cost <= usual_variation * std::exchange(last_cost_, cost);
    const bool is_fixed =
        cost <= light_sync_cost || (was_quick && is_as_before && took > sudden_slow_sync);
    estimate_ = is_fixed ? std::min(took, max_fixed_time) : std::min(took, estimate_);
    if (took < quick_sync) return slow_syncs_.clear();

    // With large values even the least window never leads to a light sync, so it would stay shut.
    if (slow_syncs_.size() == max_compared_syncs) slow_syncs_.pop_front();
    slow_syncs_.push_back({took, cost});
    estimate_ = std::max(estimate_, std::min(time_for_any_cost(), max_fixed_time));
}

Duration SyncTime::time_for_any_cost() const {
    const auto [lightest, heaviest] = std::ranges::minmax(slow_syncs_, {}, &Sync::cost);
    const Duration quickest = std::ranges::min(slow_syncs_, {}, &Sync::took).took;
    const bool is_flat =
        heaviest.cost >= 2 * lightest.cost && heaviest.took <= quickest + quickest / 8;
    return is_flat ? quickest : Duration{0};
}

}  // namespace dynamo
