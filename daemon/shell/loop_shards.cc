// What the loop does if the shards have loops of their own: it routes messages to them, sends what
// they have packed, and halts them for the steps of the whole node.
#include <algorithm>
#include <chrono>
#include <utility>

#include "daemon/shell/loop.h"
#include "daemon/shell/process/process.h"

namespace dynamo {
namespace {

/// Much shorter than --replica-timeout.
constexpr Duration long_wait = std::chrono::milliseconds(20);

}  // namespace

void Loop::start_shards() {
    for (unsigned shard = 0; shard < storage_.shards().size(); ++shard)
        shard_loops_.push_back(
            std::make_unique<ShardLoop>(node_, shard, options_.durability, bell_));
    resume_shards();
}

Result<void> Loop::route(bool is_last) {
    take_reports();
    const Now began = now_of_system();
    receive();
    for (const auto& loop : shard_loops_) wait_for([&] { return loop->hand_over(); });
    spent_on("waiting for the loops of the shards");
    // After the bell was cleared for the last time.
    for (const auto& loop : shard_loops_) loop->follow_disk();
    const bool is_quiet = !has_due_messages(node_) && !has_file_news() && noticed_.empty() &&
                          from_peers_.empty() && arrived_.empty() && rejections_.empty() &&
                          !needs_early_sample();
    if (is_quiet && !is_last && now_of_system().instant < next_due()) return {};

    if (auto halted = halt_shards(); !halted) return halted;
    spent_on("waiting for the loops of the shards");
    if (auto followed = follow_files(); !followed) return followed;
    const Now now = read_clock();
    const auto noticed = std::exchange(noticed_, {});
    follow(noticed, now);
    for (wire::PeerFrame& frame : from_peers_) serve(frame, now);
    from_peers_.clear();
    spent_on(requests_of_peers);
    serve_arrived(now);
    spent_on(requests_of_clients);
    forget(noticed.gone);
    // The peers have answered meanwhile. If a timer came first, they would seem to be down.
    if (now.instant - began.instant >= long_wait) {
        (void)transport_.wait(Duration(0), bell_.descriptor());
        more_ = !receive_peers(false) || more_;
    }
    do_what_is_due(now_);
    if (auto finished = finish(now.instant); !finished) return finished;
    ++stats_.halts;
    resume_shards();
    return {};
}

/// The rest of the frame is handled later, as if the network had held it back.
void Loop::pass_on(wire::PeerFrame frame, Instant now) {
    const Sender sender(frame.envelope);
    std::vector<wire::PeerMessage> rest;
    for (wire::PeerMessage& message : frame.messages) {
        if (const auto shard = node_.shard_for(frame.envelope, message, now))
            shard_loops_[*shard]->add(sender, std::move(message));
        else
            rest.push_back(std::move(message));
    }
    if (!rest.empty()) from_peers_.push_back({std::move(frame.envelope), std::move(rest)});
}

/// No request overtakes one of the same client that waits for the whole node.
void Loop::pass_on_last_arrived() {
    auto& [from, requests] = arrived_.back();
    if (std::any_of(arrived_.begin(), arrived_.end() - 1,
                    [&](const Arrived& earlier) { return earlier.from.sender == from.sender; }))
        return;
    const bool batches = batching_.contains(from.sender);
    auto next = requests.begin();
    for (; next != requests.end(); ++next) {
        auto* const request = std::get_if<wire::Request>(&*next);
        const auto shard = request ? node_.shard_for(*request) : std::nullopt;
        if (!shard) break;
        if (admits(from, *request))
            shard_loops_[*shard]->add(from.sender, batches, std::move(*request));
    }
    requests.erase(requests.begin(), next);
    if (requests.empty()) arrived_.pop_back();
}

void Loop::take_reports() {
    bell_.clear();
    for (const auto& loop : shard_loops_) {
        ShardLoop::Report report = loop->take_report();
        write_log(report.log);
        for (auto& [address, node, frames] : report.peers)
            (void)transport_.send_peer(address, node, std::move(frames));
        for (auto& [client, frames] : report.clients)
            (void)transport_.send_client(client, std::move(frames));
        for (const auto& [step, commit] : report.times) {
            ++stats_.iterations;
            stats_.iteration.record(step);
            count_commit(commit);
        }
    }
    Transport::Noticed noticed = transport_.take_noticed();
    if (noticed.empty()) return;
    for (const auto& loop : shard_loops_) loop->tell(noticed.paces);
    noticed_.add(noticed);
}

/// It sends meanwhile: the peers wait for it, and the shards for room in their reports.
void Loop::wait_for(const std::function<bool()>& is_done) {
    while (!is_done()) {
        bell_.wait();
        take_reports();
    }
}

/// Returns when all shards have handled and sent all that they were given.
Result<void> Loop::halt_shards() {
    for (;;) {
        std::optional<Error> failure;
        for (const auto& loop : shard_loops_) {
            wait_for([&] { return loop->is_idle(); });
            auto failed = loop->failure();
            if (failed && (!failure || failure->code == Code::storage_full))
                failure = std::move(failed);
        }
        take_reports();
        if (!failure) return {};
        note_failed_commit(*failure, now_of_system().instant);
        node_.commit_failed(*failure);
        if (auto settled = settle(); !settled) return settled;
        for (const auto& [client, is_slow] : noticed_.paces) node_.on_slow(client, is_slow);
        resume_shards();
    }
}

void Loop::resume_shards() {
    node_wakes_at_ = node_.own_wake_at();
    for (const auto& loop : shard_loops_) loop->resume();
}

}  // namespace dynamo
