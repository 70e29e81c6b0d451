#include "libdynamo/client/expiry.h"

#include <algorithm>

#include "dynamo/options.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo {
namespace {

/// The end of the year 9999.
constexpr std::int64_t max_ends_ms = 253'402'300'799'999;
constexpr std::int64_t max_relative_ms = std::chrono::milliseconds(std::chrono::years(100)).count();

/// Returns 0 if there is none, or one of them never expires.
std::int64_t last_end_ms(const Values& values) {
    std::int64_t last = 0;
    for (const Version* version : values) {
        if (version->ends_ms == 0) return 0;
        last = std::max(last, version->ends_ms);
    }
    return last;
}

}  // namespace

std::chrono::milliseconds time_left(const Values& values) {
    const std::int64_t ends_ms = last_end_ms(values);
    if (ends_ms == 0) return {};
    return std::chrono::milliseconds(std::max<std::int64_t>(ends_ms - cluster_now_ms(), 1));
}

std::chrono::milliseconds expire_at(std::int64_t ends_ms) {
    if (ends_ms == 0) return {};
    return keep_ttl + std::chrono::milliseconds(std::clamp<std::int64_t>(ends_ms, 1, max_ends_ms));
}

std::chrono::milliseconds expire_with(const Values& values) {
    return expire_at(last_end_ms(values));
}

PutOptions replacing(const Got& got) {
    return {.mode = PutMode::context, .context = got.context, .ttl = expire_with(got.values())};
}

Result<WireExpiry> wire_expiry(std::chrono::milliseconds ttl, bool may_keep) {
    if (ttl.count() >= 0) return WireExpiry{.ttl_ms = static_cast<std::uint64_t>(ttl.count())};
    if (ttl == keep_ttl && may_keep) return WireExpiry{.keeps = true};
    if (ttl == keep_ttl) return fail(Code::bad_request, "only a put can keep the TTL; give none");
    if (ttl > expire_at(max_ends_ms))
        return fail(Code::bad_request, "the time to live is negative");
    const std::int64_t ends_ms = (ttl - keep_ttl).count();
    // For older daemons, which ignore `ends_ms`.
    const auto left_ms = std::clamp<std::int64_t>(ends_ms - cluster_now_ms(), 1, max_relative_ms);
    return WireExpiry{.ttl_ms = static_cast<std::uint64_t>(left_ms), .ends_ms = ends_ms};
}

}  // namespace dynamo
