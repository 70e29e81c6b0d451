#include "daemon/node/coordination/get.h"

#include <algorithm>
#include <utility>

#include "daemon/node/local/shown.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/version/context.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

/// With last write wins, readers get only the newest version; its context covers the others as
/// well.
wire::GetReply to_reply(const OperationServices& services, BytesView key, const Object& merged,
                        Context context) {
    const NodeRuntime& runtime = services.runtime;
    Object room;
    const Object& object = shown(runtime, merged, room);
    wire::GetReply reply;
    const Sibling* last = runtime.last_write_wins(key) ? newest(object) : nullptr;
    reply.versions = last ? versions_of({object.clock, {*last}}) : versions_of(object);
    context.calls = calls_of(merged);
    reply.context = services.token_of(std::move(context));
    reply.clock_entries = object.clock.size();
    reply.is_counter =
        std::ranges::any_of(object.siblings,
                            [](const Sibling& one) { return one.subtotal && !one.tombstone; }) &&
        values_shown(runtime, key, merged) == 1;
    return reply;
}

void count_get(NodeRuntime& runtime, BytesView key, const Object& object,
               const wire::GetReply& reply, Outbox::Answered answered) {
    runtime.counters.add("get.count");
    if (reply.versions.size() > 1) runtime.counters.saw_values(values_shown(runtime, key, object));
    runtime.outbox.answered.push_back(answered);
}

/// Returns the state if it would count for R at a coordinator with the client's ring.
std::optional<StoredState> counting_state(OperationServices& services, const RecordLocation& own,
                                          std::uint64_t ring) {
    const NodeRuntime& runtime = services.runtime;
    if (ring != runtime.routes.number() || runtime.losses.is_lost(own.partition) ||
        runtime.is_consistent(own.key()))
        return std::nullopt;
    if (!services.objects.may(CopyUse::act_alone, own.partition)) return std::nullopt;
    auto state = services.objects.read_state(own);
    // Large values have to take turns.
    if (!state || state->size >= ReadTurns::large) return std::nullopt;
    return std::move(*state);
}

}  // namespace

bool answer_with_own_copy(OperationServices& services, const Origin& origin,
                          const wire::GetRequest& request) {
    NodeRuntime& runtime = services.runtime;
    if (!request.brief && !services.read_turns.is_next(origin.client)) return false;
    const Position position = runtime.keys.position_of(request.key);
    const auto own = RecordLocation::of(runtime.routes, position, request.key);
    const auto state = counting_state(services, own, request.ring);
    // A digest only confirms what another owner has durably.
    const bool is_durable = request.brief || services.objects.is_durable(own);
    wire::GetReply reply;
    if (!request.brief) {
        if (!state) return false;
        const auto object =
            state->size == 0 ? Object{} : wire::decode_object(state->view(), state->calls());
        if (!object) return false;
        reply = to_reply(
            services, request.key, *object,
            {runtime.cluster, position, with_subtotals(object->clock, *object), runtime.self()});
        count_get(runtime, request.key, *object, reply, {true, runtime.now.instant, is_durable});
        runtime.counters.add("get.own_copy");
    }
    reply.fence = runtime.fence.number() + 1;
    // Two rings may have one number.
    if (state) append_number(reply.digest, checksum(state->view(), runtime.routes.fingerprint()));
    services.answer(origin, std::move(reply), {.is_durable = is_durable});
    return true;
}

Get::Get(OperationServices& service, std::uint64_t id, Origin origin, wire::GetRequest request,
         Instant deadline)
    : services_(service),
      id_(id),
      origin_(origin),
      request_(std::move(request)),
      position_(service.runtime.keys.position_of(request_.key)),
      started_(service.runtime.now.instant),
      deadline_(deadline),
      trace_(service.runtime, request_.trace) {}

Get::Get(OperationServices& service, std::uint64_t id, Origin origin, wire::StateRequest request,
         Instant deadline)
    : Get(service, id, origin, wire::GetRequest{std::move(request.key), request.r}, deadline) {
    wants_state_ = true;
}

void Get::start() {
    if (services_.read_turns.is_full_for(origin_.client))
        return give_up({Code::busy,
                        "too many reads of this client are waiting; fetch the replies sooner, or "
                        "send fewer at once"});
    if (services_.read_turns.enter(origin_.client, id_)) on_turn();
}

void Get::on_turn() {
    const NodeRuntime& runtime = services_.runtime;
    auto quorum = services_.quorum(request_.r, &Replication::read_quorum,
                                   runtime.routes.partition_of(position_), "R");
    if (!quorum) return give_up(quorum.error());
    round_.emplace(services_, trace_,
                   ReadRound::Question{id_, request_.key, position_, std::move(*quorum)});
    if (const auto asked = round_->start(); !asked) return give_up(asked.error());
    advance();
}

void Get::on(const NodeId& from, const wire::ReadReply& reply) {
    if (!round_) return;
    round_->on(from, reply);
    advance();
}

void Get::on_unreachable(const NodeId& node) {
    if (!round_) return;
    round_->on_unreachable(node);
    advance();
}

void Get::on_timer() {
    if (services_.runtime.now.instant >= deadline_) {
        if (!round_)
            return give_up({Code::busy,
                            "the client's reads before this one took all the time; fetch their "
                            "replies sooner, or send fewer at once"});
        if (!replied_ && round_->met())
            return give_up(lost_key_error(services_.runtime.routes.partition_of(position_)));
        if (!replied_)
            return give_up({Code::quorum_not_met,
                            std::to_string(round_->answered()) +
                                " nodes answered in time, too few for R; see dyn-ring status"});
        finished_ = true;
        return;
    }
    if (!round_) return;
    round_->on_silence(replied_);
    advance();
}

/// A failed commit may have undone what this node answered itself: the reply would show a write
/// that does not exist.
void Get::on_undone(const Error& error) {
    if (!round_ || round_->own_answer_stands()) return;
    if (!replied_)
        give_up({Code::busy,
                 "a change of this key was just undone (" + error.message + "); try again"});
    finished_ = true;
}

/// After the reply, newer lists do not matter to the client, so read repair is skipped.
void Get::on_ring() {
    if (replied_ && round_->is_outdated()) finished_ = true;
}

bool Get::outdated() const { return !replied_ && round_ && round_->is_outdated(); }

void Get::begin_again(std::uint64_t id) {
    id_ = id;
    services_.runtime.counters.add("get.begun_again");
    trace_.add(services_.runtime.self(), "begun again");
    on_turn();
}

void Get::advance() {
    if (outdated()) return;
    if (!replied_ && held_ == 0)
        held_ = services_.read_turns.hold(origin_.client, round_->largest_answer());
    if (!replied_ && !services_.runtime.may(CopyUse::answer))
        return give_up(OperationServices::put_back());
    const bool has_state = wants_state_ && !round_->merged().empty();
    if (!replied_ && round_->met() && !has_state && round_->is_unknown()) {
        // Until anti-entropy has spread it, a key may be left on one owner alone.
        if (!round_->all_settled()) return;
        return give_up(lost_key_error(services_.runtime.routes.partition_of(position_)));
    }
    if (!replied_ && round_->met()) reply();
    if (!replied_ && round_->are_all_incomplete())
        return give_up({Code::storage,
                        "the copies of all owners are damaged or being rebuilt; try again, or see "
                        "dyn-repair status"});
    if (!replied_ && round_->hopeless() && round_->answered() > 0 && !round_->has_heard_a_copy())
        return give_up(
            {Code::quorum_not_met,
             "no node with a copy of the key's partition could answer; see dyn-ring status"});
    if (!replied_ && round_->hopeless())
        return give_up(
            {Code::quorum_not_met, "only " + std::to_string(round_->answered()) +
                                       " nodes could answer, too few for R; see dyn-ring status"});
    // Late answers are used: owners that hold less are sent the rest (section 5).
    if (replied_ && round_->all_settled()) {
        round_->repair();
        finished_ = true;
    }
}

/// Late answers cost the client nothing more.
void Get::end_reply() {
    DYN_CHECK(!replied_);
    replied_ = true;
    services_.read_turns.release(origin_.client, std::exchange(held_, 0));
}

void Get::reply() {
    DYN_CHECK(round_->met() && services_.runtime.may(CopyUse::answer));
    end_reply();
    NodeRuntime& runtime = services_.runtime;
    const Object& merged = round_->merged();
    const ReplyBasis basis{.is_durable = round_->is_durable()};
    if (wants_state_) {
        // Backups read everything, so they would distort the latency that clients see.
        runtime.counters.add("state.count");
        const std::uint64_t offset =
            runtime.losses.fence_offset(runtime.routes.partition_of(position_));
        return services_.answer(origin_,
                                wire::StateReply{merged.empty() ? Bytes{} : wire::encode(merged),
                                                 round_->stamp() + 1 + offset},
                                basis);
    }
    trace_.end("get", request_.key);
    wire::GetReply answer = to_reply(
        services_, request_.key, merged,
        {runtime.cluster, position_, with_subtotals(merged.clock, merged), round_->first_owner()});
    answer.trace = trace_.take();
    count_get(runtime, request_.key, merged, answer, {true, started_, basis.is_durable});
    services_.answer(origin_, std::move(answer), basis);
}

void Get::give_up(Error error) {
    if (!wants_state_) trace_.end("get", request_.key, &error);
    services_.answer(origin_, std::move(error));
    if (!replied_) end_reply();
    finished_ = true;
}

Instant Get::wake_at() const {
    const auto silence = round_ ? round_->next_silence() : std::nullopt;
    return silence ? std::min(*silence, deadline_) : deadline_;
}

}  // namespace dynamo
