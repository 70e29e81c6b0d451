// The attempts of one put, delete or addition (libdynamo/wire/attempt.h).
//
//     attempt 1 ├── window ──┤
//                 ╳ closed   attempt 2 ├── window ──┤
//                                          ● answered: the call returns
//
// Only within its window can an attempt replace what others have written. So the next attempt is
// sent, and the call returns, when that window has ended or the daemon has said that the attempt
// is over. The first window is short, so that a crash costs little time.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <optional>

#include "dynamo/error.h"
#include "libdynamo/client/session/endpoints.h"
#include "libdynamo/wire/attempt.h"

namespace dynamo {

class WriteCall {
  public:
    /// `id`: random; 0: the call is never resent.
    explicit WriteCall(std::uint64_t id) : id_(id) {}

    struct Sending {
        std::uint64_t request_id = 0;
        Instant now;
        Instant deadline;   ///< of the call
        Duration spent{0};  ///< by the call so far
        std::size_t bytes = 0;
        Duration usual{0};       ///< most answers take less
        bool is_resend = false;  ///< an earlier attempt may be applied
    };
    /// Opens the window of the next attempt. Requires that the last one is closed.
    [[nodiscard]] wire::Attempt open(const Endpoint& endpoint, const Sending& sending);
    /// The attempt with this request id makes no more versions.
    void close(std::uint64_t request_id) {
        if (request_id == last_) open_until_ = {};
    }
    [[nodiscard]] Instant open_until() const { return open_until_; }
    [[nodiscard]] std::uint64_t last() const { return last_; }

    /// A daemon that is up has missed a window: the next ones grow with the time spent.
    void allow_more_time() { is_slow_ = true; }
    [[nodiscard]] bool may_resend() const { return is_known_ && id_ != 0; }
    void stop_resending() { is_known_ = false; }

  private:
    std::uint64_t id_;
    std::uint64_t last_ = 0;
    Instant open_until_;
    Instant first_sent_;  ///< of the attempts that may be applied
    WallMs began_ms_ = 0;
    bool is_known_ = false;  ///< those attempts went to daemons that can recognize a resend
    bool is_slow_ = false;
};

}  // namespace dynamo
