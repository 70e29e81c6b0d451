// What the calls of the C interface share.
//
// Threads: thread-safe
#pragma once

#include <algorithm>
#include <chrono>
#include <string>

#include "libdynamo/async/io.h"
#include "libdynamo/c/future.h"

// NOLINTNEXTLINE(readability-identifier-naming): dynamo.h names it
struct dynamo_client {
    dynamo::SharedClient shared;
};

namespace dynamo::c {

inline std::string text_at(const char* data, std::size_t size) {
    return size == 0 ? std::string() : std::string(data, size);
}

inline std::chrono::milliseconds time_of(std::uint64_t ms) {
    return std::chrono::milliseconds(
        static_cast<std::int64_t>(std::min<std::uint64_t>(ms, INT64_MAX)));
}

inline bool has(const dynamo_options& options, dynamo_flag flag) {
    return (options.flags & flag) != 0;
}

inline std::chrono::milliseconds ttl_of(const dynamo_options& options) {
    if (has(options, DYNAMO_KEEP_TTL)) return keep_ttl;
    const std::chrono::milliseconds time = time_of(options.ttl_ms);
    return has(options, DYNAMO_EXPIRE_AT) ? expire_at(time.count()) : time;
}

[[nodiscard]] Answer answer_from(const Got& got);
[[nodiscard]] Result<void> check(const dynamo_options& options);

/// As start(); `begin` also gets the options, if they are known ones.
dynamo_future* start_with(const dynamo_options* options, const auto& begin) {
    const dynamo_options given = options != nullptr ? *options : dynamo_options{};
    return start([&](const Future& future) {
        const auto known = check(given);
        known ? begin(future, given) : complete(future, std::unexpected(known.error()));
    });
}

/// Completes the future with a call in the client's thread. `timeout_ms`: 0 is none.
using Steps = std::function<async::Task<Result<Answer>>(async::Io&)>;
void run_steps(const Future& future, const SharedClient& client, std::uint64_t timeout_ms,
               Steps steps);

}  // namespace dynamo::c
