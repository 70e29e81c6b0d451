// Describes who holds a lock: the value of the key .lock/NAME, one line of JSON.
//
//     {"host":"db1","pid":4711,"user":"anna","command":"backup","since":"2026-12-24T10:00:03.123Z",
//      "ttl":15,"count":7,"id":"5f0c…"}
//
// Threads: value type
// Errors:  none; a value that dyn-lock has not written gives a holder without host and id
#pragma once

#include <chrono>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace dynamo::recipes {

constexpr std::chrono::milliseconds default_lock_ttl{15000};
constexpr std::chrono::milliseconds shortest_lock_ttl{1000};

struct Holder {
    std::string host;
    std::int64_t pid = 0;
    std::string user;
    std::string command;  ///< its name without arguments, which may be secret
    std::string since;    ///< set when the lock is taken
    std::chrono::milliseconds ttl = default_lock_ttl;
    std::int64_t count = 0;  ///< number of renewals
    std::string id;          ///< random; differs for each acquisition
};

/// Returns this process as the holder of a lock, with a new id.
[[nodiscard]] Holder this_process(const std::string& command, std::chrono::milliseconds ttl);

[[nodiscard]] nlohmann::ordered_json fields_of(const Holder& holder);
[[nodiscard]] std::string value_of(const Holder& holder);
[[nodiscard]] Holder holder_from(std::string_view value);

/// Returns "pid 4711 on db1 (anna: backup) since 2026-12-24T10:00:03.123Z".
[[nodiscard]] std::string text_of(const Holder& holder);

}  // namespace dynamo::recipes
