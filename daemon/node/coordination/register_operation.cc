#include "daemon/node/coordination/register_operation.h"

#include <algorithm>
#include <string>
#include <utility>

#include "daemon/node/expiry/expired.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/overload.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

using wire::PeerStatusCode;
using wire::RegisterAsk;
using wire::RegisterBallot;
using wire::RegisterReply;
using wire::RegisterValue;

namespace {

/// After a refusal the next attempt waits for a random time, about as long as the last attempt took
/// and up to twice as long each time.
constexpr Duration shortest_rest = std::chrono::milliseconds(1);
constexpr int most_doublings = 6;
/// By then a voter with an older ring has usually got this node's.
constexpr Duration ring_update_time = std::chrono::milliseconds(15);

/// To clients it is the same value, so it keeps its ballot.
RegisterValue without_expired(RegisterValue value, WallMs by) {
    if (auto object = wire::decode_object(value.object); object && drop_values(*object, by))
        value.object = wire::encode(*object);
    return value;
}

Error queue_too_long() {
    return {Code::busy,
            "too many changes of this key wait for their turn; nothing was written; send fewer at "
            "once, or give them more time"};
}

}  // namespace

RegisterOperation::RegisterOperation(OperationServices& service, RegisterQueues& queues,
                                     std::uint64_t id, const Origin& origin,
                                     RegisterRequest request, Instant deadline)
    : services_(service),
      queues_(queues),
      id_(id),
      batch_(service, origin, std::move(request), deadline),
      partition_(service.runtime.routes.partition_of(batch_.position())) {}

bool RegisterOperation::may_enter(Phase next) const {
    switch (next) {
        case Phase::waiting:
            return false;
        case Phase::looking:
            return phase_ == Phase::waiting;
        case Phase::promising:
            return phase_ != Phase::accepting && !batch_.empty();
        case Phase::accepting:
            // Without a round of promises only under a ballot that was promised in advance.
            return phase_ != Phase::looking && phase_ != Phase::accepting && !batch_.empty();
        case Phase::resting:
            return phase_ != Phase::waiting && !batch_.empty();
        case Phase::forgetting:
            return phase_ == Phase::accepting && batch_.empty();
        case Phase::finished:
            return batch_.empty();
    }
    return false;
}

void RegisterOperation::enter(Phase next) {
    DYN_CHECK(may_enter(next));
    phase_ = next;
    if (next != Phase::forgetting) own_vote_.reset();
}

void RegisterOperation::start() {
    batch_.validate();
    if (batch_.writes() && queues_.is_full(batch_.key()))
        batch_.fail_all(overloaded("too many changes of this key wait for their turn"));
    if (batch_.empty()) return end();
    has_turn_ = batch_.writes() || batch_.carries() || !queues_.is_free(batch_.key());
    if (!has_turn_ || queues_.enter(id_, batch_)) begin();
}

void RegisterOperation::on_turn() {
    if (phase_ != Phase::waiting) return;
    if (!batch_.empty()) return begin();
    // Its call was taken over, and with it its place in the queue.
    has_turn_ = false;
    end();
}

void RegisterOperation::begin() {
    DYN_CHECK(phase_ == Phase::waiting || phase_ == Phase::resting);
    const Routes& routes = services_.runtime.routes;
    version_ = routes.version(partition_);
    base_ = routes.base(partition_);
    began_ = services_.runtime.now.instant;
    losses_ = services_.objects.lost_registers().losses();
    refused_.clear();
    asked_.clear();
    if (has_turn_) queues_.gather(batch_);
    if (!can_be_met() && !batch_.carries()) batch_.fail_unsent(too_few());
    batch_.fail_late();
    if (batch_.empty()) return end();
    if (!batch_.writes() && !batch_.carries() && attempts_ == 0) return look();
    // A ballot that was promised in advance may be below the rounds of a dump.
    if (!batch_.writes() || batch_.has_earlier_attempts() || batch_.merges()) return prepare();
    auto promised = services_.turns.take(batch_.key(), partition_);
    if (!promised || is_overtaken(promised->ballot)) return prepare();
    // The voters have promised this ballot when they accepted the last value.
    ++attempts_;
    ballot_ = promised->ballot;
    promised_ = std::move(promised->voters);
    answers_.clear();
    decide(present_of(std::move(promised->value), {}), false);
}

/// A value sent under such a ballot is refused. If the key was deleted meanwhile, nothing could
/// then show that it was not chosen.
bool RegisterOperation::is_overtaken(const RegisterBallot& ballot) const {
    return services_.registers
               .answer({id_, RegisterAsk::Kind::look, batch_.key(), {}, 0, {}, {}, base_})
               .promised > ballot;
}

void RegisterOperation::look() {
    ++attempts_;
    enter(Phase::looking);
    answers_.clear();
    refused_.clear();
    ballot_ = {};
    ask_all(RegisterAsk::Kind::look);
}

void RegisterOperation::prepare() {
    ++attempts_;
    unready_.clear();
    enter(Phase::promising);
    answers_.clear();
    promised_.clear();
    refused_.clear();
    ballot_ = services_.turns.new_ballot(partition_);
    ask_all(RegisterAsk::Kind::promise);
}

// -------------------------------------------------------------------------------------- the voters

void RegisterOperation::ask_all(RegisterAsk::Kind kind) {
    const NodeRuntime& runtime = services_.runtime;
    asked_at_ = runtime.now.instant;
    behind_.clear();
    if (kind != RegisterAsk::Kind::accept) asked_.clear();
    const auto ask_one = [&](const NodeId& node) {
        // Who has promised nothing yet is asked for that first, and then stores the value as well.
        const bool must_promise = kind == RegisterAsk::Kind::accept && !promised_.contains(node);
        if (must_promise && is_queued(node)) return;
        ask(node, must_promise ? RegisterAsk::Kind::promise : kind);
    };
    for (const NodeId& node : runtime.routes.serving(partition_))
        if (node != runtime.self() && !is_spared(node, traffic_of(kind))) ask_one(node);
    // This node may answer at once, which may end the phase.
    if (runtime.routes.serves(runtime.self(), partition_)) ask_one(runtime.self());
}

bool RegisterOperation::is_queued(const NodeId& voter) const {
    const auto asked = asked_.find(voter);
    return asked != asked_.end() && services_.windows.is_queued(voter, asked->second);
}

/// A voter may miss any round. It is asked after all if the others are silent.
bool RegisterOperation::is_spared(const NodeId& voter, Traffic traffic) const {
    const Windows& windows = services_.windows;
    return windows.is_overfull(voter, traffic) && !batch_.publishes() && !batch_.carries() &&
           is_majority(services_.runtime.routes, partition_, [&](const NodeId& node) {
               return services_.failure_detector.healthy(node) &&
                      !windows.is_overfull(node, traffic);
           });
}

void RegisterOperation::ask(const NodeId& node, RegisterAsk::Kind kind) {
    NodeRuntime& runtime = services_.runtime;
    RegisterAsk question{id_, kind, batch_.key(), ballot_, 0, {}, {}, base_};
    if (kind == RegisterAsk::Kind::accept) {
        question.run = promised_.at(node);
        question.value = value_;
        question.next = next_;
    }
    if (node == runtime.self()) return vote(question);
    batch_.trace(node, kind == RegisterAsk::Kind::accept ? "write asked" : "read asked");
    asked_[node] = runtime.now.instant;
    services_.windows.sent(node, traffic_of(kind), window_id_of(question),
                           question.value.object.size());
    runtime.send(node, std::move(question), !decides_alone());
}

void RegisterOperation::vote(const RegisterAsk& question) {
    NodeRuntime& runtime = services_.runtime;
    RegisterReply reply = services_.registers.answer(question);
    services_.turns.heard(std::max(reply.promised.round, reply.floor.round));
    const bool promises = question.kind == RegisterAsk::Kind::promise;
    const bool counts = reply.granted && (!promises || phase_ == Phase::promising);
    const bool is_synced =
        !runtime.storage.has_changes() && runtime.unsynced.synced() >= runtime.unsynced.awaited();
    if (!counts || is_synced || decides_alone()) return take(runtime.self(), reply);
    // The log has the promise before the value, so this node need not wait to accept one.
    if (promises) promised_[runtime.self()] = reply.run;
    own_vote_ = std::move(reply);
    ++unsynced_votes_;
    runtime.unsynced.note_copy(id_);
}

bool RegisterOperation::on_durable() {
    DYN_CHECK(unsynced_votes_ > 0);
    --unsynced_votes_;
    return is_own_vote_due();
}

void RegisterOperation::count_own_vote() {
    if (!own_vote_ || unsynced_votes_ > 0) return;
    const RegisterReply reply = *std::exchange(own_vote_, std::nullopt);
    take(services_.runtime.self(), reply);
}

/// Otherwise it is counted with the next reply, which saves a timer.
bool RegisterOperation::is_own_vote_due() const {
    if (!own_vote_ || unsynced_votes_ > 0) return false;
    const bool accepts = own_vote_->kind == RegisterAsk::Kind::accept;
    return accepts ? !accepted_.empty() : !answers_.empty();
}

bool RegisterOperation::decides_alone() const {
    const NodeRuntime& runtime = services_.runtime;
    return is_majority(runtime.routes, partition_,
                       [&](const NodeId& node) { return node == runtime.self(); });
}

bool RegisterOperation::is_met(const auto& answers) const {
    return is_majority(services_.runtime.routes, partition_,
                       [&](const NodeId& node) { return answers.contains(node); });
}

bool RegisterOperation::can_be_met() const {
    return is_majority(services_.runtime.routes, partition_, [&](const NodeId& node) {
        return services_.failure_detector.healthy(node) && !refused_.contains(node);
    });
}

void RegisterOperation::on(const NodeId& from, const RegisterReply& reply) {
    services_.turns.heard(std::max(reply.promised.round, reply.floor.round));
    count_own_vote();
    if (reply.ballot == ballot_ && !finished()) take(from, reply);
}

void RegisterOperation::take(const NodeId& from, const RegisterReply& reply) {
    const bool accepts = reply.kind == RegisterAsk::Kind::accept;
    if (reply.kind == RegisterAsk::Kind::remove) return;
    if (!reply.granted) asked_.erase(from);
    const bool proposes = phase_ == Phase::accepting || phase_ == Phase::forgetting;
    if (!proposes && (accepts || (phase_ != Phase::looking && phase_ != Phase::promising))) return;
    // This node's own vote may be gone. It has then copied the registers of the other voters,
    // perhaps before this attempt had reached them.
    if (phase_ != Phase::forgetting && losses_ != services_.objects.lost_registers().losses())
        return rest();
    // This node's ring is older, and the next one begins the attempt again.
    if (reply.status == PeerStatusCode::not_owner) return;
    if (reply.status == PeerStatusCode::behind) return on_behind(from);
    if (reply.status != PeerStatusCode::ok)
        unready_.insert(from);
    else if (!reply.granted)
        services_.turns.note_contended(batch_.key());
    if (reply.status != PeerStatusCode::ok || !reply.granted) return on_refusal(from);
    batch_.trace(from, accepts ? "stored" : "read answered");
    if (accepts) {
        accepted_.insert(from);
        if (phase_ == Phase::accepting && is_met(accepted_)) return chosen();
        if (phase_ == Phase::forgetting) forget();
        return;
    }
    promised_[from] = reply.run;
    if (proposes) return ask(from, RegisterAsk::Kind::accept);
    answers_[from] = reply;
    if (!is_met(answers_)) return;
    if (phase_ == Phase::promising) return propose();
    if (const RegisterReply* const same = agreed(); same && !is_deleted(same->value))
        return decide(present_of(same->value, same->floor), true);
    // Others may agree; if no other can answer, what was found has to be written back.
    const auto voters = services_.runtime.routes.serving(partition_);
    const bool all = std::ranges::all_of(voters, [&](const NodeId& node) {
        return answers_.contains(node) || refused_.contains(node) ||
               !services_.failure_detector.healthy(node);
    });
    if (all) prepare();
}

bool RegisterOperation::is_unknown(const RegisterValue& found) const {
    if (!found.is_none()) return false;
    return std::ranges::any_of(answers_, [&](const auto& answer) {
        return services_.runtime.losses.is_lost(partition_, answer.second.lost_ms);
    });
}

bool RegisterOperation::is_deleted(const RegisterValue& found) const {
    return std::ranges::any_of(answers_, [&](const auto& answer) {
        return is_deleted_since(found, answer.second.deleted_round);
    });
}

const RegisterReply* RegisterOperation::agreed() const {
    for (const auto& [node, reply] : answers_) {
        const auto is_same = [&](const NodeId& other) {
            const auto at = answers_.find(other);
            return at != answers_.end() && at->second.accepted == reply.accepted &&
                   at->second.value.made == reply.value.made;
        };
        if (is_majority(services_.runtime.routes, partition_, is_same)) return &reply;
    }
    return nullptr;
}

void RegisterOperation::on_behind(const NodeId& from) {
    if (behind_.empty()) asks_behind_at_ = services_.runtime.now.instant + ring_update_time;
    behind_.insert(from);
}

void RegisterOperation::on_refusal(const NodeId& from) {
    refused_.insert(from);
    if (phase_ == Phase::forgetting) return;
    if (!can_be_met()) rest();
}

void RegisterOperation::rest() {
    enter(Phase::resting);
    const Instant now = services_.runtime.now.instant;
    // A pause of a node says nothing about a rival, and all changes of the key wait for this one.
    const Duration stall = services_.runtime.options.replica_timeout;
    Duration took = std::max(now - began_ < stall ? now - began_ : stall / 8, shortest_rest);
    // A carry goes on while a majority is down, and each attempt costs the other voters a sync.
    const auto is_up = [&](const NodeId& node) { return services_.failure_detector.healthy(node); };
    if (batch_.carries() && !is_majority(services_.runtime.routes, partition_, is_up)) took = stall;
    const auto longest = std::min(took * (1 << std::min(attempts_, most_doublings)), 4 * stall);
    rests_until_ = now + took / 2 +
                   Duration(static_cast<Duration::rep>(services_.runtime.random.below(
                       static_cast<std::uint64_t>(longest.count()))));
}

// --------------------------------------------------------------------------------------- proposing

void RegisterOperation::propose() {
    DYN_CHECK(phase_ == Phase::promising && is_met(answers_));
    const auto latest = std::ranges::max_element(
        answers_, {}, [](const auto& answer) { return answer.second.accepted; });
    RegisterBallot floor;
    for (const auto& [node, reply] : answers_) floor = std::max(floor, reply.floor);
    const bool is_void = is_deleted(latest->second.value);
    const RegisterBatch::Present present =
        present_of(is_void ? RegisterValue{} : latest->second.value, floor);
    const RegisterValue& found = present.value;
    const std::uint64_t last_round =
        std::max({found.made.round, floor.round, present.found.recorded_round()});
    // Under an earlier ring version a clock that was ahead may have made a later round. Rounds must
    // grow with each change, because clients use them as fencing tokens.
    if (last_round >= ballot_.round) {
        services_.turns.heard(last_round);
        return prepare();
    }
    if (auto unfinished = batch_.settle(present)) return accept(std::move(*unfinished));
    if (batch_.empty()) return end();
    // Nothing that was accepted under an earlier version of the ring counts as carried over.
    const bool is_new = latest->second.accepted.version == version_ || found.is_none();
    const RegisterReply* const same = agreed();
    // A value of this call may be at a minority, under a later ballot than the agreed one.
    const bool must_write = batch_.has_earlier_attempts() || batch_.publishes() || is_void;
    decide(present, !must_write && is_new && same && same->accepted == latest->second.accepted);
}

RegisterBatch::Present RegisterOperation::present_of(RegisterValue value,
                                                     const RegisterBallot& floor) const {
    RegisterBatch::Present present{{}, {}, floor, value.forgotten_ms};
    present.value = std::move(value);
    RegisterRequest::Found& found = present.found;
    if (!present.value.is_none()) {
        found = {wire::decode_object(present.value.object).value_or(Object{}),
                 present.value.made.round};
        return present;
    }
    const auto record = services_.objects.read(
        RecordLocation::of(services_.runtime.routes, batch_.position(), batch_.key()));
    if (record && live_values((*record)->object).empty()) found.recorded_delete = (*record)->object;
    // An owner that has joined lately knows no floor.
    for (const auto& [node, reply] : answers_) {
        found.round = std::max(found.round, reply.floor.round);
        found.deleted_round = std::max(found.deleted_round, reply.deleted_round);
        present.forgotten_ms = std::max(present.forgotten_ms, reply.forgotten_ms);
    }
    return present;
}

void RegisterOperation::decide(const RegisterBatch::Present& present, bool agreed) {
    if (is_unknown(present.value)) batch_.fail_dependent(lost_key_error(partition_));
    if (batch_.empty()) return end();
    if (auto next = batch_.apply(present, ballot_)) return accept(std::move(*next));
    // What a majority holds already, or that there is nothing, need not be written back.
    if (agreed) return respond();
    if (!batch_.publishes()) return accept(present.value);
    accept(without_expired(present.value, services_.runtime.expired_by()));
}

void RegisterOperation::accept(RegisterValue value) {
    enter(Phase::accepting);
    // Two changes of one key at this node would refuse each other.
    DYN_CHECK(has_turn_ || !batch_.writes());
    value_ = std::move(value);
    accepted_.clear();
    refused_.clear();
    // The changes of a batch have used rounds beyond the ballot's.
    services_.turns.heard(value_.made.round);
    // Without a value, the next change needs the voters' floors: which calls they have forgotten.
    const bool goes_on = batch_.writes() && has_value(value_);
    next_ = goes_on ? services_.turns.new_ballot(partition_) : RegisterBallot{};
    ask_all(RegisterAsk::Kind::accept);
}

void RegisterOperation::chosen() {
    DYN_CHECK(phase_ == Phase::accepting && is_met(accepted_));
    publish();
    if (!next_.is_none()) {
        RegisterTurns::Promised promised{next_, value_, {}};
        for (const NodeId& node : accepted_) promised.voters[node] = promised_.at(node);
        if (own_vote_) promised.voters[services_.runtime.self()] = own_vote_->run;
        services_.turns.keep(batch_.key(), std::move(promised));
    }
    respond();
}

/// The ordinary records tell listings, dumps and watchers. Anti-entropy brings them to owners that
/// do not get this message.
void RegisterOperation::publish() {
    NodeRuntime& runtime = services_.runtime;
    const auto object = wire::decode_object(value_.object);
    if (!object) return;
    const std::uint64_t fence = runtime.fence.number();
    for (const NodeId& node : runtime.routes.serving(partition_)) {
        if (node != runtime.self()) {
            if (is_spared(node, Traffic::writes)) continue;
            runtime.send(node, wire::WriteRequest{0, {}, batch_.key(), value_.object, fence},
                         !decides_alone());
            continue;
        }
        const auto slot = RecordLocation::of(runtime.routes, batch_.position(), batch_.key());
        const auto merged = services_.objects.merge_in(slot, *object, value_.object, fence);
        if (merged && *merged) services_.objects.note_change(batch_.key());
        if (merged) services_.registers.unpublished().stored(batch_.key(), *object);
    }
}

// ------------------------------------------------------------------------------------------ ending

void RegisterOperation::respond() {
    const bool may_forget = phase_ == Phase::accepting && (batch_.writes() || batch_.publishes());
    // Register GC has to wait for the slowest owner, or it would never end.
    forgets_until_ = batch_.publishes() ? batch_.deadline()
                                        : asked_at_ + services_.runtime.options.replica_timeout;
    batch_.answer(!decides_alone());
    // The floor gets only the ballot, and has to be above all fencing tokens. Otherwise register GC
    // writes the tombstone anew.
    if (!may_forget || has_value(value_) || value_.made.round > ballot_.round ||
        !services_.runtime.routes.stable(partition_))
        return end();
    enter(Phase::forgetting);
    if (std::exchange(has_turn_, false)) queues_.leave(batch_.key(), id_);
    forget();
}

/// Once all owners hold the tombstone, none of them can bring back what it replaced.
void RegisterOperation::forget() {
    DYN_CHECK(phase_ == Phase::forgetting && !has_turn_);
    const NodeRuntime& runtime = services_.runtime;
    if (!std::ranges::all_of(runtime.routes.owners(partition_),
                             [&](const NodeId& node) { return accepted_.contains(node); }))
        return;
    services_.removals.add(
        {id_, RegisterAsk::Kind::remove, batch_.key(), ballot_, 0, {}, {}, base_},
        !value_.calls.empty());
    end();
}

void RegisterOperation::end() {
    if (std::exchange(has_turn_, false)) queues_.leave(batch_.key(), id_);
    enter(Phase::finished);
}

Error RegisterOperation::too_few() const {
    const NodeRuntime& runtime = services_.runtime;
    std::string missing;
    for (const NodeId& node : runtime.routes.serving(partition_)) {
        const bool answers = services_.failure_detector.healthy(node);
        if (answers && !unready_.contains(node)) continue;
        missing += (missing.empty() ? "" : ", ") + runtime.name_of(node) +
                   (answers ? " (its copy is not complete)" : "");
    }
    return {Code::too_few_nodes,
            "this key is strongly consistent, so a majority of the nodes that hold it must answer; "
            "missing: " +
                (missing.empty() ? "answers in time" : missing)};
}

// ------------------------------------------------------------------------------------ other events

void RegisterOperation::on_unreachable(const NodeId&) {
    if (phase_ == Phase::looking || phase_ == Phase::promising || phase_ == Phase::accepting)
        if (!can_be_met()) rest();
}

void RegisterOperation::on_timer() {
    const Instant now = services_.runtime.now.instant;
    if (phase_ == Phase::waiting && batch_.empty()) return on_turn();
    count_own_vote();
    if (phase_ == Phase::forgetting && now >= forgets_until_) end();
    if (finished() || phase_ == Phase::forgetting) return;
    // Otherwise the client would resend it, and make the queue longer.
    if (phase_ == Phase::waiting && batch_.writes() && now >= wake_at())
        batch_.fail_all(queue_too_long());
    if (now >= batch_.deadline()) batch_.fail_overdue(too_few());
    if (batch_.empty()) return end();
    if (phase_ == Phase::resting) {
        if (now >= rests_until_) begin();
        return;
    }
    if (phase_ == Phase::waiting) return;
    if (now >= asks_behind_at_)
        for (const NodeId& node : std::exchange(behind_, {})) repeat_question(node);
    if (now >= asked_at_ + services_.runtime.options.replica_timeout) ask_again();
}

/// Whoever is silent may not have got the question, or is slow.
void RegisterOperation::ask_again() {
    if (phase_ == Phase::looking && is_met(answers_)) return prepare();
    // This node's disk hangs, and who has refused may grant a later ballot.
    if (own_vote_ && refused_.size() > unready_.size()) return rest();
    const NodeRuntime& runtime = services_.runtime;
    const Instant since = std::exchange(asked_at_, runtime.now.instant);
    for (const NodeId& node : runtime.routes.serving(partition_)) {
        const bool accepts = phase_ == Phase::accepting && promised_.contains(node);
        if (node == runtime.self() || (accepts ? accepted_ : refused_).contains(node) ||
            (!accepts && promised_.contains(node)))
            continue;
        const bool is_suspected = services_.failure_detector.silent_since(node, since);
        if (is_suspected || phase_ == Phase::looking || !is_queued(node)) repeat_question(node);
    }
}

void RegisterOperation::repeat_question(const NodeId& node) {
    if (phase_ == Phase::looking) return ask(node, RegisterAsk::Kind::look);
    const bool accepts = phase_ == Phase::accepting && promised_.contains(node);
    ask(node, accepts ? RegisterAsk::Kind::accept : RegisterAsk::Kind::promise);
}

/// This node's own vote is gone. What the others accepted is looked for by the next attempt.
void RegisterOperation::on_undone(const Error&) {
    if (phase_ == Phase::forgetting) return end();
    if (phase_ != Phase::waiting) rest();
}

void RegisterOperation::on_ring() {
    const Routes& routes = services_.runtime.routes;
    if (phase_ == Phase::waiting || phase_ == Phase::resting ||
        (routes.version(partition_) == version_ && routes.base(partition_) == base_))
        return;
    batch_.empty() ? end() : rest();
}

/// One that waits long for promises must not keep the room from others.
std::size_t RegisterOperation::unsent_cost() const {
    const bool is_recent =
        services_.runtime.now.instant - began_ < services_.runtime.options.replica_timeout;
    if (phase_ != Phase::promising || !is_recent) return 0;
    // Each owner gets the value twice: to accept it, and as an ordinary record.
    return 2 * cost_of(batch_.largest_value_bytes());
}

Instant RegisterOperation::wake_at() const {
    if (phase_ == Phase::waiting) return batch_.waits_until();
    if (is_own_vote_due()) return services_.runtime.now.instant;
    if (phase_ == Phase::forgetting) return forgets_until_;
    if (phase_ == Phase::resting) return std::min(batch_.deadline(), rests_until_);
    return std::min({batch_.deadline(), asked_at_ + services_.runtime.options.replica_timeout,
                     behind_.empty() ? Instant::max() : asks_behind_at_});
}

}  // namespace dynamo
