#include "libdynamo/client/channel/mechanism.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <memory>

#include "libdynamo/base/bytes.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo {
namespace {

constexpr Duration greeting_timeout = std::chrono::milliseconds(250);
constexpr std::size_t signature_bytes = 10;
constexpr std::size_t greeting_bytes = 64;
constexpr std::size_t mechanism_place = 12;

/// Returns false when the time is over.
bool wait_for(const Descriptor& socket, short events, Instant until) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - steady_now()).count();
    pollfd item{socket.get(), events, 0};
    return left > 0 && ::poll(&item, 1, static_cast<int>(left)) > 0;
}

Bytes greeting_of(const addrinfo& place) {
    const Instant until = steady_now() + greeting_timeout;
    const Descriptor socket(
        ::socket(place.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    (void)::connect(socket.get(), place.ai_addr, place.ai_addrlen);
    // Signature and version: the daemon then sends the rest of its greeting.
    constexpr BytesView hello("\xff\0\0\0\0\0\0\0\0\x7f\x03", signature_bytes + 1);
    if (!wait_for(socket, POLLOUT, until) ||
        ::send(socket.get(), hello.data(), hello.size(), MSG_NOSIGNAL) < 0)
        return {};
    Bytes greeting;
    while (greeting.size() < greeting_bytes && wait_for(socket, POLLIN, until)) {
        Bytes part(greeting_bytes - greeting.size(), '\0');
        const ssize_t count = ::recv(socket.get(), part.data(), part.size(), 0);
        if (count <= 0) break;
        greeting.append(part, 0, static_cast<std::size_t>(count));
    }
    return greeting;
}

}  // namespace

std::string mechanism_at(const Address& address) {
    addrinfo wanted{};
    wanted.ai_socktype = SOCK_STREAM;
    wanted.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &wanted,
                      &found) != 0)
        return {};
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> place(found, &::freeaddrinfo);
    const Bytes greeting = greeting_of(*place);
    const bool is_zeromq = greeting.size() == greeting_bytes && greeting.front() == '\xff' &&
                           greeting[signature_bytes - 1] == '\x7f';
    return is_zeromq ? greeting.c_str() + mechanism_place : "";
}

}  // namespace dynamo
