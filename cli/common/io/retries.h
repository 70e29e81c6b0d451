// Lets a tool that waits also wait for a cluster that does not answer yet.
//
// Threads: one owner
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "cli/common/io/exit.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"

namespace dynamo::cli {

class Retries {
  public:
    Retries(Reporter reporter, std::chrono::steady_clock::time_point end)
        : reporter_(std::move(reporter)), end_(end) {}

    /// Pauses and returns true if the error may pass and there is time left.
    [[nodiscard]] bool wait_after(const Error& error) {
        constexpr std::chrono::milliseconds pause{200};
        const auto now = std::chrono::steady_clock::now();
        if (!is_retryable(error.code) || now >= end_) {
            return false;
        }
        // Print the reason: the address may be wrong.
        if (!std::exchange(has_told_, true)) {
            reporter_.remark(fmt::format("waiting: {}", printable(error.message)));
        }
        return sleep_until(std::min(end_, now + pause));
    }

  private:
    Reporter reporter_;
    std::chrono::steady_clock::time_point end_;
    bool has_told_ = false;
};

}  // namespace dynamo::cli
