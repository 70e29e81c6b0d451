#include "libdynamo/os/poll_set.h"

#include <algorithm>

namespace dynamo {

PollSet::PollSet() {
    epoll_event event{.events = EPOLLIN, .data = {}};
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, timer_.get(), &event);
}

void PollSet::watch(std::vector<pollfd> items) {
    // An equal number may be another descriptor by now, so none is kept.
    for (const pollfd& item : items_) ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, item.fd, nullptr);
    items_ = std::move(items);
    static_assert(POLLIN == EPOLLIN && POLLRDHUP == EPOLLRDHUP);
    for (const pollfd& item : items_) {
        epoll_event event{.events = static_cast<std::uint16_t>(item.events), .data = {}};
        ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, item.fd, &event);
    }
}

void PollSet::wake_in(std::chrono::nanoseconds time) {
    time = std::max(time, std::chrono::nanoseconds(1));  // 0 would stop the timer
    const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
    const itimerspec due{.it_interval = {},
                         .it_value = {seconds.count(), (time - seconds).count()}};
    ::timerfd_settime(timer_.get(), 0, &due, nullptr);
}

}  // namespace dynamo
