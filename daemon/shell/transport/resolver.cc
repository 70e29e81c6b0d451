#include "daemon/shell/transport/resolver.h"

#include <arpa/inet.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <system_error>
#include <thread>
#include <utility>

#include "libdynamo/os/addresses.h"

namespace dynamo {
namespace {

/// Each lookup takes a thread, which mostly sleeps.
constexpr int most_under_way = 32;

}  // namespace

std::vector<std::string> look_up(const std::string& host) {
    return addresses_of(host).value_or(std::vector<std::string>{});
}

bool is_numeric(const std::string& host) {
    std::array<unsigned char, sizeof(in6_addr)> bytes{};
    // The part after a % names an interface.
    const auto address = host.substr(0, host.find('%'));
    return inet_pton(AF_INET, host.c_str(), bytes.data()) == 1 ||
           inet_pton(AF_INET6, address.c_str(), bytes.data()) == 1;
}

Resolver::Resolver(LookUp look_up) : shared_(std::make_shared<Shared>()) {
    shared_->look_up = std::move(look_up);
    shared_->wake = Descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
}

std::shared_ptr<const Resolver::Lookup> Resolver::begin(const std::string& host) {
    if (shared_->under_way >= most_under_way) return nullptr;
    auto lookup = std::make_shared<Lookup>();
    ++shared_->under_way;
    try {
        // The thread is detached, so that the end of the process does not wait for a name server.
        std::thread([shared = shared_, lookup, host] {
            lookup->hosts = shared->look_up(host);
            lookup->is_done = true;
            --shared->under_way;
            const std::uint64_t one = 1;
            (void)!write(shared->wake.get(), &one, sizeof one);
        }).detach();
    } catch (const std::system_error&) {
        --shared_->under_way;
        return nullptr;
    }
    return lookup;
}

void Resolver::clear() {
    std::uint64_t count = 0;
    (void)!read(shared_->wake.get(), &count, sizeof count);
}

}  // namespace dynamo
