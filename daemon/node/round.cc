#include "daemon/node/round.h"

#include <algorithm>
#include <bitset>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "daemon/node/shards/shard_parts.h"
#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

using RoundShards = std::span<ShardParts* const>;

/// Beyond these a round waits for the disk, so that the senders have to wait too.
constexpr std::size_t max_held_bytes = 16U << 20;
constexpr std::size_t max_unsynced_records = 1U << 17;

bool is_syncing(RoundShards shards) {
    return std::ranges::any_of(shards, [](const ShardParts* shard) {
        return shard->runtime.unsynced.synced() < shard->runtime.unsynced.awaited();
    });
}

bool holds_too_much(const HeldMessages& held, RoundShards shards) {
    return held.bytes() > max_held_bytes || std::ranges::any_of(shards, [](const ShardParts* one) {
               return one->runtime.unsynced.records() > max_unsynced_records;
           });
}

Seal seal_for(const Outbox& outbox) {
    if (outbox.has_node_notes) return Seal::now;
    return outbox.seals ? Seal::soon : Seal::none;
}

Result<void> commit_round(Outbox& outbox, const HeldMessages& held, RoundShards shards, RoundIo& io,
                          Durability configured) {
    const bool needs_sync = outbox.sync || outbox.has_ballot || configured == Durability::sync;
    Durability durability =
        configured == Durability::one && outbox.has_own_write ? Durability::one : Durability::os;
    if (holds_too_much(held, shards) && (needs_sync || is_syncing(shards)))
        durability = Durability::sync;
    std::bitset<most_shards> to_sync;
    for (std::size_t at = 0; at < shards.size(); ++at) {
        const Storage& storage = shards[at]->runtime.storage;
        to_sync[at] = (needs_sync || storage.is_behind()) && storage.has_changes();
    }

    auto committed = io.commit(durability, seal_for(outbox));
    for (std::size_t at = 0; at < shards.size(); ++at) {
        NodeRuntime& runtime = shards[at]->runtime;
        DYN_CHECK(!committed || !runtime.storage.has_changes());
        // Also after a failure: some of several shards may have committed.
        runtime.unsynced.close(to_sync[at] ? runtime.storage.begin_sync() : 0);
        // The process may end after the errors are sent.
        if (!committed) (void)runtime.storage.commit(Durability::sync);
    }
    return committed;
}

bool may_leave(const Outbox::ToClient& to) {
    return to.is_durable || wire::traits_of(to.reply.body).leaves_early;
}

bool may_leave(const Outbox::ToPeer& to, const NodeRuntime& runtime) {
    // The only voter of a register counts its vote before it is durable.
    const auto* const write = std::get_if<wire::WriteRequest>(&to.message);
    if (write != nullptr && runtime.is_consistent(write->key)) return to.is_durable;
    return to.is_durable || wire::traits_of(to.message).leaves_early;
}

template <typename Item, typename Stays>
void move_others(std::vector<Item>& from, std::vector<Item>& to, const Stays& stays) {
    auto kept = from.begin();
    for (auto item = from.begin(); item != from.end(); ++item) {
        if (!stays(*item))
            to.push_back(std::move(*item));
        else if (kept++ != item)
            *std::prev(kept) = std::move(*item);
    }
    from.erase(kept, from.end());
}

void hold_promises(Outbox& outbox, HeldMessages& held, RoundShards shards) {
    const NodeRuntime& runtime = shards.front()->runtime;
    const bool is_open = !runtime.saves.holds_all();
    if (is_open && !is_syncing(shards)) return;
    HeldMessages::Batch batch;
    move_others(outbox.clients, batch.clients,
                [&](const auto& to) { return is_open && may_leave(to); });
    move_others(outbox.peers, batch.peers,
                [&](const auto& to) { return is_open && may_leave(to, runtime); });
    if (batch.clients.empty() && batch.peers.empty()) return;
    move_others(outbox.answered, batch.answered,
                [&](const auto& one) { return is_open && one.is_durable; });
    batch.commits.reserve(shards.size());
    for (const ShardParts* shard : shards)
        batch.commits.push_back(shard->runtime.unsynced.awaited());
    held.add(std::move(batch));
}

bool is_oldest_due(const HeldMessages& held, RoundShards shards) {
    const HeldMessages::Batch* const batch = held.oldest();
    if (batch == nullptr || shards.front()->runtime.saves.holds_all()) return false;
    for (std::size_t at = 0; at < shards.size(); ++at)
        if (shards[at]->runtime.storage.synced() < batch->commits[at]) return false;
    return true;
}

void release_due(HeldMessages& held, RoundShards shards, Outbox& outbox) {
    while (is_oldest_due(held, shards)) held.release_oldest(outbox);
}

/// Writes whose own copy has become durable may put their replies into the shard's outbox.
void follow_disk(ShardParts& shard) {
    NodeRuntime& runtime = shard.runtime;
    runtime.unsynced.advance(runtime.storage.synced());
    while (const auto operation = runtime.unsynced.take_durable_copy())
        shard.coordinator.on_durable(*operation);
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

void finish_round(Node& node, NodeRoundIo& io, Durability configured) {
    const RoundShards shards = node.shards();
    if (const auto committed = commit_round(node.outbox(), node.held(), shards, io, configured);
        !committed)
        node.commit_failed(committed.error());
    for (ShardParts* shard : shards) follow_disk(*shard);
    Outbox& outbox = node.outbox();
    Saves& saves = shards.front()->runtime.saves;
    saves.gather(outbox);
    if (const Save* const save = saves.begin()) io.begin_save(*save);
    hold_promises(outbox, node.held(), shards);
    for (std::size_t at = 0; at < shards.size(); ++at)
        release_due(shards[at]->held, shards.subspan(at, 1), outbox);
    release_due(node.held(), shards, outbox);
    send_round(node, outbox, io);
}

Result<void> carry_out(const Save& save, SaveIo& io) {
    if (auto synced = io.sync_shards(save.secures_notes); !synced) return synced;
    if (save.ring)
        if (const auto saved = io.save_ring(*save.ring); !saved)
            return not_saved("the ring", saved.error());
    if (save.vote)
        if (const auto saved = io.save_vote(*save.vote); !saved)
            return not_saved("a vote", saved.error());
    return {};
}

Result<void> finish_round(ShardParts& shard, RoundIo& io, Durability configured) {
    Outbox& outbox = shard.runtime.outbox;
    // Only a round of the whole node would save them.
    DYN_CHECK(!outbox.ring && !outbox.vote);
    ShardParts* const only = &shard;
    const RoundShards shards(&only, 1);
    auto committed = commit_round(outbox, shard.held, shards, io, configured);
    if (!committed) return committed;
    follow_disk(shard);
    hold_promises(outbox, shard.held, shards);
    release_due(shard.held, shards, outbox);
    send_round(shard, outbox, io);
    return {};
}

bool has_due_messages(Node& node) { return is_oldest_due(node.held(), node.shards()); }

}  // namespace dynamo
