// Bounds the bytes of the runs in flight of a load or a dump, by how late their answers are.
//
// A node never refuses a run, so only the time shows that it or its link has too many. The limit
// doubles with each round trip until runs take a quarter of the timeout longer than the quickest
// one, and halves while they do. A slow disk or a long way alone does not lower it.
//
// Shape:   one run of any size fits into an empty window
// Threads: value type
#pragma once

#include <algorithm>
#include <cstddef>

#include "libdynamo/base/time.h"

namespace dynamo {

class RunWindow {
  public:
    static constexpr std::size_t initial_bytes = 1U << 20;

    /// `timeout`: of one request.
    RunWindow(std::size_t max_bytes, Duration timeout)
        : max_bytes_(max_bytes), max_delay_(timeout / 4) {}

    [[nodiscard]] bool is_full() const { return bytes_ >= limit_; }
    [[nodiscard]] bool empty() const { return bytes_ == 0; }

    /// `bytes` is at least 1.
    void add(std::size_t bytes) { bytes_ += bytes; }
    /// The run has failed, or is not needed any more.
    void remove(std::size_t bytes) { bytes_ -= bytes; }
    /// A run has been answered.
    void adapt(std::size_t bytes, Duration took) {
        quickest_ = std::min(quickest_, took);
        if (took - quickest_ > max_delay_)
            limit_ -= std::min(bytes / 2, limit_ - 1);
        else if (2 * bytes_ >= limit_)  // otherwise the limit was not put to the test
            limit_ = std::min(limit_ + bytes, max_bytes_);
    }

  private:
    std::size_t max_bytes_;
    Duration max_delay_;
    std::size_t bytes_ = 0;
    std::size_t limit_ = initial_bytes;
    Duration quickest_ = Duration::max();
};

}  // namespace dynamo
