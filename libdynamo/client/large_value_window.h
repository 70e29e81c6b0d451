// Bounds the large values that bulk work has in flight, by how long their answers take.
//
// Each node admits one write of any size, and its owners get those of all coordinators. If one
// value takes a good part of the timeout, these few are already too many, and only their sender can
// know. So the window holds what is stored in a quarter of the timeout, at the last rate.
//
// Shape:   one value of any size fits into an empty window; small requests do not count
// Threads: value type
#pragma once

#include <algorithm>
#include <cstddef>

#include "libdynamo/base/time.h"

namespace dynamo {

class LargeValueWindow {
  public:
    struct Sent {
        std::size_t bytes = 0;      ///< 0: it does not count
        std::size_t in_flight = 0;  ///< with itself
        Instant at;
    };

    /// `timeout`: of one request.
    explicit LargeValueWindow(Duration timeout) : allowed_(timeout / 4) {}

    [[nodiscard]] bool fits(std::size_t bytes) const {
        return bytes < min_bytes || in_flight_ == 0 || in_flight_ + bytes <= limit_;
    }
    /// Returns whether the bytes that wait fill the next window. `last`: the newest of them.
    [[nodiscard]] bool is_next_full(std::size_t waiting, std::size_t last) const {
        return last >= min_bytes && waiting >= limit_;
    }
    [[nodiscard]] Sent add(std::size_t bytes, Instant now) {
        if (bytes < min_bytes) return {};
        in_flight_ += bytes;
        return {bytes, in_flight_, now};
    }
    /// `sent` is one that counts.
    void remove(const Sent& sent, bool has_succeeded, Instant now) {
        in_flight_ -= sent.bytes;
        const Duration took = std::max(now - sent.at, Duration{1});
        const double factor = std::min(
            static_cast<double>(allowed_.count()) / static_cast<double>(took.count()), max_growth);
        const auto fitting = static_cast<std::size_t>(static_cast<double>(sent.in_flight) * factor);
        // A quick failure says nothing about the rate.
        if (took > allowed_)
            limit_ = fitting;
        else if (has_succeeded)
            limit_ = std::max(limit_, fitting);
    }

  private:
    static constexpr std::size_t min_bytes = 32U << 10;
    static constexpr std::size_t initial_bytes = 256U << 10;
    static constexpr double max_growth = 4;

    Duration allowed_;
    std::size_t in_flight_ = 0;
    std::size_t limit_ = initial_bytes;
};

}  // namespace dynamo
