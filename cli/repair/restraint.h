// Limits a long task: to a rate, to certain hours, and to times when requests are fast.
//
// Threads: one owner
// Errors:  bad_request with the text for the user; a node that does not answer pauses nothing
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cli/common/args/app.h"
#include "cli/common/bulk/rate_limit.h"
#include "cli/common/io/exit.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

/// Parses "p99>50ms".
[[nodiscard]] Result<std::chrono::milliseconds> slowness_from_text(const std::string& text);

/// Hours of the day by this machine's clock; they can span midnight.
struct Hours {
    int from = 0;  ///< minutes after midnight
    int to = 0;
    /// Parses "22:00-06:00".
    [[nodiscard]] static Result<Hours> from_text(const std::string& text);
    [[nodiscard]] bool contain(int minute_of_day) const;
};

class Restraint {
  public:
    /// `what` is the help of --max-rate: "most keys to repair".
    void declare(App& app, const std::string& what);

    /// Waits until the task may continue; `done` is its progress. Returns false after Ctrl-C.
    [[nodiscard]] bool wait(Admin& admin, const RingView& ring, std::uint64_t done,
                            const Reporter& reporter);
    /// Returns the limits for a job, which nodes apply themselves.
    [[nodiscard]] JobTerms terms() const;
    /// 0: no limit.
    [[nodiscard]] unsigned rate() const { return rate_; }

  private:
    /// Returns why the task has to wait, or nothing.
    [[nodiscard]] std::string reason(Admin& admin, const RingView& ring) const;

    unsigned rate_ = 0;
    std::optional<std::chrono::milliseconds> slow_;
    std::optional<Hours> hours_;
    std::optional<RateLimit> limit_;
    std::uint64_t counted_ = 0;  ///< progress that the rate limit has counted
    std::chrono::steady_clock::time_point went_on_ = std::chrono::steady_clock::now();
    std::chrono::steady_clock::time_point next_look_;
};

}  // namespace dynamo::cli
