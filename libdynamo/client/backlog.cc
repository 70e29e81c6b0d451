#include "libdynamo/client/backlog.h"

#include <algorithm>
#include <utility>

namespace dynamo {

void Backlog::add(Request request) {
    bytes_ += request.bytes;
    due_ = requests_.empty() ? request.deadline : std::min(due_, request.deadline);
    requests_.push_back(std::move(request));
}

void Backlog::put_back(Request request, Instant now, Random& random) {
    bytes_ += request.bytes;
    requests_.push_front(std::move(request));
    if (!is_paused(now)) paused_until_ = now + back_off_.next(random, max_overload_pause);
}

bool Backlog::is_paused(Instant now) {
    if (now >= paused_until_) paused_until_ = Instant::max();
    return paused_until_ != Instant::max();
}

void Backlog::move_to_front(RequestId id) {
    if (requests_.empty() || requests_.back().id != id) return;
    requests_.back().is_urgent = true;
    requests_.push_front(std::move(requests_.back()));
    requests_.pop_back();
}

Backlog::Request Backlog::take_first() {
    Request first = std::move(requests_.front());
    requests_.pop_front();
    bytes_ -= first.bytes;
    return first;
}

std::vector<Backlog::Request> Backlog::take_if(
    const std::function<bool(const Request&)>& is_meant) {
    std::vector<Request> taken;
    for (Request& request : requests_)
        if (is_meant(request)) {
            bytes_ -= request.bytes;
            taken.push_back(std::exchange(request, {}));
        }
    std::erase_if(requests_, [](const Request& request) { return request.id == 0; });
    return taken;
}

std::vector<Backlog::Request> Backlog::take_overdue(Instant now) {
    if (requests_.empty() || now < due_) return {};
    auto overdue = take_if([now](const Request& request) { return request.deadline <= now; });
    due_ = Instant::max();
    for (const Request& request : requests_) due_ = std::min(due_, request.deadline);
    // Each search goes through all of them.
    due_ = std::max(due_, now + std::chrono::milliseconds(5));
    return overdue;
}

}  // namespace dynamo
