// Answers libzmq when it asks whether a key may connect (the ZAP protocol, ZeroMQ RFC 27).
//
// libzmq accepts every key if nobody answers. So the gate opens before the sockets that it guards,
// they are told that an answer is necessary, and a start fails if a stranger gets in.
//
// Threads: one owner at a time
// Errors:  opening throws zmq::error_t, which the transport catches
#pragma once

#include <string>
#include <zmq.hpp>

#include "daemon/shell/transport/inbox.h"
#include "daemon/shell/transport/transport.h"

namespace dynamo {

/// Makes a socket accept only keys that the gate accepts. `least`: the role that is necessary.
void guard_socket(zmq::socket_t& socket, const TransportKeys& keys, Role least);
/// Makes a socket show this node's key, and accept only a peer with that key.
void identify_socket(zmq::socket_t& socket, const KeyPair& own, const std::string& peer);
/// Returns the public key of the sender of a frame; empty if it has none.
[[nodiscard]] std::string_view sender_key(zmq::message_t& frame);

class Gate {
  public:
    Gate(zmq::context_t& context, const Access& access);

    void add_to(Poll& poll) { poll.add(inbox_); }
    /// Answers what has been asked.
    void answer();
    /// Connects with a new key, and returns whether it was refused.
    [[nodiscard]] bool refuses_strangers(const Address& address, const KeyPair& own);

  private:
    zmq::context_t& context_;
    const Access& access_;
    zmq::socket_t socket_;
    Inbox inbox_;
};

}  // namespace dynamo
