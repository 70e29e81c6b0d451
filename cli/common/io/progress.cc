#include "cli/common/io/progress.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <string_view>

#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

std::string progress_bar(double share) {
    constexpr int width = 24;
    const double known = std::clamp(share, 0.0, 1.0);
    const auto filled = static_cast<std::size_t>(std::lround(known * width));
    return fmt::format("[{}{}] {:3.0f}%  ", std::string(filled, '#'),
                       std::string(width - filled, '.'), known * 100);
}

}  // namespace

Progress::Progress(std::string unit)
    : unit_(std::move(unit)),
      wanted_(::isatty(STDERR_FILENO) == 1),
      begun_(std::chrono::steady_clock::now()),
      next_(begun_) {
    const char* terminal = std::getenv("TERM");
    wanted_ = wanted_ && terminal && std::string_view(terminal) != "dumb";
}

bool Progress::is_due() const { return wanted_ && std::chrono::steady_clock::now() >= next_; }

void Progress::draw(const std::string& line) {
    next_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(200);
    write_note("\r" + line + "\x1b[K");
    drawn_ = true;
}

void Progress::show(std::uint64_t done, std::uint64_t failed, std::optional<double> share) {
    if (is_due()) {
        const std::chrono::duration<double> passed = std::chrono::steady_clock::now() - begun_;
        draw(progress_line(done, unit_, failed, share, passed.count()));
    }
}

void Progress::show(double share, std::string_view text) {
    if (is_due()) {
        draw(progress_bar(share).append(text));
    }
}

void Progress::clear() {
    if (drawn_) {
        write_note("\r\x1b[K");
        drawn_ = false;
    }
}

std::string progress_line(std::uint64_t done, std::string_view unit, std::uint64_t failed,
                          std::optional<double> share, double seconds) {
    std::string line = share ? progress_bar(*share) : "";
    line += fmt::format("{} {}", done, unit);
    line += failed > 0 ? fmt::format("  {} failed", failed) : "";
    if (seconds > 0) {
        line += fmt::format("  {:.0f}/s", static_cast<double>(done) / seconds);
    }
    if (share && *share > 0 && *share < 1 && seconds > 1) {
        line += fmt::format("  {:.0f} s left", seconds * (1 - *share) / *share);
    }
    return line;
}

}  // namespace dynamo::cli
