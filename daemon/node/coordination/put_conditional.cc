// How an observing put begins with a conditional write (conditional_round.h).
#include <algorithm>
#include <utility>

#include "daemon/node/coordination/put.h"
#include "daemon/node/intent/write_rules.h"
#include "daemon/node/local/shown.h"
#include "daemon/node/runtime/forgotten_calls.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

bool Put::write_conditionally() {
    NodeRuntime& runtime = services_.runtime;
    LocalStore& store = services_.objects;
    const bool removes = intent_.kind == WriteIntent::Kind::remove;
    // With W=1 the read is the only round trip. The others may have to refuse after any answer.
    if ((intent_.kind != WriteIntent::Kind::put && !removes) || intent_.mode != PutMode::observe ||
        intent_.if_absent || intent_.keeps_expiry || is_resend() || intent_.observe_r != 0 ||
        w_.needed() < 2 || intent_.value.size() > runtime.options.max_object_bytes ||
        !stands_for_.is_none() || origin_.is_late(runtime.now.instant) ||
        !ConditionalRound::is_possible(services_, partition_))
        return false;
    const RecordLocation& own = slot();
    if (store.reserved().find(own.row) != nullptr) return false;
    const auto held = store.read(own);
    if (!held || (*held)->partial || !store.may(CopyUse::act_alone, partition_)) return false;
    const Object& before = (*held)->object;
    const std::size_t values = values_shown(runtime, intent_.key, before);
    if ((values > 1 && !intent_.overwrite) || (values == 0 && removes) || has_counter(before) ||
        !check_ordinary(runtime, intent_.key))
        return false;

    existed_ = values > 0;
    Sibling sibling = new_version();
    if (const Sibling* last = runtime.last_write_wins(intent_.key) ? newest(before) : nullptr)
        sibling.wall_ms = std::max(sibling.wall_ms, last->wall_ms + 1);
    sibling.dot = store.reserve_dot(own, **held);
    WriteRound::State state{.stamp = runtime.fence.number()};
    state.object.replaced = calls_of(before);
    trim_for_write(runtime, state.object.replaced, runtime.time());
    add_version(state.object, before.clock, std::move(sibling));
    state.encoded = wire::encode(state.object);
    trace_.add(runtime.self(), "read answered");
    WriteRound write = new_write();
    ConditionalRound asked = write.start_conditionally(std::move(state));
    enter(
        InDoubt{std::move(write), std::move(asked), looks_from_ + runtime.options.replica_timeout});
    return true;
}

void Put::on(const NodeId& from, const wire::ConditionalReply& reply) {
    using Verdict = wire::ConditionalReply::Verdict;
    using Answer = ConditionalRound::Answer;
    on_verdict(from, reply.verdict == Verdict::accepted   ? Answer::accepted
                     : reply.verdict == Verdict::declined ? Answer::declined
                                                          : Answer::unknown);
}

ConditionalRound* Put::verdicts() {
    if (is_in<InDoubt>()) return &phase<InDoubt>().verdicts;
    if (!is_in<Writing>()) return nullptr;
    auto& late = phase<Writing>().verdicts;
    return late ? &*late : nullptr;
}

void Put::on_verdict(const NodeId& from, ConditionalRound::Answer answer) {
    ConditionalRound* const asked = verdicts();
    if (asked == nullptr || !asked->on(from, answer)) return;
    const bool accepts = answer == ConditionalRound::Answer::accepted;
    trace_.add(from, accepts ? "condition met" : "condition not met");
    if (is_in<Writing>()) {
        if (!accepts) phase<Writing>().write.on_declined(from);
        return;
    }
    if (accepts) return store_conditional();
    if (asked->is_declined()) withdraw_conditional();
    round_ ? advance_observing() : read_in_doubt();
}

/// The read begins while verdicts may still come, because one of them may never do so.
void Put::read_in_doubt() {
    auto r = services_.quorum(0, &Replication::read_quorum, partition_, "R");
    if (!r) return give_up(r.error());
    round_.emplace(services_, trace_,
                   ReadRound::Question{id_, intent_.key, intent_.position, std::move(*r), true});
    if (const auto asked = round_->start(); !asked) return give_up(asked.error());
    advance_observing();
}

/// If the read finds nothing else, the usual write would be this very state. If it finds more, the
/// state would stay beside it as a sibling. A second dot, which supersedes both, could bring back a
/// value that a reader has replaced already. So only a "declined" of all owners helps then.
void Put::advance_in_doubt() {
    if (!round_) return;
    if (!services_.runtime.may(CopyUse::answer)) return give_up(OperationServices::put_back());
    const bool in_time = services_.runtime.now.instant < looks_until();
    const Clock& seen = round_->merged().clock;
    const Object& sent = phase<InDoubt>().write.state().object;
    if (seen.covers(sent.siblings.front().dot)) return store_conditional();
    if (sent.clock.covers(seen) && !round_->is_outdated()) {
        if (!round_->met() && !round_->all_settled() && in_time) return;
        if (!round_->met()) services_.runtime.counters.add("put.observed_fewer");
        return store_conditional();
    }
    if (phase<InDoubt>().verdicts.is_awaited() && in_time) return;
    // The next attempt finds this node's copy up to date.
    if (!round_->is_outdated()) round_->repair();
    give_up({Code::timed_out, {}});
}

void Put::store_conditional() {
    NodeRuntime& runtime = services_.runtime;
    if (!runtime.may(CopyUse::answer)) return give_up(OperationServices::put_back());
    if (!runtime.routes.serves(runtime.self(), partition_) || !check_ordinary(runtime, intent_.key))
        return give_up({Code::timed_out, {}});
    const RecordLocation& own = slot();
    auto& doubt = phase<InDoubt>();
    const WriteRound::State& state = doubt.write.state();
    const auto stored = services_.objects.store_reserved(own, state.object, state.encoded);
    if (!stored) return give_up(stored.error());
    services_.objects.reserved().release(own.row, true);
    runtime.counters.add("put.conditional");
    services_.objects.note_change(intent_.key);
    Bytes context = services_.token_of({runtime.cluster,
                                        intent_.position,
                                        state.object.clock,
                                        runtime.self(),
                                        {},
                                        calls_of(state.object)});
    doubt.write.confirm(doubt.verdicts);
    enter(Writing{std::move(doubt.write), std::move(doubt.verdicts), std::move(context)});
    if (!outdated()) advance_writing();
}

void Put::withdraw_conditional() {
    services_.objects.reserved().release(slot().row, true);
    services_.runtime.counters.add("put.conditional_declined");
    intent_.value = phase<InDoubt>().write.withdraw();
    enter(Observing{});
}

void Put::abandon_conditional(Error& error) {
    services_.objects.reserved().release(slot().row, false);
    error = {Code::timed_out,
             "it is unknown whether " +
                 services_.runtime.name_of(phase<InDoubt>().verdicts.doubtful_owner()) +
                 " has stored it" +
                 (error.message.empty() ? "" : " (" + std::string(name_of(error.code)) + " here)") +
                 "; the write may be applied: read the key before writing it again",
             {},
             Applied::maybe};
}

}  // namespace dynamo
