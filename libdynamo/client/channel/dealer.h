// One libzmq connection to one numeric address.
//
//     connecting   a monitor reports its state                      4 descriptors
//     greeted      the TCP connection's own descriptor shows it     2
//
// A monitor needs two more libzmq sockets, so it ends when the handshake has succeeded. From then
// on only the descriptor that it reported is watched. It belongs to this connection as long as it
// has the same inode, and libzmq closes it after passing on all received data. poll() with
// POLLRDHUP shows that a peer has hung up.
//
// Every libzmq call that may end with EINTR is repeated: a signal that a program handles says
// nothing about the connection. Such a call has done nothing yet (socket_base.cpp: commands are
// processed, and signals noticed, before a frame is received or sent).
//
// Threads: one owner at a time
// Errors:  Fate
#pragma once

#include <poll.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "libdynamo/base/address.h"
#include "libdynamo/base/time.h"
#include "libdynamo/client/channel/context.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

class Dealer {
  public:
    /// How the connection ended.
    enum class Fate : std::uint8_t {
        unchanged,    ///< it has not ended
        no_socket,    ///< no descriptor: mostly, the process has too many open
        unroutable,   ///< there is no route to the address
        refused,      ///< or did not answer in time
        foreign,      ///< the program that listens there does not speak ZeroMQ
        mismatched,   ///< one side has a key, and the other side has none
        unknown_key,  ///< the daemon does not accept this client's key
        other_key,    ///< the daemon does not have the key that this client expects
        closed,
    };

    /// Keys of both sides, 32 bytes each.
    struct Keys {
        Bytes public_key;
        Bytes secret_key;
        Bytes daemon;
    };

    /// Starts to connect, without keys if `keys` is null. `patience` is the timeout of the
    /// handshake; 0: the system's timeouts.
    Dealer(const std::shared_ptr<ChannelContext>& context, const Address& address,
           std::chrono::milliseconds patience, const Keys* keys = nullptr);
    ~Dealer();
    Dealer(const Dealer&) = delete;
    Dealer& operator=(const Dealer&) = delete;

    /// Reads the connection's state; the first end counts.
    void look();
    [[nodiscard]] Fate fate() const { return fate_; }
    /// Returns whether the handshake has succeeded.
    [[nodiscard]] bool greeted() const { return greeted_; }

    /// Returns false when nothing was sent.
    [[nodiscard]] bool send(const wire::Frames& frames);
    /// Returns the frames of the next message that has arrived.
    [[nodiscard]] std::optional<std::vector<std::string>> receive();
    /// Returns the descriptors to wait for until there may be news, or nothing when there is news
    /// already.
    [[nodiscard]] std::vector<pollfd> awaited();
    /// Makes the kernel drop what it has not delivered when the connection is closed.
    void reset_on_close();
    /// The peer has hung up, and libzmq is about to notice it: call look() again soon.
    void hang_up() { hung_up_ = true; }
    [[nodiscard]] bool hung_up() const { return hung_up_ && fate_ == Fate::unchanged; }

  private:
    struct Close {
        void operator()(void* socket) const;
    };
    using Socket = std::unique_ptr<void, Close>;
    [[nodiscard]] bool open(const Address& address, std::chrono::milliseconds patience,
                            const Keys* keys);
    void read_monitor();
    void replace_monitor();

    std::shared_ptr<ChannelContext> context_;  ///< outlives the sockets
    Socket dealer_;
    Socket monitor_;
    bool was_tried_ = false;  ///< a TCP connection was started
    bool had_socket_ = false;
    bool greeted_ = false;
    bool hung_up_ = false;
    /// The last call into libzmq found no message, so its descriptor will tell of the next one.
    bool is_drained_ = false;
    int tcp_ = -1;              ///< libzmq's descriptor of the connection
    std::uint64_t cookie_ = 0;  ///< of its socket, once the monitor has ended
    Fate fate_ = Fate::unchanged;
};

}  // namespace dynamo
