#include "libdynamo/client/channel/lookup.h"

#include <netdb.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>

namespace dynamo {

namespace {

std::expected<Lookup::Hosts, std::string> ask(const std::string& host, int flags) {
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = flags;
    addrinfo* found = nullptr;
    if (const int failed = ::getaddrinfo(host.c_str(), nullptr, &hints, &found); failed != 0)
        return std::unexpected(std::string("cannot be looked up: ") + (failed == EAI_SYSTEM
                                                                           ? std::strerror(errno)
                                                                           : gai_strerror(failed)));
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> all(found, &::freeaddrinfo);
    Lookup::Hosts hosts;
    for (const addrinfo* one = found; one; one = one->ai_next) {
        char text[NI_MAXHOST];
        if (::getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0,
                          NI_NUMERICHOST) == 0 &&
            std::ranges::find(hosts, text) == hosts.end())
            hosts.emplace_back(text);
    }
    if (hosts.empty()) return std::unexpected("has no address");
    return hosts;
}

/// While one exists, new threads are started with signals blocked, so that other threads get them.
class SignalsElsewhere {
  public:
    SignalsElsewhere() {
        sigset_t all;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &before_);
    }
    ~SignalsElsewhere() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
    SignalsElsewhere(const SignalsElsewhere&) = delete;
    SignalsElsewhere& operator=(const SignalsElsewhere&) = delete;

  private:
    sigset_t before_{};
};

}  // namespace

struct Lookup::Shared {
    std::mutex mutex;
    std::optional<std::expected<Hosts, std::string>> result;
    int descriptor = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    Shared() = default;
    ~Shared() {
        if (descriptor >= 0) ::close(descriptor);
    }
    Shared(const Shared&) = delete;
    Shared& operator=(const Shared&) = delete;

    void settle(std::expected<Hosts, std::string> with) {
        {
            const std::scoped_lock lock(mutex);
            result = std::move(with);
        }
        if (descriptor >= 0) ::eventfd_write(descriptor, 1);
    }
};

std::optional<Lookup::Hosts> Lookup::known(const std::string& host) {
    if (host == "localhost") return Hosts{"127.0.0.1", "::1"};
    auto numeric = ask(host, AI_NUMERICHOST);
    if (!numeric) return std::nullopt;
    return std::move(*numeric);
}

Lookup::Lookup(const std::string& host) : shared_(std::make_shared<Shared>()) {
    const std::string failed = "cannot be looked up: ";
    if (shared_->descriptor < 0) {
        shared_->settle(std::unexpected(failed + std::strerror(errno)));
        return;
    }
    const SignalsElsewhere elsewhere;
    try {
        std::thread([host, shared = shared_] { shared->settle(ask(host, 0)); }).detach();
    } catch (const std::system_error& error) {
        shared_->settle(std::unexpected(failed + error.what()));
    }
}

int Lookup::descriptor() const { return shared_->descriptor; }

std::optional<std::expected<Lookup::Hosts, std::string>> Lookup::result() const {
    const std::scoped_lock lock(shared_->mutex);
    return shared_->result;
}

}  // namespace dynamo
