// How a listener keeps the memory of its connections within the budget (listener.h).
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "daemon/shell/transport/calls.h"
#include "daemon/shell/transport/listener.h"
#include "daemon/shell/transport/socket.h"

namespace dynamo {
namespace {

/// No message is longer than this and a body of the largest frame.
constexpr std::uint64_t max_header_bytes = 64u << 10;
/// Unfinished messages below this size are ignored.
constexpr std::uint64_t least_unfinished = 4u << 10;
/// The greeting and the heartbeats, which the kernel counts but libzmq does not deliver.
constexpr std::uint64_t handshake_bytes = 1024;
constexpr std::uint64_t heartbeat_bytes_per_second = 64;

/// If a client's host acknowledges nothing for this long, the client is gone; it may have been
/// unplugged. The kernel would keep its connection, and the data sent to it, for a quarter of an
/// hour.
constexpr auto longest_client_silence = std::chrono::seconds(20);

/// To look at a connection takes three system calls, and all requests wait meanwhile. So each check
/// takes only some of the quiet ones, or all if the process has grown by this part of the budget.
/// Every member of a cluster keeps a quiet connection, so this is most of the work of an idle node.
constexpr int min_quiet_per_check = 4;
constexpr int max_quiet_per_check = 64;
constexpr int checks_per_quiet_look = 16;
constexpr std::uint64_t growth_share = 16;

/// The part of the budget that closed connections may leave with the allocator, and the time after
/// which it gives free memory back by itself (jemalloc's dirty_decay_ms).
constexpr std::uint64_t kept_share = 2;
constexpr auto allocator_keeps = std::chrono::seconds(10);

}  // namespace

void Listener::guard(std::uint64_t resident) {
    if (!bound_ && !bind()) return;
    follow();
    give_back(resident);

    // Every connection with a complete message was served since the last check.
    const bool settled = drained_since_look_ || taken_since_look_ > 2 * connections_.size();
    drained_since_look_ = false;
    taken_since_look_ = 0;
    bool counted = options_.can_measure;
    bool holds_bytes = false;
    for (const int descriptor : to_look_at(resident)) {
        Connection& connection = connections_.at(descriptor);
        const bool is_counted = counted && look(descriptor, connection, settled);
        holds_bytes = holds_bytes || connection.held > 0;
        // Afterwards, because libzmq's thread may close it at any time.
        if (cookie_of(descriptor) != connection.cookie)
            on_closed(descriptor);
        else
            counted = is_counted && connection.cookie;
    }
    // While libzmq has messages, it looks for those of other connections only every 100 frames, or
    // when asked. Without their turn they would seem unfinished at the next check.
    if (holds_bytes && (socket_.get(zmq::sockopt::events) & ZMQ_POLLIN) != 0) messages_.signalled();

    if (baseline_ == 0) baseline_ = resident;
    if (counted) {
        cut_unfinished(resident);
        cut_largest();
    } else if (resident > baseline_ + options_.memory) {
        rebind();
    }
}

/// The allocator keeps the memory of closed connections for the next ones. To give it back after
/// each would make all requests wait for new pages.
void Listener::give_back(std::uint64_t resident) {
    if (Clock::now() - last_cut_ > allocator_keeps) resident_before_cuts_ = resident;
    if (has_cut_ && resident > resident_before_cuts_ + options_.memory / kept_share)
        has_cut_ = !memory_.give_back();
}

std::vector<int> Listener::to_look_at(std::uint64_t resident) {
    const bool has_grown = resident > least_resident_ + options_.memory / growth_share;
    if (has_grown || resident < least_resident_) least_resident_ = resident;
    std::vector<int> descriptors;
    const int first = std::exchange(next_quiet_, 0);
    int turns = std::clamp(static_cast<int>(connections_.size()) / checks_per_quiet_look,
                           min_quiet_per_check, max_quiet_per_check);
    for (const auto& [descriptor, connection] : connections_) {
        const bool has_turn = descriptor >= first && turns > 0;
        if (has_turn && --turns == 0) next_quiet_ = descriptor + 1;
        const bool is_quiet = connection.memory() + connection.sent_since_look < least_unfinished;
        if (has_grown || has_turn || !is_quiet) descriptors.push_back(descriptor);
    }
    return descriptors;
}

bool Listener::look(int descriptor, Connection& connection, bool settled) {
    const auto flow = flow_of(descriptor);
    if (!flow) return false;
    const auto age =
        std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - connection.since);
    const auto known = flow->unread + connection.delivered + handshake_bytes +
                       heartbeat_bytes_per_second * static_cast<std::uint64_t>(age.count());
    const auto held = flow->received > known ? flow->received - known : 0;
    // Bytes that were held at the last check and not delivered since cannot be a complete message.
    const bool stands_still = settled && connection.delivered == connection.delivered_at_look;
    connection.unfinished = stands_still ? std::min(held, connection.held) : 0;
    connection.held = held;
    connection.delivered_at_look = connection.delivered;
    connection.fetched = flow->fetched;
    connection.unfetched = std::max(senders_.sent_at(descriptor), flow->fetched) - flow->fetched;
    connection.sent_since_look = 0;
    if (flow->unanswered > longest_client_silence)
        cut(descriptor, "is on a host that does not answer");
    return true;
}

void Listener::cut_unfinished(std::uint64_t resident) {
    std::uint64_t unfinished = 0;
    for (const auto& [descriptor, connection] : connections_) unfinished += connection.unfinished;
    // Empty frames take 2 bytes on the wire and 64 in memory, so counting bytes is not enough. If
    // the process grows while messages stay unfinished, they are taken for the cause.
    if (unfinished < least_unfinished) baseline_ = resident;
    const bool pressed = resident > baseline_ + options_.memory;
    const auto most = pressed ? least_unfinished : options_.max_frame_bytes + max_header_bytes;
    for (const auto& [descriptor, connection] : connections_) {
        if (connection.unfinished <= most || connection.cut) continue;
        cut(descriptor,
            fmt::format("sent {} bytes of a message without an end", connection.unfinished));
    }
}

void Listener::cut_largest() {
    std::uint64_t held = 0;
    std::uint64_t budget = options_.memory;
    for (const auto& [descriptor, connection] : connections_) {
        if (connection.cut) continue;
        held += connection.memory();
        // One reply has room, however small the budget is.
        budget = std::max(budget, connection.rest_of_long_reply() + max_backlog());
    }
    while (held > budget) {
        const auto largest = std::ranges::max_element(connections_, {}, [](const auto& entry) {
            return entry.second.cut ? 0 : entry.second.memory();
        });
        if (largest->second.cut) return;
        held -= largest->second.memory();
        cut(largest->first, fmt::format("made the daemon hold {} bytes, and all connections "
                                        "together more than {}",
                                        largest->second.memory(), budget));
        // If the connection could not be closed, it is closed already.
        largest->second.cut = true;
    }
}

void Listener::rebind() {
    log_.write_rarely(options_.who + " rebind", Severity::warning,
                      fmt::format("{}s make the daemon hold more than {} bytes: closing all of "
                                  "their connections",
                                  options_.who, options_.memory));
    ++counters_.rebinds;
    bound_ = false;
    forget_accept_ceiling(std::exchange(listening_, -1));
    close_watched(socket_, monitor_);
    while (!connections_.empty()) on_closed(connections_.begin()->first);
    baseline_ = 0;
    give_back_memory();
    // libzmq closes the socket in its own thread. Until then the address is in use, and the next
    // check tries again.
    (void)bind();
}

}  // namespace dynamo
