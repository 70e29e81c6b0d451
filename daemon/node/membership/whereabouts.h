// Tracks the address that each member speaks from, and detects a second daemon that speaks in its
// name.
//
// A member is the identity in its data directory; the ring may name an outdated address for it. A
// message that comes from another address than the one in use is a claim, and is checked:
//
//     speaks from the ring's address   it is the member, whatever was assumed before
//     speaks from elsewhere            ping the address in use
//        no answer from there            it has moved: messages now go to where it speaks from
//        the same run answers            both addresses lead to it: nothing changes
//        another run answers             it runs on a copy of the member's data directory: it is
//                                        sent a notice (identity.h), ignored and reported
//
// Until that is known, messages from there do not count as the member's. Gossip carries the
// addresses that were found to the other members, so a cluster in which every address has changed
// reconnects through one seed.
//
// Threads: event loop only
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// Says that a member answers at other addresses than the ring names, and how to record them.
[[nodiscard]] wire::Warning moved_warning(const Member& named, const std::string& client_address,
                                          const std::string& peer_address);

class Whereabouts {
  public:
    explicit Whereabouts(NodeRuntime& runtime) : runtime_(runtime) {}

    /// Returns whether the message comes from the member that it names, which the ring knows.
    [[nodiscard]] bool is_from_member(const wire::PeerEnvelope& from);
    /// A suspected member is heard again. The address that it names may be out of its peers' reach,
    /// so the ring's address is asked; if the member answers there, that one is used.
    void heard_again(const wire::PeerEnvelope& from);
    /// Returns true if the message answers a question of this part.
    bool on(const wire::PeerEnvelope& from, const wire::Pong& pong);
    void on(const wire::Places& message);
    /// A node that the ring does not know gossips. Sends it the name of the member that is expected
    /// at its address, or that its seed belongs to another cluster.
    void greet(const wire::PeerEnvelope& from);
    /// The node's address in use refuses connections.
    void unreachable(const NodeId& node);
    /// Returns the addresses that gossip carries; empty if every node is where the ring says.
    [[nodiscard]] wire::Places places() const;

    void on_ring();
    void tick();
    [[nodiscard]] Instant wake_at() const;

    [[nodiscard]] std::vector<wire::Warning> warnings() const;

  private:
    enum class Fate : std::uint8_t { asked, same, copy };
    struct Claim {
        std::string address;
        std::uint64_t run = 0;
        Fate fate = Fate::asked;
        std::uint64_t question = 0;  ///< id of the ping to the address in use
        Instant asked;
        Instant heard;
        Instant told;  ///< when it was last sent a notice that it is a copy
    };

    void ask(const NodeId& node, Claim& claim);
    void tell_copy(const Member& member, Claim& claim);
    void accept(const NodeId& node);

    NodeRuntime& runtime_;
    std::map<NodeId, Claim> claims_;
    std::map<NodeId, Instant> looked_;  ///< last try at an address from others
    std::map<NodeId, std::uint64_t>
        doubts_;  ///< questions to the ring's addresses of moved members
    std::map<std::string, Instant> greeted_;
};

}  // namespace dynamo
