#include "libdynamo/client/session/send_window.h"

namespace dynamo {

void SendWindow::on_refusal(std::size_t bytes, Duration timeout, Instant now) {
    const std::uint64_t lowered = max_open_ - std::min<std::uint64_t>(max_open_, bytes);
    max_open_ = is_refusing(now) ? std::min(lowered, open_) : open_;
    // A daemon queues requests for up to a fifth of their timeout, so it has work until then.
    refusing_until_ = cautious_until_ = now + timeout / 4;
}

void SendWindow::on_probe(std::uint64_t unread, Duration delay, Duration distance, Duration timeout,
                          Instant now) {
    const Duration target = timeout / 16 + 2 * distance;
    const double ratio =
        static_cast<double>(target.count()) / static_cast<double>(delay.count() + 1);
    // One round trip may have met a pause of the daemon, or an empty buffer.
    const double factor = std::clamp(ratio, 0.125, 2.0);
    max_unread_ = 1 + static_cast<std::uint64_t>(static_cast<double>(unread) * factor);
    if (ratio < 2) slow_until_ = now + timeout / 2;
}

void SendWindow::reset() {
    read_ = sent_;
    max_unread_ = initial_unread_bytes;
    slow_until_ = refusing_until_ = {};
}

}  // namespace dynamo
