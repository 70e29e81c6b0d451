// A listener is one listening ROUTER socket; it limits the memory that its connections take.
//
// libzmq bounds frames (MAXMSGSIZE) and whole messages (high-water marks), but not a message that
// never ends: its parts pile up unseen. So the bytes of each connection are counted on both sides:
// libzmq holds what the kernel has received (TCP_INFO) less what was delivered here. A connection
// is closed if it holds more of an unfinished message than any message may have. If all connections
// together exceed the budget, the largest are closed. The same counts in the other direction show
// clients that do not fetch their replies. Only single connections are closed, by shutting their
// sockets down. If the kernel does not count, the whole socket is closed and bound again instead.
// Connections that hold nothing are looked at a few at a time, unless the process grows.
//
// Threads: one owner at a time
// Errors:  bind() returns why it failed; connections that misbehave are closed, counted and logged
#pragma once

#include <algorithm>
#include <chrono>
#include <limits>
#include <map>
#include <optional>
#include <vector>
#include <zmq.hpp>

#include "daemon/node/runtime/outbox.h"
#include "daemon/shell/process/log.h"
#include "daemon/shell/process/memory.h"
#include "daemon/shell/transport/inbox.h"
#include "daemon/shell/transport/senders.h"
#include "daemon/shell/transport/transport.h"
#include "libdynamo/base/address.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

struct ListenerOptions {
    std::string who;  ///< "client" or "peer", for the log
    Address address;
    std::size_t max_connections = 4096;
    std::uint64_t memory = 256u << 20;                    ///< bytes, for all connections
    std::size_t max_frame_bytes = wire::max_frame_bytes;  ///< that it receives
    /// Connections with this descriptor or a higher one are refused.
    int descriptor_ceiling = std::numeric_limits<int>::max();
    bool can_measure = true;              ///< false, for tests: as if the kernel did not count
    const TransportKeys* keys = nullptr;  ///< none: everybody may connect
    Role least = Role::client;            ///< what is necessary to connect
    std::uint64_t thread = 0;             ///< of libzmq (socket.h); 0: any
};

class Listener {
  public:
    Listener(zmq::context_t& context, ListenerOptions options, Log& log);
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;
    ~Listener();

    /// Binds the socket. Port 0 is replaced by the one that the system chose.
    [[nodiscard]] Result<void> bind();
    [[nodiscard]] const Address& address() const { return options_.address; }

    /// Adds what has to be waited for.
    void add_to(Poll& poll);

    /// Takes up to this many messages and bytes. Returns false if there may be more.
    bool receive(std::size_t messages, std::size_t octets,
                 const std::function<void(Received)>& take);
    void allow_long_replies(ClientHandle handle);
    /// Returns false if the sender has disconnected, or was cut off because it does not fetch its
    /// replies.
    bool send(ClientHandle handle, wire::Frames frames);

    /// Handles connections that opened or closed.
    void follow();
    /// Compares the memory in use with the budget; called ten times a second. `resident` is the
    /// memory of the whole process.
    void guard(std::uint64_t resident);
    /// Returns the senders that have become slow since the last call, or fast again: a slow one has
    /// several megabytes of replies to fetch.
    [[nodiscard]] std::vector<Pace> take_paces();
    /// Returns whether there are slow senders. No event tells when they have fetched their replies.
    [[nodiscard]] bool has_slow() const { return !slow_.empty(); }
    /// Returns the senders that have disconnected since the last call.
    [[nodiscard]] std::vector<ClientHandle> take_gone() { return senders_.take_gone(); }

    /// Returns "host:port" of a sender; empty if it has gone.
    [[nodiscard]] std::string address_of(ClientHandle handle);
    [[nodiscard]] const ListenerCounters& counters() const { return counters_; }
    [[nodiscard]] std::size_t connections() const { return connections_.size(); }
    /// Returns whether there is nothing to watch, because no client is connected.
    [[nodiscard]] bool is_idle() const { return connections_.empty() && bound_; }

  private:
    using Clock = std::chrono::steady_clock;

    struct Connection {
        std::optional<std::uint64_t> cookie;  ///< the socket's id: descriptors are reused
        Clock::time_point since{};
        std::uint64_t delivered = 0;  ///< bytes, as on the wire
        std::uint64_t sent_since_look = 0;
        std::uint64_t fetched = 0;  ///< bytes of those sent that the other kernel has acknowledged
        std::uint64_t held = 0;     ///< at the last check
        std::uint64_t delivered_at_look = 0;
        std::uint64_t unfinished = 0;
        std::uint64_t unfetched = 0;  ///< at the last check
        /// The last reply that is too long to count as a backlog: its bytes, and the value of
        /// `fetched` at its end.
        std::uint64_t long_reply = 0;
        std::uint64_t long_reply_end = 0;
        bool cut = false;
        bool hung_up = false;  ///< before its first message was taken
        [[nodiscard]] std::uint64_t memory() const { return held + unfetched; }
        [[nodiscard]] std::uint64_t rest_of_long_reply() const {
            return std::min(long_reply, long_reply_end - std::min(long_reply_end, fetched));
        }
    };

    struct Slow {
        Clock::time_point since;
        Clock::time_point next_look{};
    };

    /// Returns how many bytes of replies one connection may leave unfetched.
    [[nodiscard]] std::uint64_t max_backlog() const { return options_.memory / 4; }
    void take_events();
    void on_accepted(int descriptor);
    void on_closed(int descriptor);
    void cut(int descriptor, std::string_view why);
    ClientHandle sender_of(const Bytes& routing_id, int descriptor);
    /// Returns false if the client leaves so many replies that it was disconnected. Notes whether
    /// it is slow.
    [[nodiscard]] bool fetches(ClientHandle handle, const Senders::Sender& sender);
    [[nodiscard]] bool stays_slow(ClientHandle handle, Slow& slow, Clock::time_point now);
    /// Returns how much the client may have to fetch before it counts as slow.
    [[nodiscard]] std::uint64_t patience_with(const Senders::Sender& sender) const;
    /// Returns whether more than this is to be fetched.
    [[nodiscard]] bool has_to_fetch(std::uint64_t bytes, const Senders::Sender& sender);
    void give_back(std::uint64_t resident);
    /// Returns the descriptors of the connections that this check asks the kernel about.
    [[nodiscard]] std::vector<int> to_look_at(std::uint64_t resident);
    [[nodiscard]] bool look(int descriptor, Connection& connection, bool settled);
    void cut_unfinished(std::uint64_t resident);
    void cut_largest();
    void rebind();

    zmq::context_t& context_;
    ListenerOptions options_;
    Log& log_;
    zmq::socket_t socket_;
    zmq::socket_t monitor_;
    Inbox messages_;
    Inbox events_;  // of the monitor
    bool bound_ = false;
    int listening_ = -1;                     // its descriptor
    std::string endpoint_;                   // the bound address, in numbers
    std::map<int, Connection> connections_;  // by descriptor
    Senders senders_;
    std::map<ClientHandle, Slow> slow_;
    std::vector<Pace> paces_;
    ListenerCounters counters_;
    std::uint64_t taken_since_look_ = 0;
    bool drained_since_look_ = false;
    bool has_cut_ = false;  // since memory was given back
    Clock::time_point last_cut_{};
    std::uint64_t resident_before_cuts_ = 0;
    std::uint64_t baseline_ = 0;        // the process's memory when nothing unfinished was held
    std::uint64_t least_resident_ = 0;  // since all connections were looked at
    int next_quiet_ = 0;  // the descriptor from which on quiet connections have their turn
    MemoryKeeper memory_;
};

}  // namespace dynamo
