// Looks up the numeric addresses of host names without blocking the daemon.
//
// libzmq looks names up in the thread that serves all connections, and uses only the first address.
// A name server that does not answer would stop every client for seconds. So each lookup has its
// own thread here, and libzmq gets only numeric addresses.
//
// Threads: one owner at a time; the lookups have their own threads, which may outlive it
// Errors:  a name that is not found has no addresses
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "daemon/fs/files.h"

namespace dynamo {

/// Returns the numeric addresses of a host, best first; may take long.
using LookUp = std::function<std::vector<std::string>(const std::string& host)>;

/// Looks a name up as the system does: getaddrinfo(3).
[[nodiscard]] std::vector<std::string> look_up(const std::string& host);

/// Returns whether the host is an IPv4 or IPv6 address, and not a name.
[[nodiscard]] bool is_numeric(const std::string& host);

class Resolver {
  public:
    /// One lookup. Its addresses may be read when it is done.
    struct Lookup {
        std::atomic<bool> is_done = false;
        std::vector<std::string> hosts;
    };

    explicit Resolver(LookUp look_up);

    /// Returns nullptr if too many lookups are in progress: ask again later.
    [[nodiscard]] std::shared_ptr<const Lookup> begin(const std::string& host);

    /// Returns a descriptor that can be read if a lookup was completed since the last clear().
    [[nodiscard]] int descriptor() const { return shared_->wake.get(); }
    void clear();

  private:
    struct Shared {
        LookUp look_up;
        Descriptor wake;
        std::atomic<int> under_way = 0;
    };
    std::shared_ptr<Shared> shared_;
};

}  // namespace dynamo
