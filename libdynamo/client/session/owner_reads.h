// Compares the copies of a key that a client has asked R owners for (paper section 6.4). One owner
// sends its versions, the others only a digest.
//
// If all are equal, a coordinator would have given the same answer. Otherwise it has to be asked:
// it merges the copies, and repairs them.
//
// Threads: value type
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "libdynamo/wire/client_messages.h"

namespace dynamo {

class OwnerReads {
  public:
    explicit OwnerReads(std::size_t owners) : missing_(owners) {}

    [[nodiscard]] static bool is_copy(const wire::GetReply& reply) { return reply.fence != 0; }

    /// Takes one owner's copy. Returns the answer if it was the last one, and all agree.
    [[nodiscard]] std::optional<wire::GetReply> take(wire::GetReply copy) {
        if (max_fence_ == 0) digest_ = copy.digest;
        differ_ = differ_ || copy.digest.empty() || copy.digest != digest_;
        min_fence_ = std::min(min_fence_, copy.fence);
        max_fence_ = std::max(max_fence_, copy.fence);
        if (!copy.context.empty()) answer_ = std::move(copy);
        // An owner that is further behind was restored from a backup.
        if (--missing_ > 0 || differ_ || max_fence_ > min_fence_ + 1) return std::nullopt;
        return std::move(answer_);
    }

  private:
    std::size_t missing_;
    Bytes digest_;
    bool differ_ = false;
    std::uint64_t min_fence_ = UINT64_MAX;
    std::uint64_t max_fence_ = 0;
    std::optional<wire::GetReply> answer_;
};

}  // namespace dynamo
