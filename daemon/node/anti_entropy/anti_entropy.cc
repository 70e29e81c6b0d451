#include "daemon/node/anti_entropy/anti_entropy.h"

#include <algorithm>
#include <utility>

#include "daemon/node/comparison/compare.h"
#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

/// The longest pause that a partner can ask for.
constexpr Duration longest_rest = std::chrono::seconds(10);
/// A job that pauses for longer leaves its partition to other comparisons.
constexpr Duration max_job_rest = std::chrono::seconds(1);
constexpr Duration until_salvaged = std::chrono::milliseconds(5);
constexpr Duration until_retry = std::chrono::milliseconds(250);
constexpr Duration until_sure = std::chrono::milliseconds(50);

}  // namespace

AntiEntropy::AntiEntropy(NodeRuntime& runtime, LocalStores& stores,
                         FailureDetector& failure_detector, Progress& progress, Jobs& jobs,
                         Transfer& transfer)
    : runtime_(runtime),
      stores_(stores),
      failure_detector_(failure_detector),
      jobs_(jobs),
      transfer_(transfer),
      progress_(progress),
      rebuilds_(runtime, stores, failure_detector, progress, transfer),
      next_turn_(runtime.now.instant) {}

// ------------------------------------------------------------------------------------ the partners

void AntiEntropy::on(const NodeId& from, std::uint64_t ring, const wire::ExchangeOffer& offer) {
    answer_offer(runtime_, stores_.of(offer.partition), {from, ring}, offer,
                 !rebuilds_.notes_unread());
}

void AntiEntropy::on(const NodeId& from, std::uint64_t ring, const wire::TreeOffer& offer) {
    answer_offer(runtime_, stores_.of(offer.partition), {from, ring}, offer);
}

AntiEntropy::Running* AntiEntropy::answered(const NodeId& from, std::uint64_t id) {
    for (Running& one : running_) {
        if (!one.pass.awaits_reply(id) || one.pass.turn().partner != from) continue;
        window_.answered(from, runtime_.now.instant - one.pass.offered());
        return &one;
    }
    return nullptr;
}

void AntiEntropy::on(const NodeId& from, wire::ExchangeReply reply) {
    Running* const one = answered(from, reply.id);
    if (one == nullptr) {
        if (!reply.states.empty())
            note_moved(from, runtime_.routes.partition_of(position_of(reply.states.front().key)),
                       wire_bytes(reply.states));
        return;
    }
    const Instant now = runtime_.now.instant;
    const Duration rest(
        static_cast<Duration::rep>(std::min<std::uint64_t>(reply.rest_us, longest_rest.count())));
    const std::size_t bytes = one->pass.on(std::move(reply));
    note_moved(from, one->pass.turn().partition, bytes);
    if (!one->pass.is_of_single_keys()) {
        window_.moved(bytes);
        one->rests_until = now + rest;
    }
    runtime_.throttle.moved(one->pass.kind(), bytes, now);
    if (one->pass.kind() == BackgroundThrottle::Kind::moves)
        partners_rest_until_[from] = now + rest;
    follow_reply();
}

void AntiEntropy::on(const NodeId& from, const wire::TreeReply& reply) {
    Running* const one = answered(from, reply.id);
    if (one == nullptr) return;
    if (reply.is_building && one->pass.turn().purpose == Purpose::job)
        one->rests_until = one->pass.next_look_for_tree();
    one->pass.on(reply);
    follow_reply();
}

bool AntiEntropy::awaits(std::uint64_t id) const {
    return std::ranges::any_of(
        running_, [id](const Running& one) { return one.pass.awaits_confirmation(id); });
}

void AntiEntropy::on(const NodeId& from, const wire::WriteReply& reply) {
    for (Running& one : running_)
        if (one.pass.awaits_confirmation(reply.id) && one.pass.turn().partner == from)
            one.pass.on(reply);
    end_passes();
}

void AntiEntropy::note_moved(const NodeId& partner, std::uint16_t partition, std::size_t bytes) {
    const Duration timeout = runtime_.options.timeout_for(bytes);
    if (timeout == runtime_.options.replica_timeout || !runtime_.routes.find(partner)) return;
    Duration& longest = long_timeouts_[{partner, partition}];
    longest = std::max(longest, timeout);
}

Instant AntiEntropy::deadline_of(const Pass& pass) const {
    const NodeId& partner = pass.turn().partner;
    const auto found = long_timeouts_.find({partner, pass.turn().partition});
    const Duration delay = std::max(runtime_.late_answers.delay_of(partner, runtime_.now.instant),
                                    2 * failure_detector_.pressure_of(partner).sync_time);
    return pass.sent() + delay +
           (found == long_timeouts_.end() ? runtime_.options.replica_timeout : found->second);
}

void AntiEntropy::follow_reply() {
    end_passes();
    if (may_begin()) begin_rebuilds();
    send_offers();
}

// ----------------------------------------------------------------------------------- what may run

std::size_t AntiEntropy::width() const {
    // Each one would take its first step before it has paid for it.
    if (runtime_.throttle.is_limited_by_hand()) return 1;
    return window_.passes(runtime_.throttle.is_free(BackgroundThrottle::Kind::exchange) ? 2 : 1);
}

std::size_t AntiEntropy::count(Purpose purpose) const {
    return static_cast<std::size_t>(
        std::ranges::count(progress_.running(), purpose, &Turn::purpose));
}

bool AntiEntropy::has_room_for_move() const {
    const bool gives_way = count(Purpose::job) + count(Purpose::rebuild) > 0;
    const std::size_t moves = count(Purpose::gain) + count(Purpose::leave);
    // These only wait for a sync of the new owner.
    const auto confirming = static_cast<std::size_t>(std::ranges::count(
        running_, Pass::State::confirming, [](const Running& one) { return one.pass.state(); }));
    return moves < PassWindow::max_passes && moves - confirming < (gives_way ? 1 : width());
}

bool AntiEntropy::has_credit(const Pass& pass) const {
    // A pass that needs no credit must not use it up either, or it would halt the others.
    const auto needs_credit = [](const Pass& one) {
        return !one.compares_trees() && !one.is_of_single_keys();
    };
    if (!needs_credit(pass)) return true;
    const auto in_flight = std::ranges::count_if(running_, [&](const Running& other) {
        return other.pass.state() == Pass::State::waiting && needs_credit(other.pass) &&
               other.pass.kind() == pass.kind();
    });
    const std::uint64_t credit =
        std::min(PassWindow::max_credit_bytes, runtime_.throttle.burst_bytes(pass.kind()));
    return std::cmp_less(in_flight, window_.offers(credit));
}

Instant AntiEntropy::paid_at(const Pass& pass) {
    const Instant now = runtime_.now.instant;
    const bool moves = pass.kind() == BackgroundThrottle::Kind::moves;
    // Somebody waits for these keys, and they cost no more than gets of them.
    if (pass.is_of_single_keys() || (pass.compares_trees() && !moves)) return now;
    const Instant paid = runtime_.throttle.ready(pass.kind(), now);
    const auto partner = partners_rest_until_.find(pass.turn().partner);
    return moves && partner != partners_rest_until_.end() ? std::max(paid, partner->second) : paid;
}

void AntiEntropy::send_offers() {
    const Instant now = runtime_.now.instant;
    for (auto next = running_.begin(); next != running_.end();) {
        const auto one = next++;
        if (one->pass.state() != Pass::State::ready || one->rests_until > now) continue;
        one->rests_until = paid_at(one->pass);
        if (const Turn& turn = one->pass.turn(); turn.purpose == Purpose::job) {
            const Instant job_rests = jobs_.rests_until(turn.job);
            if (!jobs_.may_go_on(turn.job) || job_rests > now + max_job_rest) {
                put_off(take_out(one));
                continue;
            }
            one->rests_until = std::max(one->rests_until, job_rests);
        }
        if (!one->pass.look_for_tree()) one->rests_until = one->pass.next_look_for_tree();
        if (one->rests_until > now || !has_credit(one->pass)) continue;

        one->pass.offer();
        // The others get the credit first next time.
        running_.splice(running_.end(), running_, one);
    }
    end_passes();
}

// ------------------------------------------------------------------------------------ what begins

bool AntiEntropy::may_begin() const {
    return runtime_.now.instant >= rests_until_ && !runtime_.fence.unsure() &&
           runtime_.may(CopyUse::store);
}

bool AntiEntropy::begin(const std::optional<Turn>& turn) {
    if (!turn) return false;
    const Instant now = runtime_.now.instant;
    LocalStore& store = stores_.of(turn->partition);
    // Until the engine's note is erased, it would not tell of more damage.
    if (store.storage().salvaged().contains(Table::objects(turn->partition))) {
        next_turn_ = rests_until_ = now + until_salvaged;
        return false;
    }
    const KeyScope* const keys = jobs_.keys_of(turn->job);
    const auto mark = turn->is_move() || keys ? std::nullopt : rebuilds_.mark(turn->partition);
    auto [began, first] = mark ? progress_.resume(turn->partition, turn->partner, *mark)
                               : std::pair(progress_.begin(), Bytes());
    Pass pass(runtime_, store, jobs_, *turn, began);
    if (mark)
        pass.rebuild_from(std::move(first));
    else if (keys)
        pass.limit_to(*keys);
    else if (!store.trees().want(turn->partition) || !is_scrub(*turn))
        pass.use_tree();
    // Equal trees cost nothing, so a pause would not hold a change that needs no new copy.
    if (turn->is_move() && runtime_.throttle.is_paused())
        runtime_.throttle.spend(pass.kind(), store.trees().records(turn->partition).value_or(0), 0,
                                now);
    progress_.started(*turn);
    running_.push_back({std::move(pass), now});
    return true;
}

bool AntiEntropy::is_scrub(const Turn& turn) {
    auto* pair = progress_.find(turn.partition, turn.partner);
    if (turn.purpose != Purpose::regular || !pair) return false;
    // Starts at a random count, so that after a start not all comparisons read all records.
    if (!pair->turns) pair->turns = runtime_.random.below(runtime_.options.scrub_every);
    return ++*pair->turns % runtime_.options.scrub_every == 0;
}

void AntiEntropy::begin_rebuilds() {
    while (runtime_.now.instant >= next_rebuild()) {
        const auto turn = rebuilds_.next();
        if (!turn) next_rebuild_ = runtime_.now.instant + until_retry;
        if (!begin(turn)) return;
    }
}

void AntiEntropy::begin_regular() {
    const Instant now = runtime_.now.instant;
    if (now < next_regular()) return;
    next_turn_ = runtime_.throttle.ready(BackgroundThrottle::Kind::exchange, now);
    if (next_turn_ > now) return;
    next_turn_ = now + between_turns();
    if (count(Purpose::rebuild) > 0 || runtime_.load.refuse_writes) return;
    const auto turn = next_in_turn();
    // That has looked at all pairs.
    if (!turn) next_turn_ = std::max(next_turn_, now + until_retry);
    (void)begin(turn);
}

void AntiEntropy::begin_passes() {
    const Instant now = runtime_.now.instant;
    if (now < next_start()) return;
    if (!may_begin()) {
        // Nothing could be stored yet. If the fence is unsure, one answer of a member ends this.
        rests_until_ = now + (runtime_.fence.unsure() ? until_sure : until_retry);
        return;
    }
    // With a full disk only handing over continues.
    if (runtime_.load.refuse_writes) jobs_.rest_until(now + between_turns());
    while (begin(jobs_.next(width()))) {
    }
    begin_rebuilds();
    while (count(Purpose::heal) < width() && begin(progress_.take_wanted())) {
    }
    while (has_room_for_move() && begin(transfer_.next())) {
    }
    begin_regular();
}

std::optional<Turn> AntiEntropy::next_in_turn() {
    const auto& owned = runtime_.routes.served_by(runtime_.self());
    for (std::size_t looked = 0; !owned.empty() && looked <= owned.size();) {
        const std::uint16_t partition = owned[turn_ % owned.size()];
        const auto owners = runtime_.routes.serving(partition);
        if (turn_owner_ >= owners.size()) {
            turn_owner_ = 0;
            ++turn_;
            ++looked;
            continue;
        }
        const NodeId& owner = owners[turn_owner_++];
        if (owner == runtime_.self() || !failure_detector_.healthy(owner) ||
            progress_.is_busy(partition))
            continue;
        // A later change has taken the partition away again, so its copy need not become whole.
        const auto is_abandoned = [&](const NodeId& node) {
            return runtime_.routes.is_being_filled(node, partition) &&
                   !runtime_.routes.is_owner(node, partition);
        };
        // It would copy the partition at the limit of moves, and all other pairs would wait.
        const bool is_held =
            runtime_.throttle.move_limit() != 0 && moves_records(runtime_, partition, owner);
        if (!is_held && !is_abandoned(runtime_.self()) && !is_abandoned(owner))
            return Turn{partition, owner};
    }
    return std::nullopt;
}

// -------------------------------------------------------------------------------------- what ends

Pass AntiEntropy::take_out(std::list<Running>::iterator one) {
    Pass pass = std::move(one->pass);
    running_.erase(one);
    progress_.ended(pass.turn());
    jobs_.look_again(pass.turn().job);
    return pass;
}

void AntiEntropy::drop_passes(const std::function<bool(const Pass&)>& is_dropped) {
    for (auto next = running_.begin(); next != running_.end();)
        if (const auto one = next++; is_dropped(one->pass)) (void)take_out(one);
}

void AntiEntropy::drop_all_passes() {
    drop_passes([](const Pass&) { return true; });
}

void AntiEntropy::end_passes() {
    for (auto next = running_.begin(); next != running_.end();) {
        const auto one = next++;
        if (one->pass.state() == Pass::State::complete)
            on_complete(take_out(one));
        else if (one->pass.state() == Pass::State::abandoned)
            on_abandoned(take_out(one));
    }
}

void AntiEntropy::on_complete(const Pass& pass) {
    long_timeouts_.erase({pass.turn().partner, pass.turn().partition});
    const Turn& turn = pass.turn();
    ++passes_;
    if (turn.is_of_keys) {
        if (KeyScope* keys = jobs_.keys_of(turn.job)) keys->compared(turn.partition, turn.partner);
    } else if (pass.hands_over()) {
        progress_.handed_over(turn.partition, turn.partner, pass.began());
    } else {
        progress_.compared(turn.partition, turn.partner, pass.began(), pass.is_partner_whole(),
                           pass.differences());
        if (pass.is_partner_whole()) progress_.note_time(turn, pass.began_ms());
    }
    rebuilds_.compared(turn.partition);
    jobs_.compared(turn.partition);
    transfer_.compared(turn.partition);
    if (turn.purpose == Purpose::gain && !pass.is_partner_whole()) transfer_.failed(turn);
    if (turn.purpose == Purpose::regular || turn.purpose == Purpose::rebuild)
        next_turn_ = runtime_.now.instant + between_turns();
    next_rebuild_ = runtime_.now.instant;
}

void AntiEntropy::on_abandoned(const Pass& pass) {
    const Turn& turn = pass.turn();
    runtime_.counters.add("exchange.abandoned");
    if (pass.rebuilds()) {
        progress_.abandoned(turn.partition, turn.partner, pass.began(),
                            pass.is_partner_whole() ? pass.position() : Bytes{});
        rebuilds_.put_off(turn.partition);
        next_rebuild_ = runtime_.now.instant + until_retry;
    }
    if (turn.purpose == Purpose::job)
        jobs_.failed(turn.job, turn.partition);
    else if (turn.is_move())
        transfer_.failed(turn);
    else if (turn.purpose != Purpose::heal)
        next_turn_ = runtime_.now.instant + between_turns();
}

void AntiEntropy::put_off(const Pass& pass) {
    const Turn& turn = pass.turn();
    DYN_CHECK(turn.purpose == Purpose::job);
    runtime_.counters.add("exchange.put_off");
    if (KeyScope* keys = jobs_.keys_of(turn.job))
        keys->put_off(turn.partition, turn.partner, pass.position());
}

// ------------------------------------------------------------------------------ following the ring

Result<void> AntiEntropy::on_ring(RingAdoption came) {
    drop_all_passes();
    window_ = {};
    partners_rest_until_.clear();
    progress_.on_ring();
    auto followed = rebuilds_.on_ring(came);
    begin_round();
    return followed;
}

void AntiEntropy::begin_round() {
    const auto& owned = runtime_.routes.served_by(runtime_.self());
    turn_ = runtime_.random.below(std::max<std::size_t>(1, owned.size()));
    turn_owner_ = 0;
    next_rebuild_ = rests_until_ = runtime_.now.instant;
    next_turn_ = runtime_.now.instant + between_turns();
}

void AntiEntropy::on_lists() {
    progress_.on_ring();
    rebuilds_.on_lists();
    // Partitions that are not served any more accept no data; they are handed over unchanged.
    drop_passes([this](const Pass& pass) {
        return !runtime_.routes.serves(runtime_.self(), pass.turn().partition) &&
               !pass.hands_over();
    });
}

void AntiEntropy::on_ring() {
    if (const auto lacking = transfer_.take_lacking(); !lacking.empty())
        runtime_.report(rebuild(lacking, OwnCopy::kept));
}

Result<void> AntiEntropy::rebuild(const std::set<std::uint16_t>& partitions, OwnCopy own) {
    if (own == OwnCopy::lost)
        drop_passes([&](const Pass& pass) { return partitions.contains(pass.turn().partition); });
    next_rebuild_ = runtime_.now.instant;
    return rebuilds_.begin(partitions, own);
}

void AntiEntropy::rolled_back() {
    drop_all_passes();
    next_turn_ = runtime_.now.instant + runtime_.options.exchange_interval;
    // The next commit may fail too, and with it the requests that share it.
    rests_until_ = runtime_.now.instant + until_retry;
    progress_.rolled_back();
    rebuilds_.rolled_back();
}

Result<void> AntiEntropy::given_up() {
    drop_all_passes();
    next_rebuild_ = rests_until_ = runtime_.now.instant;
    progress_.given_up();
    return rebuilds_.given_up();
}

// ------------------------------------------------------------------------------------ the schedule

Duration AntiEntropy::between_turns() const {
    const std::size_t pairs = progress_.entries().size();
    if (pairs == 0) return runtime_.options.exchange_interval;
    const auto turns = static_cast<Duration::rep>(2 * pairs);
    return std::min(
        runtime_.options.exchange_interval,
        std::max<Duration>(runtime_.options.exchange_pass / turns, std::chrono::milliseconds(1)));
}

void AntiEntropy::tick() {
    if (rebuilds_.tick()) begin_round();
    const Instant now = runtime_.now.instant;
    if (running_.empty() && now < next_start()) return;
    for (Running& one : running_) {
        const Instant sent = one.pass.sent();
        if (one.pass.state() == Pass::State::ready || now < deadline_of(one.pass)) continue;
        window_.timed_out();

        if (!one.pass.offer_again()) failure_detector_.silent_since(one.pass.turn().partner, sent);
    }
    end_passes();
    begin_passes();
    send_offers();
}

Instant AntiEntropy::next_regular() const {
    // Without the notes nothing is known about the copies here.
    const bool none = progress_.entries().empty() || rebuilds_.notes_unread();
    return none || count(Purpose::regular) > 0 ? Instant::max() : next_turn_;
}

Instant AntiEntropy::next_rebuild() const {
    const bool none = rebuilds_.empty() || rebuilds_.notes_unread() || runtime_.load.refuse_writes;
    return none || count(Purpose::rebuild) >= width() ? Instant::max() : next_rebuild_;
}

Instant AntiEntropy::next_start() const {
    Instant first = std::min({next_regular(), next_rebuild(), jobs_.ready_at()});
    if (progress_.has_wanted() && count(Purpose::heal) < width()) first = runtime_.now.instant;
    if (transfer_.gaining() + transfer_.leaving() > 0 && has_room_for_move())
        first = std::min(first, transfer_.ready_at());
    return std::max(first, rests_until_);
}

Instant AntiEntropy::wake_at() const {
    Instant wake = std::min(next_start(), rebuilds_.wake_at());
    for (const Running& one : running_) {
        if (one.pass.state() != Pass::State::ready)
            wake = std::min(wake, deadline_of(one.pass));
        else if (has_credit(one.pass))
            wake = std::min(wake, one.rests_until);
    }
    return wake;
}

}  // namespace dynamo
