// Bounds what a client has in flight at one endpoint (backpressure).
//
//     client ──► socket ──► daemon's queue ──► disks and peers
//               └ unread ┘
//               └───────────────── open ─────────────────────┘
//
// A daemon cannot refuse a request that it has not read, and a write that times out in a socket
// has an unknown outcome. So the *unread* bytes are always limited. A reply shows that all earlier
// requests were read. When the limit is reached, the session sends a hello, which waits for no
// disk: its round trip is the delay of the socket, and scales the limit.
//
// To receive and refuse requests can take all of a daemon's processor. So the *open* bytes are
// limited after a refusal, to what the daemon has accepted. Successes raise that limit until the
// next refusal, and it ends soon after it has last held a call back for good. A slow disk alone
// limits nothing.
//
// Shape:   bytes are those of bytes_of(); one request of any size fits into an empty window
// Threads: value type
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "libdynamo/base/time.h"

namespace dynamo {

class SendWindow {
  public:
    static constexpr std::uint64_t initial_unread_bytes = 256U << 10;

    [[nodiscard]] bool has_capacity(Instant now) const {
        return !is_socket_full() && (!is_refusing(now) || open_ == 0 || open_ < max_open_);
    }
    [[nodiscard]] bool is_socket_full() const { return unread() >= max_unread_; }
    [[nodiscard]] bool is_refusing(Instant now) const { return now < refusing_until_; }
    /// Returns whether a request will probably wait in the socket or in the daemon's queue.
    [[nodiscard]] bool is_congested(Instant now) const {
        return is_refusing(now) || now < slow_until_;
    }
    [[nodiscard]] std::uint64_t unread() const { return sent_ - read_; }

    /// Returns the position of the request, for on_read().
    std::uint64_t on_sent(std::size_t bytes) {
        open_ += bytes;
        return sent_ += bytes;
    }
    void on_read(std::uint64_t position) { read_ = std::max(read_, position); }
    /// The request is not open any more, for whatever reason.
    void on_ended(std::size_t bytes) { open_ -= bytes; }
    void on_success(std::size_t bytes, Instant now) {
        max_open_ += bytes / (now < cautious_until_ ? successes_per_refusal : successes_per_step);
    }
    /// A call was dropped for lack of capacity. Without the limit all the others would be sent at
    /// once, and a get that one owner serves and another refuses is work in vain.
    void on_shed(Duration timeout, Instant now) {
        if (is_refusing(now)) refusing_until_ = std::max(refusing_until_, now + timeout / 4);
    }
    /// Call it after on_ended(). `timeout` is that of the refused call.
    void on_refusal(std::size_t bytes, Duration timeout, Instant now);
    /// A hello that was sent behind `unread` bytes has taken `delay`. `distance` is the shortest
    /// round trip, and `timeout` that of the calls that wait.
    void on_probe(std::uint64_t unread, Duration delay, Duration distance, Duration timeout,
                  Instant now);
    /// The socket is gone, and the next one may lead elsewhere.
    void reset();

  private:
    /// In a lasting overload, the daemon refuses one request for so many that it serves.
    static constexpr std::size_t successes_per_refusal = 16;
    /// Without refusals the limit may be far too low, so it grows faster.
    static constexpr std::size_t successes_per_step = 4;

    std::uint64_t sent_ = 0;
    std::uint64_t read_ = 0;
    std::uint64_t max_unread_ = initial_unread_bytes;
    Instant slow_until_;
    std::uint64_t open_ = 0;
    std::uint64_t max_open_ = 0;  ///< counts until `refusing_until_`
    Instant refusing_until_;
    Instant cautious_until_;
};

}  // namespace dynamo
