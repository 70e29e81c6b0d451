// Addresses of nodes: "host", "host:port", "[v6]:port" or a bare IPv6 address. Seeds, listening
// addresses and the addresses of members all have this form.
//
// Shape:   host without brackets, never empty; names are not looked up here
// Threads: value type
// Errors:  bad_request, with the text and what is wrong with it
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo {

using EndpointIndex = std::uint32_t;

/// Default port for clients; peers use the next one.
inline constexpr std::uint16_t default_client_port = 7100;
inline constexpr std::uint16_t default_peer_port = 7101;

struct Address {
    std::string host;  ///< a name, an IPv4 or an IPv6 address; "*" for every interface
    std::uint16_t port = 0;
    bool operator==(const Address&) const = default;
};

/// Port 0 is accepted: when listening, the system then chooses a free port.
[[nodiscard]] Result<Address> parse_address(std::string_view text, std::uint16_t default_port);

/// Returns "host:port", or "[v6]:port" when the host has a colon. parse_address() accepts the
/// result.
[[nodiscard]] std::string to_string(const Address& address);

}  // namespace dynamo
