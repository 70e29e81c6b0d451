// Who has sent messages to a listener: a handle for each routing id, and its connection.
//
// libzmq names the connection of a message by its descriptor, and still delivers the messages of a
// connection that has ended. By then another connection may have that descriptor. So a descriptor
// can have several senders, and all but one of them turn out to be gone when they are answered.
//
// Shape:   the last few thousand routing ids that have gone are remembered
// Threads: one owner at a time
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/shell/transport/transport.h"

namespace dynamo {

class Senders {
  public:
    struct Sender {
        Bytes routing_id;
        int descriptor = -1;
        bool delimited = false;
        bool takes_long_replies = false;
        std::uint64_t sent = 0;  ///< bytes, as on the wire
    };

    /// Returns the handle if a message with this id cannot be of a new connection: `gone_client`
    /// for a sender that has gone. Otherwise null.
    [[nodiscard]] const ClientHandle* known(const Bytes& routing_id) const;
    /// Returns the handle of the sender at an open connection, and adds it if it is new.
    ClientHandle enter(const Bytes& routing_id, int descriptor);
    /// Returns null if it has gone.
    [[nodiscard]] Sender* find(ClientHandle handle);
    /// Returns the most that was sent to one sender at the descriptor.
    [[nodiscard]] std::uint64_t sent_at(int descriptor) const;

    void forget(ClientHandle handle);
    void forget_at(int descriptor);
    /// Returns those that were forgotten since the last call.
    [[nodiscard]] std::vector<ClientHandle> take_gone() { return std::exchange(gone_, {}); }

  private:
    std::map<ClientHandle, Sender> senders_;
    std::set<std::pair<int, ClientHandle>> by_descriptor_;
    std::unordered_map<Bytes, ClientHandle> by_routing_id_;  // never iterated
    std::deque<Bytes> remembered_;                           // ids that have gone, the oldest first
    std::vector<ClientHandle> gone_;
    ClientHandle last_ = gone_client;
};

}  // namespace dynamo
