#include "libdynamo/client/channel/lookup.h"

#include <netdb.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <mutex>

#include "libdynamo/os/addresses.h"
#include "libdynamo/os/threads.h"

namespace dynamo {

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
    auto numeric = addresses_of(host, AI_NUMERICHOST);
    if (!numeric) return std::nullopt;
    return std::move(*numeric);
}

Lookup::Lookup(const std::string& host) : shared_(std::make_shared<Shared>()) {
    const std::string failed = "cannot be looked up: ";
    if (shared_->descriptor < 0) {
        shared_->settle(std::unexpected(failed + std::strerror(errno)));
        return;
    }
    auto thread = start_thread([host, shared = shared_] { shared->settle(addresses_of(host)); });
    if (thread)
        thread->detach();
    else
        shared_->settle(std::unexpected(failed + thread.error().message));
}

int Lookup::descriptor() const { return shared_->descriptor; }

std::optional<std::expected<Lookup::Hosts, std::string>> Lookup::result() const {
    const std::scoped_lock lock(shared_->mutex);
    return shared_->result;
}

}  // namespace dynamo
