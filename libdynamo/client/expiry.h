// The forms that the TTL of a write can have, and how they go into a request.
//
//     keep_ttl   expire_at(1) ... expire_at(max)      negative: an error      0: none      a TTL
//     ├──────────┼──────────────────────────────┼────────────────────────────┼───────────┼──────►
//
// They share one field, because released programs have fixed the size of the options.
//
// Threads: thread-safe
#pragma once

#include <chrono>
#include <cstdint>

#include "dynamo/error.h"

namespace dynamo {

/// As the fields of wire::TimedPutRequest.
struct WireExpiry {
    std::uint64_t ttl_ms = 0;
    std::int64_t ends_ms = 0;
    bool keeps = false;
};
/// `may_keep`: the request is a put.
[[nodiscard]] Result<WireExpiry> wire_expiry(std::chrono::milliseconds ttl, bool may_keep);

}  // namespace dynamo
