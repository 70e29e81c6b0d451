// How the Merkle tree of a node is requested, and how long to wait while the node builds it.
#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

namespace dynamo {

inline constexpr unsigned levels_at_once = 4;
/// Number of parents whose children are requested at once: a reply of 32 KiB at most.
inline constexpr std::size_t nodes_at_once = 128;
inline constexpr std::size_t sum_bytes = 16;

/// The pauses between two requests for a tree that is not ready. Most trees are small, and ready at
/// the second attempt.
class Pauses {
  public:
    explicit Pauses(std::chrono::milliseconds patience)
        : until_(std::chrono::steady_clock::now() + patience) {}
    [[nodiscard]] bool over() const { return std::chrono::steady_clock::now() >= until_; }
    /// Waits longer each time.
    void wait() {
        std::this_thread::sleep_for(next_);
        next_ = std::min(2 * next_, longest);
    }

  private:
    static constexpr std::chrono::milliseconds longest{50};
    std::chrono::steady_clock::time_point until_;
    std::chrono::milliseconds next_{1};
};

}  // namespace dynamo
