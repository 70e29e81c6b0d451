#include "daemon/node/coordination/coordinator.h"

#include <algorithm>
#include <type_traits>
#include <vector>

#include "daemon/node/coordination/get.h"
#include "daemon/node/coordination/put.h"
#include "daemon/node/coordination/register_operation.h"
#include "daemon/node/runtime/message_parts.h"
#include "libdynamo/base/overload.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr Duration longest_timeout = std::chrono::minutes(5);
/// The engine loads their rows together. If each of them takes long, the loop still comes round.
constexpr std::size_t requests_begun_together = 8;
/// The engine reads from a slow disk with several threads. Fewer rows would leave some idle.
constexpr std::size_t requests_begun_together_at_disk = 24;

/// Returns the owner that answered first when the context was read (paper section 5). Returns none
/// if the token names none or is invalid; its coordinator will refuse an invalid token.
template <typename WriteRequest>
NodeId preferred(const NodeRuntime& runtime, const WriteRequest& request,
                 const Position& position) {
    if constexpr (requires { request.context; }) {
        if (request.context.empty()) return {};
        const auto context = wire::decode_context(request.context, runtime.cluster, position);
        if (context) return context->fastest;
    }
    return {};
}

bool has_majority(const OperationServices& services, BytesView key) {
    const Routes& routes = services.runtime.routes;
    const auto owners = routes.owners(routes.partition_of(position_of(key)));
    const auto healthy = std::ranges::count_if(
        owners, [&](const NodeId& owner) { return services.failure_detector.healthy(owner); });
    return static_cast<std::size_t>(healthy) > owners.size() / 2;
}

}  // namespace

Instant Coordinator::deadline(Duration timeout) const {
    const NodeRuntime& runtime = services_.runtime;
    if (timeout <= Duration::zero()) timeout = runtime.options.request_timeout;
    return runtime.now.instant + std::min(timeout, longest_timeout);
}

bool Coordinator::admits(const Origin& origin) {
    if (!services_.runtime.may(CopyUse::answer)) {
        services_.answer(origin, OperationServices::put_back());
        return false;
    }
    if (operations_.size() < services_.runtime.share_of(services_.runtime.options.max_requests)) {
        last_came_ = services_.runtime.now.instant;
        return true;
    }
    services_.answer(origin, overloaded("too many requests are in progress"), early_refusal);
    return false;
}

void Coordinator::on_request(const Origin& origin, wire::ClientRequest& request, Duration timeout) {
    if (admission_.admits(origin, request, deadline(timeout) - services_.runtime.now.instant))
        begin(origin, request, timeout);
}

void Coordinator::begin(const Origin& origin, wire::ClientRequest& request, Duration timeout) {
    std::visit(
        [&]<typename Request>(Request& body) {
            if constexpr (Coordinated<Request>) on(origin, std::move(body), timeout);
        },
        request);
}

void Coordinator::begin_waiting() {
    NodeRuntime& runtime = services_.runtime;
    std::vector<WaitingRequest> few;
    std::size_t cost = 0;
    const std::size_t most = admission_.loop_bottleneck() == wire::Bottleneck::disk
                                 ? requests_begun_together_at_disk
                                 : requests_begun_together;
    while (few.size() < most) {
        auto next = admission_.take_next();
        if (!next) break;
        // It takes room before it has begun.
        const std::size_t before = cost;
        if (wire::traits_of(next->body).changes != wire::Traits::Changes::nothing)
            cost += next->cost;
        services_.windows.announce(before, cost);
        few.push_back(std::move(*next));
    }
    services_.windows.announce(cost, 0);
    std::vector<BytesView> keys;
    keys.reserve(few.size());
    for (const WaitingRequest& request : few) keys.push_back(key_in(request.body));
    if (keys.size() > 1) runtime.keys.expect(keys, runtime.routes, runtime.storage);
    for (WaitingRequest& request : few) {
        const Duration left = request.arrived + request.timeout - runtime.now.instant;
        begin(request.origin, request.body, std::max(left, Duration{1}));
    }
}

void Coordinator::note_answer(const NodeId& from, Traffic traffic, std::uint64_t id,
                              bool is_refusal) {
    if (is_refusal)
        services_.windows.refused(from, traffic, id);
    else
        services_.windows.answered(from, traffic, id);
    admission_.on_room();
}

void Coordinator::remove(std::uint64_t id) {
    const auto found = operations_.find(id);
    if (found == operations_.end()) return;
    services_.windows.announce(found->second.announced, 0);
    operations_.erase(found);
}

Coordinator::Running* Coordinator::find(std::uint64_t id) {
    const auto at = operations_.find(id);
    return at == operations_.end() ? nullptr : &at->second;
}

void Coordinator::run(std::uint64_t id, std::unique_ptr<Operation> operation) {
    operation->start();
    if (operation->finished()) return follow_turns();
    Running& running = operations_[id];
    running = {std::move(operation), {}};
    set_timer(id, running);
}

void Coordinator::run(std::uint64_t id, const Origin& origin, RegisterRequest request,
                      Duration timeout) {
    run(id, std::make_unique<RegisterOperation>(services_, queues_, id, origin, std::move(request),
                                                deadline(timeout)));
}

void Coordinator::follow_turns() {
    if (std::exchange(follows_turns_, true)) return;
    const auto take_next = [this] {
        const std::uint64_t id = queues_.take_next();
        return id != 0 ? id : services_.objects.reserved().take_ready();
    };
    while (const std::uint64_t id = take_next()) {
        Running* running = find(id);
        if (!running) continue;
        running->operation->on_turn();
        settle(id, *running);
    }
    follows_turns_ = false;
}

void Coordinator::set_timer(std::uint64_t id, Running& running) {
    const std::size_t unsent = running.operation->unsent_cost();
    services_.windows.announce(std::exchange(running.announced, unsent), unsent);
    const Instant wake = running.operation->wake_at();
    if (wake == running.wake) return;
    running.wake = wake;
    timers_.add(wake, id);
}

void Coordinator::settle(std::uint64_t id, Running& running) {
    if (running.operation->finished()) {
        remove(id);
    } else if (running.operation->outdated()) {
        auto operation = std::move(running.operation);
        remove(id);
        begin_again(std::move(operation));
    } else {
        set_timer(id, running);
    }
    follow_turns();
}

void Coordinator::begin_again(std::unique_ptr<Operation> operation) {
    const std::uint64_t id = services_.runtime.next_id();
    operation->begin_again(id);
    if (operation->finished()) return;
    Running& running = operations_[id];
    running = {std::move(operation), {}};
    set_timer(id, running);
}

/// A step of one operation may end others: those that waited for its turn.
void Coordinator::each(const std::function<void(Operation&)>& step) {
    for (const std::uint64_t id : ids()) {
        Running* running = find(id);
        if (!running) continue;
        step(*running->operation);
        settle(id, *running);
    }
}

void Coordinator::reroute() {
    each([&](Operation& operation) { operation.on_ring(); });
}

void Coordinator::on(const Origin& origin, wire::GetRequest request, Duration timeout) {
    if (!admits(origin)) return;
    if (request.ring != 0 && answer_with_own_copy(services_, origin, request)) return;
    read(origin, std::move(request), timeout);
}

template <typename ReadRequest>
void Coordinator::read(const Origin& origin, ReadRequest request, Duration timeout) {
    NodeRuntime& runtime = services_.runtime;
    const std::uint64_t id = runtime.next_id();
    // While a member does not know registers, all keys are still ordinary ones, and refuse writes.
    if (runtime.is_consistent(request.key) && !runtime.who_lacks(wire::Stores::registers)) {
        const Position position = runtime.keys.position_of(request.key);
        return run(id, origin, RegisterRequest(std::move(request), position), timeout);
    }
    run(id, std::make_unique<Get>(services_, id, origin, std::move(request), deadline(timeout)));
}

void Coordinator::on(const Origin& origin, wire::PutRequest request, Duration timeout) {
    write(origin, std::move(request), timeout);
}

void Coordinator::on(const Origin& origin, wire::TimedPutRequest request, Duration timeout) {
    const NodeRuntime& runtime = services_.runtime;
    if (const NodeId* const behind =
            request.keep_expiry ? runtime.who_lacks(wire::Stores::calls) : nullptr)
        return services_.answer(
            origin, Error{Code::refused, runtime.name_of(*behind) +
                                             " runs an older release, which cannot keep an expiry; "
                                             "upgrade it first; nothing was written"});
    write(origin, std::move(request), timeout);
}

void Coordinator::on(const Origin& origin, wire::AddRequest request, Duration timeout) {
    write(origin, std::move(request), timeout);
}

void Coordinator::on(const Origin& origin, wire::SetCounterRequest request, Duration timeout) {
    write(origin, std::move(request), timeout);
}

void Coordinator::on(const Origin& origin, wire::TouchRequest request, Duration timeout) {
    const NodeRuntime& runtime = services_.runtime;
    if (const NodeId* const behind = runtime.who_lacks(wire::Stores::touches))
        return services_.answer(
            origin, Error{Code::refused, runtime.name_of(*behind) +
                                             " runs an older release, which has no touch; "
                                             "upgrade it first; nothing was written"});
    write(origin, std::move(request), timeout);
}

void Coordinator::on(const Origin& origin, wire::DelRequest request, Duration timeout) {
    write(origin, std::move(request), timeout);
}

void Coordinator::on(const Origin& origin, wire::StateRequest request, Duration timeout) {
    if (!admits(origin)) return;
    if (request.r == 0 || has_majority(services_, request.key))
        return read(origin, std::move(request), timeout);
    // A backup saves what is left of a consistent key: its ordinary record.
    const std::uint64_t id = services_.runtime.next_id();
    run(id, std::make_unique<Get>(services_, id, origin, std::move(request), deadline(timeout)));
}

void Coordinator::on(const Origin& origin, wire::MergeRequest request, Duration timeout) {
    write(origin, std::move(request), timeout);
}

template <typename WriteRequest>
void Coordinator::write(Origin origin, WriteRequest&& request, Duration timeout) {
    if (!admits(origin)) return;
    if (const auto sound = check_fields(request); !sound)
        return services_.answer(origin, sound.error());
    if (origin.attempt.deadline_us == 0)
        origin.attempt.deadline_us = microseconds_of(deadline(timeout));
    if (origin.is_late(services_.runtime.now.instant))
        return services_.answer(origin, services_.too_late(), early_refusal);
    NodeRuntime& runtime = services_.runtime;
    // The client's hello came before that was known. Such a member would apply a resend again.
    if (origin.attempt.call != 0 && runtime.who_lacks(wire::Stores::attempts))
        return services_.answer(
            origin, Error{Code::busy, "a member runs a release that knows no resends; try again"});
    const Position position = runtime.keys.position_of(request.key);
    if (runtime.is_consistent(request.key))
        return write_register(origin, std::forward<WriteRequest>(request), position, timeout);
    const std::uint64_t id = runtime.next_id();
    const std::uint16_t partition = runtime.routes.partition_of(position);
    NodeId stands_for;
    // A node that has just started stores nothing yet, so it cannot coordinate writes.
    const bool unsure = !runtime.may(CopyUse::store);
    const bool may_lead = !unsure && runtime.routes.serves(runtime.self(), partition);
    // The coordinator stores the write, and the hints that no other node accepts. So a node that is
    // drained, full or far behind forwards its clients' writes. It keeps writes that were forwarded
    // to it: no better node was found.
    if (!may_lead || (!services_.takes_writes(runtime.self()) && origin.forwarder.is_none())) {
        const auto owners = runtime.routes.serving(partition);
        const auto is_healthy = [&](const NodeId& node) {
            return services_.failure_detector.healthy(node) && node != runtime.self();
        };
        const auto stays = [&](const NodeId& node) {
            return node != runtime.self() && services_.takes_writes(node) &&
                   services_.windows.has_room(node, Traffic::forwards);
        };
        auto owner = std::ranges::find(owners, preferred(runtime, request, position));
        const auto stays_near = [&](const NodeId& node) {
            const Member* const member = runtime.routes.find(node);
            return stays(node) && member != nullptr && member->zone == runtime.options.self.zone;
        };
        if (owner == owners.end() || !stays(*owner))
            owner = std::ranges::find_if(owners, stays_near);
        if (owner == owners.end()) owner = std::ranges::find_if(owners, stays);
        if (owner == owners.end() && !may_lead) owner = std::ranges::find_if(owners, is_healthy);
        if (owner != owners.end() && !origin.forwarder.is_none())
            return services_.answer(
                origin, Error{Code::busy,
                              unsure ? "the coordinator has just started; try again"
                                     : "the node that forwarded it has another ring; try again"});
        if (owner != owners.end())
            return run(id, std::make_unique<Forward>(services_, clocks_, id, origin,
                                                     std::forward<WriteRequest>(request), *owner,
                                                     deadline(timeout)));
        if (unsure)
            return services_.answer(
                origin, Error{Code::busy,
                              "this node has just started and has not heard from another member "
                              "yet; try again, or ask another node"});
        if (!may_lead) stands_for = owners.front();
    }
    run(id, std::make_unique<Put>(services_, id, origin,
                                  WriteIntent(std::forward<WriteRequest>(request), position),
                                  stands_for, deadline(timeout)));
}

template <typename WriteRequest>
void Coordinator::write_register(const Origin& origin, WriteRequest&& request,
                                 const Position& position, Duration timeout) {
    const NodeRuntime& runtime = services_.runtime;
    const std::uint64_t id = services_.runtime.next_id();
    const std::uint16_t partition = runtime.routes.partition_of(position);
    const NodeId owner = services_.register_coordinator(
        request.key, partition,
        std::is_same_v<std::remove_cvref_t<WriteRequest>, wire::AddRequest>);
    // The other coordinators are still at it, as long as requests keep coming.
    if (services_.turns.is_contended(request.key)) services_.turns.note_contended(request.key);
    if (origin.forwarder.is_none() && owner != runtime.self())
        return run(id, std::make_unique<Forward>(services_, clocks_, id, origin,
                                                 std::forward<WriteRequest>(request), owner,
                                                 deadline(timeout)));
    run(id, origin, RegisterRequest(WriteIntent(std::forward<WriteRequest>(request), position)),
        timeout);
}

void Coordinator::carry(Bytes key) {
    const std::uint64_t id = services_.runtime.next_id();
    run(id, Origin{}, RegisterRequest::carry(std::move(key)), Duration{0});
}

void Coordinator::publish(Bytes key) {
    const std::uint64_t id = services_.runtime.next_id();
    run(id, Origin{}, RegisterRequest::publish(std::move(key)), Duration{0});
}

template <typename Reply>
bool Coordinator::pass_on(const NodeId& from, const Reply& reply) {
    Running* running = find(reply.id);
    if (!running) return false;
    running->operation->on(from, reply);
    settle(reply.id, *running);
    return true;
}

void Coordinator::on(const NodeId& from, const wire::RegisterReply& reply) {
    if (reply.kind != wire::RegisterAsk::Kind::remove)
        note_answer(from, traffic_of(reply.kind), window_id_of(reply),
                    reply.status != wire::PeerStatusCode::ok);
    pass_on(from, reply);
}

void Coordinator::on(const NodeId& from, const wire::ConditionalReply& reply) {
    // An owner that accepts it answers once more when it is durable.
    if (reply.verdict != wire::ConditionalReply::Verdict::accepted)
        note_answer(from, Traffic::writes, reply.id, true);
    pass_on(from, reply);
}

void Coordinator::on(const NodeId& from, std::uint64_t its_run,
                     const wire::ForwardRequest& request) {
    const Origin origin{0, request.id, from, request.attempt};
    if (request.run == 0)
        return services_.answer(
            origin, Error{Code::busy, "the forward does not name the coordinator's run"},
            early_refusal);
    if (request.run != services_.runtime.run)
        return services_.answer(
            origin, Error{Code::timed_out,
                          "the coordinator has restarted since; the write may be applied",
                          {},
                          Applied::maybe});
    if (!seen_.first_time(from, its_run, request.id)) {
        services_.runtime.counters.add("put.repeated_forwards");
        return;
    }
    auto body =
        wire::decode_request_body(request.op, request.body, services_.runtime.options.limits);
    if (!body) return services_.answer(origin, body.error());
    const auto timeout = Duration(static_cast<Duration::rep>(
        std::min<std::uint64_t>(request.timeout_us, longest_timeout.count())));
    if (is_any_of<wire::PutRequest, wire::TimedPutRequest, wire::AddRequest,
                  wire::SetCounterRequest, wire::TouchRequest, wire::DelRequest,
                  wire::MergeRequest>(*body))
        on_request(origin, *body, timeout);
    else
        services_.answer(origin, Error{Code::bad_request, "only writes are forwarded"});
}

void Coordinator::on(const NodeId& from, const wire::ForwardReply& reply) {
    note_answer(from, Traffic::forwards, reply.id, reply.code != 0);
    Running* running = find(reply.id);
    auto* forward = running ? dynamic_cast<Forward*>(running->operation.get()) : nullptr;
    if (!forward) return;
    forward->on_reply(from, reply);
    settle(reply.id, *running);
}

bool Coordinator::on(const NodeId& from, const wire::ReadReply& reply) {
    note_answer(from, Traffic::reads, reply.id, reply.status != wire::PeerStatusCode::ok);
    return pass_on(from, reply);
}

bool Coordinator::on(const NodeId& from, const wire::WriteReply& reply) {
    note_answer(from, Traffic::writes, reply.id, reply.status != wire::PeerStatusCode::ok);
    return pass_on(from, reply);
}

std::vector<std::uint64_t> Coordinator::ids() const {
    std::vector<std::uint64_t> ids;
    ids.reserve(operations_.size());
    for (const auto& [id, running] : operations_) ids.push_back(id);
    std::ranges::sort(ids);
    return ids;
}

void Coordinator::on_gone(ClientHandle client) {
    admission_.on_gone(client);
    for (const std::uint64_t id : services_.read_turns.leave(client)) remove(id);
}

void Coordinator::on_unreachable(const NodeId& node) {
    services_.windows.on_unreachable(node);
    admission_.on_room();
    each([&](Operation& operation) { operation.on_unreachable(node); });
}

void Coordinator::on_undone(const Error& error) {
    each([&](Operation& operation) { operation.on_undone(error); });
}

/// Not by settle(), which lets other operations write.
void Coordinator::on_durable(std::uint64_t id) {
    Running* const running = find(id);
    if (!running) return;
    const bool has_step_due = running->operation->on_durable();
    if (running->operation->finished())
        remove(id);
    else if (has_step_due)
        set_timer(id, *running);
}

void Coordinator::on_sent() {
    services_.read_turns.on_sent();
    timers_.drop_void(operations_);
}

void Coordinator::tick() {
    const Instant now = services_.runtime.now.instant;
    std::vector<std::uint64_t> again;
    while (const auto timer = timers_.take_due(now)) {
        const auto [wake, id] = *timer;
        Running* running = find(id);
        if (!running || running->wake != wake) continue;
        running->wake = {};
        running->operation->on_timer();
        // An operation whose timer would fire again at once continues in the next step.
        if (!running->operation->finished() && running->operation->wake_at() <= now)
            again.push_back(id);
        else
            settle(id, *running);
    }
    for (const std::uint64_t id : again)
        if (Running* running = find(id)) settle(id, *running);
    begin_waiting_reads();
    admission_.tick();
    if (admission_.may_have_next()) begin_waiting();
}

/// Here and not when a read ends: what is read before replies are sent has to be bounded.
void Coordinator::begin_waiting_reads() {
    while (const std::uint64_t id = services_.read_turns.take_next()) {
        Running* running = find(id);
        if (!running) continue;
        running->operation->on_turn();
        settle(id, *running);
    }
}

Duration Coordinator::idle() const {
    return in_progress() == 0 ? services_.runtime.now.instant - last_came_ : Duration{0};
}

Instant Coordinator::wake_at() const {
    if (services_.read_turns.has_next()) return services_.runtime.now.instant;
    return std::min(timers_.first(), admission_.wake_at());
}

}  // namespace dynamo
