// Gives a deadline to requests that have none, by how long they may have waited in a socket.
//
//     look ── look ── look ───────── a stall ───────── look ── look ── look
//                       ▲                                └───────┘
//                       what is found here counts as sent then
//
// The process may have been stopped, or have waited for its disk. Buffers take a while to empty, so
// a stall also counts for some time after its end. A request that was new after all is refused with
// `busy`, and its client sends it again.
//
// Threads: the loop that receives
#pragma once

#include <cstdint>

#include "libdynamo/base/time.h"
#include "libdynamo/wire/frames.h"
#include "libdynamo/wire/peer_messages.h"

namespace dynamo {

class Stalls {
  public:
    /// `default_timeout`: of requests that name none.
    explicit Stalls(Duration default_timeout) : default_timeout_(default_timeout) {}

    /// The loop looks at its sockets. `slept`: for how long it meant to wait for them before.
    void look(Instant now, Duration slept = Duration{0});
    /// Call them when the request is found: it may wait once more, for its shard.
    void add_deadline(wire::Request& request, Instant now) const;
    void add_deadline(wire::ForwardRequest& forward, Instant now) const;

  private:
    [[nodiscard]] Instant sent_at(Instant now) const;
    [[nodiscard]] std::uint64_t deadline_us(Duration timeout, Instant now) const;

    Duration default_timeout_;
    Instant last_look_;
    Instant began_;
    Instant counts_until_;
};

}  // namespace dynamo
