// The transport owns all sockets: one ROUTER for clients, another for peers, and one DEALER per
// peer.
//
//     clients ⇄ ROUTER 7100        replies go back the way the request came
//     peers   → ROUTER 7101        everything to a peer goes from our DEALER to its ROUTER,
//     peers   ← DEALER, one each   and its replies from its DEALER to ours
//
// There are two ports, so that a flood of clients cannot delay peers. Only wait() blocks. Clients
// and peers cannot make the process hold more memory than its budgets: slow clients are
// disconnected, and frames that a peer does not accept are dropped. To the node that is silence,
// which it has to handle anyway. New connections are refused when the process has no descriptors to
// spare. With keys, a client or peer has to prove who it is before its first message counts
// (gate.h).
//
// Threads: one owner at a time
// Errors:  open() returns which address cannot be bound; later errors are counted and logged, and
//          the transport continues
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/runtime/outbox.h"
#include "daemon/shell/auth/access.h"
#include "daemon/shell/process/log.h"
#include "dynamo/keys.h"
#include "libdynamo/base/address.h"
#include "libdynamo/base/id.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

/// This node's key, and whom it lets in.
struct TransportKeys {
    KeyPair own;
    Access& access;
    /// Still listens without keys, while the nodes of a cluster get theirs.
    bool only_offered = false;
    bool allow_insecure = false;  ///< connects to peers without a key too
};

struct TransportOptions {
    Address listen;
    Address listen_peer;
    std::size_t max_clients = 4096;
    std::uint64_t client_memory = 256u << 20;
    std::uint64_t peer_memory = 64u << 20;  ///< bytes waiting for one peer
    int descriptors_kept = 0;               ///< below the limit, reserved for other uses
    /// Looks up the numeric addresses of a name; empty: the system does.
    std::function<std::vector<std::string>(const std::string& host)> look_up;
    std::optional<TransportKeys> keys;  ///< none: nobody needs a key
};

struct ListenerCounters {
    std::uint64_t messages_in = 0;
    std::uint64_t messages_out = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t malformed = 0;  ///< wrong number of frames, or without the magic
    std::uint64_t cut = 0;  ///< connections closed for holding too much, or not fetching replies
    std::uint64_t rebinds = 0;
};
struct LinkCounters {
    std::uint64_t messages_out = 0;
    std::uint64_t bytes_out = 0;
    std::uint64_t dropped = 0;  ///< frames that a peer did not accept
    std::uint64_t losses = 0;   ///< connections refused or broken
};

/// The sender of messages whose connection has ended. No reply reaches it.
inline constexpr ClientHandle gone_client = 0;

/// A received message. It has exactly the frames of wire/frames.h, or `fault` says what is wrong.
struct Received {
    ClientHandle sender = gone_client;
    BytesView header;
    BytesView body;
    std::shared_ptr<const void> memory;  ///< libzmq's frames, which those two are parts of
    const char* fault = nullptr;
    Role role = Role::peer;  ///< what the sender may do
    /// The keys that the sender may use; null: all. Valid until the next wait().
    const KeyLimit* limit = nullptr;
    std::string_view key_name = {};  ///< of its key pair in the access file; valid as long
};

/// Whether a client has much to fetch.
struct Pace {
    ClientHandle client = 0;
    bool is_slow = false;
};

class Transport {
  public:
    using Take = std::function<void(Received)>;

    [[nodiscard]] static Result<std::unique_ptr<Transport>> open(const TransportOptions& options,
                                                                 Log& log);
    ~Transport();

    /// The addresses with the ports that were bound.
    [[nodiscard]] const Address& client_address() const;
    [[nodiscard]] const Address& peer_address() const;

    /// Returns when there is a message, a change of a connection, or input at `descriptor`, or when
    /// the time is over. Returns true if `descriptor` can be read.
    /// Input at `other` ends the wait too.
    bool wait(Duration at_most, int descriptor, int other = -1);

    /// Takes up to this many of the messages and bytes that had arrived at the last wait(), or have
    /// since. Returns false if there may be more.
    bool receive_clients(std::size_t messages, std::size_t bytes, const Take& take);
    bool receive_peers(std::size_t messages, std::size_t bytes, const Take& take);

    /// From now on the client gets replies in long frames (wire/frames.h), instead of an error.
    void allow_long_replies(ClientHandle client);
    /// Returns false if the client has disconnected.
    bool send_client(ClientHandle client, wire::Frames frames);
    /// Sends a reply to a client that has connected to the port for peers.
    bool send_stray(ClientHandle client, wire::Frames frames);
    /// Returns false if the frames were dropped: the address is invalid, or too much is waiting
    /// already.
    bool send_peer(const std::string& address, const NodeId& node, wire::Frames frames);

    /// What has changed since the last call.
    struct Noticed {
        std::vector<ClientHandle> gone;
        std::vector<Pace> paces;
        std::vector<NodeId> unreachable;
        bool has_new_access = false;  ///< the file of --access was read again

        void add(const Noticed& later) {
            gone.insert(gone.end(), later.gone.begin(), later.gone.end());
            paces.insert(paces.end(), later.paces.begin(), later.paces.end());
            unreachable.insert(unreachable.end(), later.unreachable.begin(),
                               later.unreachable.end());
            has_new_access = has_new_access || later.has_new_access;
        }
        [[nodiscard]] bool empty() const {
            return gone.empty() && paces.empty() && unreachable.empty() && !has_new_access;
        }
    };
    [[nodiscard]] Noticed take_noticed();

    [[nodiscard]] const ListenerCounters& client_counters() const;
    [[nodiscard]] const ListenerCounters& peer_counters() const;
    [[nodiscard]] const LinkCounters& link_counters() const;
    [[nodiscard]] std::size_t client_connections() const;
    /// Returns "host:port" of a client; empty if it has gone.
    [[nodiscard]] std::string address_of(ClientHandle client) const;
    /// Returns Access::digest(); empty without keys.
    [[nodiscard]] std::string access_digest() const;
    /// Returns whether the last connection to the node failed because of a key pair.
    [[nodiscard]] bool refuses_key(const NodeId& node) const;

  private:
    struct Parts;
    explicit Transport(std::unique_ptr<Parts> parts);
    void guard();

    std::unique_ptr<Parts> parts_;
};

}  // namespace dynamo
