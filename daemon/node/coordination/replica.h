// The replica answers reads of other nodes, and stores what they send (paper section 4.5).
//
// Everything that arrives is merged: replication, hints, hinted handoff, read repair and
// anti-entropy use one message and one way to store.
//
// Threads: event loop only
// Errors:  returned as PeerStatusCode; a failed read is never an empty answer
#pragma once

#include <map>
#include <tuple>

#include "daemon/node/services/operation_services.h"

namespace dynamo {

class Replica {
  public:
    explicit Replica(OperationServices& service) : services_(service) {}

    /// `ring`: the sender's ring version. Returns false if that is outdated and the sender needs
    /// our ring: what it relies on may no longer hold.
    [[nodiscard]] bool on(const NodeId& from, std::uint64_t ring, const wire::ReadRequest& request);
    [[nodiscard]] bool on(const NodeId& from, std::uint64_t ring,
                          const wire::WriteRequest& request);
    [[nodiscard]] bool on(const NodeId& from, std::uint64_t its_run, std::uint64_t ring,
                          const wire::ConditionalWrite& request);
    [[nodiscard]] bool on(const NodeId& from, std::uint64_t ring, const wire::RegisterAsk& ask);
    [[nodiscard]] bool on(const NodeId& from, std::uint64_t ring, const wire::RegisterRowsAsk& ask);

  private:
    /// Checks what a client claims to have seen of this node's writes, in its own records and in
    /// hints.
    [[nodiscard]] wire::PeerStatusCode heed(const wire::ReadRequest& request);
    /// Returns whether this node may answer for the partition, as an owner or as a fallback for
    /// one.
    [[nodiscard]] wire::PeerStatusCode may_serve(std::uint64_t ring, std::uint16_t partition,
                                                 const NodeId& hint_for) const;
    [[nodiscard]] wire::PeerStatusCode read(const wire::ReadRequest& request,
                                            const RecordLocation& slot, std::uint64_t ring,
                                            wire::ReadReply& reply);
    [[nodiscard]] wire::PeerStatusCode store(const wire::WriteRequest& request, std::uint64_t ring,
                                             bool is_conditional);
    /// Returns whether a read here would count, and find no write beyond these.
    [[nodiscard]] bool holds_no_more(const RecordLocation& slot, const Clock& seen);

    OperationServices& services_;
    /// The highest id that got a verdict, by the sender's node, run and shard.
    std::map<std::tuple<NodeId, std::uint64_t, std::uint64_t>, std::uint64_t> last_conditional_;
};

}  // namespace dynamo
