#include "daemon/node/registers/move_limits.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

/// A node moves the registers of so many partitions at a time.
constexpr std::uint64_t pages_per_second = 16;
/// The limit may be lifted meanwhile.
constexpr Duration max_pause = std::chrono::seconds(10);

std::uint64_t bytes_of_rows(const std::vector<wire::RegisterRow>& rows) {
    // Two ballots, and the heads of the fields.
    constexpr std::uint64_t other_bytes = 48;
    std::uint64_t bytes = 0;
    for (const wire::RegisterRow& row : rows)
        bytes += row.row.size() + row.value.object.size() + other_bytes;
    return bytes;
}

}  // namespace

void MoveLimits::answering(const wire::RegisterRowsAsk& ask, wire::RegisterRowsReply& reply) {
    const std::uint64_t limit = runtime_.throttle.move_limit();
    const bool is_of_move = ask.version != 0;
    if (limit == 0 || !is_of_move) return;
    sent_bytes_ += bytes_of_rows(reply.rows);
    received_bytes_ += bytes_of_rows(ask.chosen);
    reply.max_bytes = page_bytes();
    const Duration owed = std::max(paid_at_ - runtime_.now.instant, Duration{0});
    reply.rest_us = static_cast<std::uint64_t>(owed.count()) +
                    std::max(sent_bytes_, received_bytes_) * 1'000'000 / limit;
}

void MoveLimits::heard(const NodeId& from, const wire::RegisterRowsReply& reply) {
    if (runtime_.throttle.move_limit() != 0 && reply.has_same_lists)
        received_bytes_ += bytes_of_rows(reply.rows);
    if (reply.max_bytes == 0 || runtime_.routes.find(from) == nullptr) {
        wishes_.erase(from);
        return;
    }
    const Duration pause(
        static_cast<Duration::rep>(std::min<std::uint64_t>(reply.rest_us, max_pause.count())));
    wishes_[from] = {reply.max_bytes, runtime_.now.instant + pause};
}

std::uint64_t MoveLimits::page_bytes(std::span<const NodeId> nodes) const {
    const std::uint64_t limit = runtime_.throttle.move_limit();
    std::uint64_t bytes = limit == 0 ? UINT64_MAX : limit / pages_per_second;
    for (const NodeId& node : nodes)
        if (const auto wish = wishes_.find(node); wish != wishes_.end())
            bytes = std::min(bytes, wish->second.page_bytes);
    return bytes;
}

Instant MoveLimits::ready_at(std::span<const NodeId> nodes) const {
    Instant ready = runtime_.now.instant;
    for (const NodeId& node : nodes)
        if (const auto wish = wishes_.find(node); wish != wishes_.end())
            ready = std::max(ready, wish->second.rests_until);
    return ready;
}

void MoveLimits::pay() {
    if (!has_unpaid()) return;
    using Kind = BackgroundThrottle::Kind;
    BackgroundThrottle& throttle = runtime_.throttle;
    const Instant now = runtime_.now.instant;
    throttle.charge(Kind::serves_moves, std::exchange(sent_bytes_, 0), now);
    throttle.charge(Kind::moves, std::exchange(received_bytes_, 0), now);
    paid_at_ =
        now + std::max(throttle.owed(Kind::serves_moves, now), throttle.owed(Kind::moves, now));
}

}  // namespace dynamo
