#include "daemon/node/shards/all_shards.h"

#include <algorithm>
#include <chrono>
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

std::size_t AllShards::waiting() const {
    std::size_t requests = 0;
    for (const auto& shard : shards_) requests += shard->coordinator.admission().waiting();
    return requests;
}

std::uint64_t AllShards::admitted() const {
    std::uint64_t requests = 0;
    for (const auto& shard : shards_) requests += shard->coordinator.admission().admitted();
    return requests;
}

Admission::Shedding AllShards::shedding() const {
    constexpr Duration memory = std::chrono::seconds(5);
    Admission::Shedding last;
    for (const auto& shard : shards_)
        if (const auto& its = shard->coordinator.admission().shedding();
            its.last_refusal > last.last_refusal)
            last = its;
    return first_.now.instant < last.last_refusal + memory ? last : Admission::Shedding{};
}

/// A sync may have waited for those of other shards. So the quickest counts, of those that ran at
/// the same time as the last one.
Duration AllShards::sync_time() const {
    Instant since;
    for (const auto& shard : shards_)
        since = std::max(since, shard->windows.disk().last_sync_began());
    Duration quickest = Duration::max();
    for (const auto& shard : shards_)
        if (const DiskBacklog& disk = shard->windows.disk(); disk.last_sync_ended() >= since)
            quickest = std::min(quickest, disk.fixed_sync_time());
    return quickest;
}

/// An estimate rises with one small sync behind large ones, and a queue keeps it up. In time that
/// would happen to every shard, and all windows would grow with the queue.
void AllShards::share_sync_time() {
    const Duration quickest = sync_time();
    for (const auto& shard : shards_) shard->windows.lower_sync_time_to(quickest);
}

/// Each change makes every peer take a step of the whole node, so small ones are not told.
Pressure AllShards::pressure() const {
    Pressure pressure;
    pressure.sync_time = sync_time();
    for (const auto& shard : shards_) {
        const DiskBacklog& disk = shard->windows.disk();
        if (const auto loop = shard->coordinator.admission().loop_bottleneck();
            loop != wire::Bottleneck::none)
            pressure.bottleneck = loop;
        else if (pressure.bottleneck == wire::Bottleneck::none &&
                 disk.has_queue(shard->windows.queueing(), first_.now.instant))
            pressure.bottleneck = wire::Bottleneck::disk;
    }
    if (first_.load.is_saturated) pressure.bottleneck = wire::Bottleneck::disk;
    const Duration told = first_.pressure.sync_time;
    if (pressure.sync_time <= told && pressure.sync_time >= told / 2)
        pressure.sync_time = told;
    else if (pressure.sync_time < shards_.front()->windows.queueing() / 3)
        pressure.sync_time = Duration{0};
    else
        pressure.sync_time = pressure.sync_time * 9 / 8;
    return pressure;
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
