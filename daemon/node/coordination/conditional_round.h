// A conditional round is the read and the write of an observing put in one round trip, for R=2.
//
//     the coordinator makes the new state from its own copy, and sends it to the other owners
//       ├─ one accepts: it held nothing else ──► that was the read; the coordinator stores it too
//       ├─ all decline ──► nothing is stored anywhere; the put reads and writes as usual
//       └─ otherwise   ──► it may be stored somewhere: the put must not say "not applied"
//
// The result is that of a read of the coordinator and the owner that accepts. With a higher R, one
// owner could accept what another one's answer forbids.
//
// An owner gives one verdict for each write, and only in the run that the write names. So
// "declined" stays true when the message comes twice or late.
//
// Threads: event loop only
#pragma once

#include <vector>

#include "daemon/node/services/operation_services.h"

namespace dynamo {

class ConditionalRound {
  public:
    enum class Answer : std::uint8_t { awaited, accepted, declined, unknown, unreachable };

    /// Returns whether this node and the other owners can take part.
    [[nodiscard]] static bool is_possible(const OperationServices& services,
                                          std::uint16_t partition);

    /// Sends the write to the other owners.
    ConditionalRound(OperationServices& services, std::uint16_t partition,
                     wire::ConditionalWrite write);

    /// Only the first answer of an owner counts; returns whether this is it.
    bool on(const NodeId& from, Answer answer);
    [[nodiscard]] Answer answer_of(const NodeId& owner) const;
    [[nodiscard]] bool is_awaited() const;
    [[nodiscard]] bool is_declined() const;
    /// Returns an owner that may have stored the write.
    [[nodiscard]] NodeId doubtful_owner() const;

  private:
    struct Asked {
        NodeId owner;
        Answer answer = Answer::awaited;
    };
    std::vector<Asked> asked_;
};

}  // namespace dynamo
