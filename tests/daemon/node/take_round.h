// Finishes a round of a node whose messages a test delivers by itself.
#pragma once

#include <optional>
#include <utility>

#include "daemon/node/round.h"
#include "daemon/node/shards/shard_parts.h"

namespace dynamo::test {

/// Returns all that leaves, with the ring and the vote that were saved. It leaves at `sent`. With
/// `failure` the commit fails. Saves take no time, and the rounds after them are part of it.
inline Outbox take_round(Node& node, Storage& storage, const std::optional<Error>& failure = {},
                         Instant sent = {}) {
    struct Round final : NodeRoundIo {
        Result<void> commit(Durability durability, Seal /*seal*/) override {
            if (!failure) return storage->commit(durability);
            storage->rollback();
            return std::unexpected(*failure);
        }
        void begin_save(const Save& save) override {
            if (save.ring) taken.ring = save.ring;
            if (save.vote) taken.vote = save.vote;
        }
        Instant send(Outbox& outbox) override {
            Outbox copy = outbox;
            taken.take(copy);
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
    finish_round(node, round, Durability::sync);
    round.failure.reset();
    while (node.is_saving()) {
        node.on_saved(node.shard(0).runtime.now);
        finish_round(node, round, Durability::sync);
    }
    return std::move(round.taken);
}

}  // namespace dynamo::test
