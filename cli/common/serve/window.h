// Bounds the bytes that a gateway has in flight at the cluster.
//
// All callers share one connection to each node, so a small request waits for all bytes that were
// sent before it. Therefore large requests wait here, in the order of their arrival, and small ones
// pass them. The limit grows while requests wait here and the cluster answers quickly, so a distant
// cluster is kept busy too.
//
// Shape:   the limit is 8 to 64 MiB; a larger request runs alone. A connection has at most one
//          request that waits
// Threads: the server's
// Errors:  a request that has less than half of its timeout left is refused as overloaded. Sent so
//          late, a write would be likely to end with an unknown outcome
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "dynamo/error.h"

namespace dynamo::cli::serve {

class Window {
  public:
    using Clock = std::chrono::steady_clock;
    /// So much each connection may have in flight without a share.
    static constexpr std::size_t exempt_bytes = 32U << 10;

    struct Share {
        std::size_t bytes = 0;
        Clock::time_point taken_at;
        Clock::time_point quick_until;  ///< an answer before this lets the limit grow
    };
    using Admitted = std::function<void(Result<Share>)>;

    explicit Window(std::string program) : program_(std::move(program)) {}

    /// Returns none if there is no room, or others wait for it.
    [[nodiscard]] std::optional<Share> try_take(std::size_t bytes, Clock::duration timeout);
    /// For a request that try_take() had no room for. `admitted` is called once, and later.
    void wait(std::size_t bytes, Clock::duration timeout, Clock::time_point deadline,
              Admitted admitted);
    /// Admits the requests that fit now. Does nothing for an empty share.
    void give_back(Share share);
    void refuse_overdue(Clock::time_point now);

    /// Returns how long a request would wait that comes now.
    [[nodiscard]] Clock::duration expected_wait(Clock::time_point now) const;
    [[nodiscard]] Error refusal() const;

  private:
    static constexpr std::size_t min_limit_bytes = 8U << 20;
    static constexpr std::size_t max_limit_bytes = 64U << 20;

    struct Waiting {
        std::size_t bytes = 0;
        Clock::duration timeout;
        Clock::time_point since;
        Clock::time_point start_by;
        Admitted admitted;
    };

    [[nodiscard]] bool fits(std::size_t bytes) const {
        return taken_bytes_ == 0 || taken_bytes_ + bytes <= limit_bytes_;
    }
    [[nodiscard]] Share take(std::size_t bytes, Clock::duration timeout);
    void admit_waiting();

    std::string program_;
    std::size_t limit_bytes_ = min_limit_bytes;
    std::size_t taken_bytes_ = 0;
    Clock::duration last_latency_{};  ///< 0 after the window has been idle
    std::deque<Waiting> waiting_;
    bool is_admitting_ = false;
};

}  // namespace dynamo::cli::serve
