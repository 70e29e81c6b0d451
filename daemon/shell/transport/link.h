// A link is one DEALER socket that sends to one peer.
//
//     looking up ─▶ connecting ──handshake──▶ connected ──broken, silent──▶ refused
//                    │  ▲  └──refused at the last address────────────────────▲  │
//                    └──┘ refused, next address                                 │
//                       ▲──────────────────accepted, or sent to─────────────────┘
//
// Until the connection is established, and while the peer does not read, frames wait here within a
// budget. When the connection breaks or is refused, waiting frames are dropped: to the node that is
// silence, which it handles. libzmq reconnects by itself, after 50 ms and then more and more
// slowly, up to a second. New frames do not wait for that, because the peer may be up again by now:
// the link connects again at once, and reports "refused" only if that attempt is refused.
//
// A name may have several addresses: all are tried, the last good one first. They are looked up
// again whenever the peer is lost, and every ten seconds of use. With keys, the peer has to prove
// that it has one of those that Access names for peers: they are tried in turn, the last good one
// first. If a peer was unplugged, missing acknowledgements show that within seconds. The kernel
// alone would repeat its packets more and more slowly for a quarter of an hour, and stay that slow
// when the cable is connected again.
//
// Threads: one owner at a time
// Errors:  every error shows as "not connected"; trouble() returns the reason
#pragma once

#include <chrono>
#include <deque>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <vector>
#include <zmq.hpp>

#include "daemon/shell/transport/inbox.h"
#include "daemon/shell/transport/resolver.h"
#include "daemon/shell/transport/socket.h"
#include "daemon/shell/transport/transport.h"

namespace dynamo {

struct LinkOptions {
    std::uint64_t memory = 64u << 20;                          ///< bytes that may wait
    int descriptor_ceiling = std::numeric_limits<int>::max();  ///< reserved for storage from here
    const TransportKeys* keys = nullptr;
};

class Link {
  public:
    Link(zmq::context_t& context, Resolver& resolver, Address address, const LinkOptions& options,
         LinkCounters& counters);
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;
    ~Link();

    /// Adds what has to be waited for.
    void add_to(Poll& poll);
    /// Returns a descriptor if the link has nothing to do until that can be read, except for rare
    /// calls of follow(); otherwise -1.
    [[nodiscard]] int rests_on() const {
        return is_connected() && waiting_.empty() && !lookup_ && !events_.may_have()
                   ? events_.descriptor()
                   : -1;
    }

    /// Returns false if the frames were dropped because too much is waiting. If is_refused() is
    /// true after this call, the refusal is new.
    bool send(wire::Frames frames);
    /// Handles events of the connection and sends what waits. Returns true if the connection was
    /// refused or broke since the last call.
    bool follow();

    /// The descriptor of rests_on() may have become readable.
    void expect_event() { events_.signalled(); }

    /// The access file has changed: closes the connection if the peer's key is no longer in it.
    void on_access();

    [[nodiscard]] bool is_refused() const { return state_ == State::refused; }
    [[nodiscard]] bool is_connected() const { return state_ == State::connected; }
    /// Returns why it was refused.
    [[nodiscard]] std::string_view trouble() const { return trouble_; }
    [[nodiscard]] bool refuses_key() const;
    /// Returns whether the peer's host acknowledges nothing; follow() then gives the connection up.
    [[nodiscard]] bool is_silent();
    [[nodiscard]] std::chrono::steady_clock::time_point last_used() const { return last_used_; }

  private:
    enum class State : std::uint8_t { connecting, connected, refused };
    using Clock = std::chrono::steady_clock;

    void look_up();
    [[nodiscard]] bool take_addresses();
    void connect_anew();
    void connect_to_next();
    void connect_to(const std::string& host);
    void open(const std::string& host);
    /// What can be shown to the peer: keys that it may have; an empty one stands for none.
    [[nodiscard]] std::vector<std::string> offers() const;
    [[nodiscard]] bool try_next_offer();
    [[nodiscard]] bool take_event(const SocketEvent& event);

    [[nodiscard]] bool try_send(wire::Frames& frames);
    [[nodiscard]] std::uint64_t in_socket();
    void lose(std::string_view trouble);

    zmq::context_t& context_;
    Resolver& resolver_;
    Address address_;
    LinkOptions options_;
    LinkCounters& counters_;

    std::vector<std::string> hosts_;  // numeric
    std::string host_;                // of the present socket
    std::size_t next_host_ = 0;       // the first one not tried since connect_anew()
    std::size_t good_offer_ = 0;      // the one that worked last
    std::string offer_;               // of the present socket
    std::size_t tried_offers_ = 0;    // at the present host
    std::shared_ptr<const Resolver::Lookup> lookup_;  // in progress
    Clock::time_point next_lookup_{};

    zmq::socket_t socket_;
    zmq::socket_t monitor_;
    Inbox events_;  // of the monitor
    State state_ = State::connecting;
    bool lost_ = false;  // since the last handshake
    std::string_view trouble_;
    Clock::time_point refused_at_;
    std::deque<wire::Frames> waiting_;
    std::uint64_t waiting_bytes_ = 0;
    std::uint64_t long_frame_ = 0;        // bytes of the last long frame
    std::uint64_t after_long_frame_ = 0;  // bytes accepted since then
    int descriptor_ = -1;                 // of the present connection
    std::uint64_t sent_ = 0;              // over the present connection
    std::uint64_t fetched_ = 0;           // bytes acknowledged by the peer at the last check
    Clock::time_point next_look_{};
    Clock::time_point last_used_;
};

}  // namespace dynamo
