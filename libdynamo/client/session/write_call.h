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
// While a resent put is in doubt, the success of the first attempt does not end the call: the
// resend's version could appear after the caller's next write (put_resend.cc in the daemon).
//
// Threads: value type
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/client/session/endpoints.h"
#include "libdynamo/wire/attempt.h"

namespace dynamo {

class WriteCall {
  public:
    /// `id`: random; 0: the call is never resent.
    /// `is_consistent`: its key is known to be strongly consistent, or any other refuses a resend.
    WriteCall(std::uint64_t id, bool is_consistent) : id_(id), is_consistent_(is_consistent) {}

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
    /// The caller does not wait for the end of the window.
    void abandon() {
        close(last_);
        stop_resending();
    }
    [[nodiscard]] std::uint64_t id() const { return id_; }
    [[nodiscard]] bool is_consistent() const { return is_consistent_; }
    /// For a call that returns: whether another one may follow it (libdynamo/wire/call_lanes.h).
    [[nodiscard]] bool has_lane() const { return is_consistent_ && may_resend(); }
    [[nodiscard]] Instant open_until() const { return open_until_; }
    [[nodiscard]] std::uint64_t last() const { return last_; }

    /// A daemon that is up has missed a window, or would: the next ones grow with the time spent.
    void allow_more_time() { is_slow_ = true; }
    [[nodiscard]] bool may_resend() const { return is_known_ && id_ != 0; }
    void stop_resending() { is_known_ = false; }
    /// Returns whether this daemon and its peers would take a resend for the same write.
    [[nodiscard]] bool is_recognized_by(const Greeting& greeting) const {
        return greeting.resends && (greeting.names_calls || is_consistent_);
    }
    /// The attempt with this request id has had no effect, and will have none.
    void rule_out(std::uint64_t request_id) { std::erase(resends_, request_id); }
    void rule_out_all() { resends_.clear(); }
    [[nodiscard]] bool has_resend_in_doubt() const { return !resends_.empty(); }

  private:
    std::uint64_t id_;
    bool is_consistent_;
    std::vector<std::uint64_t> resends_;  ///< request ids of those that may be applied
    std::uint64_t last_ = 0;
    Instant open_until_;
    Instant first_sent_;  ///< of the attempts that may be applied
    WallMs began_ms_ = 0;
    bool is_known_ = false;  ///< those attempts went to daemons that can recognize a resend
    bool is_slow_ = false;
};

}  // namespace dynamo
