#include "daemon/node/shards/all_shards.h"

#include <algorithm>
#include <variant>

#include "libdynamo/base/check.h"

namespace dynamo {

AllShards::AllShards(NodeRuntime& first, std::span<Storage* const> storages,
                     FailureDetector& failure_detector)
    : first_(first) {
    DYN_CHECK(storages.size() <= most_shards);
    const auto count = static_cast<unsigned>(storages.size());
    shards_.push_back(std::make_unique<ShardParts>(first, failure_detector, count));
    for (Storage* storage : storages.subspan(1)) {
        further_.push_back(std::make_unique<NodeRuntime>(first, *storage));
        shards_.push_back(std::make_unique<ShardParts>(*further_.back(), failure_detector, count));
    }
    for (const auto& shard : shards_) all_.push_back(shard.get());
}

std::vector<LocalStore*> AllShards::stores() const {
    std::vector<LocalStore*> stores;
    stores.reserve(shards_.size());
    for (const auto& shard : shards_) stores.push_back(&shard->store);
    return stores;
}

unsigned AllShards::holder_of_key(BytesView key) const {
    return further_.empty() ? 0 : first_.shard_of(first_.routes.partition_of(position_of(key)));
}

/// Any shard can refuse what is no write.
unsigned AllShards::holder_of_forward(const wire::ForwardRequest& forward) const {
    if (further_.empty()) return 0;
    const auto body = wire::decode_request_body(forward.op, forward.body, first_.options.limits);
    return body ? holder_of(*body).value_or(0) : 0;
}

std::optional<unsigned> AllShards::holder_of(const wire::ClientRequest& request) const {
    return std::visit(
        [&]<typename Request>(const Request& body) -> std::optional<unsigned> {
            if constexpr (std::is_same_v<Request, wire::MergeRunRequest>)
                return first_.shard_of(body.partition);
            else if constexpr (Coordinated<Request>)
                return holder_of_key(body.key);
            else
                return std::nullopt;
        },
        request);
}

std::optional<unsigned> AllShards::holder_of(const wire::PeerMessage& message) const {
    return std::visit(
        [&]<typename Message>(const Message& body) -> std::optional<unsigned> {
            if constexpr (ReplyToShard<Message>)
                return first_.shard_of_id(body.id);
            else if constexpr (AboutKey<Message>)
                return holder_of_key(body.key);
            else if constexpr (std::is_same_v<Message, wire::ForwardRequest>)
                return holder_of_forward(body);
            else if constexpr (ForShard<Message>)
                return first_.shard_of(body.partition);
            else
                return std::nullopt;
        },
        message);
}

void AllShards::collect_outboxes() {
    for (const auto& runtime : further_) first_.outbox.take(runtime->outbox);
}

void AllShards::collect_counters() {
    first_.counters.turn(first_.now.instant);
    for (const auto& runtime : further_) {
        first_.throttle.answered(first_.now.instant, runtime->counters.get_latency.present());
        first_.throttle.answered(first_.now.instant, runtime->counters.put_latency.present());
        first_.counters.take(runtime->counters);
    }
}

std::size_t AllShards::in_progress() const {
    std::size_t requests = 0;
    for (const auto& shard : shards_) requests += shard->coordinator.in_progress();
    return requests;
}

Duration AllShards::idle() const {
    Duration least = Duration::max();
    for (const auto& shard : shards_) least = std::min(least, shard->coordinator.idle());
    return least;
}

std::size_t AllShards::registers_to_remove() const {
    std::size_t rows = 0;
    for (const auto& shard : shards_) rows += shard->registers.gc().pending();
    return rows;
}

std::size_t AllShards::repairs_in_progress() const {
    std::size_t records = 0;
    for (const auto& shard : shards_) records += shard->record_repair.in_progress();
    return records;
}

void AllShards::flush_hints() const {
    for (const auto& shard : shards_) shard->handoff.flush();
}

}  // namespace dynamo
