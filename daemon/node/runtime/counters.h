// Counters and latencies of a node's own work; `stats` shows them under dotted names.
//
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/histogram.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

class Counters {
  public:
    /// Adds to a counter and creates it at the first use. Names are literals with dots.
    void add(std::string_view name, std::uint64_t by = 1);
    /// Adds all that `other` has counted, which begins again.
    void take(Counters& other);
    [[nodiscard]] std::uint64_t of(std::string_view name) const;

    /// Microseconds from a request's arrival until its reply was sent, after the commit.
    Histogram get_latency;
    Histogram put_latency;  ///< includes deletes

    /// Returns all of them, sorted by name; latencies as p50, p99, p99.9, max and count.
    [[nodiscard]] std::vector<wire::Stat> list() const;

  private:
    std::map<std::string, std::uint64_t, std::less<>> counts_;
};

}  // namespace dynamo
