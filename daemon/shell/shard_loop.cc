#include "daemon/shell/shard_loop.h"

#include <pthread.h>

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "daemon/node/runtime/message_parts.h"
#include "daemon/shell/packing.h"
#include "daemon/shell/process/process.h"
#include "daemon/shell/process/watchdog.h"

namespace dynamo {
namespace {

/// With so much in a queue, the main loop receives no more.
constexpr std::size_t most_queued = 8192;
constexpr std::size_t most_queued_bytes = 2u << 20;
/// With so much in the report, the thread takes no step: the clients may not fetch it.
constexpr std::size_t most_reported_bytes = 2u << 20;
/// Messages whose keys are expected together. After each few the time is checked.
constexpr std::size_t prefetched_messages = 64;
constexpr std::size_t messages_between_looks = 8;
constexpr Duration longest_step = std::chrono::milliseconds(20);

template <typename T>
void append(std::vector<T>& to, std::vector<T>& from) {
    if (to.empty())
        to.swap(from);
    else
        std::ranges::move(from, std::back_inserter(to));
    from.clear();
}

}  // namespace

ShardLoop::ShardLoop(Node& node, unsigned shard, Durability durability, Bell& bell)
    : node_(node),
      shard_(node.shard(shard)),
      durability_(durability),
      bell_(bell),
      thread_([this, shard] { run(shard); }) {
    (void)pthread_setname_np(thread_.native_handle(), ("loop-" + std::to_string(shard)).c_str());
}

ShardLoop::~ShardLoop() {
    {
        const std::lock_guard hold(lock_);
        stops_ = true;
    }
    to_work_.notify_one();
    thread_.join();
}

// ------------------------------------------------------------------------------- for the main loop

void ShardLoop::add(ClientHandle client, bool batches, wire::Request&& request) {
    added_.bytes += weight_of(request.body);
    added_.messages.emplace_back(std::in_place_type<FromClient>, client, batches,
                                 std::move(request));
}

void ShardLoop::add(const Sender& from, wire::PeerMessage&& message) {
    added_.bytes += weight_of(message);
    added_.messages.emplace_back(std::in_place_type<FromPeer>, from, std::move(message));
}

bool ShardLoop::is_full() const {
    return queued_.messages.size() >= most_queued || queued_.bytes >= most_queued_bytes;
}

bool ShardLoop::hand_over() {
    if (added_.messages.empty()) return true;
    {
        const std::lock_guard hold(lock_);
        if (is_full() && !failure_) return false;
        append(queued_.messages, added_.messages);
        queued_.bytes += std::exchange(added_.bytes, 0);
        has_work_ = true;
    }
    to_work_.notify_one();
    return true;
}

void ShardLoop::follow_disk() {
    const std::uint64_t synced = shard_.runtime.storage.synced();
    if (std::exchange(synced_, synced) == synced) return;
    {
        const std::lock_guard hold(lock_);
        has_work_ = has_synced_ = true;
    }
    to_work_.notify_one();
}

void ShardLoop::tell(std::span<const Pace> paces) {
    const std::lock_guard hold(lock_);
    paces_.insert(paces_.end(), paces.begin(), paces.end());
}

ShardLoop::Report ShardLoop::take_report() {
    const std::lock_guard hold(lock_);
    wake_at_ = report_.wake_at.value_or(wake_at_);
    if (report_.bytes >= most_reported_bytes) to_work_.notify_one();
    return std::exchange(report_, {});
}

bool ShardLoop::is_idle() {
    const std::lock_guard hold(lock_);
    return failure_ || !has_work_;
}

void ShardLoop::resume() {
    wake_at_ = shard_.wake_at();
    const std::lock_guard hold(lock_);
    paces_.clear();
    const bool has_next = shard_.coordinator.admission().may_have_next();
    has_work_ = has_work_ || has_next;
    if (std::exchange(failure_, std::nullopt) || has_next) to_work_.notify_one();
}

// -------------------------------------------------------------------------------------- the thread

void ShardLoop::run(unsigned shard) {
    Heartbeat heartbeat(shard);
    std::unique_lock hold(lock_);
    for (;;) {
        to_work_.wait(hold, [this] {
            return stops_ || (has_work_ && !failure_ && report_.bytes < most_reported_bytes);
        });
        if (stops_) return;
        has_synced_ = false;
        const bool makes_room = taken_.messages.empty() && is_full();
        if (taken_.messages.empty()) std::swap(taken_, queued_);
        for (const auto& [client, is_slow] : std::exchange(paces_, {}))
            shard_.coordinator.on_slow(client, is_slow);
        hold.unlock();
        if (makes_room) bell_.ring();
        heartbeat.busy();
        auto failure = step();
        heartbeat.idle();
        hold.lock();
        failure_ = std::move(failure);
        has_work_ = has_synced_ || !taken_.messages.empty() || !queued_.messages.empty();
        hold.unlock();
        bell_.ring();
        hold.lock();
    }
}

std::optional<Error> ShardLoop::step() {
    const Now began = now_of_system();
    for (Now now = began; !taken_.messages.empty(); now = now_of_system()) {
        handle_next_few(now);
        if (shard_.read_turns.has_read_much() || now.instant - began.instant >= longest_step) break;
    }
    begin_waiting();
    auto finished = finish_round(shard_, *this, durability_);
    round_.times.push_back({commit_ended_ - began.instant, commit_ended_ - commit_began_});
    round_.wake_at =
        finished && !shard_.runtime.storage.broken() ? shard_.wake_at() : commit_ended_;
    publish(std::exchange(round_, {}));
    return finished ? std::nullopt : std::optional(std::move(finished.error()));
}

void ShardLoop::begin_waiting() {
    const Now began = now_of_system();
    bool has_next = true;
    for (Now now = began; has_next && now.instant - began.instant < longest_step &&
                          !shard_.read_turns.has_read_much();
         now = now_of_system())
        has_next = shard_.begin_waiting(now);
    if (!has_next && taken_.messages.empty()) shard_.coordinator.admission().on_work_done();
}

Result<void> ShardLoop::commit(Durability durability, Seal /*seal*/) {
    commit_began_ = now_of_system().instant;
    auto committed = shard_.runtime.storage.commit(durability);
    commit_ended_ = now_of_system().instant;
    return committed;
}

Instant ShardLoop::send(Outbox& outbox) {
    pack(outbox.peers, round_);
    pack_for_clients(outbox.clients, batching_, [&](ClientHandle client, wire::Frames frames) {
        round_.bytes += frames.body.size();
        round_.clients.emplace_back(client, std::move(frames));
        return true;
    });
    round_.log = std::move(outbox.log);
    return commit_ended_;
}

void ShardLoop::handle_next_few(Now now) {
    const auto left = std::span(taken_.messages).subspan(handled_);
    const auto few = left.first(std::min(left.size(), prefetched_messages));
    keys_.clear();
    for (const auto& one : few) {
        const auto* const asked = std::get_if<FromClient>(&one);
        const BytesView key =
            asked ? key_in(asked->request) : key_in(std::get<FromPeer>(one).message);
        if (!key.empty()) keys_.push_back(key);
    }
    Admission& admission = shard_.coordinator.admission();
    // What has to wait may be refused, and then its rows are not needed.
    if (!hold_up_.follow(admission) && keys_.size() > 1) shard_.expect(keys_);
    for (auto& one : few) {
        if (++handled_ % messages_between_looks == 0) (void)hold_up_.follow(admission);
        if (auto* const asked = std::get_if<FromClient>(&one)) {
            if (asked->batches) batching_.insert(asked->client);
            shard_.on_client(asked->client, std::move(asked->request), now);
        } else {
            const auto& [from, message] = std::get<FromPeer>(one);
            shard_.on_peer(from, message, now);
        }
        if (shard_.read_turns.has_read_much()) break;
    }
    if (handled_ < taken_.messages.size()) return;
    taken_.messages.clear();
    taken_.bytes = handled_ = 0;
}

void ShardLoop::pack(const std::vector<Outbox::ToPeer>& messages, Report& report) const {
    if (messages.empty()) return;
    pack_for_peers(node_.envelope(), messages,
                   [&](std::string_view address, const NodeId& node, wire::Frames frames) {
                       report.bytes += frames.body.size();
                       report.peers.push_back({std::string(address), node, std::move(frames)});
                   });
}

void ShardLoop::publish(Report report) {
    const std::lock_guard hold(lock_);
    append(report_.peers, report.peers);
    append(report_.clients, report.clients);
    append(report_.log, report.log);
    append(report_.times, report.times);
    if (report.wake_at) report_.wake_at = report.wake_at;
    report_.bytes += report.bytes;
}

}  // namespace dynamo
