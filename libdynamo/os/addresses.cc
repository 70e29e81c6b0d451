#include "libdynamo/os/addresses.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <system_error>

namespace dynamo {

std::expected<std::vector<std::string>, std::string> addresses_of(const std::string& host,
                                                                  int flags) {
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = flags;
    addrinfo* found = nullptr;
    if (const int failed = ::getaddrinfo(host.c_str(), nullptr, &hints, &found); failed != 0)
        return std::unexpected(
            std::string("cannot be looked up: ") +
            (failed == EAI_SYSTEM ? std::generic_category().message(errno) : gai_strerror(failed)));
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> all(found, &::freeaddrinfo);
    std::vector<std::string> hosts;
    for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
        std::array<char, NI_MAXHOST> text{};
        if (::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                          NI_NUMERICHOST) == 0 &&
            std::ranges::find(hosts, text.data()) == hosts.end())
            hosts.emplace_back(text.data());
    }
    if (hosts.empty()) return std::unexpected("has no address");
    return hosts;
}

std::string peer_address_of(int descriptor) {
    sockaddr_storage storage{};
    socklen_t size = sizeof storage;
    auto* const address = reinterpret_cast<sockaddr*>(&storage);
    std::array<char, NI_MAXHOST> host{};
    std::array<char, NI_MAXSERV> port{};
    if (::getpeername(descriptor, address, &size) != 0 ||
        ::getnameinfo(address, size, host.data(), host.size(), port.data(), port.size(),
                      NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return {};
    std::string name = host.data();
    // A socket for both families shows IPv4 addresses like this.
    if (const std::string mapped = "::ffff:"; name.starts_with(mapped) && name.contains('.'))
        name.erase(0, mapped.size());
    return (name.contains(':') ? "[" + name + "]" : name) + ":" + port.data();
}

}  // namespace dynamo
