#include "daemon/node/gc/fence_keeper.h"

#include <algorithm>
#include <functional>
#include <ranges>
#include <utility>

#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

/// A record may be reduced at e if no owner has changed it after e minus this. A state that was
/// read at one number is accepted at the next, kept as a hint, and delivered at the one after that.
/// The fourth is for messages that are on their way when the number rises. In simulation two is
/// enough, and one is not.
constexpr std::uint64_t lag = 4;
/// The same after a ring change. A member may have reached the next number before it knew the new
/// ring, and until then hold older forms that it has to hand over.
constexpr std::uint64_t ring_lag = 1 + lag;
/// A member that has not answered for so many replica timeouts may never do so.
constexpr int silent_timeouts = 5;

}  // namespace

FenceKeeper::FenceKeeper(NodeRuntime& runtime, LocalStores& stores)
    : runtime_(runtime), stores_(stores), next_step_(runtime.now.instant) {}

Result<void> FenceKeeper::start() {
    if (auto read = read_number(); !read) return read;
    if (is_alone()) be_sure(runtime_.fence.number());
    return {};
}

Result<void> FenceKeeper::read_number() {
    if (auto read = runtime_.fence.read(runtime_.storage); !read) return read;
    ring_came_at_ = std::max(ring_came_at_, runtime_.fence.number());
    note_if_left();
    return {};
}

void FenceKeeper::note_if_left() {
    has_left_ |= runtime_.routes.number() != 0 && !runtime_.is_in_ring;
}

bool FenceKeeper::is_alone() const {
    return runtime_.routes.peers().size() == 1 && runtime_.is_in_ring;
}

void FenceKeeper::on_new_ring() {
    note_if_left();
    if (has_left_ && runtime_.is_in_ring) runtime_.fence.doubt();
    asked_.clear();
    heard_.clear();
    reached_.clear();
    unconfirmed_.clear();
    numbers_.clear();
    said_.clear();
    outvoted_.clear();
    probes_.clear();
    settled_ = false;
    ring_came_at_ = runtime_.fence.highest();
    runtime_.fence.disturb();
    next_step_ = runtime_.now.instant;
}

void FenceKeeper::on_peers() {
    note_if_left();
    const auto is_gone = [this](const auto& entry) { return !runtime_.routes.find(entry.first); };
    std::erase_if(asked_, is_gone);
    std::erase_if(reached_, is_gone);
    std::erase_if(unconfirmed_, is_gone);
    std::erase_if(numbers_, is_gone);
    std::erase_if(said_, is_gone);
    std::erase_if(probes_, is_gone);
    const auto is_no_peer = [this](const NodeId& node) { return !runtime_.routes.find(node); };
    std::erase_if(heard_, is_no_peer);
    std::erase_if(outvoted_, is_no_peer);
}

void FenceKeeper::rolled_back() {
    raisable_ring_.reset();  // what was dropped in this step is there again
    given_up_ = false;
    flushing_at_.reset();
    // The hints that it found delivered may be back. A number that is committed has to stay.
    if (rise_ &&
        (rise_->stage == Rise::Stage::syncing_data || rise_->written_in == runtime_.outbox.commits))
        abandon_rise();
    // A node that is alone writes its first number in its next step: now that would fail again.
    if (const auto read = read_number(); !read)
        runtime_.log(Severity::error, "the fence number cannot be read: " + read.error().message);
    // What was dropped in this step is there again, and is still out of date.
    if (given_up_in_ == runtime_.outbox.commits) runtime_.fence.out_of_date(true);
    next_step_ = std::min(next_step_, runtime_.now.instant + interval());
}

void FenceKeeper::on_member(const NodeId& from, std::uint64_t fence, bool new_run) {
    // Nothing is asked of a node that was removed and holds nothing.
    if (!runtime_.is_in_ring) return;
    if (new_run) {
        // What the earlier run said may no longer hold.
        if (auto said = reached_.extract(from)) unconfirmed_[from] = said.mapped();
        numbers_.erase(from);
        asked_.erase(from);
        said_.erase(from);
    }
    if (const auto said = said_.find(from); said != said_.end()) said->second.fence = fence;
    const std::uint64_t own = runtime_.fence.number();
    highest_heard_ = runtime_.fence.out_of_date() ? std::max(highest_heard_, fence) : fence;
    if (fence <= own + 1) outvoted_.erase(from);
    if (fence + 1 >= own) probes_.erase(from);
    if (fence <= own || runtime_.fence.out_of_date() || outvoted_.contains(from)) return;
    if (fence == own + 1) {
        raise(fence);
    } else {
        runtime_.fence.out_of_date(true);
        runtime_.log(Severity::warning,
                     runtime_.name_of(from) + " is at fence " + std::to_string(fence) +
                         ", this node at " + std::to_string(own) +
                         ": its data is outdated, probably restored from a backup; it serves no "
                         "requests until the other members have answered");
        next_step_ = runtime_.now.instant;
    }
}

void FenceKeeper::on_heard_again(const NodeId& from) {
    if (runtime_.fence.unsure() && runtime_.is_in_ring) ask(from);
}

void FenceKeeper::on(const NodeId& from, const wire::FenceAsk& ask, std::uint64_t fence) {
    if (runtime_.losses.unhealed() > 0 && ask.faults != runtime_.losses.faults_fingerprint())
        runtime_.send_losses(from);
    // With the old number the member would have to ask again, a whole interval later.
    if (rise_ && fence == runtime_.fence.highest() && runtime_.routes.find(from))
        waiting_[from] = ask.id;
    else
        answer(from, ask.id);
    if (fence + 1 < runtime_.fence.number() && runtime_.routes.find(from)) probe(from);
}

void FenceKeeper::answer_waiting() {
    for (const auto& [member, id] : std::exchange(waiting_, {})) answer(member, id);
}

void FenceKeeper::answer(const NodeId& member, std::uint64_t id) {
    // Two nodes that return together must not confirm each other's old number.
    const bool is_noted = runtime_.fence.is_noted() && !(has_left_ && runtime_.fence.unsure());
    // A node that has left takes no note of numbers, so its own must not outvote a member's.
    const bool is_settled = settled() && runtime_.is_in_ring;
    runtime_.send(member, wire::FenceReply{id, runtime_.fence.number(), is_settled, is_noted});
}

void FenceKeeper::probe(const NodeId& member) {
    Probe& sent = probes_[member];
    if (sent.own != runtime_.fence.number()) sent = {runtime_.next_id(), runtime_.fence.number()};
    runtime_.send(member, wire::FenceAsk{sent.id, runtime_.losses.faults_fingerprint()});
}

/// The probe has told the member this node's number. So it is settled only if it has asked all
/// members and keeps its data.
bool FenceKeeper::is_outvoted_by(const NodeId& member, const wire::FenceReply& reply) const {
    const auto sent = probes_.find(member);
    const std::uint64_t own = runtime_.fence.number();
    return sent != probes_.end() && sent->second.id == reply.id && sent->second.own == own &&
           reply.settled && reply.fence + 1 < own;
}

FenceKeeper::News FenceKeeper::go_back(const NodeId& member, std::uint64_t number) {
    DYN_CHECK(number + 1 < runtime_.fence.number());
    runtime_.log(Severity::warning, "most members are behind fence " +
                                        std::to_string(runtime_.fence.number()) +
                                        " and keep their data: this node goes back to fence " +
                                        std::to_string(number) + " of " + runtime_.name_of(member) +
                                        "; deleted values may come back");
    if (const auto set = take_over(number); !set) {
        runtime_.log(Severity::error, "the fence number cannot be stored: " + set.error().message);
        return News::none;
    }
    runtime_.outbox.secures_notes = true;
    // What this node has said of its number is void, as after a start.
    runtime_.begin_run();
    on_new_ring();
    return News::went_back;
}

FenceKeeper::News FenceKeeper::on(const NodeId& from, const wire::FenceReply& reply,
                                  bool same_ring) {
    if (same_ring && is_outvoted_by(from, reply)) return go_back(from, reply.fence);
    const auto asked = asked_.find(from);
    if (asked == asked_.end() || asked->second != reply.id) return News::none;
    said_[from] = {
        {},         true, same_ring, reply.settled, runtime_.now.instant, runtime_.fence.number(),
        reply.fence};
    if (!same_ring) return News::none;
    asked_.erase(asked);
    heard_.insert(from);
    numbers_[from] = reply.fence;
    // If every member has answered and none has a stored number, this one is the best there is.
    if (reply.noted || numbers_.size() + 1 == runtime_.routes.peers().size()) be_sure(reply.fence);
    if (const auto said = unconfirmed_.extract(from);
        said && reply.noted && reply.fence >= said.mapped())
        reached_[from] = said.mapped();
    if (reply.settled) reached_[from] = reply.fence;
    if (runtime_.fence.out_of_date()) {
        decide_if_out_of_date();
        return News::none;
    }
    const std::size_t others = runtime_.routes.peers().size() - 1;
    if (!settled_ && heard_.size() == others) settled_ = true;
    if (settled_) has_left_ = false;
    return all_answered() ? News::all_answered : News::none;
}

/// Another member has sent its number, so this node's number is known to be right or wrong.
void FenceKeeper::be_sure(std::uint64_t told) {
    if (!runtime_.fence.unsure() || !runtime_.fence.is_known()) return;
    if (!runtime_.fence.is_noted()) {
        // If nothing is stored here, nothing can be too old.
        const auto holds = stores_.holds_data();
        if (!holds || !take_over(*holds ? 0 : told)) return;
        if (!*holds) runtime_.fence.out_of_date(false);
    }
    runtime_.fence.sure();
}

void FenceKeeper::decide_if_out_of_date() {
    // With its next number this node may be current, and must not have dropped its data then.
    if (rise_) return;
    // If be_sure() could not read the disk, this may be a new member, which has nothing to lose.
    if (!runtime_.fence.is_known() || (runtime_.fence.unsure() && !runtime_.fence.is_noted()))
        return;
    const std::size_t others = runtime_.routes.peers().size() - 1;
    std::vector<std::uint64_t> numbers;
    for (const auto& [node, number] : numbers_)
        if (number >= runtime_.fence.number() + 2) numbers.push_back(number);
    std::ranges::sort(numbers, std::greater());
    // A node that holds nothing has nothing to drop, so one answer is enough.
    const auto holds = stores_.holds_data();
    const std::size_t half = holds && !*holds ? 1 : (others + 1) / 2;
    if (numbers.size() >= half) return give_up_all(numbers[half - 1]);
    if (numbers_.size() < others) return catch_up_if_undecided();
    runtime_.log(Severity::info, "the other members are not ahead: this node keeps its data");
    for (const auto& [node, number] : numbers_)
        if (number >= runtime_.fence.number() + 2) outvoted_.insert(node);
    runtime_.fence.out_of_date(false);
}

/// The member whose answer would decide may be dead. If one member is a number ahead and none more
/// than two, this node does what it would have done had it heard that one first.
void FenceKeeper::catch_up_if_undecided() {
    const std::uint64_t next = runtime_.fence.number() + 1;
    if (highest_heard_ != next + 1 || std::ranges::count(numbers_ | std::views::values, next) == 0)
        return;
    const Instant overdue =
        runtime_.now.instant - silent_timeouts * runtime_.options.replica_timeout;
    for (const Member& member : runtime_.routes.peers()) {
        if (member.id == runtime_.self() || numbers_.contains(member.id)) continue;
        const auto said = said_.find(member.id);
        if (said == said_.end() || said->second.unanswered.value_or(Instant::max()) > overdue)
            return;
    }
    raise(next);
}

void FenceKeeper::give_up_all(std::uint64_t number) {
    DYN_CHECK(runtime_.fence.out_of_date());
    // No other node has removed tombstones of keys that only this node holds. And the number has
    // risen without a node whose removal is taken back: it has lost nothing.
    if (runtime_.routes.least().copies == 1 ||
        (has_left_ && !stores_.holds_data().value_or(true))) {
        if (take_over(number)) runtime_.fence.out_of_date(false);
        return;
    }
    runtime_.log(Severity::warning,
                 "the data of this node is outdated, and the other members may have removed "
                 "tombstones since: it is dropped, and copied from them again");
    runtime_.counters.add("purge.given_up");
    auto done = take_over(number);
    if (done) done = stores_.drop_all();
    if (!done) {
        runtime_.log(Severity::error, "storage: " + done.error().message);
        return;
    }
    runtime_.fence.out_of_date(false);
    given_up_ = true;
    given_up_in_ = runtime_.outbox.commits;
}

Result<void> FenceKeeper::take_over(std::uint64_t number) {
    ring_came_at_ = number;
    flushed_at_ = 0;
    flushing_at_.reset();
    // Every envelope names the number from now on.
    runtime_.outbox.sync = runtime_.outbox.holds_all = true;
    auto set = runtime_.fence.set(runtime_.node_notes(), number);
    if (set) abandon_rise();
    return set;
}

bool FenceKeeper::all_answered() const {
    const auto is_there = [this](std::uint64_t number) {
        return number >= runtime_.fence.number();
    };
    // Members answer in about the order in which they were asked, so this ends at once.
    const auto numbers = reached_ | std::views::values | std::views::reverse;
    return settled() && reached_.size() + 1 == runtime_.routes.peers().size() &&
           outvoted_.empty() && std::ranges::all_of(numbers, is_there);
}

Result<bool> FenceKeeper::may_raise() {
    if (!stores_.hints_counted() || stores_.hints_held() > 0) return false;
    if (raisable_ring_ == runtime_.routes.number()) return true;
    // While another member is ahead, each of its messages asks. The last stray is most likely
    // still there.
    const std::uint32_t partitions = runtime_.routes.partitions();
    for (std::uint32_t step = 0; step < partitions; ++step) {
        const auto at = static_cast<std::uint16_t>((last_stray_ + step) % partitions);
        const auto found = is_stray(at);
        if (!found) return std::unexpected(found.error());
        if (!*found) continue;
        last_stray_ = at;
        return false;
    }
    // Partitions that are not served store nothing; an older list may still accept writes.
    if (runtime_.routes.moving().empty()) raisable_ring_ = runtime_.routes.number();
    return true;
}

Result<bool> FenceKeeper::is_stray(std::uint16_t partition) const {
    if (runtime_.routes.is_owner(runtime_.self(), partition)) return false;
    bool found = false;
    const auto scanned = stores_.of(partition).scan_objects(
        partition, {}, {}, [&](BytesView, BytesView) { return !(found = true); });
    if (!scanned) return std::unexpected(scanned.error());
    return found;
}

Result<std::uint64_t> FenceKeeper::strays() const {
    if (raisable_ring_ == runtime_.routes.number()) return 0;
    std::uint64_t held = 0;
    for (std::uint32_t partition = 0; partition < runtime_.routes.partitions(); ++partition) {
        const auto found = is_stray(static_cast<std::uint16_t>(partition));
        if (!found) return std::unexpected(found.error());
        held += *found ? 1 : 0;
    }
    return held;
}

void FenceKeeper::raise(std::uint64_t number) {
    DYN_CHECK(number == runtime_.fence.number() + 1);
    if (rise_) return;
    const auto may = may_raise();
    if (!may || !*may || !is_flushed_for(number)) return;
    runtime_.fence.begin_rise();
    rise_ = {.save = runtime_.ask_for_sync()};
}

void FenceKeeper::on_saved() {
    if (!rise_ || !runtime_.saves.is_done(rise_->save)) return;
    rise_->stage == Rise::Stage::syncing_data ? write_rise() : end_rise();
}

/// All data here is on the disk before the number, so after a power failure none of it is older
/// than that.
void FenceKeeper::write_rise() {
    if (const auto put = runtime_.fence.write_rise(runtime_.storage); !put) {
        runtime_.log(Severity::error, "the fence number cannot be stored: " + put.error().message);
        return abandon_rise();
    }
    runtime_.outbox.secures_notes = runtime_.outbox.seals = true;
    rise_->stage = Rise::Stage::syncing_number;
    rise_->save = runtime_.ask_for_sync();
    rise_->written_in = runtime_.outbox.commits;
}

void FenceKeeper::end_rise() {
    rise_.reset();
    runtime_.fence.end_rise();
    runtime_.counters.add("purge.raised");
    if (runtime_.fence.out_of_date() && highest_heard_ <= runtime_.fence.number() + 1) {
        runtime_.log(Severity::info,
                     "the other members are hardly ahead: this node keeps its data");
        runtime_.fence.out_of_date(false);
    }
    (void)is_flushed_for(runtime_.fence.number() + 1);
    answer_waiting();
}

/// The members that have asked do so again.
void FenceKeeper::abandon_rise() {
    rise_.reset();
    waiting_.clear();
    runtime_.fence.abandon_rise();
}

bool FenceKeeper::is_flushed_for(std::uint64_t number) {
    if (!flushing_at_ && number >= flushed_at_ + lag) {
        for (LocalStore* store : stores_.all()) store->storage().flush();
        flushing_at_ = runtime_.fence.number();
    }
    const auto is_flushing = [](LocalStore* store) { return store->storage().is_flushing(); };
    if (flushing_at_ && std::ranges::none_of(stores_.all(), is_flushing))
        flushed_at_ = *std::exchange(flushing_at_, std::nullopt);
    return number < flushed_at_ + lag;
}

Duration FenceKeeper::interval() const {
    const Duration most = runtime_.options.purge_interval;
    const auto crowd = static_cast<Duration::rep>(
        std::clamp<std::size_t>(runtime_.routes.peers().size() / max_askers, 1, 10));
    if (runtime_.fence.unsure())
        return std::min(most, crowd * runtime_.options.replica_timeout / 4);
    return settled() && outvoted_.empty() ? most : std::min(most, runtime_.options.gossip_interval);
}

bool FenceKeeper::begin_step() {
    if (runtime_.now.instant < next_step_ || !runtime_.is_in_ring) return false;
    next_step_ = runtime_.now.instant + interval();
    if (!runtime_.fence.is_known() || (is_alone() && runtime_.fence.unsure()))
        if (const auto started = start(); !started) return false;
    if (is_alone()) settled_ = true;
    if (settled() && !outvoted_.empty()) {
        for (const NodeId& member : outvoted_) ask(member);
        return false;
    }
    return true;
}

void FenceKeeper::hurry() {
    next_step_ = runtime_.now.instant;
    asks_at_ = runtime_.fence.number();
}

bool FenceKeeper::takes_turn_to_ask() {
    const std::size_t members = runtime_.routes.peers().size();
    if (members <= max_askers || runtime_.random.below(members) < max_askers)
        asks_at_ = runtime_.fence.number();
    return asks_at_ == runtime_.fence.number();
}

void FenceKeeper::ask_members() {
    if (settled() && !takes_turn_to_ask()) return;
    const auto has_answered = [this](const NodeId& member) {
        if (!runtime_.may(CopyUse::store)) return false;
        if (!settled_) return heard_.contains(member);
        const auto reached = reached_.find(member);
        return reached != reached_.end() && reached->second >= runtime_.fence.number();
    };
    numbers_.clear();
    for (const Member& member : runtime_.routes.peers())
        if (member.id != runtime_.self() && !has_answered(member.id)) ask(member.id);
    // The member that had not answered may have left since.
    settled_ = settled_ || heard_.size() + 1 == runtime_.routes.peers().size();
}

void FenceKeeper::ask(const NodeId& member) {
    // An unsure node asks again sooner than a busy or distant member answers.
    if (!runtime_.fence.unsure() || !asked_.contains(member)) asked_[member] = runtime_.next_id();
    if (Said& said = said_[member]; !said.unanswered) said.unanswered = runtime_.now.instant;
    runtime_.send(member, wire::FenceAsk{asked_[member], runtime_.losses.faults_fingerprint()});
}

std::uint64_t FenceKeeper::needed(std::uint64_t since) const {
    return std::max(since + lag, ring_came_at_ + ring_lag);
}

}  // namespace dynamo
