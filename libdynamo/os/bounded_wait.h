// Makes a caller's timeout safe to add to a clock.
#pragma once

#include <algorithm>
#include <chrono>

namespace dynamo {

/// Programs ask for no limit with milliseconds::max(), which would overflow and end a wait at once.
[[nodiscard]] constexpr std::chrono::milliseconds bounded_wait(std::chrono::milliseconds timeout) {
    return std::min<std::chrono::milliseconds>(timeout, std::chrono::years(1));
}

}  // namespace dynamo
