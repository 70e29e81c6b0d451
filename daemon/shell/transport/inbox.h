// Finds out with one system call which sockets of libzmq may have messages.
//
// To ask a socket costs a system call, whether a message has come or not, and a node has eight
// sockets. libzmq also signals a descriptor when a message comes to a socket that was found empty.
// But it signals nothing if it notices the message during another call, such as a send; so a socket
// that was sent to is asked once before the loop sleeps.
//
// Threads: one owner at a time
#pragma once

#include <poll.h>

#include <chrono>
#include <vector>
#include <zmq.hpp>

namespace dynamo {

/// Whether a socket may have messages.
class Inbox {
  public:
    /// Begins with a socket that was just opened.
    void watch(zmq::socket_t& socket);

    [[nodiscard]] bool may_have() const { return may_have_; }
    [[nodiscard]] int descriptor() const { return descriptor_; }
    void signalled() { may_have_ = true; }
    /// A receive has returned nothing.
    void emptied() { may_have_ = false; }
    /// Something was sent to the socket.
    void sent() { is_unsure_ = true; }

  private:
    friend class Poll;
    void ask();

    zmq::socket_ref socket_;
    int descriptor_ = -1;
    bool may_have_ = false;
    bool is_unsure_ = false;
};

class Poll {
  public:
    /// Forgets what was added. The indexes of what is added next count from 0.
    void clear();
    void add(int descriptor);
    /// `inbox` must exist until the next clear().
    void add(Inbox& inbox);

    /// Returns when one of them can be read, or after the time. Returns false, with errno set, if
    /// it could not wait.
    [[nodiscard]] bool wait(std::chrono::milliseconds at_most);
    [[nodiscard]] bool is_readable(std::size_t index) const { return items_[index].revents != 0; }

  private:
    std::vector<pollfd> items_;
    std::vector<Inbox*> inboxes_;  // none for a plain descriptor
};

}  // namespace dynamo
