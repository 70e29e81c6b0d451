// Who and where this process is.
//
// Threads: thread-safe
#pragma once

#include <cstdint>
#include <string>

namespace dynamo {

struct ProcessIdentity {
    std::string host;  ///< empty if it is unknown
    std::int64_t pid = 0;
    std::string user;  ///< its number if it has no name
};

[[nodiscard]] ProcessIdentity process_identity();

}  // namespace dynamo
