// Compares what readers get of a key: values and expiries, and no clocks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

/// Values that have expired by `now_ms` do not count.
[[nodiscard]] inline bool has_same_values(const RingView& ring, std::string_view key,
                                          const std::vector<Version>& left,
                                          const std::vector<Version>& right, std::int64_t now_ms) {
    const bool latest_only = ring.shows_latest_only(key) || ring.is_consistent(key);
    const auto expiries = [&](const std::vector<Version>& versions) {
        std::map<std::string_view, std::int64_t> values;
        // Of equal times the last dot wins.
        const auto latest =
            std::ranges::max_element(versions.rbegin(), versions.rend(), {}, &Version::wall_ms);
        for (const Version& version : versions) {
            const std::int64_t ends_ms = version.ends_ms == 0 ? INT64_MAX : version.ends_ms;
            if (!version.tombstone && ends_ms > now_ms && (!latest_only || &version == &*latest)) {
                values[version.value] = std::max(values[version.value], ends_ms);
            }
        }
        return values;
    };
    return expiries(left) == expiries(right);
}

}  // namespace dynamo::cli
