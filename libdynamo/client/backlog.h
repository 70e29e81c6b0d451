// Requests that wait for room in a client's window. Nothing of them has been sent.
//
// A request with a timeout of its own ends when that is over. Any other waits as long as the
// cluster answers, so that a burst of any length succeeds.
//
// Threads: one owner at a time
#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "dynamo/client.h"
#include "libdynamo/client/session/session.h"

namespace dynamo {

/// A caller that submits more than this waits. bytes_of() counts at least 1 KiB for a request.
inline constexpr std::size_t max_backlog_bytes = 32U << 20;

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
    /// Does nothing unless it was added last.
    void move_to_front(RequestId id);
    [[nodiscard]] bool is_first_urgent() const { return requests_.front().is_urgent; }
    /// Takes the oldest one; there is one.
    [[nodiscard]] Request take_first();
    [[nodiscard]] std::vector<Request> take_if(const std::function<bool(const Request&)>& is_meant);
    /// Takes those whose deadline has passed.
    [[nodiscard]] std::vector<Request> take_overdue(Instant now);
    /// Returns when take_overdue() may find one.
    [[nodiscard]] Instant due_at() const { return requests_.empty() ? Instant::max() : due_; }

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
};

}  // namespace dynamo
