#include "daemon/node/moves/register_copies.h"

#include <algorithm>

#include "daemon/node/local/record.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/loss/rule.h"

namespace dynamo {
namespace {

/// A ring change may move all partitions of a node at once.
constexpr std::size_t most_jobs = 16;
constexpr Duration settle_interval = std::chrono::milliseconds(20);

}  // namespace

void RegisterCopies::rolled_back() {
    jobs_.clear();
    finished_.clear();
    voter_.rolled_back();
    follow();
    // The next commit would fail too, and with it the requests that share it.
    for (auto& [partition, job] : jobs_)
        job.asks_again = runtime_.now.instant + runtime_.options.asks_again_after();
}

void RegisterCopies::on_ring() {
    const auto& serves = runtime_.routes.served_by(runtime_.self());
    for (const std::uint16_t partition : served_)
        if (runtime_.shard_of(partition) == runtime_.shard &&
            !std::ranges::binary_search(serves, partition))
            (void)drop_registers(runtime_.storage, partition);
    served_ = serves;
    follow();
}

// ------------------------------------------------------------------------------------------- jobs

std::map<std::uint16_t, RegisterCopies::Job> RegisterCopies::wanted() const {
    const Routes& routes = runtime_.routes;
    std::map<std::uint16_t, Job> jobs;
    const auto add = [&](std::uint16_t partition, bool lost) {
        Job job;
        if (!lost)
            job.move =
                std::make_unique<RegisterMove>(runtime_, voter_, failure_detector_, partition);
        job.version = routes.version(partition);
        job.base = routes.base(partition);
        jobs.emplace(partition, std::move(job));
    };
    for (const std::uint16_t partition : followed_)
        if (routes.serves(runtime_.self(), partition)) add(partition, true);
    for (const std::uint16_t partition : routes.moving()) {
        if (runtime_.shard_of(partition) != runtime_.shard) continue;
        const auto done = finished_.find(partition);
        if (routes.is_owner(runtime_.self(), partition) &&
            !routes.is_synced(runtime_.self(), partition) &&
            (done == finished_.end() || done->second != routes.version(partition)))
            add(partition, false);
    }
    return jobs;
}

void RegisterCopies::follow() {
    followed_ = lost_.noted();
    auto jobs = wanted();
    for (auto& [partition, job] : jobs) {
        const auto known = jobs_.find(partition);
        if (known != jobs_.end() && !known->second.move == !job.move &&
            known->second.version == job.version && known->second.base == job.base)
            job = std::move(known->second);
    }
    jobs_ = std::move(jobs);
}

// ------------------------------------------------------------------------------------------- work

void RegisterCopies::tick() {
    voter_.move_limits().pay();
    for (const auto& [key, done] : turns_.take_carried()) {
        const auto at = jobs_.find(runtime_.routes.partition_of(position_of(key)));
        if (at != jobs_.end() && at->second.move) at->second.move->on_round_ended(key, done);
    }
    // What was copied so far may be among the lost rows.
    if (runtime_.storage.is_incomplete(Table::notes())) {
        jobs_.clear();
        return follow();
    }
    if (followed_ != lost_.noted()) follow();
    // A node whose own data is in doubt has to wait, like its transfers.
    if (!runtime_.may(CopyUse::store)) return;
    restored_bytes_ = 0;
    std::size_t working = 0;
    bool ended = false;
    for (auto at = jobs_.begin(); at != jobs_.end() && working < most_jobs;) {
        auto& [partition, job] = *at;
        if (!advance(partition, job) || (!job.move && !settle(partition, job))) {
            ++working;
            ++at;
            continue;
        }
        if (!job.move) {
            // If that fails, follow() begins again.
            if (lost_.remove(runtime_.storage, partition)) runtime_.outbox.sync = true;
            ended = true;
        } else {
            finished_[partition] = job.version;
            carried_.emplace_back(partition, job.version);
        }
        at = jobs_.erase(at);
    }
    // What was lost may have to be carried as well.
    if (ended) follow();
}

bool RegisterCopies::advance(std::uint16_t partition, Job& job) {
    // No register exists before all members know them.
    if (runtime_.who_lacks(wire::Stores::registers)) return true;
    const bool is_due = job.asks_again <= runtime_.now.instant;
    if (job.move) {
        if (is_due) job.move->advance(keys_);
        return job.move->is_done();
    }
    if (has_each_value(partition, job, true)) return true;
    if (is_due) work_on(partition, job);
    return false;
}

/// A loss must be on the disk before this node votes: it would say that there is no value.
bool RegisterCopies::settle(std::uint16_t partition, Job& job) {
    DYN_CHECK(!job.move && runtime_.may(CopyUse::store));
    const Instant now = runtime_.now.instant;
    job.asks_again = now + settle_interval;
    if (!job.is_settled && !has_each_value(partition, job, false)) {
        if (!objects_.may(CopyUse::be_source, partition) || restored_bytes_ >= max_restored_bytes)
            return false;
        const auto restored = voter_.restore(partition);
        const auto was_used = lost_.was_used(runtime_.storage, partition);
        if (!restored || !was_used) return false;
        restored_bytes_ += restored->bytes;
        // A value may have been chosen that no record has yet.
        if (restored->has_values || *was_used) runtime_.note_restored(partition, false);
    }
    job.is_settled = true;
    runtime_.losses.merge({partition, job.lost_ms});
    return !runtime_.losses.is_lost(partition) || runtime_.has_durable_losses();
}

void RegisterCopies::work_on(std::uint16_t partition, Job& job) {
    job.asks_again = runtime_.now.instant + runtime_.options.asks_again_after();
    for (const NodeId& node : runtime_.routes.serving(partition))
        if (node != runtime_.self() && !job.sources[node].done)
            ask(partition, node, job.sources[node]);
}

void RegisterCopies::ask(std::uint16_t partition, const NodeId& node, Source& source) {
    DYN_CHECK(!source.done);
    if (source.asked == 0) source.asked = runtime_.next_id();
    runtime_.send(node, wire::RegisterRowsAsk{source.asked, partition, source.next});
}

void RegisterCopies::on(const NodeId& from, const wire::RegisterRowsAsk& ask) {
    const auto job = jobs_.find(ask.partition);
    if (job != jobs_.end() && job->second.move) job->second.move->on(from, ask);
}

void RegisterCopies::on(const NodeId& from, const wire::RegisterRowsReply& reply) {
    voter_.move_limits().heard(from, reply);
    for (auto& [partition, job] : jobs_) {
        if (job.move && job.move->on(from, reply)) return;
        const auto source = job.sources.find(from);
        if (source == job.sources.end() || source->second.asked != reply.id) continue;
        if (reply.status != wire::PeerStatusCode::ok &&
            reply.status != wire::PeerStatusCode::not_ready)
            return;
        take(partition, job, from, reply);
        // A page that could not be stored is asked for again after a pause.
        if (!source->second.done && source->second.asked == 0) ask(partition, from, source->second);
        return;
    }
}

void RegisterCopies::take(std::uint16_t partition, Job& job, const NodeId& from,
                          const wire::RegisterRowsReply& reply) {
    Source& source = job.sources.at(from);
    for (const wire::RegisterRow& row : reply.rows) {
        if (row.row.size() <= position_bytes) continue;
        if (!voter_.learn(partition, row)) return;  // asked again later
    }
    if (!voter_.raise_floor(partition, {reply.floor, reply.forgotten_ms})) return;
    job.lost_ms = std::max(job.lost_ms, reply.lost_ms);
    source.asked = 0;
    source.next = reply.next;
    source.done = reply.next.empty();
    source.whole = source.whole && reply.status == wire::PeerStatusCode::ok;
}

bool RegisterCopies::has_each_value(std::uint16_t partition, const Job& job,
                                    bool or_all_asked) const {
    const auto& lists = runtime_.routes.lists(partition);
    if (lists.empty()) return has_each_value(runtime_.routes.owners(partition), job, or_all_asked);
    return std::ranges::all_of(lists, [&](const OwnerList& list) {
        return has_each_value(list.owners, job, or_all_asked);
    });
}

/// A value was chosen by a majority. This node may have been one of them, so the others that have
/// answered must include one of any such majority.
bool RegisterCopies::has_each_value(std::span<const NodeId> owners, const Job& job,
                                    bool or_all_asked) const {
    std::size_t whole = 0;
    bool left = false;
    for (const NodeId& owner : owners) {
        if (owner == runtime_.self()) continue;
        const auto source = job.sources.find(owner);
        const bool done = source != job.sources.end() && source->second.done;
        whole += done && source->second.whole ? 1 : 0;
        left = left || (!done && !runtime_.routes.is_lost(owner));
    }
    return (or_all_asked && !left) || covers_registers(whole, owners.size());
}

double RegisterCopies::partitions_left() const {
    double left = 0;
    for (const auto& [partition, job] : jobs_) {
        const auto& lists = runtime_.routes.lists(partition);
        if (job.move && !lists.empty() &&
            std::ranges::count(lists.front().owners, runtime_.self()) == 0)
            left += job.move->share_left();
    }
    return left;
}

Instant RegisterCopies::wake_at() const {
    if (!carried_.empty() || turns_.has_carried() || followed_ != lost_.noted() ||
        voter_.move_limits().has_unpaid())
        return runtime_.now.instant;
    Instant wake = Instant::max();
    if (!runtime_.may(CopyUse::store) || runtime_.storage.is_incomplete(Table::notes()))
        return wake;
    std::size_t looked = 0;
    for (const auto& [partition, job] : jobs_) {
        if (++looked > most_jobs) break;
        wake = std::min(wake, std::max(job.asks_again, job.move ? job.move->wake_at() : Instant{}));
    }
    return wake;
}

}  // namespace dynamo
