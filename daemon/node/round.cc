#include "daemon/node/round.h"

#include <string>
#include <utility>

#include "daemon/node/shards/shard_parts.h"
#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

Durability durability_of(const Outbox& outbox, Durability configured) {
    if (outbox.sync) return Durability::sync;
    return configured == Durability::one && !outbox.has_own_write ? Durability::os : configured;
}

Result<void> commit_round(Outbox& outbox, RoundIo& io, Durability configured) {
    if (will_sync(outbox, io, configured)) io.send_early(outbox.take_early());
    auto committed = io.commit(durability_of(outbox, configured), outbox.has_node_notes);
    DYN_CHECK(!committed || !io.has_changes());
    return committed;
}

std::unexpected<Error> not_saved(const std::string& what, Error error) {
    error.message = "cannot save " + what + ": " + error.message;
    return std::unexpected(std::move(error));
}

template <typename Part>
void send_round(Part& part, Outbox& outbox, RoundIo& io) {
    const Instant sent = io.send(outbox);
    part.on_sent(outbox, sent);
    outbox.clear();
}

}  // namespace

bool will_sync(const Outbox& outbox, const RoundIo& io, Durability configured) {
    return io.has_changes() && durability_of(outbox, configured) == Durability::sync;
}

Result<void> finish_round(Node& node, NodeRoundIo& io, Durability configured) {
    if (const auto committed = commit_round(node.outbox(), io, configured); !committed)
        node.commit_failed(committed.error());
    Outbox& outbox = node.outbox();
    if (outbox.ring) {
        if (const auto saved = io.save_ring(*outbox.ring); !saved)
            return not_saved("the ring", saved.error());
    }
    if (outbox.vote) {
        if (const auto saved = io.save_vote(*outbox.vote); !saved)
            return not_saved("a vote", saved.error());
    }
    send_round(node, outbox, io);
    return {};
}

Result<void> finish_round(ShardParts& shard, RoundIo& io, Durability configured) {
    Outbox& outbox = shard.runtime.outbox;
    // Only a round of the whole node would save them.
    DYN_CHECK(!outbox.ring && !outbox.vote);
    auto committed = commit_round(outbox, io, configured);
    if (committed) send_round(shard, outbox, io);
    return committed;
}

}  // namespace dynamo
