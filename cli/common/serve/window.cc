#include "cli/common/serve/window.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/overload.h"

namespace dynamo::cli::serve {

std::optional<Window::Share> Window::try_take(std::size_t bytes, Clock::duration timeout) {
    if (!waiting_.empty() || !fits(bytes)) return std::nullopt;
    return take(bytes, timeout);
}

Window::Share Window::take(std::size_t bytes, Clock::duration timeout) {
    constexpr int quick_share = 8;
    taken_bytes_ += bytes;
    const auto now = Clock::now();
    return {bytes, now, now + timeout / quick_share};
}

void Window::wait(std::size_t bytes, Clock::duration timeout, Clock::time_point deadline,
                  Admitted admitted) {
    waiting_.push_back({bytes, timeout, Clock::now(), deadline - timeout / 2, std::move(admitted)});
}

void Window::give_back(Share share) {
    if (share.bytes == 0) return;
    taken_bytes_ -= share.bytes;
    const auto now = Clock::now();
    const bool is_idle = taken_bytes_ == 0 && waiting_.empty();
    last_latency_ = is_idle ? Clock::duration() : now - share.taken_at;
    if (!waiting_.empty() && now < share.quick_until)
        limit_bytes_ = std::min(limit_bytes_ + share.bytes, max_limit_bytes);
    else
        limit_bytes_ -= std::min(share.bytes, limit_bytes_ - min_limit_bytes);
    admit_waiting();
}

void Window::admit_waiting() {
    // A request may end at once, and give its share back.
    if (std::exchange(is_admitting_, true)) return;
    while (!waiting_.empty() && fits(waiting_.front().bytes)) {
        const Waiting next = std::move(waiting_.front());
        waiting_.pop_front();
        if (Clock::now() < next.start_by)
            next.admitted(take(next.bytes, next.timeout));
        else
            next.admitted(std::unexpected(refusal()));
    }
    is_admitting_ = false;
}

void Window::refuse_overdue(Clock::time_point now) {
    const auto is_overdue = [now](const Waiting& one) { return now >= one.start_by; };
    // The next command of a refused pipeline joins the queue, and may be overdue as well.
    for (auto found = std::ranges::find_if(waiting_, is_overdue); found != waiting_.end();
         found = std::ranges::find_if(waiting_, is_overdue)) {
        const Admitted admitted = std::move(found->admitted);
        waiting_.erase(found);
        admitted(std::unexpected(refusal()));
    }
    admit_waiting();
}

/// The window empties once in each latency. While no answer comes, the oldest request tells more.
Window::Clock::duration Window::expected_wait(Clock::time_point now) const {
    if (waiting_.empty()) return {};
    std::size_t bytes = 0;
    for (const Waiting& one : waiting_) bytes += one.bytes;
    const double windows = static_cast<double>(bytes) / static_cast<double>(limit_bytes_);
    return std::max(std::chrono::duration_cast<Clock::duration>(last_latency_ * windows),
                    now - waiting_.front().since);
}

Error Window::refusal() const {
    return overloaded(program_ + " gets large requests faster than the cluster answers them");
}

}  // namespace dynamo::cli::serve
