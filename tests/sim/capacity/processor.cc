#include "tests/sim/capacity/processor.h"

#include <algorithm>
#include <utility>

namespace dynamo::sim {
namespace {

// The unit of work is the handling of one byte.
constexpr std::uint64_t work_per_message = 6000;
constexpr std::uint64_t receiving_share = 10;

constexpr std::size_t drain_frames = 256;
constexpr std::size_t frames_between_looks = 8;
constexpr Duration longest_drain = std::chrono::milliseconds(4);
constexpr Duration longest_drain_when_behind = std::chrono::milliseconds(100);

}  // namespace

void Processor::receive_request(std::size_t bytes) {
    const std::uint64_t work = (work_per_message + bytes) / receiving_share;
    receiving_work_ += work;
    resource_.add(timeline_.now(), work);
}

void Processor::serve(std::size_t bytes) {
    resource_.add(timeline_.now(), work_per_message + bytes);
}

void Processor::send(std::size_t bytes) { resource_.add(timeline_.now(), bytes / receiving_share); }

void Processor::enqueue(const Packet& packet) {
    if (packet.from < first_client) return peers_.push_back({timeline_.now(), packet});
    const Connection connection{packet.from, packet.connection};
    if (!clients_.contains(connection)) turns_.push_back(connection);
    clients_[connection].push_back({timeline_.now(), packet});
}

void Processor::drain(const std::function<void(const Packet&)>& take, bool is_behind) {
    // Peers come first, because clients mostly wait for a peer's answer.
    Duration before = backlog();
    for (std::size_t taken = 0; !peers_.empty() && goes_on(taken, before); ++taken) {
        const Packet packet = std::move(peers_.front().packet);
        peers_.pop_front();
        take(packet);
    }
    before = backlog();
    for (std::size_t taken = 0; !turns_.empty() && goes_on(taken, before); ++taken)
        take(next_of_clients());
    const Duration since_last = timeline_.now() + backlog() - clients_left_at_;
    const Duration until = backlog() + std::min<Duration>(since_last, longest_drain_when_behind);
    while (is_behind && !turns_.empty() && backlog() < until) take(next_of_clients());
    clients_left_at_ = timeline_.now() + backlog();
}

bool Processor::goes_on(std::size_t taken, Duration backlog_before) const {
    return taken < drain_frames &&
           (taken % frames_between_looks != 0 || backlog() - backlog_before < longest_drain);
}

Packet Processor::next_of_clients() {
    const Connection connection = turns_.front();
    turns_.pop_front();
    std::deque<Waiting>& queue = clients_.at(connection);
    Packet packet = std::move(queue.front().packet);
    queue.pop_front();
    if (queue.empty())
        clients_.erase(connection);
    else
        turns_.push_back(connection);
    return packet;
}

Duration Processor::longest_wait() const {
    Instant oldest = peers_.empty() ? timeline_.now() : peers_.front().since;
    for (const auto& [connection, queue] : clients_) oldest = std::min(oldest, queue.front().since);
    return timeline_.now() - oldest;
}

void Processor::drop_input() {
    peers_.clear();
    clients_.clear();
    turns_.clear();
}

}  // namespace dynamo::sim
