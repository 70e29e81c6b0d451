#include "daemon/node/backlog/congestion_window.h"

#include <algorithm>
#include <chrono>

namespace dynamo {
namespace {

/// The clock may not have moved since the message was sent.
constexpr Duration min_round_trip = std::chrono::microseconds(50);
/// Several such windows fit into what may wait for a link.
constexpr double max_window_bytes = 8U << 20;
constexpr double max_growth = 4;
constexpr double growth_without_queue = 2;
constexpr std::size_t widening = 4;

}  // namespace

void CongestionWindow::sent(std::uint64_t id, std::size_t cost, Instant now) {
    in_flight_ += cost;
    messages_.push_back({id, cost, in_flight_, now, empty() ? Duration{0} : now - oldest_sent()});
}

std::optional<CongestionWindow::Sample> CongestionWindow::answered(std::uint64_t id, Instant now) {
    const auto is_answered = [id](const Message& message) { return message.id == id; };
    if (empty() || (oldest_id() != id && std::ranges::none_of(messages_, is_answered)))
        return std::nullopt;
    Message message;
    do {
        message = messages_.front();
        messages_.pop_front();
        in_flight_ -= message.cost;
    } while (message.id != id);
    last_answer_ = now;
    last_round_trip_ = std::max(now - message.sent, min_round_trip);
    return Sample{last_round_trip_, message.in_flight, message.sending};
}

/// A sample is only as high as the load was, so it shrinks the window only if a queue made it late.
void CongestionWindow::learn(const Sample& sample, Duration allowed, Duration unqueued,
                             std::size_t reserved) {
    const bool was_queued = sample.took > allowed && sample.in_flight > least;
    // Some of what was in flight may have been done long before, and only its answer held up.
    const Duration took = std::max(sample.took, sample.sending);
    double factor = static_cast<double>(allowed.count()) / static_cast<double>(took.count());
    std::size_t used = sample.in_flight;
    if (took <= unqueued && factor < max_growth) {
        // Slow syncs take nearly all of the allowed time, however little is sent.
        factor = std::max(factor, growth_without_queue);
        // With so small a factor, a window that is mostly reserved would never grow.
        used += reserved;
    }
    const auto fitting = static_cast<std::size_t>(
        std::min(static_cast<double>(used) * std::min(factor, max_growth), max_window_bytes));
    learnt_ = was_queued ? fitting : std::max(learnt_, fitting);
}

void CongestionWindow::widen() { learnt_ = std::max(learnt_, widening * first_size_); }

void CongestionWindow::refused(std::uint64_t id) {
    const auto found = std::ranges::find(messages_, id, &Message::id);
    if (found == messages_.end()) return;
    in_flight_ -= found->cost;
    messages_.erase(found);
}

void CongestionWindow::forget_before(Instant sent) {
    for (; !empty() && oldest_sent() < sent; messages_.pop_front()) in_flight_ -= oldest_cost();
}

void CongestionWindow::give_up() {
    if (in_flight_ > least) learnt_ = 0;
    messages_.clear();
    in_flight_ = 0;
}

Instant CongestionWindow::silent_since() const { return std::max(last_answer_, oldest_sent()); }

}  // namespace dynamo
