#include "libdynamo/loss/rule.h"

#include <algorithm>

#include "libdynamo/ring/transition.h"

namespace dynamo {
namespace {

/// The remainder of `hints_ms` by this number names the fallback, so that one fallback that reports
/// twice is not taken for two.
constexpr WallMs fallback_tags = 256;

}  // namespace

bool covers_writes(std::size_t whole, std::size_t owners, std::size_t write_quorum) {
    return whole >= owners_that_meet(write_quorum, owners);
}

bool covers_registers(std::size_t whole, std::size_t owners) {
    return whole >= owners - (owners / 2);
}

wire::Loss lost_copy(const wire::Loss& known, WallMs now) {
    return {.partition = known.partition,
            .copy_ms = std::max({now, known.copy_ms + 1, known.hints_ms + 1})};
}

wire::Loss lost_hints(const wire::Loss& known, WallMs now, std::size_t fallback) {
    const WallMs after =
        std::max({now, known.hints_ms, known.copy_ms, known.lost_ms, known.accepted_ms});
    const WallMs tag = static_cast<WallMs>(fallback) % fallback_tags;
    return {.partition = known.partition,
            .hints_ms = (((after / fallback_tags) + 1) * fallback_tags) + tag};
}

wire::Loss merged_loss(const wire::Loss& known, const wire::Loss& other) {
    const auto later = [&](WallMs wire::Loss::* field) {
        constexpr auto max_ms = static_cast<WallMs>(wire::max_client_number);
        return std::max(known.*field, std::min(other.*field, max_ms));
    };
    wire::Loss after{.partition = other.partition,
                     .lost_ms = later(&wire::Loss::lost_ms),
                     .accepted_ms = later(&wire::Loss::accepted_ms),
                     .copy_ms = later(&wire::Loss::copy_ms),
                     .hints_ms = later(&wire::Loss::hints_ms),
                     .healed_ms = later(&wire::Loss::healed_ms)};
    const auto is_same_incident = [&](WallMs one, WallMs another) {
        return std::min(one, another) > after.healed_ms;
    };
    // Hints on two fallbacks are two copies.
    if (known.hints_ms % fallback_tags != other.hints_ms % fallback_tags &&
        is_same_incident(known.hints_ms, other.hints_ms))
        after.copy_ms = std::max(after.copy_ms, std::min(known.hints_ms, other.hints_ms));
    if (is_same_incident(after.copy_ms, after.hints_ms) && after.hints_ms > after.accepted_ms)
        after.lost_ms = std::max({after.lost_ms, after.copy_ms, after.hints_ms});
    return after;
}

}  // namespace dynamo
