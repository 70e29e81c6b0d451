#include "daemon/node/answers/upkeep.h"

#include <algorithm>

#include "daemon/node/anti_entropy/anti_entropy.h"
#include "daemon/node/comparison/progress.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/moves/move_limit.h"
#include "daemon/node/recovery/scrubber.h"
#include "daemon/node/shards/all_shards.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::size_t most_pairs = 1024;  ///< per page; those of one partition stay together
constexpr std::size_t slice_rows = 512;
constexpr std::size_t slice_bytes = 1u << 20;
/// A lower rate would practically stop the work; operators who want that can stop the daemon.
constexpr std::uint64_t least_rate_by_hand = BackgroundThrottle::pause_rate;
constexpr std::uint64_t most_rate_by_hand = std::uint64_t{1} << 40;

Result<void> check_rate(std::uint64_t rate) {
    if (rate == 0 || (rate >= least_rate_by_hand && rate <= most_rate_by_hand)) return {};
    return fail(Code::bad_request, "the rate must be between " +
                                       std::to_string(least_rate_by_hand) + " and " +
                                       std::to_string(most_rate_by_hand) + " bytes per second");
}

Result<void> owns(const NodeRuntime& runtime, std::uint16_t partition) {
    if (partition < runtime.routes.partitions() &&
        runtime.routes.is_owner(runtime.self(), partition))
        return {};
    return fail(Code::bad_request, "this node does not own partition " + std::to_string(partition));
}

void list_pairs(const Progress::Entries& pairs, Instant now, std::uint16_t first,
                wire::RepairReply& reply) {
    for (auto at = pairs.lower_bound({first, NodeId{}}); at != pairs.end(); ++at) {
        const auto& [partition, owner] = at->first;
        if (reply.pairs.size() >= most_pairs && reply.pairs.back().partition != partition) {
            reply.next = partition;
            return;
        }
        const Progress::Entry& entry = at->second;
        reply.pairs.push_back({partition, Bytes(owner.bytes()), entry.compared != 0,
                               in_milliseconds(now - entry.since), entry.differences});
    }
}

/// Collects the results of one slice of a scrub.
class Slice {
  public:
    Slice(NodeRuntime& runtime, LocalStore& objects, const wire::ScrubRequest& request)
        : runtime_(runtime), store_(objects), request_(request) {}

    /// Returns false where the next slice begins.
    bool take(BytesView row, BytesView record) {
        if (reply_.records == slice_rows || reply_.octets >= slice_bytes) {
            reply_.next = Bytes(row);
            return false;
        }
        ++reply_.records;
        reply_.octets += row.size() + record.size();
        const auto object = object_bytes(row, record);
        if (!object || is_partial(record)) {
            ++reply_.damaged;
            if (request_.hint_for.empty()) store_.note_damage({request_.partition, {}, Bytes(row)});
        } else if (!request_.hint_for.empty()) {
            look_at_age(*object);
        }
        return true;
    }

    [[nodiscard]] wire::ScrubReply finish() {
        const Instant now = runtime_.now.instant;
        runtime_.throttle.spend(BackgroundThrottle::Kind::scrub, reply_.records, reply_.octets,
                                now);
        runtime_.counters.add("scrub.records", reply_.records);
        runtime_.counters.add("scrub.damaged", reply_.damaged);
        reply_.rest_ms =
            in_milliseconds(runtime_.throttle.owed(BackgroundThrottle::Kind::scrub, now));
        return std::move(reply_);
    }

  private:
    void look_at_age(BytesView canonical) {
        const auto object = wire::decode_object(canonical);
        if (!object) return;
        for (const Sibling& sibling : object->siblings)
            if (reply_.oldest_ms == 0 || sibling.wall_ms < reply_.oldest_ms)
                reply_.oldest_ms = sibling.wall_ms;
    }

    NodeRuntime& runtime_;
    LocalStore& store_;
    const wire::ScrubRequest& request_;
    wire::ScrubReply reply_;
};

}  // namespace

Result<wire::RepairReply> answer(const NodeView& node, const wire::RepairRequest& request) {
    const Instant now = node.runtime.now.instant;
    const std::uint64_t bound_ms = in_milliseconds(node.runtime.options.exchange_pass);
    wire::RepairReply reply;
    reply.pass_bound_ms = bound_ms;
    reply.pairs_owed = node.progress.entries().size();
    for (const auto& [pair, entry] : node.progress.entries()) {
        const std::uint64_t age_ms = in_milliseconds(now - entry.since);
        if (entry.compared == 0) ++reply.never;
        if (age_ms > bound_ms) ++reply.late;
        reply.oldest_ms = std::max(reply.oldest_ms, age_ms);
    }
    reply.passes = node.anti_entropy.passes();
    reply.taken = node.runtime.counters.of("exchange.states_taken");
    reply.given = node.runtime.counters.of("exchange.states_given");
    reply.damaged = node.runtime.counters.of("storage.damaged_records");
    reply.mended = node.runtime.counters.of("repairs.of_damage");
    reply.hints_delivered = node.runtime.counters.of("hints.delivered");
    reply.mending = node.shards.repairs_in_progress();
    reply.rebuilding = node.stores.rebuilding();
    for (const NodeId& owner : node.stores.hint_owners())
        reply.hints.push_back({Bytes(owner.bytes()), node.stores.hints_held_for(owner)});
    reply.pace = node.runtime.throttle.pace(now);
    reply.lost = node.runtime.losses.lost().size();
    reply.scrub_age_ms = node.scrubber.age_ms().value_or(-1);
    reply.scrub_interval_ms = in_milliseconds(node.runtime.options.scrub_interval);
    if (request.pairs) list_pairs(node.progress.entries(), now, request.partition, reply);
    return reply;
}

Result<wire::ThrottleReply> answer(const NodeView& node, const wire::ThrottleRequest& request) {
    if (auto valid = check_rate(request.rate); !valid) return std::unexpected(valid.error());
    node.runtime.throttle.fix(request.rate, node.runtime.now.instant);
    node.runtime.log(Severity::info,
                     request.rate == 0
                         ? "the rate of background work follows the latency of requests"
                         : "the rate of background work was set to " +
                               std::to_string(request.rate) + " bytes per second");
    return wire::ThrottleReply{node.runtime.throttle.pace(node.runtime.now.instant)};
}

Result<wire::LimitMovesReply> answer(const NodeView& node, const wire::LimitMovesRequest& request) {
    auto done = check_rate(request.rate);
    if (done) done = set_move_limit(node.runtime, request);
    if (!done) return std::unexpected(done.error());
    return wire::LimitMovesReply{request.rate};
}

Result<wire::ScrubReply> answer(const NodeView& node, const wire::ScrubRequest& request) {
    if (request.files) {
        auto read = node.scrubber.step_by_hand(request.first);
        if (!read) return std::unexpected(read.error());
        const Duration rest =
            node.runtime.throttle.owed(BackgroundThrottle::Kind::scrub, node.runtime.now.instant);
        return wire::ScrubReply{.octets = read->bytes,
                                .damaged = read->damaged_files,
                                .next = std::move(read->next),
                                .rest_ms = in_milliseconds(rest)};
    }
    Slice slice(node.runtime, node.stores.of(request.partition), request);
    const auto visit = [&](BytesView row, BytesView record) { return slice.take(row, record); };
    if (request.hint_for.empty()) {
        if (const auto owned = owns(node.runtime, request.partition); !owned)
            return std::unexpected(owned.error());
        if (const auto read = node.stores.of(request.partition)
                                  .scan_objects(request.partition, request.first, {}, visit);
            !read)
            return std::unexpected(read.error());
    } else {
        const NodeId owner = NodeId::from(request.hint_for);
        if (owner.is_none()) return fail(Code::bad_request, "hint_for is not a node id");
        if (const auto read = node.stores.scan_hints(owner, request.first, visit); !read)
            return std::unexpected(read.error());
    }
    return slice.finish();
}

Result<wire::CheckReply> answer(const NodeView& node, const wire::CheckRequest& request) {
    if (const auto owned = owns(node.runtime, request.partition); !owned)
        return std::unexpected(owned.error());
    const auto checked = node.stores.of(request.partition).trees().check(request.partition);
    if (!checked) return wire::CheckReply{};
    return wire::CheckReply{true, checked->right, checked->records};
}

}  // namespace dynamo
