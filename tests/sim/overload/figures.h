// What became of the requests of a load in a span of time.
//
// Threads: plain values
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "tests/sim/overload/load.h"

namespace dynamo::sim {

struct Figures {
    // Of the requests that began in the span.
    std::uint64_t succeeded = 0;
    std::uint64_t refused = 0;
    std::uint64_t in_doubt = 0;  ///< also those that have not ended
    Duration p99{0};             ///< of the successes
    std::string first_error;
    std::string first_doubt;

    /// Successes that ended in the span, a second.
    double goodput = 0;

    [[nodiscard]] std::uint64_t failed() const { return refused + in_doubt; }
};

[[nodiscard]] Figures figures_of(std::span<const LoadRequests> clients, Instant from, Instant to);
/// One line.
[[nodiscard]] std::string describe(const Figures& figures);

}  // namespace dynamo::sim
