// Requests that wait for room in a client's window. Nothing of them has been sent.
//
// A request with a timeout of its own ends when that is over. Any other waits as long as the
// cluster answers, so that a burst of any length succeeds. If a request of such a burst is refused
// as overloaded, it returns to the backlog, which pauses until the next success or for a back-off.
//
// Threads: one owner at a time
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <vector>

#include "dynamo/client.h"
#include "libdynamo/client/session/back_off.h"
#include "libdynamo/client/session/session.h"

namespace dynamo {

/// A caller that submits more than this waits. bytes_of() counts at least 1 KiB for a request.
inline constexpr std::size_t max_backlog_bytes = 32U << 20;

/// The longest back-off of a request that is sent again after its call has ended as overloaded.
inline constexpr Duration max_overload_pause = std::chrono::milliseconds(500);

class Backlog {
  public:
    struct Request {
        RequestId id = 0;
        wire::ClientRequest body;
        std::function<void(Session::Completion&&)> done;
        std::size_t bytes = 0;
        Instant since;
        Instant deadline = Instant::max();
        bool is_urgent = false;
    };

    void add(Request request);
    /// Takes back a request that was refused as overloaded. It is the next to be sent.
    void put_back(Request request, Instant now, Random& random);
    void on_success() {
        paused_until_ = Instant::max();
        back_off_ = {};
    }
    /// Ends a pause that is over.
    [[nodiscard]] bool is_paused(Instant now);
    /// Does nothing unless it was added last.
    void move_to_front(RequestId id);
    [[nodiscard]] const Request& first() const { return requests_.front(); }
    [[nodiscard]] const Request& last() const { return requests_.back(); }
    /// Takes the oldest one; there is one.
    [[nodiscard]] Request take_first();
    [[nodiscard]] std::vector<Request> take_if(const std::function<bool(const Request&)>& is_meant);
    /// Takes those whose deadline has passed.
    [[nodiscard]] std::vector<Request> take_overdue(Instant now);
    /// Returns when take_overdue() may find one, or a pause ends.
    [[nodiscard]] Instant due_at() const {
        return requests_.empty() ? Instant::max() : std::min(due_, paused_until_);
    }

    [[nodiscard]] Instant waits_since() const {
        return requests_.empty() ? Instant::max() : requests_.front().since;
    }
    [[nodiscard]] std::size_t size() const { return requests_.size(); }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] bool is_full() const { return bytes_ > max_backlog_bytes; }

  private:
    std::deque<Request> requests_;
    std::size_t bytes_ = 0;
    Instant due_ = Instant::max();
    Instant paused_until_ = Instant::max();  ///< max: it is not paused
    BackOff back_off_;
};

}  // namespace dynamo
