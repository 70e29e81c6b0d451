#include "daemon/node/shards/shard_parts.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "daemon/node/runs/merge_run.h"

namespace dynamo {
namespace {

/// News waits for so long after the last, because all shards stop while the node takes it.
constexpr Duration between_news = std::chrono::milliseconds(10);

template <typename Message, typename... Any>
constexpr bool is_one_of = (std::is_same_v<Message, Any> || ...);

}  // namespace

ShardParts::ShardParts(NodeRuntime& its_runtime, FailureDetector& failure_detector, unsigned shards)
    : runtime(its_runtime),
      store(runtime),
      windows(runtime, failure_detector, shards),
      handoff(runtime, store, failure_detector, windows),
      record_repair(runtime, store, failure_detector),
      sweeper(runtime, store),
      registers(runtime, store),
      register_turns(runtime),
      read_turns(shards),
      removals(runtime, registers),
      register_copies(runtime, store, registers, register_turns, failure_detector),
      services{runtime,        store,      failure_detector, registers,
               register_turns, read_turns, removals,         windows},
      coordinator(services, shards),
      replica(services) {}

void ShardParts::expect(std::span<const BytesView> keys) {
    runtime.keys.expect(keys, runtime.routes, runtime.storage);
}

// NOLINTNEXTLINE(*-rvalue-reference-param-not-moved): its body is moved
void ShardParts::on_client(ClientHandle client, wire::Request&& request, Now now) {
    runtime.step(now);
    if (const auto* const run = std::get_if<wire::MergeRunRequest>(&request.body))
        return store_run({client, request.id, {}}, *run);
    coordinator.on_request({client, request.id, {}, request.attempt}, request.body,
                           request.timeout);
}

bool ShardParts::begin_waiting(Now now) {
    if (!coordinator.admission().may_have_next()) return false;
    runtime.step(now);
    coordinator.begin_waiting();
    return coordinator.admission().may_have_next();
}

void ShardParts::store_run(const Origin& origin, const wire::MergeRunRequest& request) {
    auto reply = merge_run(runtime, store, request);
    if (!reply) return services.answer(origin, reply.error());
    services.answer(origin, std::move(*reply), {.after_write = true});
}

void ShardParts::on_peer(const Sender& from, const wire::PeerMessage& message, Now now) {
    runtime.step(now);
    std::visit(
        [&]<typename Message>(const Message& body) {
            if constexpr (is_one_of<Message, wire::ReadRequest, wire::WriteRequest,
                                    wire::RegisterAsk, wire::RegisterRowsAsk>) {
                if (!replica.on(from.node, from.ring, body)) outdated_peers.insert(from.node);
                if constexpr (std::is_same_v<Message, wire::RegisterRowsAsk>)
                    register_copies.on(from.node, body);
            } else if constexpr (std::is_same_v<Message, wire::ConditionalWrite>) {
                if (!replica.on(from.node, from.run, from.ring, body))
                    outdated_peers.insert(from.node);
            } else if constexpr (std::is_same_v<Message, wire::ReadReply>) {
                if (!coordinator.on(from.node, body)) record_repair.on(from.node, body);
            } else if constexpr (std::is_same_v<Message, wire::WriteReply>) {
                if (!coordinator.on(from.node, body)) handoff.on(from.node, body);
            } else if constexpr (std::is_same_v<Message, wire::RegisterRowsReply>) {
                register_copies.on(from.node, body);
            } else if constexpr (std::is_same_v<Message, wire::RegisterReply>) {
                // No envelope shows that a partition has finished its move.
                if (body.status == wire::PeerStatusCode::behind) outdated_peers.insert(from.node);
                coordinator.on(from.node, body);
            } else if constexpr (is_one_of<Message, wire::ForwardReply, wire::ConditionalReply>) {
                coordinator.on(from.node, body);
            } else if constexpr (std::is_same_v<Message, wire::ForwardRequest>) {
                coordinator.on(from.node, from.run, body);
            }
        },
        message);
}

void ShardParts::on_sent(const Outbox& outbox, Instant now) {
    runtime.note_latencies(outbox.answered, now);
    on_sent(now);
}

void ShardParts::on_sent(Instant now) {
    services.failure_detector.on_sent(runtime.shard, runtime.now.instant, now);
    if (windows.follow_disk(now)) coordinator.admission().on_room();
    coordinator.on_sent();
}

Instant ShardParts::wake_at() const {
    Instant wake = has_news() ? news_taken + between_news : Instant::max();
    for (const BackgroundPart* part : background) wake = std::min(wake, part->wake_at());
    return wake;
}

}  // namespace dynamo
