// Looks up the addresses of a host without blocking its owner.
//
// Threads: one owner at a time. The system is asked in a thread of its own, which cannot be stopped
//          and may outlive its owner; signals go to the program's threads
// Errors:  a line for people, to be read after the host's name
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace dynamo {

class Lookup {
  public:
    using Hosts = std::vector<std::string>;  ///< numeric, in the order in which to try them

    /// Returns addresses that need no lookup: numeric ones, and "localhost", which is either
    /// loopback.
    [[nodiscard]] static std::optional<Hosts> known(const std::string& host);

    explicit Lookup(const std::string& host);
    /// Returns a descriptor that is readable when there is a result; below 0 when there is one
    /// already.
    [[nodiscard]] int descriptor() const;
    /// Returns nothing while the lookup is running.
    [[nodiscard]] std::optional<std::expected<Hosts, std::string>> result() const;

  private:
    struct Shared;
    std::shared_ptr<Shared> shared_;
};

}  // namespace dynamo
