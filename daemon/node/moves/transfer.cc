#include "daemon/node/moves/transfer.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

using CommitState = AwaitedCommit::State;

/// Failed comparisons are tried again after this time.
constexpr Duration between_tries = std::chrono::milliseconds(250);
/// Partitions that become complete within this time are noted in one step: each note costs a new
/// ring state.
constexpr Duration gathers_for = std::chrono::milliseconds(50);
/// How often to check whether the joining owners are complete.
constexpr Duration looks_every = std::chrono::milliseconds(250);

}  // namespace

// ------------------------------------------------------------------------------ following the ring

void Transfer::on_ring() {
    follow_gains();
    follow_leaves();
}

void Transfer::follow_gains() {
    const Routes& routes = runtime_.routes;
    std::map<std::uint16_t, Gain> gains;
    for (const std::uint16_t partition : routes.moving()) {
        if (!routes.is_owner(runtime_.self(), partition) ||
            routes.is_synced(runtime_.self(), partition))
            continue;
        const std::uint64_t base = routes.base(partition);
        const std::uint64_t version = routes.version(partition);
        const auto known = gains_.find(partition);
        Gain& gain = gains[partition];
        if (known != gains_.end() && known->second.base == base &&
            known->second.version == version) {
            gain = known->second;
            continue;
        }
        // A partition that was complete for one list is not complete for another.
        const bool lacked =
            known != gains_.end() && known->second.comes && known->second.stage == Stage::copying;
        gain = {.base = base,
                .version = version,
                .mark = progress_.mark(),
                .failed = {},
                .rests_until = runtime_.now.instant,
                .comes = lacked || !was_owner(routes, runtime_.self(), partition)};
    }
    has_urgent_gain_ = false;
    for (auto& [partition, gain] : gains) {
        gain.is_urgent = lacks_a_copy(partition);
        has_urgent_gain_ = has_urgent_gain_ || gain.is_urgent;
    }
    gains_.swap(gains);
    find_lacking(gains);
    for (auto& [partition, gain] : gains_) look_if_copied(partition, gain);
}

/// Returns whether an owner that had the partition is down or lost.
bool Transfer::lacks_a_copy(std::uint16_t partition) const {
    return !std::ranges::all_of(
        runtime_.routes.lists(partition).front().owners,
        [this](const NodeId& owner) { return failure_detector_.healthy(owner); });
}

/// Any stage may go back to `copying`. A report that the ring has not taken is made again.
void Transfer::advance(Gain& gain, Stage next) {
    DYN_CHECK(std::to_underlying(next) == std::to_underlying(gain.stage) + 1 ||
              (gain.stage == Stage::reported && next == Stage::copied));
    gain.stage = next;
}

/// An owner that is in the older lists itself may need no other copy. Its own copy, which counted,
/// may have been dropped since.
void Transfer::look_if_copied(std::uint16_t partition, Gain& gain) {
    if (!is_enough(partition, gain)) {
        gain.stage = Stage::copying;
    } else if (gain.stage == Stage::copying || gain.stage == Stage::reported) {
        advance(gain, Stage::copied);
        seal_at_ = std::min(seal_at_, runtime_.now.instant + gathers_for);
    }
}

void Transfer::on(const NodeId& from, const wire::CopiesMade& message) {
    if (new_owners_.on(from, message) && !gains_.empty())
        seal_at_ = std::min(seal_at_, runtime_.now.instant);
}

void Transfer::on_registers(std::uint16_t partition, std::uint64_t version) {
    registers_[partition] = version;
    const auto gain = gains_.find(partition);
    if (gain != gains_.end() && gain->second.stage == Stage::copied)
        seal_at_ = std::min(seal_at_, runtime_.now.instant);
}

/// Finds partitions that this node should have copied but has not, and those that it was never
/// asked to copy because the other owners were enough.
void Transfer::find_lacking(const std::map<std::uint16_t, Gain>& before) {
    const Routes& routes = runtime_.routes;
    if (inventory_ == Inventory::starting) return;
    for (const std::uint16_t partition : routes.owned_by(runtime_.self())) {
        if (!routes.stable(partition)) continue;
        const auto gain = before.find(partition);
        const bool is_new = gain == before.end()
                                ? !served_.contains(partition)
                                : gain->second.comes && gain->second.stage == Stage::copying;
        if (is_new) lacking_.insert(partition);
    }
}

/// A partition that this node served until now may have records here; at start, any partition may.
std::set<std::uint16_t> Transfer::renew_inventory() {
    std::set<std::uint16_t> candidates = served_;
    if (inventory_ != Inventory::current)
        for (std::uint32_t partition = 0; partition < runtime_.routes.partitions(); ++partition)
            candidates.insert(static_cast<std::uint16_t>(partition));
    inventory_ = Inventory::current;
    return candidates;
}

void Transfer::follow_leaves() {
    const std::set<std::uint16_t> candidates = renew_inventory();
    // What a shut-out node holds stays here, for a salvage.
    if (runtime_.is_shut_out) {
        leaves_.clear();
        return;
    }
    const Routes& routes = runtime_.routes;
    served_.clear();
    for (const std::uint16_t partition : routes.served_by(runtime_.self())) {
        served_.insert(partition);
        // It will soon be compared with all owners, which costs least with a tree.
        if (!routes.is_owner(runtime_.self(), partition))
            (void)stores_.of(partition).trees().want(partition);
    }
    // A partition whose drop was undone comes back here.
    const Instant rests_until = std::max(runtime_.now.instant, commits_rest_until_);
    for (const std::uint16_t partition : candidates)
        if (!served_.contains(partition) && has_records(partition))
            leaves_.try_emplace(partition,
                                Leave{.since = runtime_.now.instant, .rests_until = rests_until});
    std::erase_if(leaves_, [&](const auto& entry) { return served_.contains(entry.first); });
    for (auto& [partition, leave] : leaves_) {
        if (leave.version == routes.version(partition)) continue;
        leave.version = routes.version(partition);
        leave.mark = progress_.mark();
    }
}

bool Transfer::has_records(std::uint16_t partition) {
    bool found = false;
    const auto scanned = stores_.of(partition).scan_objects(
        partition, {}, {}, [&](BytesView, BytesView) { return !(found = true); });
    if (!scanned) invalidate_inventory();
    return found;
}

void Transfer::rolled_back() {
    for (auto& [partition, gain] : gains_) {
        gain.mark = progress_.mark();
        gain.stage = Stage::copying;
    }
    seal_.forget();
    drop_.forget();
    release_.forget();
    // The next commit would fail too, and with it the requests that share it.
    commits_rest_until_ = runtime_.now.instant + between_tries;
    seal_at_ = Instant::max();
    invalidate_inventory();
    on_ring();
}

// ---------------------------------------------------------------------------- what to compare next

/// Returns whether the partition was copied from a transfer quorum of each older list in force, or
/// from all of its owners that are not lost.
bool Transfer::is_enough(std::uint16_t partition, const Gain& gain) const {
    const auto& lists = runtime_.routes.lists(partition);
    const bool own = stores_.of(partition).may(CopyUse::be_source, partition);
    for (std::size_t i = 0; i + 1 < lists.size(); ++i) {
        const std::vector<NodeId>& owners = lists[i].owners;
        std::size_t learnt = 0;
        bool left = false;
        for (const NodeId& owner : owners) {
            if (progress_.has_copied(partition, owner, gain.mark) ||
                (own && owner == runtime_.self()))
                ++learnt;
            else
                left = left || !runtime_.routes.is_lost(owner);
        }
        if (left && learnt < transfer_quorum(lists[i])) return false;
    }
    return true;
}

std::vector<NodeId> Transfer::sources(std::uint16_t partition, const Gain& gain) const {
    std::vector<NodeId> nodes;
    const auto& lists = runtime_.routes.lists(partition);
    for (std::size_t i = 0; i + 1 < lists.size(); ++i)
        for (const NodeId& owner : lists[i].owners)
            if (owner != runtime_.self() && !progress_.has_copied(partition, owner, gain.mark) &&
                !runtime_.routes.is_lost(owner) && std::ranges::find(nodes, owner) == nodes.end())
                nodes.push_back(owner);
    // The first one sends nearly all data, and traffic between zones is slow or costs money.
    const Routes& routes = runtime_.routes;
    const Member* const self = routes.find(runtime_.self());
    std::ranges::stable_partition(nodes, [&](const NodeId& node) {
        const Member* const source = routes.find(node);
        return was_owner(routes, node, partition) && source != nullptr && self != nullptr &&
               source->zone == self->zone;
    });
    return nodes;
}

std::vector<NodeId> Transfer::takers(std::uint16_t partition, const Leave& leave) const {
    std::vector<NodeId> nodes;
    for (const NodeId& owner : runtime_.routes.owners(partition))
        if (!progress_.has_handed_over(partition, owner, leave.mark) &&
            !runtime_.routes.is_lost(owner))
            nodes.push_back(owner);
    return nodes;
}

std::optional<Turn> Transfer::next() {
    // A full disk accepts no data. It still hands partitions over, because that makes room.
    if (!runtime_.load.refuse_writes) {
        if (auto turn = next_gain(true)) return turn;
        if (auto turn = next_gain(false)) return turn;
    }
    auto turn = next_leave();
    follow_handover(turn);
    return turn;
}

void Transfer::follow_handover(const std::optional<Turn>& next) {
    const bool runs =
        next || std::ranges::count(progress_.running(), Purpose::leave, &Turn::purpose) > 0;
    handover_ = runs ? Handover::running : Handover::stalled;
}

std::optional<Turn> Transfer::next_gain(bool is_urgent) {
    if (is_urgent && !has_urgent_gain_) return std::nullopt;
    auto at = gains_.lower_bound(gain_at_);
    for (std::size_t looked = 0; looked < gains_.size(); ++looked, ++at) {
        if (at == gains_.end()) at = gains_.begin();
        auto& [partition, gain] = *at;
        if (gain.is_urgent != is_urgent || gain.rests_until > runtime_.now.instant ||
            gain.stage != Stage::copying || progress_.is_busy(partition))
            continue;
        std::vector<NodeId> nodes = sources(partition, gain);
        // An owner may be up and still not answer this request, so the one that failed last comes
        // last.
        std::ranges::stable_partition(nodes,
                                      [&](const NodeId& node) { return node != gain.failed; });
        for (const NodeId& source : nodes) {
            if (!failure_detector_.healthy(source)) continue;
            gain_at_ = partition;
            return Turn{partition, source, Purpose::gain};
        }
        gain.rests_until = runtime_.now.instant + between_tries;
    }
    return std::nullopt;
}

/// The partition that this node stopped serving most recently comes first: its new owners have
/// little yet that is not here too, and every write makes the comparison more expensive. Partitions
/// whose comparison failed come later.
std::optional<Turn> Transfer::next_leave() {
    drop_confirmed();
    std::optional<Turn> turn;
    Instant latest;
    Instant failed;
    for (auto& [partition, leave] : leaves_) {
        if (leave.rests_until > runtime_.now.instant || progress_.is_busy(partition)) continue;
        if (turn && (leave.since < latest || (leave.since == latest && leave.failed >= failed)))
            continue;
        const auto nodes = takers(partition, leave);
        const auto taker = std::ranges::find_if(
            nodes, [this](const NodeId& node) { return failure_detector_.healthy(node); });
        if (taker == nodes.end()) {
            leave.rests_until = runtime_.now.instant + between_tries;
            continue;
        }
        turn = Turn{partition, *taker, Purpose::leave};
        latest = leave.since;
        failed = leave.failed;
    }
    return turn;
}

Instant Transfer::ready_at() const {
    Instant first = Instant::max();
    if (!runtime_.load.refuse_writes)
        for (const auto& [partition, gain] : gains_)
            if (gain.stage == Stage::copying && gain.rests_until < first &&
                !progress_.is_busy(partition))
                first = gain.rests_until;
    for (const auto& [partition, leave] : leaves_)
        if (leave.rests_until < first && !progress_.is_busy(partition)) first = leave.rests_until;
    return first;
}

void Transfer::compared(std::uint16_t partition) {
    if (leaves_.contains(partition)) return drop_confirmed();
    const auto at = gains_.find(partition);
    if (at == gains_.end() || at->second.stage != Stage::copying) return;
    look_if_copied(partition, at->second);
    // Its next source comes before other partitions, or all would become complete only at the end.
    if (at->second.stage == Stage::copying) gain_at_ = std::min(gain_at_, partition);
}

void Transfer::failed(const Turn& turn) {
    const Instant then = runtime_.now.instant + between_tries;
    if (turn.purpose == Purpose::gain) {
        if (const auto at = gains_.find(turn.partition); at != gains_.end()) {
            at->second.failed = turn.partner;
            at->second.rests_until = then;
        }
        gain_at_ = static_cast<std::uint16_t>(turn.partition + 1);
    } else {
        if (const auto at = leaves_.find(turn.partition); at != leaves_.end()) {
            at->second.failed = runtime_.now.instant;
            at->second.rests_until = then;
        }
    }
}

// ------------------------------------------------------------------------------------- the results

/// Returns whether all members know that this node has handed over all of its data.
bool Transfer::has_gone() const {
    return !runtime_.is_in_ring && !runtime_.routes.is_lost(runtime_.self());
}

bool Transfer::is_confirmed(std::uint16_t partition, const Leave& leave) const {
    if (has_gone()) return true;  // a failed commit or a restored disk has brought it back
    return takers(partition, leave).empty();
}

/// Drops what was handed over. A partition that cannot be dropped now is tried again.
void Transfer::drop_confirmed() {
    for (auto at = leaves_.begin(); at != leaves_.end();) {
        const auto partition = at->first;
        if (at->second.rests_until > runtime_.now.instant || !is_confirmed(partition, at->second)) {
            ++at;
            continue;
        }
        DYN_CHECK(!runtime_.routes.serves(runtime_.self(), partition) && !runtime_.is_shut_out);
        if (const auto dropped = stores_.of(partition).drop_partition(partition); !dropped) {
            runtime_.log(Severity::error,
                         "partition " + std::to_string(partition) +
                             " was handed over and cannot be dropped: " + dropped.error().message);
            at->second.rests_until = runtime_.now.instant + between_tries;
            ++at;
            continue;
        }
        runtime_.outbox.sync = true;  // dropped data must not come back
        runtime_.counters.add("transfer.dropped");
        drop_.await();
        at = leaves_.erase(at);
        const auto stays = [&](std::uint16_t served) {
            return runtime_.routes.is_owner(runtime_.self(), served);
        };
        if (leaves_.empty() &&
            std::ranges::all_of(runtime_.routes.served_by(runtime_.self()), stays))
            runtime_.log(Severity::info, "all moved partitions are handed over");
    }
}

/// The save of the ring that reports it syncs all shards first. Their seal shows later if one of
/// them is replaced by an older copy.
bool Transfer::put_down() {
    // A copy that counts as complete answers "absent" unless its loss is stored.
    if (!runtime_.store_losses()) return false;
    runtime_.outbox.sync = runtime_.outbox.seals = true;
    return true;
}

bool Transfer::lacks(std::uint16_t partition) const {
    const auto gain = gains_.find(partition);
    return gain == gains_.end() ? !served_.contains(partition)
                                : gain->second.comes && gain->second.stage == Stage::copying;
}

bool Transfer::is_copying() const {
    return std::ranges::any_of(
        gains_, [](const auto& gain) { return gain.second.stage == Stage::copying; });
}

bool Transfer::has_left() const {
    return inventory_ == Inventory::current && leaves_.empty() &&
           drop_.state() == CommitState::none;
}

bool Transfer::is_emptied(bool holds_nothing) {
    if (!holds_nothing)
        release_.forget();
    else if (release_.state() == CommitState::none && runtime_.now.instant >= commits_rest_until_ &&
             put_down())
        release_.await();
    return release_.state() == CommitState::done;
}

/// A partition that is reported as complete must survive a crash, like an acknowledged write. So
/// it is reported only after its commit has succeeded.
void Transfer::seal() {
    DYN_CHECK(runtime_.may(CopyUse::store));
    seal_at_ = Instant::max();
    std::vector<Gain*> ready;
    std::vector<std::uint16_t> copied;
    for (auto& [partition, gain] : gains_) {
        if (gain.stage != Stage::copied) continue;
        const auto carried = registers_.find(partition);
        const bool lacks_registers = carried == registers_.end() || carried->second != gain.version;
        if (!lacks_registers) copied.push_back(partition);
        if (lacks_registers || new_owners_.are_awaited(partition))
            seal_at_ = runtime_.now.instant + looks_every;
        else
            ready.push_back(&gain);
    }
    new_owners_.tell(copied);
    if (ready.empty()) return;
    if (!put_down()) {
        seal_at_ = runtime_.now.instant + between_tries;
        return;
    }
    for (Gain* gain : ready) advance(*gain, Stage::sealed);
    seal_.await();
}

void Transfer::on_seal_done() {
    seal_.forget();
    for (auto& [partition, gain] : gains_) {
        if (gain.stage != Stage::sealed) continue;
        advance(gain, Stage::committed);
        unreported_.push_back(partition);
    }
}

void Transfer::suspend_reporting() {
    reporting_ = Reporting::suspended;
    if (runtime_.now.instant >= seal_at_) seal_at_ = runtime_.now.instant + between_tries;
}

void Transfer::resume_reporting() {
    reporting_ = Reporting::active;
    follow_gains();  // its own copies count again
}

void Transfer::tick() {
    runtime_.throttle.moving(!gains_.empty() ||
                             (handover_ == Handover::running && !leaves_.empty()));
    if (inventory_ != Inventory::current) follow_leaves();
    // A removed node has no members to ask, and gets no fence number from them.
    if (!leaves_.empty() && has_gone()) drop_confirmed();
    // A node that may have to drop its data does not report anything as complete.
    if (!runtime_.may(CopyUse::store)) return suspend_reporting();
    if (reporting_ == Reporting::suspended) resume_reporting();
    if (seal_.state() == CommitState::done) on_seal_done();
    if (drop_.state() == CommitState::done) drop_.forget();
    if (runtime_.now.instant >= seal_at_) seal();
}

Instant Transfer::wake_at() const {
    Instant wake = seal_at_;
    if (has_gone()) wake = std::min(wake, ready_at());
    if (!runtime_.may(CopyUse::store)) return wake;
    const Instant now = runtime_.now.instant;
    return std::min({wake, seal_.wake_at(now), drop_.wake_at(now), release_.wake_at(now)});
}

std::set<std::uint16_t> Transfer::take_complete() {
    std::set<std::uint16_t> complete;
    for (const std::uint16_t partition : std::exchange(unreported_, {})) {
        const auto gain = gains_.find(partition);
        if (gain == gains_.end() || gain->second.stage != Stage::committed) continue;
        advance(gain->second, Stage::reported);
        complete.insert(partition);
    }
    return complete;
}

}  // namespace dynamo
