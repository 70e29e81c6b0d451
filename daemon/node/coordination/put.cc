#include "daemon/node/coordination/put.h"

#include <algorithm>
#include <utility>

#include "daemon/node/expiry/expired.h"
#include "daemon/node/intent/write_rules.h"
#include "daemon/node/local/given_state.h"
#include "daemon/node/local/shown.h"
#include "daemon/node/runtime/disk_space.h"
#include "daemon/node/runtime/forgotten_calls.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/version/context.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
Put::Put(OperationServices& service, std::uint64_t id, Origin origin, WriteIntent intent,
         NodeId stands_for, Instant deadline)
    : services_(service),
      id_(id),
      origin_(origin),
      intent_(std::move(intent)),
      stands_for_(stands_for),
      started_(service.runtime.now.instant),
      deadline_(deadline),
      partition_(service.runtime.routes.partition_of(intent_.position)),
      trace_(service.runtime, intent_.trace) {}

void Put::start() {
    const NodeRuntime& runtime = services_.runtime;
    enter(Observing{});
    looks_from_ = runtime.now.instant;
    if (const auto safe = check_resend(); !safe) return give_up(safe.error());
    auto w = services_.quorum(intent_.w, &Replication::write_quorum, partition_, "W");
    if (!w) return give_up(w.error());
    w_ = std::move(*w);
    const bool deletes = intent_.kind == WriteIntent::Kind::remove;
    if (const auto room = runtime.check_room(deletes); !room) return give_up(room.error());
    if (const auto ruled = apply_rules(runtime, intent_); !ruled) return give_up(ruled.error());
    auto given = parse_given();
    if (!given) return give_up(given.error());
    given_ = std::move(*given);
    if (!intent_.looks_first() && !is_resend()) return claim();
    // A conditional write cannot be put off once the other owners have it.
    if (!(deletes && may_deletes_fill_disk(runtime)) && write_conditionally()) return;
    if (const auto observed = observe(); !observed) give_up(observed.error());
}

Result<Object> Put::parse_given() const {
    if (intent_.kind == WriteIntent::Kind::merge)
        return given_state(intent_.value, services_.runtime.options);
    if (intent_.context.empty()) return Object{};
    auto context = services_.context_in(intent_.context, intent_.position);
    if (!context) return std::unexpected(context.error());
    return Object{.clock = std::move(context->seen), .replaced = std::move(context->calls)};
}

/// Writes with the client's context, after the nodes named in it have heard of the claim.
void Put::claim() {
    const NodeRuntime& runtime = services_.runtime;
    const auto held = services_.objects.read(slot());
    // A busy counter never rests long enough for the tombstone collector.
    if (held && intent_.kind == WriteIntent::Kind::add && !round_ &&
        services_.objects.may_compact(**held) && observe_all())
        return;
    if (held) existed_ = values_shown(runtime, intent_.key, (*held)->object) > 0;
    enter(Claiming{{services_, id_}, ListVersions::of(runtime.routes, partition_)});
    phase<Claiming>().claims.tell(given_.clock, held ? (*held)->object.clock : Clock{}, intent_.key,
                                  intent_.position);
    advance_claiming();
}

const RecordLocation& Put::slot() {
    if (slot_.row.empty() || slot_.hint_for != stands_for_)
        slot_ = RecordLocation::of(services_.runtime.routes, intent_.position, intent_.key,
                                   stands_for_);
    return slot_;
}

bool Put::observe_all() {
    const Routes& routes = services_.runtime.routes;
    const auto owners = routes.owners(partition_);
    const auto is_healthy = [&](const NodeId& node) {
        return services_.failure_detector.healthy(node);
    };
    if (!stands_for_.is_none() || !routes.stable(partition_) ||
        !std::ranges::all_of(owners, is_healthy))
        return false;
    auto all = services_.quorum(0, &Replication::copies, partition_, "N");
    if (!all) return false;
    round_.emplace(services_, trace_,
                   ReadRound::Question{id_, intent_.key, intent_.position, std::move(*all), true});
    if (const auto asked = round_->start(); asked)
        advance_observing();
    else
        give_up(asked.error());
    return true;
}

/// Offsets need the subtotals themselves. Those that have arrived since the observation go too:
/// otherwise they would stay with all that their actors have ever added.
Result<Clock> Put::take_counter(const Object& seen) {
    Clock context = seen.clock;
    const Routes& routes = services_.runtime.routes;
    // write() refuses then.
    if (stands_for_.is_none() && !routes.serves(services_.runtime.self(), partition_))
        return context;
    if (round_) {
        const auto merged =
            services_.objects.merge_in(slot(), seen, wire::encode(seen), round_->stamp());
        if (!merged) return std::unexpected(merged.error());
    }
    const auto held = services_.objects.read(slot());
    if (!held) return std::unexpected(held.error());
    return with_subtotals(std::move(context), (*held)->object);
}

void Put::advance_claiming() {
    if (phase<Claiming>().claims.settled() || services_.runtime.now.instant >= looks_until())
        write(given_.clock);
}

Result<void> Put::observe() {
    const NodeRuntime& runtime = services_.runtime;
    auto r = services_.quorum(intent_.observe_r, &Replication::read_quorum, partition_,
                              "R of the observation");
    if (!r) return std::unexpected(r.error());
    // With R=1 this node's own copy is enough, if it is settled.
    if (r->needed() == 1 && services_.objects.may(CopyUse::act_alone, partition_)) {
        const auto held = services_.objects.read(slot());
        // The read may have met damage.
        if (held && !(*held)->partial && services_.objects.may(CopyUse::act_alone, partition_)) {
            trace_.add(runtime.self(), "read answered");
            decide((*held)->object, true);
            return {};
        }
    }
    const bool is_resent_touch = is_resend() && intent_.kind == WriteIntent::Kind::touch;
    round_.emplace(services_, trace_,
                   ReadRound::Question{id_, intent_.key, intent_.position, std::move(*r),
                                       intent_.observe_r == 0, is_resent_touch});
    if (auto asked = round_->start(); !asked) return asked;
    advance_observing();
    return {};
}

void Put::advance_observing() {
    if (is_in<InDoubt>()) return advance_in_doubt();
    if (outdated()) return;
    if (!services_.runtime.may(CopyUse::answer)) return give_up(OperationServices::put_back());
    if (round_->met()) return decide(round_->merged(), true);
    // Always writeable (section 2): the write supersedes what could be read, and any other version
    // survives as a sibling. Only an R that the client has set is required.
    const bool in_time = services_.runtime.now.instant < looks_until();
    if (intent_.observe_r != 0) {
        if (round_->hopeless() || !in_time) give_up(too_few_read());
        return;
    }
    if (!round_->all_settled() && in_time) return;
    services_.runtime.counters.add("put.observed_fewer");
    decide(round_->merged(), false);
}

Error Put::too_few_read() const {
    return {Code::too_few_nodes,
            "only " + std::to_string(round_->answered()) +
                " of the key's nodes answered; nothing was written; see dyn-ring "
                "status"};
}

/// `enough`: R copies were read, and not only those within reach.
void Put::decide(const Object& seen, bool enough) {
    const std::size_t values = values_shown(services_.runtime, intent_.key, seen);
    existed_ = values > 0;
    const bool is_unknown =
        round_ ? round_->is_unknown() : !existed_ && services_.runtime.losses.is_lost(partition_);
    if (is_unknown && intent_.depends_on_absence()) return give_up(lost_key_error(partition_));
    if (is_resend() && settles_resend(seen, enough)) return;
    if (intent_.kind == WriteIntent::Kind::touch) return touch_values(seen, enough);
    if (intent_.if_absent && existed_)
        return give_up({Code::exists, "the key already has a value; nothing was written"});
    if (intent_.keeps_expiry) {
        // Other nodes may hold the value, and it would never expire.
        if (!enough) return give_up(too_few_read());
        kept_expiry_ = last_expiry(services_.runtime, intent_.key, seen, given_.clock);
        // If another writer has replaced the values of its context, their successors have it.
        if (!kept_expiry_)
            kept_expiry_ = last_expiry(services_.runtime, intent_.key, seen, seen.clock);
    }
    if (intent_.kind == WriteIntent::Kind::add && !intent_.sets_counter() &&
        round_->has_all_owners())
        if (take_counter(seen)) (void)services_.objects.compact(slot());
    if (intent_.mode != PutMode::observe) return claim();
    if (values > 1 && !intent_.overwrite)
        return give_up({Code::conflict,
                        "the key has " + std::to_string(values) +
                            " differing values; nothing was written; merge them (dyn-merge), put "
                            "with a context, or overwrite them all" +
                            siblings_advice(intent_.key, services_.runtime.rule_of(intent_.key))});
    // A touch may be on its way to a value that has just expired.
    const bool may_return = enough && !has_counter(seen) && first_end(seen) != 0;
    if (intent_.kind == WriteIntent::Kind::remove && !existed_ && !may_return)
        return reply_absent(seen, enough);
    given_.replaced = calls_of(seen);
    if (has_counter(seen)) {
        const auto context = take_counter(seen);
        return context ? write(*context) : give_up(context.error());
    }
    // A copy, because `seen` may be the stored record, which is about to change.
    write(Clock(seen.clock));
}

void Put::reply_absent(const Object& seen, bool enough) {
    // Other nodes may hold a value, so it is not certain that there is none.
    if (!enough) return give_up(too_few_read());
    enter(Finished{});
    end_trace();
    Context context{services_.runtime.cluster,
                    intent_.position,
                    seen.clock,
                    round_ ? round_->first_owner() : services_.runtime.self(),
                    {},
                    calls_of(seen)};
    Bytes token = services_.token_of(std::move(context));
    if (intent_.kind == WriteIntent::Kind::touch)
        return services_.answer(origin_, wire::PutReply{{}, false, trace_.take()});
    services_.answer(origin_, wire::DelReply{std::move(token), false, trace_.take()});
}

/// Its reply has no context, because the client has not seen the values.
void Put::touch_values(const Object& seen, bool enough) {
    const NodeRuntime& runtime = services_.runtime;
    if (!existed_) return reply_absent(seen, enough);
    // Tombstone GC would not see a touch that is only in hints.
    if (!runtime.routes.serves(runtime.self(), partition_))
        return give_up({Code::too_few_nodes, "no owner of the key answers; nothing was written"});
    given_ = seen;
    // A touch that shortens the life beats concurrent ones, which skew or a resend must not cause.
    const WallMs slack_ms =
        intent_.ends_ms != 0
            ? 0
            : std::min(ClusterTime::tolerance_ms, static_cast<WallMs>(intent_.ttl_ms / 10));
    const WallMs ends_ms = expiry_of(runtime, intent_, origin_.attempt);
    const Sibling* const only = runtime.last_write_wins(intent_.key) ? newest(given_) : nullptr;
    for (Sibling& version : given_.siblings) {
        if (version.tombstone || (version.ends_ms != 0 && version.ends_ms <= runtime.time()))
            continue;
        if (version.subtotal)
            return give_up({Code::refused,
                            "the expiry of a counter is set by an addition, and then fixed; "
                            "nothing was written"});
        const bool is_close = ends_ms < version.ends_ms && version.ends_ms <= ends_ms + slack_ms;
        const WallMs time = version.wall_ms;
        if (!is_close && (only == nullptr || only == &version)) touch(version, ends_ms);
        if (version.wall_ms != time) given_.clock.add(shortening_mark(version.dot));
    }
    given_.replaced.add(call());
    trim_for_write(runtime, given_.replaced, runtime.time());
    write_back();
}

void Put::write_back() {
    const NodeRuntime& runtime = services_.runtime;
    intent_.value = wire::encode(given_);
    if (round_) intent_.fence = round_->stamp() + 1 + runtime.losses.fence_offset(partition_);
    write({});
}

void Put::write(const Clock& context) {
    NodeRuntime& runtime = services_.runtime;
    if (origin_.is_late(runtime.now.instant)) return give_up(services_.too_late());
    // A new ring may have moved the key since the put began. A copy stored here would never be
    // read; a retry reaches the new owners.
    if (stands_for_.is_none() && !runtime.routes.serves(runtime.self(), partition_))
        return give_up({Code::busy, "the ring has just moved the key to other nodes; try again"});
    // The rules may have changed while other nodes were asked.
    if (const auto open = check_ordinary(runtime, intent_.key); !open) return give_up(open.error());
    if (ReservedDots::Reserved* const reserved = services_.objects.reserved().find(slot().row);
        reserved != nullptr && intent_.mints()) {
        reserved->waiting.push_back(id_);
        return enter(Waiting{context});
    }
    if (is_resend() && intent_.mints() && settles_resend_locally()) return;
    if (intent_.kind == WriteIntent::Kind::remove && !has_space_for_delete(runtime))
        return give_up(
            {Code::busy, "the disk is nearly full, and the node is making room; try again"});
    Writing writing{new_write()};
    if (intent_.is_repeated) writing.context = repeated_context(given_);
    if (const auto healthy = writing.write.check_healthy(); !healthy)
        return give_up(healthy.error());

    const std::uint64_t stamp = intent_.fence == 0
                                    ? runtime.fence.number()
                                    : intent_.fence - 1 - runtime.losses.fence_offset(partition_);
    auto stored = intent_.mints() ? mint(context, stamp, writing) : merge(stamp);
    if (!stored) return give_up(stored.error());
    if (stored->is_news) services_.objects.note_change(intent_.key);
    writing.write.start(std::move(*stored));
    enter(std::move(writing));
    advance_writing();
}

WriteRound Put::new_write() {
    return {services_, trace_, intent_, {id_, w_, stands_for_, deadline_}};
}

void Put::on_turn() {
    // A copy, because the phase ends.
    if (is_in<Waiting>()) write(Clock(phase<Waiting>().context));
}

Result<WriteRound::State> Put::merge(std::uint64_t stamp) {
    // A higher number is from before a loss (Losses::fence_offset).
    const Fence& fence = services_.runtime.fence;
    if (!fence.takes(stamp) || stamp > fence.number() + 1)
        return fail(Code::refused,
                    "the state was read too long ago: tombstones that supersede it may be gone");
    const auto changed = services_.objects.merge_given(slot(), given_, intent_.value, stamp);
    if (!changed) return std::unexpected(changed.error());
    return WriteRound::State{std::move(given_), std::move(intent_.value), stamp,
                             *changed || intent_.kind != WriteIntent::Kind::merge};
}

Sibling Put::new_version() {
    const NodeRuntime& runtime = services_.runtime;
    Sibling sibling{
        {}, intent_.kind == WriteIntent::Kind::remove, runtime.time(), std::move(intent_.value)};
    sibling.ends_ms = kept_expiry_ ? *kept_expiry_ : expiry_of(runtime, intent_, origin_.attempt);
    sibling.subtotal = intent_.kind == WriteIntent::Kind::add;
    if (!sibling.subtotal) sibling.call = call();
    // Where the last write wins, it must not hide a successor of its first copy.
    if (is_resend()) sibling.wall_ms = std::min(sibling.wall_ms, sibling.call.began_ms);
    return sibling;
}

Result<WriteRound::State> Put::mint(const Clock& given, std::uint64_t stamp, Writing& writing) {
    const NodeRuntime& runtime = services_.runtime;
    Clock context = given;
    if (is_resend()) context.add(call().resend_mark());
    Sibling sibling = new_version();
    const Sibling* seen_last =
        runtime.last_write_wins(intent_.key) && round_ ? newest(round_->merged()) : nullptr;
    // A resend also reads versions that it does not replace. Their time may be later than its call.
    if (seen_last && is_resend() && !context.covers(seen_last->dot)) seen_last = nullptr;
    if (seen_last) sibling.wall_ms = std::max(sibling.wall_ms, seen_last->wall_ms + 1);
    auto stored = services_.objects.write(slot(), context, std::move(sibling), given_.replaced);
    if (!stored) return std::unexpected(stored.error());
    WriteRound::State state{std::move(stored->object), std::move(stored->encoded), stamp};
    if (intent_.kind == WriteIntent::Kind::add) {
        Object room;
        writing.total = number_of(*newest(shown(runtime, state.object, room)));
        return state;
    }

    // The context covers only what the writer has seen: its own context and its own write. If it
    // covered the node's whole clock, the writer's next put would drop siblings that the writer
    // never saw.
    Context seen{runtime.cluster,           intent_.position, std::move(context), {}, {},
                 std::move(given_.replaced)};
    seen.calls.add(call());
    if (stands_for_.is_none()) seen.fastest = runtime.self();
    seen.seen.add(stored->dot);
    // With last write wins, this write has superseded all of that.
    if (runtime.last_write_wins(intent_.key)) {
        seen.seen = state.object.clock;
        seen.calls = calls_of(state.object);
    }
    writing.context = services_.token_of(std::move(seen));
    return state;
}

void Put::on(const NodeId& from, const wire::ReadReply& reply) {
    if (is_in<Claiming>()) {
        phase<Claiming>().claims.heard(from);
        return advance_claiming();
    }
    if (!is_reading()) return;
    round_->on(from, reply);
    advance_observing();
}

void Put::on(const NodeId& from, const wire::WriteReply& reply) {
    // It may overtake the verdict.
    if (is_in<InDoubt>()) on_verdict(from, ConditionalRound::Answer::accepted);
    if (!is_in<Writing>() || outdated()) return;
    phase<Writing>().write.on(from, reply);
    advance_writing();
}

bool Put::on_durable() {
    if (!is_in<Writing>()) return false;
    phase<Writing>().write.on_durable();
    advance_writing();
    return false;
}

bool Put::outdated() const {
    if (is_in<Observing>()) return round_ && round_->is_outdated();
    if (is_in<Claiming>())
        return phase<Claiming>().lists != ListVersions::of(services_.runtime.routes, partition_);
    // In the other phases a new id would make it miss the verdicts, or its turn.
    return is_in<Writing>() && phase<Writing>().write.is_outdated();
}

void Put::begin_again(std::uint64_t id) {
    id_ = id;
    if (is_in<Writing>()) {
        phase<Writing>().verdicts.reset();
        phase<Writing>().write.ask_by_new_lists(id);
        return advance_writing();
    }
    round_.reset();
    const Routes& routes = services_.runtime.routes;
    if (!stands_for_.is_none() && !routes.serves(stands_for_, partition_))
        stands_for_ = routes.serving(partition_).front();
    if (routes.serves(services_.runtime.self(), partition_)) stands_for_ = {};
    services_.runtime.counters.add("put.begun_again");
    trace_.add(services_.runtime.self(), "begun again");
    start();
}

void Put::on_unreachable(const NodeId& node) {
    constexpr auto unreachable = ConditionalRound::Answer::unreachable;
    if (is_in<InDoubt>() && !round_) return on_verdict(node, unreachable);
    if (ConditionalRound* const asked = verdicts()) asked->on(node, unreachable);
    if (is_reading()) {
        round_->on_unreachable(node);
        advance_observing();
    } else if (is_in<Claiming>()) {
        phase<Claiming>().claims.heard(node);
        advance_claiming();
    } else if (is_in<Writing>()) {
        phase<Writing>().write.on_unreachable(node);
        advance_writing();
    }
}

void Put::on_timer() {
    if (is_reading()) {
        round_->on_silence(false);
        advance_observing();
    } else if (is_in<InDoubt>()) {
        // A read would wait in the same queues.
        auto& doubt = phase<InDoubt>();
        doubt.reads_at = services_.runtime.now.instant + services_.windows.queueing();
        if (doubt.reads_at >= looks_until() || !doubt.write.is_queued_anywhere()) read_in_doubt();
    } else if (is_in<Claiming>()) {
        phase<Claiming>().claims.on_silence();
        advance_claiming();
    } else if (is_in<Waiting>()) {
        give_up({Code::busy,
                 "an earlier write of the key took all the time; nothing was written; try again"});
    } else {
        phase<Writing>().write.on_timer();
        advance_writing();
    }
}

/// An observation that was undone is useless. A write whose own copy was undone ends: this node
/// counted towards W and does not hold it, and no client has had a reply yet. A write that an
/// earlier step stored continues.
void Put::on_undone(const Error& error) {
    if (is_reading() && !round_->own_answer_stands())
        return give_up({Code::busy, "a change of this key was just undone (" + error.message +
                                        "); nothing was written; try again"});
    if (is_in<Waiting>())
        return give_up({Code::busy, "a commit was just undone; nothing was written; try again"});
    if (!is_in<Writing>() || !phase<Writing>().write.is_undone()) return;
    phase<Writing>().replied ? enter(Finished{}) : give_up(error);
}

void Put::advance_writing() {
    const Writing& writing = phase<Writing>();
    const Quorum& quorum = writing.write.quorum();
    if (!writing.replied && quorum.met()) reply_stored();
    if (!writing.write.all_settled()) return;
    if (writing.replied) return enter(Finished{});
    if (writing.write.may_be_answered_late()) return;
    give_up({Code::quorum_not_met,
             "stored by " + std::to_string(quorum.answered()) + " of the " +
                 std::to_string(quorum.needed()) +
                 " required nodes (W); it may be applied later; see dyn-ring status",
             {},
             Applied::maybe});
}

void Put::reply_stored() {
    auto& writing = phase<Writing>();
    DYN_CHECK(!writing.replied);
    writing.replied = true;
    NodeRuntime& runtime = services_.runtime;
    if (!stands_for_.is_none()) runtime.counters.add("put.stand_in_coordinated");
    if (intent_.kind == WriteIntent::Kind::merge) {
        // Restores merge many keys, so they would distort the latency that writers see.
        runtime.counters.add("merge.count");
        return services_.answer(origin_, wire::MergeReply{writing.write.state().is_news},
                                durable_write);
    }
    const bool removes = intent_.kind == WriteIntent::Kind::remove;
    end_trace();
    runtime.counters.add(removes ? "del.count" : "put.count");
    runtime.outbox.answered.push_back({.arrived = started_, .is_durable = true});
    if (intent_.kind == WriteIntent::Kind::add)
        return services_.answer(origin_, wire::AddReply{writing.total, trace_.take()},
                                durable_write);
    if (removes)
        services_.answer(origin_,
                         wire::DelReply{std::move(writing.context), existed_, trace_.take()},
                         durable_write);
    else
        services_.answer(origin_,
                         wire::PutReply{std::move(writing.context), existed_, trace_.take()},
                         durable_write);
}

/// A restore merges many keys, and nobody waits for one of them.
void Put::end_trace(const Error* error) {
    if (intent_.kind != WriteIntent::Kind::merge) trace_.end(intent_.op(), intent_.key, error);
}

void Put::give_up(Error error) {
    if (is_in<InDoubt>()) abandon_conditional(error);
    // A client is answered once, and never hears "not applied" of what may be stored.
    if (is_in<Writing>()) DYN_CHECK(!phase<Writing>().replied && error.applied == Applied::maybe);
    end_trace(&error);
    services_.answer(origin_, std::move(error));
    enter(Finished{});
}

/// How long to wait for other nodes before anything is written. If the write can continue without
/// them, this is half of the remaining time.
Instant Put::looks_until() const {
    const bool insists = is_in<Observing>() && intent_.observe_r != 0;
    return insists ? deadline_ : looks_from_ + (deadline_ - looks_from_) / 2;
}

/// A put that waits long for answers must not keep the room from others.
std::size_t Put::unsent_cost() const {
    const bool is_recent =
        services_.runtime.now.instant - started_ < services_.runtime.options.replica_timeout;
    return is_in<Observing, Claiming>() && is_recent ? cost_of(intent_.value.size()) : 0;
}

Instant Put::wake_at() const {
    if (is_in<Waiting>()) return deadline_;
    if (is_in<Writing>()) return phase<Writing>().write.wake_at();
    if (is_in<InDoubt>() && !round_) return std::min(phase<InDoubt>().reads_at, looks_until());
    const auto silence =
        is_reading() ? round_->next_silence() : phase<Claiming>().claims.next_silence();
    return silence ? std::min(*silence, looks_until()) : looks_until();
}

}  // namespace dynamo
