// A progress line for long tasks on stderr; only on a terminal.
//
// Threads: one owner
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace dynamo::cli {

class Progress {
  public:
    /// `unit`: what is counted, such as "records".
    explicit Progress(std::string unit);
    void count(std::string unit) { unit_ = std::move(unit); }
    /// Draws the line, at most five times per second. `share` is from 0 to 1 if the end is known.
    void show(std::uint64_t done, std::uint64_t failed, std::optional<double> share);
    /// The same with a text after the bar, for a caller that knows more than a count.
    void show(double share, std::string_view text);
    /// Removes the line.
    void clear();

  private:
    [[nodiscard]] bool is_due() const;
    void draw(const std::string& line);

    std::string unit_;
    bool wanted_;
    bool drawn_ = false;
    std::chrono::steady_clock::time_point begun_;
    std::chrono::steady_clock::time_point next_;
};

/// Returns the text of the line without control characters.
[[nodiscard]] std::string progress_line(std::uint64_t done, std::string_view unit,
                                        std::uint64_t failed, std::optional<double> share,
                                        double seconds);

}  // namespace dynamo::cli
