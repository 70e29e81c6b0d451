#include "daemon/node/moves/register_move.h"

#include <algorithm>
#include <utility>

#include "daemon/node/local/record.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::size_t max_rounds_at_once = 64;
/// Requests wait while an owner stores the pages of several partitions.
constexpr std::size_t max_moved_page_bytes = 32U << 10;
/// Of all partitions and owners together.
constexpr std::size_t pages_in_memory = 64;
constexpr Duration floor_retry_interval = std::chrono::milliseconds(20);

}  // namespace

RegisterMove::RegisterMove(NodeRuntime& runtime, RegisterVoter& voter,
                           const FailureDetector& failure_detector, std::uint16_t partition)
    : runtime_(runtime),
      voter_(voter),
      failure_detector_(failure_detector),
      partition_(partition) {}

void RegisterMove::enter(Stage stage) {
    stage_ = stage;
    asked_.clear();
    answers_.clear();
    unable_.clear();
    begun_.clear();
    failed_.clear();
    awaits_until_.reset();
    asks_at_ = runtime_.now.instant;
    wake_at_ = runtime_.now.instant;
}

void RegisterMove::advance(std::vector<Bytes>& rounds) {
    // A timer halts all shards. Most partitions have no registers, and use the ticks of others.
    const bool uses_any_tick = stage_ == Stage::reading && !has_rows_;
    if (runtime_.now.instant < wake_at_ && !uses_any_tick) return;
    if (stage_ == Stage::waiting) enter(Stage::reading);
    if (stage_ == Stage::reading) read();
    if (stage_ == Stage::throttled) wait_for_throttle();
    if (stage_ == Stage::storing) store(rounds);
}

/// A row begins with the hash of its key, and a partition is an equal range of hashes.
double RegisterMove::share_left() const {
    if (is_done()) return 0;
    if (first_.size() < position_bytes) return 1;
    constexpr double hashes = 0x1p64;
    const double reached =
        static_cast<double>(big_endian_at(first_, 0)) / hashes * runtime_.routes.partitions();
    return std::clamp(partition_ + 1 - reached, 0.0, 1.0);
}

void RegisterMove::read() {
    const Routes& routes = runtime_.routes;
    const auto nodes = routes.serving(partition_);
    const auto counts = [&](const NodeId& node) { return has_answered(node); };
    if (!is_majority(routes, partition_, counts)) ask_missing(nodes);
    if (!is_majority(routes, partition_, counts)) return;
    wake_at_ = Instant::max();
    page_ = merge_answers();
    if (page_.chosen.empty() && page_.unsettled.empty()) return end_page();
    // The others may agree with one of these, which saves the rounds.
    if (page_.unsettled.empty() || !awaits_others(nodes)) enter(Stage::throttled);
}

void RegisterMove::wait_for_throttle() {
    const Instant now = runtime_.now.instant;
    constexpr auto kind = BackgroundThrottle::Kind::moves;
    wake_at_ = std::max(runtime_.throttle.ready(kind, now),
                        voter_.move_limits().ready_at(runtime_.routes.serving(partition_)));
    if (wake_at_ > now) return;
    std::size_t bytes = 0;
    for (const wire::RegisterRow& row : page_.chosen) bytes += row.value.object.size();
    runtime_.throttle.spend(kind, page_.chosen.size() + page_.unsettled.size(), bytes, now);
    runtime_.throttle.moved(kind, bytes, now);
    enter(Stage::storing);
}

void RegisterMove::store(std::vector<Bytes>& rounds) {
    if (runtime_.now.instant >= asks_at_) failed_.clear();
    const auto owners = runtime_.routes.owners(partition_);
    ask_missing(page_.chosen.empty() ? std::span<const NodeId>() : owners);
    for (const Bytes& key : page_.unsettled) {
        if (begun_.size() >= max_rounds_at_once) break;
        if (!failed_.contains(key) && begun_.insert(key).second) rounds.push_back(key);
    }
    if (!page_.unsettled.empty()) return;
    // The commit with this node's own rows may still fail.
    if (answered_in_ == runtime_.node_commits()) {
        wake_at_ = runtime_.now.instant;
        return;
    }
    // The slowest owner must not fall ever further behind.
    const bool is_stored = answers_.size() > owners.size() / 2 && !awaits_others(owners);
    if (page_.chosen.empty() || is_stored) end_page();
}

void RegisterMove::end_page() {
    if (!page_.chosen.empty()) runtime_.counters.add("registers.moved", page_.chosen.size());
    first_ = std::exchange(page_, {}).next;
    has_waited_ = false;
    enter(first_.empty() ? Stage::done : Stage::reading);
    if (!is_done() || !has_rows_) return;
    wire::RegisterRowsAsk notice = question();
    notice.id = runtime_.next_id();  // so that its replies match no question
    for (const NodeId& node : runtime_.routes.owners(partition_))
        if (node != runtime_.self()) runtime_.send(node, notice);
}

// -------------------------------------------------------------------------------------- the owners

wire::RegisterRowsAsk RegisterMove::question() const {
    wire::RegisterRowsAsk ask{0, partition_, first_, floor_.ballot, floor_.forgotten_ms};
    ask.version = runtime_.routes.version(partition_);
    ask.base = runtime_.routes.base(partition_);
    const std::size_t room = runtime_.share_of(runtime_.options.max_register_bytes);
    ask.max_bytes = std::clamp<std::size_t>(room / pages_in_memory, 1, max_moved_page_bytes);
    ask.max_bytes = std::min(ask.max_bytes,
                             voter_.move_limits().page_bytes(runtime_.routes.serving(partition_)));
    ask.leads = has_rows_;
    ask.is_done = is_done();
    if (stage_ == Stage::storing) ask.chosen = page_.chosen;
    return ask;
}

void RegisterMove::ask_missing(std::span<const NodeId> nodes) {
    if (runtime_.now.instant >= asks_at_) {
        asks_at_ = runtime_.now.instant + runtime_.options.asks_again_after();
        // This node first: its answer shows whether there is anything to lead.
        if (!nodes.empty() && !has_answered(runtime_.self())) {
            take(runtime_.self(), voter_.rows(question()));
            answered_in_ = runtime_.node_commits();
        }
        for (const NodeId& node : nodes) {
            if (node == runtime_.self() || has_answered(node)) continue;
            if (!asked_.contains(node)) asked_[node] = runtime_.next_id();
            wire::RegisterRowsAsk ask = question();
            ask.id = asked_.at(node);
            runtime_.send(node, std::move(ask));
        }
    }
    wake_at_ = asks_at_;
}

bool RegisterMove::on(const NodeId& from, const wire::RegisterRowsReply& reply) {
    const auto asked = asked_.find(from);
    if (asked == asked_.end() || asked->second != reply.id) return false;
    take(from, reply);
    return true;
}

void RegisterMove::take(const NodeId& from, const wire::RegisterRowsReply& reply) {
    DYN_CHECK(stage_ == Stage::reading || stage_ == Stage::storing);
    const Instant now = runtime_.now.instant;
    // An owner that has lost its registers restores them, or reports the loss. If the partition
    // moved on before that, nobody would.
    if (reply.status != wire::PeerStatusCode::ok) {
        if (unable_.insert(from).second && awaits_until_) wake_at_ = now;
        return;
    }
    has_rows_ = has_rows_ || !reply.rows.empty() || !reply.next.empty();
    if (has_rows_) wake_at_ = now;
    asked_.erase(from);
    answers_[from] = reply;
    if (stage_ == Stage::storing) {
        if (reply.has_same_lists) return;
        for (const wire::RegisterRow& row : std::exchange(page_.chosen, {}))
            page_.unsettled.insert(row.row.substr(position_bytes));
        return;
    }
    const Floor floor = floor_.joined({reply.floor, reply.forgotten_ms});
    if (std::exchange(floor_, floor) != floor) asks_at_ = now;
    // It was asked before the floor was known.
    if (!has_answered(from)) asks_at_ = std::min(asks_at_, now + floor_retry_interval);
    wake_at_ = std::min(wake_at_, asks_at_);
}

bool RegisterMove::has_answered(const NodeId& node) const {
    const auto answer = answers_.find(node);
    if (answer == answers_.end()) return false;
    const Floor floor{answer->second.floor, answer->second.forgotten_ms};
    // An older release does not raise its floor when it is asked.
    return floor.joined(floor_) == floor || runtime_.lacks(node, wire::Stores::attempts);
}

bool RegisterMove::awaits_others(std::span<const NodeId> nodes) {
    const Instant now = runtime_.now.instant;
    if (!awaits_until_) awaits_until_ = now + runtime_.options.replica_timeout / 4;
    const auto is_missing = [&](const NodeId& node) {
        return !answers_.contains(node) && !unable_.contains(node) &&
               failure_detector_.healthy(node) && !runtime_.routes.is_lost(node);
    };
    if (now >= *awaits_until_ || std::ranges::none_of(nodes, is_missing)) return false;
    wake_at_ = std::min(wake_at_, *awaits_until_);
    return true;
}

void RegisterMove::on(const NodeId& from, const wire::RegisterRowsAsk& ask) {
    if (is_done() || !ask.leads || !has_same_lists(runtime_.routes, ask)) return;
    if (ask.is_done) return enter(Stage::done);
    // Only once for a page: the other one may be unable to reach a majority.
    const bool gives_way = !has_waited_ && (!has_rows_ || from < runtime_.self());
    if (ask.first < first_ || (ask.first == first_ && !gives_way)) return;
    enter(Stage::waiting);
    first_ = ask.first;
    page_ = {};
    has_waited_ = true;
    wake_at_ += runtime_.options.asks_again_after();
}

void RegisterMove::on_round_ended(const Bytes& key, bool has_succeeded) {
    if (begun_.erase(key) == 0) return;
    if (has_succeeded)
        page_.unsettled.erase(key);
    else
        failed_.insert(key);
    wake_at_ = runtime_.now.instant;
}

// ---------------------------------------------------------------------------------------- deciding

RegisterMove::Page RegisterMove::merge_answers() const {
    Page page;
    bool may_skip_rounds = true;
    std::map<BytesView, std::map<NodeId, const wire::RegisterRow*>> registers;
    for (const auto& [node, answer] : answers_) {
        may_skip_rounds = may_skip_rounds && answer.has_same_lists;
        // Beyond the shortest page, not all have told what they hold.
        if (!answer.next.empty() && (page.next.empty() || answer.next < page.next))
            page.next = answer.next;
        for (const wire::RegisterRow& row : answer.rows)
            if (row.row.size() > position_bytes) registers[row.row][node] = &row;
    }
    for (const auto& [row, held] : registers) {
        if (!page.next.empty() && row >= page.next) break;
        if (auto chosen = chosen_of(held); chosen && may_skip_rounds)
            page.chosen.push_back(std::move(*chosen));
        else
            page.unsettled.emplace(row.substr(position_bytes));
    }
    return page;
}

std::optional<wire::RegisterRow> RegisterMove::chosen_of(
    const std::map<NodeId, const wire::RegisterRow*>& held) const {
    const auto ballot_of = [](const auto& one) { return one.second->accepted; };
    const wire::RegisterRow& latest = *std::ranges::max_element(held, {}, ballot_of)->second;
    const wire::RegisterBallot& made = latest.value.made;
    const std::uint64_t version = runtime_.routes.version(partition_);
    // An owner without a row adopts its ordinary record under that round, and might prevail.
    if (made.version == version || made.round <= adopted_round) return std::nullopt;
    // A coordinator proposes only with a round above that of the value that it has found.
    const wire::RegisterBallot ballot{version, made.round, made.run};
    if (latest.accepted == ballot) return latest;
    if (latest.accepted.version == version) return std::nullopt;
    const auto holds = [&](const NodeId& node) {
        return held.contains(node) && held.at(node)->accepted == latest.accepted;
    };
    for (const OwnerList& list : runtime_.routes.lists(partition_)) {
        const bool had_to_accept = list.version <= latest.accepted.version;
        if (had_to_accept &&
            2 * std::ranges::count_if(list.owners, holds) <= std::ssize(list.owners))
            return std::nullopt;
    }
    return wire::RegisterRow{latest.row, ballot, latest.value};
}

}  // namespace dynamo
