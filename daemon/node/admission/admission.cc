#include "daemon/node/admission/admission.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "daemon/node/runtime/message_parts.h"
#include "libdynamo/base/overload.h"

namespace dynamo {
namespace {

constexpr std::size_t max_waiting_cost = 64U << 20;
/// A look goes through all waiting requests, so many of them make it rarer.
constexpr Duration min_between_looks = std::chrono::milliseconds(20);
constexpr Duration time_per_waiting_request = std::chrono::microseconds(2);
/// Several drains, so that a loop that is only busy saves the detour through the queue.
constexpr Duration max_work_time = std::chrono::milliseconds(20);
constexpr Duration loop_memory = std::chrono::seconds(1);
/// A shard's own loop goes on by itself within this time. A tick would halt all shards.
constexpr Duration own_loop_goes_on = std::chrono::milliseconds(1);

Error late_read() {
    return {Code::busy,
            "the deadline of the read had passed when this node could begin it; try again, or give "
            "it more time"};
}

bool is_read(const wire::ClientRequest& request) {
    return is_any_of<wire::GetRequest, wire::StateRequest>(request);
}

/// Returns its R or W; 0: the cluster's.
std::size_t quorum_asked_by(const wire::ClientRequest& request) {
    return std::visit(
        [](const auto& body) -> std::size_t {
            if constexpr (requires { body.w; })
                return body.w;
            else if constexpr (requires { body.r; })
                return body.r;
            else
                return 0;
        },
        request);
}

std::string_view counter_of(wire::Bottleneck bottleneck) {
    if (bottleneck == wire::Bottleneck::disk) return "overload.refused_for_disk";
    if (bottleneck == wire::Bottleneck::link) return "overload.refused_for_link";
    return "overload.refused_for_processor";
}

}  // namespace

std::string cause_of(const Admission::Shedding& shedding, const NodeRuntime& runtime) {
    const std::string name = runtime.name_of(shedding.node);
    if (shedding.bottleneck == wire::Bottleneck::link)
        return "the link from " + runtime.options.self.name + " to " + name + " is the limit";
    return (shedding.bottleneck == wire::Bottleneck::disk ? "the disk of " : "the processor of ") +
           name + " is the limit";
}

Admission::Admission(OperationServices& services, unsigned shards)
    : services_(services),
      has_own_loop_(shards > 1),
      reads_(max_waiting_cost / shards),
      writes_(max_waiting_cost / shards) {}

bool Admission::admits(const Origin& origin, wire::ClientRequest& request, Duration timeout) {
    const bool is_next = (is_read(request) ? reads_ : writes_).empty() && !is_loop_behind_;
    if (!is_next || !services_.windows.is_calm()) {
        const Position position = services_.runtime.keys.position_of(key_in(request));
        if (!is_next || !awaited_node(origin, request, position).is_none()) {
            hold(origin, request, position, timeout);
            return false;
        }
    }
    ++admitted_;
    return true;
}

void Admission::hold(const Origin& origin, wire::ClientRequest& request, const Position& position,
                     Duration timeout) {
    NodeRuntime& runtime = services_.runtime;
    FairQueue& queue = is_read(request) ? reads_ : writes_;
    const Instant now = runtime.now.instant;
    const Duration longest_round = 3 * services_.windows.queueing();
    Instant begins_by = FairQueue::last_chance(now, timeout);
    if (origin.attempt.deadline_us != 0) {
        // A write may have to ask other nodes before it makes its version.
        const Instant late = origin.late_from(now + timeout);
        const Duration margin = std::min((late - now) / 2, longest_round);
        begins_by = std::min(begins_by, late - margin);
    }
    // A write that has too little time left would end in doubt.
    if (!is_read(request))
        begins_by = std::min(
            begins_by,
            now + timeout - std::min(4 * services_.windows.write_time(), 2 * longest_round));
    const std::size_t cost = cost_of(weight_of(request));
    WaitingRequest waiting{origin, std::move(request), position, cost, timeout, now, begins_by};
    const auto verdict = begins_by <= now ? FairQueue::Verdict::late : queue.judge(waiting);
    if (verdict != FairQueue::Verdict::waits) return refuse(waiting, verdict);
    runtime.counters.add("overload.waited");
    queue.add(std::move(waiting));
    may_have_next_ = true;
    next_look_ = std::min(next_look_, now + min_between_looks);
}

std::optional<WaitingRequest> Admission::take_next() {
    const Instant now = services_.runtime.now.instant;
    const auto may_begin = [this](const WaitingRequest& request) {
        return awaited_node(request.origin, request.body, request.position).is_none();
    };
    // After a long step they must be refused before they cost anything.
    tick();
    is_turn_of_reads_ = !is_turn_of_reads_;
    for (const bool reads : {is_turn_of_reads_, !is_turn_of_reads_})
        if (auto next = (reads ? reads_ : writes_).take(now, may_begin)) {
            ++admitted_;
            return next;
        }
    may_have_next_ = false;
    return std::nullopt;
}

NodeId Admission::awaited_node(const Origin& origin, const wire::ClientRequest& request,
                               const Position& position) const {
    const NodeRuntime& runtime = services_.runtime;
    const Replication& replication = runtime.routes.replication();
    const std::uint16_t partition = runtime.routes.partition_of(position);
    const bool is_consistent = runtime.is_consistent(key_in(request));
    const auto needed = [&](std::size_t standard) -> std::size_t {
        if (is_consistent) return replication.copies / 2 + 1;
        const std::size_t asked = quorum_asked_by(request);
        return asked != 0 ? asked : standard;
    };
    if (is_read(request)) {
        // Such a client asks the owners itself.
        const auto* const get = std::get_if<wire::GetRequest>(&request);
        if (get != nullptr && get->ring != 0 && !is_consistent) return {};
        return awaited_owner(partition, Traffic::reads, needed(replication.read_quorum));
    }
    const NodeId owner =
        awaited_owner(partition, Traffic::writes, needed(replication.write_quorum));
    if (!owner.is_none()) return owner;
    // A resend first reads what has become of its earlier attempts.
    if (origin.attempt.is_resend() && !is_consistent)
        if (const NodeId asked = awaited_owner(partition, Traffic::reads, replication.read_quorum);
            !asked.is_none())
            return asked;
    // The coordinator stores every write, however many others have room.
    const bool is_behind = services_.windows.is_far_behind(runtime.self());
    if (is_consistent && origin.forwarder.is_none()) {
        const NodeId first = services_.register_coordinator(
            Bytes(key_in(request)), partition, std::holds_alternative<wire::AddRequest>(request));
        if (first != runtime.self())
            return services_.windows.has_room(first, Traffic::forwards) ? NodeId{} : first;
    }
    if (!is_behind && runtime.routes.serves(runtime.self(), partition)) return {};
    if (!origin.forwarder.is_none()) return is_behind ? runtime.self() : NodeId{};
    const NodeId coordinator = awaited_coordinator(partition);
    return coordinator == runtime.self() && !is_behind ? NodeId{} : coordinator;
}

/// An owner that is down is waited for no more than it was before: a fallback is asked for it.
NodeId Admission::awaited_owner(std::uint16_t partition, Traffic traffic,
                                std::size_t needed) const {
    const Routes& routes = services_.runtime.routes;
    const Windows& windows = services_.windows;
    std::size_t missing = 0;
    NodeId awaited;
    for (const NodeId& owner : routes.serving(partition)) {
        if (!services_.failure_detector.healthy(owner)) {
            ++missing;
        } else if (!windows.has_room(owner, traffic)) {
            ++missing;
            if (traffic == Traffic::writes && windows.is_bypassed(owner, partition)) continue;
            // The slowest owner is not the one that the quorum waits for.
            if (awaited.is_none() || !windows.is_far_behind(owner)) awaited = owner;
        }
    }
    return missing + needed > routes.owners(partition).size() ? awaited : NodeId{};
}

/// Returns none if an owner can take a forward now, and this node if there is no such owner at all.
NodeId Admission::awaited_coordinator(std::uint16_t partition) const {
    const NodeRuntime& runtime = services_.runtime;
    NodeId awaited = runtime.self();
    for (const NodeId& owner : runtime.routes.serving(partition)) {
        if (owner == runtime.self() || !services_.failure_detector.takes_writes(owner)) continue;
        if (services_.windows.has_room(owner, Traffic::forwards)) return {};
        awaited = owner;
    }
    return awaited;
}

void Admission::refuse(const WaitingRequest& request, FairQueue::Verdict verdict) {
    NodeRuntime& runtime = services_.runtime;
    // A flush takes seconds, so an attempt with more time would fare no better.
    const bool is_saturated =
        runtime.load.is_saturated || services_.failure_detector.is_any_saturated();
    if (verdict == FairQueue::Verdict::late && !is_saturated)
        return services_.answer(request.origin,
                                is_read(request.body) ? late_read() : services_.too_late(),
                                early_refusal);
    const NodeId node = awaited_node(request.origin, request.body, request.position);
    const bool is_processor_busy = !is_saturated && runtime.now.instant < processor_is_busy_until_;
    if (const wire::Bottleneck own = loop_bottleneck(); own != wire::Bottleneck::none) {
        shedding_ = {own, runtime.self()};
    } else if (!is_processor_busy && node == runtime.self()) {
        shedding_ = {wire::Bottleneck::disk, node};
    } else if (!is_processor_busy && !node.is_none()) {
        const wire::Bottleneck told = services_.failure_detector.pressure_of(node).bottleneck;
        shedding_ = {told == wire::Bottleneck::none ? wire::Bottleneck::link : told, node};
    } else if (is_processor_busy || shedding_.bottleneck == wire::Bottleneck::none) {
        // In the second case it has room now, and has waited behind requests that had none.
        shedding_ = {wire::Bottleneck::processor, runtime.self()};
    }
    shedding_.last_refusal = runtime.now.instant;
    runtime.counters.add(counter_of(shedding_.bottleneck));
    services_.answer(request.origin, overloaded(cause_of(shedding_, runtime)), early_refusal);
}

bool Admission::on_work(Instant now) {
    const Duration worked = now - works_since_.value_or(now);
    if (!works_since_) works_since_ = now;
    // One long iteration does not make the loop the limit.
    if (worked >= services_.windows.queueing()) loop_is_limit_until_ = now + loop_memory;
    return is_loop_behind_ = worked >= max_work_time;
}

void Admission::on_processor_busy(Instant now) { processor_is_busy_until_ = now + loop_memory; }

void Admission::on_work_done() {
    works_since_.reset();
    is_loop_behind_ = false;
}

wire::Bottleneck Admission::loop_bottleneck() const {
    const bool is_limit = services_.runtime.now.instant < loop_is_limit_until_;
    return is_limit ? loop_bottleneck_ : wire::Bottleneck::none;
}

void Admission::on_stop() {
    for (FairQueue* const queue : {&reads_, &writes_})
        for (const WaitingRequest& request : queue->take_all())
            services_.answer(request.origin,
                             Error{Code::busy, "this node is stopping; not applied; ask another"},
                             early_refusal);
    may_have_next_ = false;
}

void Admission::tick() {
    const Instant now = services_.runtime.now.instant;
    if (now < next_look_) return;
    for (FairQueue* const queue : {&reads_, &writes_})
        for (const auto& [request, verdict] : queue->take_expired(now)) refuse(request, verdict);
    // An owner may have been suspected meanwhile, or the ring may have changed.
    on_room();
    const Duration rest = time_per_waiting_request * static_cast<Duration::rep>(waiting());
    next_look_ = waiting() == 0 ? Instant::max() : now + std::max(min_between_looks, rest);
}

Instant Admission::wake_at() const {
    if (!may_have_next_) return next_look_;
    return services_.runtime.now.instant + (has_own_loop_ ? own_loop_goes_on : Duration{0});
}

}  // namespace dynamo
