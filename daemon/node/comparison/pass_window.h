// Decides how many comparisons (pass.h) run side by side, and how many may wait for records.
//
// Each has one offer in flight. On a local network two of them keep both ends busy, and more would
// only delay requests. A longer round trip takes more. Their records share the link with requests,
// so they also have a credit of bytes. The size of a reply is not known before it arrives, so each
// counts as large as the largest recent one.
//
// Threads: a plain value
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "libdynamo/base/id.h"
#include "libdynamo/base/time.h"

namespace dynamo {

class PassWindow {
  public:
    static constexpr std::size_t max_passes = 32;
    static constexpr std::uint64_t max_credit_bytes = 2U << 20;

    /// The partner has answered an offer after this time.
    void answered(const NodeId& partner, Duration after) {
        const auto [known, is_new] = round_trips_.try_emplace(partner, after);
        if (!is_new && known->second <= after) return;
        known->second = after;
        max_round_trip_ = Duration{0};
        for (const auto& [node, time] : round_trips_)
            max_round_trip_ = std::max(max_round_trip_, time);
    }
    /// An offer of rows has moved so many bytes, in both directions.
    void moved(std::uint64_t bytes) { offer_bytes_ = std::max(bytes, offer_bytes_ / 4 * 3); }
    /// An offer got no answer: the link may be full.
    void timed_out() { offer_bytes_ = max_credit_bytes; }

    /// Returns how many comparisons fill the round trip to the farthest partner. `base`: on a local
    /// network.
    [[nodiscard]] std::size_t passes(std::size_t base) const {
        return std::min(base + static_cast<std::size_t>(max_round_trip_ / step_time), max_passes);
    }
    /// Returns how many offers of rows may be in flight; at least one.
    [[nodiscard]] std::uint64_t offers(std::uint64_t credit_bytes) const {
        return std::max<std::uint64_t>(credit_bytes / std::max(offer_bytes_, min_offer_bytes), 1);
    }

  private:
    /// About what both ends need for one offer.
    static constexpr Duration step_time = std::chrono::microseconds(1500);
    static constexpr std::uint64_t min_offer_bytes = max_credit_bytes / max_passes / 2;

    std::map<NodeId, Duration> round_trips_;  ///< the shortest of each partner: it had no queue
    Duration max_round_trip_{0};
    std::uint64_t offer_bytes_ = max_credit_bytes / 2;
};

}  // namespace dynamo
