// Finishes a round of a node whose messages a test delivers by itself.
#pragma once

#include <optional>
#include <utility>

#include "daemon/node/round.h"
#include "libdynamo/base/check.h"

namespace dynamo::test {

/// Returns all that leaves, with the ring and the vote that were saved. It leaves at `sent`. With
/// `failure` the commit fails.
inline Outbox take_round(Node& node, Storage& storage, const std::optional<Error>& failure = {},
                         Instant sent = {}) {
    struct Round final : NodeRoundIo {
        Result<void> commit(Durability durability, bool /*has_node_notes*/) override {
            if (!failure) return storage->commit(durability);
            storage->rollback();
            return std::unexpected(*failure);
        }
        Result<void> save_ring(const RingState& /*ring*/) override { return {}; }
        Result<void> save_vote(const wire::Ballots& /*vote*/) override { return {}; }
        Instant send(Outbox& outbox) override {
            taken = outbox;
            return sent;
        }
        Storage* storage = nullptr;
        std::optional<Error> failure;
        Instant sent;
        Outbox taken;
    };
    Round round;
    round.storage = &storage;
    round.failure = failure;
    round.sent = sent;
    DYN_CHECK(finish_round(node, round, Durability::sync).has_value());
    return std::move(round.taken);
}

}  // namespace dynamo::test
