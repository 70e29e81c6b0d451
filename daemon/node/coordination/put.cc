#include "daemon/node/coordination/put.h"

#include <algorithm>
#include <utility>

#include "daemon/node/coordination/write_rules.h"
#include "daemon/node/local/given_state.h"
#include "daemon/node/local/shown.h"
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
    phase_ = Phase::observing;
    looks_from_ = runtime.now.instant;
    // It would land in another subtotal than the first attempt.
    if (intent_.kind == WriteIntent::Kind::add && origin_.attempt.is_resend())
        return give_up({Code::refused, "an addition to an ordinary counter is not resent"});
    auto w = services_.quorum(intent_.w, &Replication::write_quorum, partition_, "W");
    if (!w) return give_up(w.error());
    quorum_ = std::move(*w);
    const bool deletes = intent_.kind == WriteIntent::Kind::remove;
    if (const auto room = runtime.check_room(deletes); !room) return give_up(room.error());
    if (const auto ruled = apply_rules(runtime, intent_); !ruled) return give_up(ruled.error());
    auto given = given_clock();
    if (!given) return give_up(given.error());
    given_ = std::move(*given);
    if (!intent_.looks_first()) return claim();
    if (write_conditionally()) return;
    if (const auto observed = observe(); !observed) give_up(observed.error());
}

/// Returns the writes that the client has seen: those of its context, or of the state it merges.
Result<Clock> Put::given_clock() {
    if (intent_.kind == WriteIntent::Kind::merge) {
        auto object = given_state(intent_.value, services_.runtime.options);
        if (!object) return std::unexpected(object.error());
        object_ = std::move(*object);
        return object_.clock;
    }
    if (intent_.context.empty()) return Clock{};
    return services_.seen_in(intent_.context, intent_.position);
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
    claims_.emplace(services_, id_);
    claims_->tell(given_, held ? (*held)->object.clock : Clock{}, intent_.key, intent_.position);
    phase_ = Phase::claiming;
    follow_lists();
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
    if (claims_->settled() || services_.runtime.now.instant >= looks_until()) write(given_);
}

Result<void> Put::observe() {
    const NodeRuntime& runtime = services_.runtime;
    auto r = services_.quorum(intent_.observe_r, &Replication::read_quorum, partition_,
                              "R of the observation");
    if (!r) return std::unexpected(r.error());
    // With R=1 this node's own copy is enough, if it is complete.
    if (r->needed() == 1 && runtime.routes.stable(partition_) && stands_for_.is_none() &&
        !services_.objects.rebuilding(partition_)) {
        const auto held = services_.objects.read(slot());
        // The read may have met damage.
        if (held && !(*held)->partial && !services_.objects.rebuilding(partition_)) {
            trace_.add(runtime.self(), "read answered");
            decide((*held)->object, true);
            return {};
        }
    }
    round_.emplace(services_, trace_,
                   ReadRound::Question{id_, intent_.key, intent_.position, std::move(*r),
                                       intent_.observe_r == 0});
    if (auto asked = round_->start(); !asked) return asked;
    advance_observing();
    return {};
}

void Put::advance_observing() {
    if (is_in_doubt()) return advance_in_doubt();
    if (outdated()) return;
    if (services_.runtime.fence.out_of_date()) return give_up(OperationServices::put_back());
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
                " nodes could be asked for the key; nothing was written; see dyn-ring "
                "status"};
}

/// `enough`: R copies were read, and not only those within reach.
void Put::decide(const Object& seen, bool enough) {
    const std::size_t values = values_shown(services_.runtime, intent_.key, seen);
    existed_ = values > 0;
    const bool is_unknown =
        round_ ? round_->is_unknown() : !existed_ && services_.runtime.losses.is_lost(partition_);
    if (is_unknown && intent_.depends_on_absence()) return give_up(lost_key_error(partition_));
    if (intent_.kind == WriteIntent::Kind::touch) return touch_values(seen, enough);
    const auto is_own = [&](const Sibling& version) { return may_be_own(version); };
    const bool finds_own =
        origin_.attempt.is_resend() && values <= 1 && std::ranges::any_of(seen.siblings, is_own);
    if (intent_.if_absent && existed_ && !finds_own)
        return give_up({Code::exists, "the key already has a value; nothing was written"});
    if (intent_.kind == WriteIntent::Kind::add && !intent_.sets_counter() &&
        round_->has_all_owners())
        if (take_counter(seen)) (void)services_.objects.compact(slot());
    if (intent_.mode != PutMode::observe) return claim();
    if (values > 1 && !intent_.overwrite)
        return give_up({Code::conflict,
                        "the key has " + std::to_string(values) +
                            " differing values; nothing was written; merge them (dyn-merge), put "
                            "with a context, or overwrite them all" +
                            siblings_advice(intent_.key)});
    // The tombstone of an earlier attempt may be on fewer than W nodes, so it is written again.
    if (finds_own) existed_ = !intent_.if_absent;
    // A touch may be on its way to a value that has just expired.
    const bool may_return = enough && !has_counter(seen) && first_end(seen) != 0;
    if (intent_.kind == WriteIntent::Kind::remove && !existed_ && !may_return)
        return reply_absent(seen, enough);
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
    replied_ = finished_ = true;
    end_trace();
    Context context{services_.runtime.cluster, intent_.position, seen.clock,
                    round_ ? round_->first_owner() : services_.runtime.self()};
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
    object_ = seen;
    // A touch that shortens the life beats concurrent ones, which skew or a resend must not cause.
    const WallMs slack_ms =
        std::min(ClusterTime::tolerance_ms, static_cast<WallMs>(intent_.ttl_ms / 10));
    const WallMs ends_ms =
        intent_.ttl_ms == 0 ? 0 : runtime.expiry_after(intent_.ttl_left(origin_.attempt));
    const Sibling* const only = runtime.last_write_wins(intent_.key) ? newest(object_) : nullptr;
    for (Sibling& version : object_.siblings) {
        if (version.tombstone || (version.ends_ms != 0 && version.ends_ms <= runtime.time()))
            continue;
        if (version.subtotal)
            return give_up({Code::refused,
                            "the expiry of a counter is set by an addition, and then fixed; "
                            "nothing was written"});
        const bool is_close = ends_ms < version.ends_ms && version.ends_ms <= ends_ms + slack_ms;
        if (!is_close && (only == nullptr || only == &version)) touch(version, ends_ms);
    }
    intent_.value = wire::encode(object_);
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
        given_ = Clock(context);
        phase_ = Phase::waiting;
        return;
    }
    phase_ = Phase::writing;
    follow_lists();
    preference_list_ =
        ActivePreferenceList(runtime, services_.failure_detector, partition_, stands_for_);
    if (!preference_list_.could_meet(quorum_))
        return give_up({Code::too_few_nodes,
                        "only " + std::to_string(preference_list_.filled().size()) + " of the " +
                            std::to_string(quorum_.needed()) +
                            " nodes that must store it are healthy; nothing was written; see "
                            "dyn-ring status"});

    stamp_ = intent_.fence == 0 ? runtime.fence.number()
                                : intent_.fence - 1 - runtime.losses.fence_offset(partition_);
    const auto stored = intent_.mints() ? mint(slot(), context) : merge(slot());
    if (!stored) return give_up(stored.error());
    if (intent_.kind != WriteIntent::Kind::merge || changed_)
        services_.objects.note_change(intent_.key);

    for (ActivePreferenceList::Place& place : preference_list_.places()) {
        if (place.asked == runtime.self()) {
            trace_.add(runtime.self(), "stored");
            stored_by(place.asked);
        } else {
            fill(place);
        }
    }
    advance_writing();
}

void Put::on_turn() {
    if (phase_ == Phase::waiting) write(given_);
}

void Put::fill(ActivePreferenceList::Place& place) {
    if (place.by_nobody())
        keep_hint(place.owner);
    else
        ask(place);
}

Result<void> Put::merge(const RecordLocation& slot) {
    // A higher number is from before a loss (Losses::fence_offset).
    const Fence& fence = services_.runtime.fence;
    if (!fence.takes(stamp_) || stamp_ > fence.number() + 1)
        return fail(Code::refused,
                    "the state was read too long ago: tombstones that supersede it may be gone");
    const auto changed = services_.objects.merge_given(slot, object_, intent_.value, stamp_);
    if (!changed) return std::unexpected(changed.error());
    changed_ = *changed;
    encoded_ = std::move(intent_.value);
    return {};
}

Sibling Put::new_version() {
    const NodeRuntime& runtime = services_.runtime;
    Sibling sibling{{},
                    intent_.kind == WriteIntent::Kind::remove,
                    runtime.now.wall_ms,
                    std::move(intent_.value)};
    if (intent_.ttl_ms > 0)
        sibling.ends_ms = runtime.expiry_after(intent_.ttl_left(origin_.attempt));
    sibling.subtotal = intent_.kind == WriteIntent::Kind::add;
    return sibling;
}

bool Put::may_be_own(const Sibling& version) const {
    const bool removes = intent_.kind == WriteIntent::Kind::remove;
    if (version.tombstone != removes || version.subtotal || version.value != intent_.value)
        return false;
    const bool has_ended = version.ends_ms != 0 && version.ends_ms <= services_.runtime.time();
    // Another client may have created the same value before. Then "unknown" is better than success.
    constexpr WallMs create_tolerance_ms = 20;
    const WallMs tolerance_ms = intent_.if_absent ? create_tolerance_ms : ClusterTime::tolerance_ms;
    return !has_ended && version.wall_ms + tolerance_ms >= origin_.attempt.began_ms;
}

/// Otherwise the caller's next put, with the context of this one, would leave them as siblings.
Clock Put::with_own_copies(Clock context) {
    if (const auto held = services_.objects.read(slot()); held)
        for (const Sibling& version : (*held)->object.siblings)
            if (!version.tombstone && may_be_own(version)) context.add(version.dot);
    return context;
}

Result<void> Put::mint(const RecordLocation& slot, const Clock& given) {
    const NodeRuntime& runtime = services_.runtime;
    const bool is_resend = origin_.attempt.is_resend();
    const Clock widened = is_resend ? with_own_copies(given) : Clock{};
    const Clock& context = is_resend ? widened : given;
    Sibling sibling = new_version();
    const Sibling* seen_last =
        runtime.last_write_wins(intent_.key) && round_ ? newest(round_->merged()) : nullptr;
    if (seen_last) sibling.wall_ms = std::max(sibling.wall_ms, seen_last->wall_ms + 1);
    auto stored = services_.objects.write(slot, context, std::move(sibling));
    if (!stored) return std::unexpected(stored.error());
    object_ = std::move(stored->object);
    encoded_ = std::move(stored->encoded);
    if (intent_.kind == WriteIntent::Kind::add) {
        Object room;
        total_ = number_of(*newest(shown(runtime, object_, room)));
        return {};
    }

    // The context covers only what the writer has seen: its own context and its own write. If it
    // covered the node's whole clock, the writer's next put would drop siblings that the writer
    // never saw.
    Context seen{runtime.cluster, intent_.position, context, {}};
    if (stands_for_.is_none()) seen.fastest = runtime.self();
    seen.seen.add(stored->dot);
    // With last write wins, this write has superseded all of that.
    if (runtime.last_write_wins(intent_.key)) seen.seen = object_.clock;
    context_ = services_.token_of(std::move(seen));
    return {};
}

void Put::ask(ActivePreferenceList::Place& place) {
    NodeRuntime& runtime = services_.runtime;
    place.asked_at = runtime.now.instant;
    ++place.asks;
    if (place.by_stand_in()) runtime.counters.add("put.stand_ins");
    trace_.add(place.asked, place.by_stand_in() ? "write asked as stand-in" : "write asked");
    const Bytes hint_for = place.by_stand_in() ? Bytes(place.owner.bytes()) : Bytes{};
    // If this node knew all of a merged state, the receiver has missed it, and it is no news.
    const bool late = intent_.kind == WriteIntent::Kind::merge && !changed_;
    runtime.send(place.asked,
                 wire::WriteRequest{id_, hint_for, intent_.key, encoded_, stamp_, late});
}

void Put::replace(ActivePreferenceList::Place& place, ActivePreferenceList::Because because) {
    trace_.add(place.asked,
               because == ActivePreferenceList::Because::silent ? "silent" : "cannot store");
    preference_list_.replace(services_.runtime, services_.failure_detector, place, because);
    fill(place);
}

void Put::keep_hint(const NodeId& owner) {
    const auto kept = services_.objects.merge_in(
        RecordLocation::of(services_.runtime.routes, intent_.position, intent_.key, owner), object_,
        encoded_, stamp_);
    services_.runtime.counters.add(kept ? "hints.kept" : "hints.failed");
}

void Put::stored_by(const NodeId& node) {
    ActivePreferenceList::Place* place = preference_list_.place_of(node);
    if (!place) return;
    place->settled = true;
    if (node == services_.runtime.self()) services_.runtime.outbox.has_own_write = true;
    quorum_.count(place->owner, node);
}

void Put::on(const NodeId& from, const wire::ReadReply& reply) {
    if (phase_ == Phase::claiming) {
        claims_->heard(from);
        return advance_claiming();
    }
    if (phase_ != Phase::observing || !round_) return;
    round_->on(from, reply);
    advance_observing();
}

void Put::on(const NodeId& from, const wire::WriteReply& reply) {
    // It may overtake the verdict.
    if (is_in_doubt()) on_verdict(from, ConditionalRound::Answer::accepted);
    if (phase_ != Phase::writing || finished_ || outdated()) return;
    if (reply.status == wire::PeerStatusCode::ok) {
        trace_.add(from, "stored");
        stored_by(from);
    } else {
        ActivePreferenceList::Place* place = preference_list_.place_of(from);
        if (place && place->asked == from && !place->settled) refused_by(*place, reply.status);
    }
    advance_writing();
}

void Put::refused_by(ActivePreferenceList::Place& place, wire::PeerStatusCode status) {
    // The node's ring is outdated; it has been sent ours in the meantime.
    if (status == wire::PeerStatusCode::behind && place.asks < most_asks) return ask(place);
    // The node has just started, and is asking for the fence number. It counts as silent.
    place.is_starting = status == wire::PeerStatusCode::not_ready;
    if (place.is_starting && place.asks < most_asks) return;
    // This node's ring is outdated: the next ring asks the place again or removes it.
    if (status == wire::PeerStatusCode::not_owner && !place.by_stand_in()) return;
    replace(place, ActivePreferenceList::Because::refused);
}

/// What is stored stays stored, and counts for the lists in force now. All other places are asked
/// under the new id: a node that stored the object as a fallback, and still answers the old id, may
/// have become an owner.
void Put::ask_by_new_lists() {
    const NodeRuntime& runtime = services_.runtime;
    follow_lists();
    for (const NodeId& owner : runtime.routes.serving(partition_))
        quorum_.forget_as_stand_in(owner);
    preference_list_.follow(runtime, services_.failure_detector);
    for (ActivePreferenceList::Place& place : preference_list_.places()) {
        if (place.settled) continue;
        place.asks = 0;
        if (place.asked != runtime.self()) {
            fill(place);
            continue;
        }
        const auto stored = services_.objects.merge_in(own_slot(place), object_, encoded_, stamp_);
        place.settled = true;
        if (stored) stored_by(runtime.self());
    }
    advance_writing();
}

RecordLocation Put::own_slot(const ActivePreferenceList::Place& place) const {
    return RecordLocation::of(services_.runtime.routes, intent_.position, intent_.key,
                              place.by_stand_in() ? place.owner : NodeId{});
}

void Put::follow_lists() {
    const Routes& routes = services_.runtime.routes;
    version_ = routes.version(partition_);
    base_ = routes.base(partition_);
    quorum_.follow(routes.replication());
    quorum_.follow(routes.lists(partition_), routes.owners(partition_));
}

bool Put::outdated() const {
    // Under a new id it would miss the verdicts, or its turn.
    if (finished_ || is_in_doubt() || phase_ == Phase::waiting) return false;
    if (phase_ == Phase::observing) return round_ && round_->is_outdated();
    const Routes& routes = services_.runtime.routes;
    return routes.version(partition_) != version_ || routes.base(partition_) != base_;
}

void Put::begin_again(std::uint64_t id) {
    id_ = id;
    conditional_.reset();
    if (phase_ == Phase::writing) return ask_by_new_lists();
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
    if (phase_ == Phase::waiting) return;
    if (is_in_doubt() && !round_) return on_verdict(node, ConditionalRound::Answer::unreachable);
    if (conditional_) conditional_->on(node, ConditionalRound::Answer::unreachable);
    if (phase_ == Phase::observing) {
        round_->on_unreachable(node);
        return advance_observing();
    }
    if (phase_ == Phase::claiming) {
        claims_->heard(node);
        return advance_claiming();
    }
    preference_list_.forget_late(node);
    for (ActivePreferenceList::Place& place : preference_list_.places())
        if (place.asked == node && !place.settled)
            replace(place, ActivePreferenceList::Because::refused);
    advance_writing();
}

void Put::on_timer() {
    if (phase_ == Phase::waiting)
        return give_up(
            {Code::busy,
             "an earlier write of the key took all the time; nothing was written; try again"});
    if (is_in_doubt() && !round_) return read_in_doubt();
    if (phase_ == Phase::observing) {
        round_->on_silence(false);
        return advance_observing();
    }
    if (phase_ == Phase::claiming) {
        claims_->on_silence();
        return advance_claiming();
    }
    const NodeRuntime& runtime = services_.runtime;
    for (ActivePreferenceList::Place& place : preference_list_.places()) {
        if (place.settled) continue;
        const bool silent = runtime.now.instant >= place.asked_at + runtime.options.replica_timeout;
        if (!silent && !at_deadline()) continue;
        const bool suspected = silent && !place.is_starting &&
                               services_.failure_detector.silent_since(place.asked, place.asked_at);
        if (at_deadline()) {
            place.settled = true;
            keep_hint(place.owner);
        } else if (suspected || place.asks >= (place.is_starting ? most_asks : 2)) {
            replace(place, ActivePreferenceList::Because::silent);
        } else {
            ask(place);
        }
    }
    advance_writing();
}

/// An observation that was undone is useless. A write whose own copy was undone ends: this node
/// counted towards W and does not hold it, and no client has had a reply yet. A write that an
/// earlier step stored continues.
void Put::on_undone(const Error& error) {
    if (phase_ == Phase::observing) {
        if (round_ && !round_->own_answer_stands())
            give_up({Code::busy, "a change of this key was just undone (" + error.message +
                                     "); nothing was written; try again"});
        return;
    }
    if (phase_ == Phase::waiting)
        return give_up({Code::busy, "a commit was just undone; nothing was written; try again"});
    if (phase_ == Phase::claiming) return;
    const auto is_undone = [&](const ActivePreferenceList::Place& place) {
        if (place.asked != services_.runtime.self()) return false;
        const auto held = services_.objects.read(own_slot(place));
        if (held && !intent_.mints()) {
            Object stored = (*held)->object;
            if (dynamo::merge(stored, object_)) return true;
        }
        return !held || !(*held)->object.clock.covers(object_.clock);
    };
    if (std::ranges::none_of(preference_list_.places(), is_undone)) return;
    if (!replied_) give_up(error);
    finished_ = true;
}

void Put::advance_writing() {
    if (!replied_ && quorum_.met()) reply_stored();
    if (!preference_list_.all_settled()) return;
    // A slow replica is not down: until the deadline its answer still counts towards W.
    if (!replied_ && preference_list_.may_be_answered_late() && !at_deadline()) return;
    if (!replied_)
        give_up({Code::quorum_not_met,
                 "stored by " + std::to_string(quorum_.answered()) + " of the " +
                     std::to_string(quorum_.needed()) +
                     " required nodes (W); it may be applied later; see dyn-ring status",
                 {},
                 Applied::maybe});
    finished_ = true;
}

void Put::reply_stored() {
    replied_ = true;
    NodeRuntime& runtime = services_.runtime;
    if (!stands_for_.is_none()) runtime.counters.add("put.stand_in_coordinated");
    if (intent_.kind == WriteIntent::Kind::merge) {
        // Restores merge many keys, so they would distort the latency that writers see.
        runtime.counters.add("merge.count");
        return services_.answer(origin_, wire::MergeReply{changed_}, true);
    }
    const bool removes = intent_.kind == WriteIntent::Kind::remove;
    end_trace();
    runtime.counters.add(removes ? "del.count" : "put.count");
    runtime.outbox.answered.push_back({false, started_});
    if (intent_.kind == WriteIntent::Kind::add)
        return services_.answer(origin_, wire::AddReply{total_, trace_.take()}, true);
    if (removes)
        services_.answer(origin_, wire::DelReply{std::move(context_), existed_, trace_.take()},
                         true);
    else
        services_.answer(origin_, wire::PutReply{std::move(context_), existed_, trace_.take()},
                         true);
}

/// A restore merges many keys, and nobody waits for one of them.
void Put::end_trace(const Error* error) {
    if (intent_.kind != WriteIntent::Kind::merge) trace_.end(intent_.op(), intent_.key, error);
}

void Put::give_up(Error error) {
    if (is_in_doubt()) abandon_conditional(error);
    end_trace(&error);
    services_.answer(origin_, std::move(error));
    replied_ = finished_ = true;
}

bool Put::at_deadline() const { return services_.runtime.now.instant >= deadline_; }

/// How long to wait for other nodes before anything is written. If the write can continue without
/// them, this is half of the remaining time.
Instant Put::looks_until() const {
    const bool insists = phase_ == Phase::observing && intent_.observe_r != 0;
    return insists ? deadline_ : looks_from_ + (deadline_ - looks_from_) / 2;
}

Instant Put::wake_at() const {
    if (phase_ == Phase::waiting) return deadline_;
    if (is_in_doubt() && !round_)
        return std::min(looks_from_ + services_.runtime.options.replica_timeout, looks_until());
    if (phase_ == Phase::writing) {
        const auto silence =
            preference_list_.next_silence(services_.runtime.options.replica_timeout);
        return silence ? std::min(*silence, deadline_) : deadline_;
    }
    const auto silence = phase_ == Phase::claiming ? claims_->next_silence()
                         : round_                  ? round_->next_silence()
                                                   : std::nullopt;
    return silence ? std::min(*silence, looks_until()) : looks_until();
}

}  // namespace dynamo
