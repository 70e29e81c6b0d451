// Decides which partition is compared with which owner next, and when.
#include <algorithm>
#include <utility>

#include "daemon/node/repair/anti_entropy.h"

namespace dynamo {
namespace {

constexpr Duration until_sure = std::chrono::milliseconds(50);

}  // namespace

// ------------------------------------------------------------------------------ following the ring

Result<void> AntiEntropy::on_ring(RingAdoption came) {
    pass_.reset();
    progress_.on_ring();
    auto followed = rebuilds_.on_ring(came);
    begin_round();
    return followed;
}

void AntiEntropy::begin_round() {
    const auto& owned = runtime_.routes.served_by(runtime_.self());
    turn_ = runtime_.random.below(std::max<std::size_t>(1, owned.size()));
    turn_owner_ = 0;
    next_turn_ = runtime_.now.instant;
    if (rebuilds_.empty()) next_turn_ += between_turns();
}

void AntiEntropy::on_lists() {
    progress_.on_ring();
    rebuilds_.on_lists();
    // Partitions that are not served any more accept no data; they are handed over unchanged.
    if (pass_ && !runtime_.routes.serves(runtime_.self(), pass_->partition) && !hands_over())
        pass_.reset();
}

Result<void> AntiEntropy::rebuild(const std::set<std::uint16_t>& partitions, OwnCopy own) {
    if (own == OwnCopy::lost && pass_ && partitions.contains(pass_->partition)) pass_.reset();
    next_turn_ = runtime_.now.instant;
    return rebuilds_.begin(partitions, own);
}

void AntiEntropy::rolled_back() {
    pass_.reset();
    next_turn_ = runtime_.now.instant + runtime_.options.exchange_interval;
    progress_.rolled_back();
    rebuilds_.rolled_back();
}

Result<void> AntiEntropy::given_up() {
    pass_.reset();
    next_turn_ = runtime_.now.instant;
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
    if (pass_ && pass_->resting) {
        if (runtime_.now.instant >= pass_->rests_until) go_on(Duration{0});
        return;
    }
    if (pass_) {
        if (runtime_.now.instant < pass_->sent + runtime_.options.replica_timeout) return;
        if (!std::exchange(pass_->resent, true) && !pass_->all_compared) {
            offer();
            return;
        }
        failure_detector_.silent_since(pass_->partner, pass_->sent);
        abandon_pass();
    }
    const Instant now = runtime_.now.instant;
    if (now < next_start()) return;
    const auto put_off = [&](Instant then) {
        next_turn_ = std::max(next_turn_, then);
        transfers_rest_until_ = std::max(transfers_rest_until_, then);
        jobs_.rest_until(then);
    };
    if (runtime_.fence.unsure())  // nothing could be stored yet; one answer of a member ends this
        return put_off(now + until_sure);
    const Instant ready = runtime_.throttle.ready(BackgroundThrottle::Kind::exchange, now);
    if (ready > now) return put_off(ready);
    if (runtime_.fence.out_of_date()) return put_off(now + between_turns());
    if (runtime_.load.refuse_writes) {  // only handing over continues
        next_turn_ = std::max(next_turn_, now + between_turns());
        jobs_.rest_until(now + between_turns());
    }
    // A regular comparison that is due comes first, so that jobs and transfers cannot delay them.
    std::optional<Turn> turn;
    if (now >= next_regular()) {
        next_turn_ = now + between_turns();
        turn = rebuilds_.next();
        if (!turn) turn = next_in_turn();
    }
    if (!turn && now >= transfers_rest_until_) turn = transfer_.next();
    if (!turn) turn = jobs_.next();
    if (!turn && now >= transfers_rest_until_) turn = progress_.take_wanted();
    if (turn) start(*turn);
}

Instant AntiEntropy::next_regular() const {
    // Without the notes nothing is known about the copies here.
    const bool none = progress_.entries().empty() || rebuilds_.notes_unread();
    return none ? Instant::max() : next_turn_;
}

Instant AntiEntropy::next_start() const {
    const Instant ready = progress_.has_wanted() ? runtime_.now.instant : transfer_.ready_at();
    return std::min({std::max(ready, transfers_rest_until_), next_regular(), jobs_.ready_at()});
}

Instant AntiEntropy::wake_at() const {
    if (pass_ && pass_->resting) return pass_->rests_until;
    if (pass_) return pass_->sent + runtime_.options.replica_timeout;
    return std::min(next_start(), rebuilds_.wake_at());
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
        if (owner != runtime_.self() && failure_detector_.healthy(owner))
            return Turn{partition, owner};
    }
    return std::nullopt;
}

}  // namespace dynamo
