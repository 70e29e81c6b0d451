#include "daemon/shell/transport/inbox.h"

#include <algorithm>
#include <limits>

namespace dynamo {

void Inbox::watch(zmq::socket_t& socket) {
    socket_ = zmq::socket_ref(socket);
    descriptor_ = socket.get(zmq::sockopt::fd);
    may_have_ = true;
    is_unsure_ = false;
}

void Inbox::ask() {
    if (may_have_ || !is_unsure_) return;
    is_unsure_ = false;
    may_have_ = (socket_.get(zmq::sockopt::events) & ZMQ_POLLIN) != 0;
}

void Poll::clear() {
    items_.clear();
    inboxes_.clear();
}

void Poll::add(int descriptor) {
    items_.push_back({descriptor, POLLIN, 0});
    inboxes_.push_back(nullptr);
}

void Poll::add(Inbox& inbox) {
    inbox.ask();
    items_.push_back({inbox.descriptor_, POLLIN, 0});
    inboxes_.push_back(&inbox);
}

bool Poll::wait(std::chrono::milliseconds at_most) {
    const bool is_waiting = std::ranges::any_of(
        inboxes_, [](const Inbox* inbox) { return inbox != nullptr && inbox->may_have_; });
    const auto most = std::chrono::milliseconds(std::numeric_limits<int>::max());
    const auto time = is_waiting ? 0 : static_cast<int>(std::min(at_most, most).count());
    if (::poll(items_.data(), items_.size(), time) < 0) {
        for (pollfd& item : items_) item.revents = 0;
        return false;
    }
    for (std::size_t index = 0; index < items_.size(); ++index)
        if (items_[index].revents != 0 && inboxes_[index] != nullptr)
            inboxes_[index]->may_have_ = true;
    return true;
}

}  // namespace dynamo
