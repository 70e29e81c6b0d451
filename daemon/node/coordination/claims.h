// A client's context may name writes that this coordinator does not know. Before anything is
// stored, the nodes that made these writes are told about the claim (past paper section 4.4).
//
//     put with a context ──► all of it is known here ────────────────────────► store
//                  └──► the members that made the rest are told ──► heard ──► store
//
// Nearly always the writes exist, and this node has missed them. But a client can invent a context
// that names the next writes of some node. If it were stored, every replica would treat those
// writes as superseded when they arrive. So a node that is told of writes which it has not made yet
// continues with a new actor, which no client can have named (LocalStore::heed).
//
// The coordinator does not wait for members that seem unreachable. They notice the false claim when
// they receive the write itself (LocalStore::merge_in), unless they have made those writes by then.
//
// Shape:   at most one entry per member
// Threads: event loop only
#pragma once

#include <optional>
#include <vector>

#include "daemon/node/services/operation_services.h"
#include "libdynamo/version/clock.h"

namespace dynamo {

class Claims {
  public:
    Claims(OperationServices& service, std::uint64_t id) : services_(service), id_(id) {}

    /// Tells the members that made writes in `claimed` that `known` does not cover.
    void tell(const Clock& claimed, const Clock& known, const Bytes& key, const Position& position);
    void heard(const NodeId& node);
    /// Tells members that did not answer once more, then gives up on them.
    void on_silence();
    [[nodiscard]] bool settled() const { return waiting_.empty(); }
    [[nodiscard]] std::optional<Instant> next_silence() const;

  private:
    void send(const NodeId& node);

    struct Waiting {
        NodeId node;
        Instant asked_at;
        int asks = 1;
    };
    OperationServices& services_;
    std::uint64_t id_;
    wire::ReadRequest request_;
    std::vector<Waiting> waiting_;
};

}  // namespace dynamo
