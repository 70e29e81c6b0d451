// A window: bounds the number of things in flight, and their bytes.
//
// The last one may exceed the bytes, so one of any size fits into an empty window.
//
// Threads: a plain value
#pragma once

#include <cstddef>

namespace dynamo {

class Inflights {
  public:
    /// `max_count` 0: the window is never full.
    Inflights(std::size_t max_count, std::size_t max_bytes)
        : max_count_(max_count), max_bytes_(max_bytes) {}

    /// The arguments are what is still to come, and has to fit first.
    [[nodiscard]] bool is_full(std::size_t more_count = 0, std::size_t more_bytes = 0) const {
        return max_count_ != 0 &&
               (count_ + more_count >= max_count_ || bytes_ + more_bytes >= max_bytes_);
    }
    [[nodiscard]] std::size_t count() const { return count_; }

    void add(std::size_t bytes) {
        ++count_;
        bytes_ += bytes;
    }
    void remove(std::size_t bytes) {
        --count_;
        bytes_ -= bytes;
    }

  private:
    std::size_t max_count_;
    std::size_t max_bytes_;
    std::size_t count_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace dynamo
