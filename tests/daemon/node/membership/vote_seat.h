// One member with its part in the vote, and a ring that is about to change, for tests of the vote.
#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/membership/vote.h"
#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {

/// Longer than a voter waits for an outcome, whatever the chance in it.
inline constexpr Duration until_taken_over = 10s;

/// A ring of so many at number 2, where a change is staged.
inline RingState about_to_change(unsigned members) {
    RingState ring = ring_of(members);
    stage(ring, node_id(0), MemberOp::Kind::add, member(7), "", 4000);
    return ring;
}

/// That change, as this node would propose it.
inline Epoch next_ring(const RingState& ring, unsigned proposer) {
    auto next = plan(ring, wire::digest_of(ring.head()));
    DYN_CHECK(next.has_value());
    next->proposer = node_id(proposer);
    next->issued = {5000, proposer};
    return *std::move(next);
}

inline Bytes plan_of(const RingState& ring, unsigned proposer) {
    return wire::encode(next_ring(ring, proposer));
}

/// One member with its part in the vote.
struct Seat {
    NodeFixture work;
    Membership members;
    FailureDetector detector{work.runtime};
    Vote vote;
    std::optional<wire::Ballots> kept;  ///< on its disk
    bool newcomers_answer = true;       ///< at once, when they are asked whether they are there

    Seat(unsigned index, const RingState& ring)
        : work(options_of(index)),
          members(work.runtime, ring),
          vote(work.runtime, members, detector) {}

    /// Does something, then what a node does after each step; what is to be kept is on the disk
    /// before anything is sent.
    std::vector<Outbox::ToPeer> step(const std::function<void()>& action) {
        const std::uint64_t revision = members.revision();
        action();
        if (newcomers_answer) greet_back();
        for (auto save = work.save(); save; save = work.save()) {
            if (save->vote) kept = save->vote;
            if (save->ring) members.on_ring_saved(*save->ring);
            if (members.revision() != revision) vote.on_ring();
            vote.on_saved();
        }
        return work.said();
    }
    void greet_back() {
        std::vector<Outbox::ToPeer> peers = work.said();
        std::vector<wire::Ping> pings;
        std::erase_if(peers, [&](const Outbox::ToPeer& to) {
            const auto* ping = std::get_if<wire::Ping>(&to.message);
            if (ping && to.address == member(7).peer_address) pings.push_back(*ping);
            return ping != nullptr;
        });
        work.runtime.outbox.peers = std::move(peers);
        for (const wire::Ping& ping : pings) vote.on(node_id(7), wire::Pong{ping.id});
    }
    [[nodiscard]] std::uint64_t number() const { return members.ring()->head().number; }
};

inline wire::PeerEnvelope envelope_from(unsigned index) {
    wire::PeerEnvelope envelope;
    envelope.from = Bytes(node_id(index).bytes());
    envelope.peer_address = member(index).peer_address;
    return envelope;
}

}  // namespace dynamo::test
