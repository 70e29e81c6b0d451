// Name lookup as the system does it: getaddrinfo(3).
//
// Threads: thread-safe; a lookup can block for seconds
// Errors:  a line for people, to be read after the host's name
#pragma once

#include <expected>
#include <string>
#include <vector>

namespace dynamo {

/// Returns the numeric addresses of a host, best first. `flags` are those of getaddrinfo(3).
[[nodiscard]] std::expected<std::vector<std::string>, std::string> addresses_of(
    const std::string& host, int flags = 0);

/// Returns "host:port" of the other end of a socket, in numbers; empty if there is none.
[[nodiscard]] std::string peer_address_of(int descriptor);

}  // namespace dynamo
