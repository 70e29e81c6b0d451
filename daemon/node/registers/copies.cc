#include "daemon/node/registers/copies.h"

#include <algorithm>

#include "daemon/node/local/record.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

/// A ring change may move all partitions of a node at once.
constexpr std::size_t most_jobs = 16;
/// Most registers of a partition that are being written anew.
constexpr std::size_t max_begun_keys = 64;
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
        job.lost = lost;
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
        if (known != jobs_.end() && known->second.lost == job.lost &&
            known->second.version == job.version && known->second.base == job.base)
            job = std::move(known->second);
    }
    jobs_ = std::move(jobs);
}

// ------------------------------------------------------------------------------------------- work

void RegisterCopies::tick() {
    // What was copied so far may be among the lost rows.
    if (runtime_.storage.is_incomplete(Table::notes())) {
        jobs_.clear();
        return follow();
    }
    if (followed_ != lost_.noted()) follow();
    for (const auto& [key, done] : turns_.take_carried()) {
        const auto at = jobs_.find(runtime_.routes.partition_of(position_of(key)));
        if (at == jobs_.end()) continue;
        at->second.begun.erase(key);
        if (done) at->second.keys.erase(key);
    }
    // A node whose own data is in doubt has to wait, like its transfers.
    if (!runtime_.may(CopyUse::store)) return;
    restored_bytes_ = 0;
    std::size_t working = 0;
    bool ended = false;
    for (auto at = jobs_.begin(); at != jobs_.end() && working < most_jobs;) {
        auto& [partition, job] = *at;
        if (!advance(partition, job) || (job.lost && !settle(partition, job))) {
            ++working;
            ++at;
            continue;
        }
        if (job.lost) {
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
    if (!job.listed) job.listed = is_enough(partition, job);
    if (job.listed && job.keys.empty()) return true;
    if (job.asks_again <= runtime_.now.instant) work_on(partition, job);
    return job.listed && job.keys.empty();
}

/// A loss must be on the disk before this node votes: it would say that there is no value.
bool RegisterCopies::settle(std::uint16_t partition, Job& job) {
    DYN_CHECK(job.lost && runtime_.may(CopyUse::store));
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
    return !runtime_.losses.is_lost(partition) ||
           runtime_.losses.is_durable(runtime_.node_commits());
}

void RegisterCopies::work_on(std::uint16_t partition, Job& job) {
    job.asks_again = runtime_.now.instant + runtime_.options.asks_again_after();
    DYN_CHECK(!job.lost || job.keys.empty());
    if (job.listed) {
        for (const Bytes& key : job.keys) {
            if (job.begun.size() >= max_begun_keys) break;
            if (job.begun.insert(key).second) keys_.push_back(key);
        }
        return;
    }
    for (const NodeId& node : runtime_.routes.serving(partition)) {
        Source& source = job.sources[node];
        if (!job.lost && source.done && (!source.whole || lacks_floor(node, job))) source = {};
        if (source.done || (job.lost && node == runtime_.self())) continue;
        ask(partition, node, source);
    }
    job.listed = is_enough(partition, job);
}

void RegisterCopies::ask(std::uint16_t partition, const NodeId& node, Source& source) {
    DYN_CHECK(!source.done);
    if (source.asked == 0) source.asked = runtime_.next_id();
    const Floor floor = jobs_.at(partition).floor;
    const auto question = [&] {
        return wire::RegisterRowsAsk{source.asked, partition, source.next, floor.ballot,
                                     floor.forgotten_ms};
    };
    if (node != runtime_.self()) return runtime_.send(node, question());
    while (!source.done) {
        auto reply = voter_.rows(question());
        if (reply.status == wire::PeerStatusCode::storage) return;
        take(partition, jobs_.at(partition), node, reply);
    }
}

void RegisterCopies::on(const NodeId& from, const wire::RegisterRowsReply& reply) {
    for (auto& [partition, job] : jobs_) {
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
        if (!job.lost)
            job.keys.insert(row.row.substr(position_bytes));
        else if (!voter_.learn(partition, row))
            return;  // asked again later
    }
    source.floor = {reply.floor, reply.forgotten_ms};
    if (job.lost && !voter_.raise_floor(partition, source.floor)) return;
    if (!job.lost && job.floor.joined(source.floor) != job.floor) {
        job.floor = job.floor.joined(source.floor);
        job.asks_again = runtime_.now.instant;
    }
    // It was asked before the floor was known.
    if (!job.lost && lacks_floor(from, job))
        job.asks_again = std::min(job.asks_again, runtime_.now.instant + settle_interval);
    job.lost_ms = std::max(job.lost_ms, reply.lost_ms);
    source.asked = 0;
    source.next = reply.next;
    source.done = reply.next.empty();
    source.whole = source.whole && reply.status == wire::PeerStatusCode::ok;
}

/// An older release does not raise its floor when it is asked.
bool RegisterCopies::lacks_floor(const NodeId& node, const Job& job) const {
    const Floor& floor = job.sources.at(node).floor;
    return floor.joined(job.floor) != floor && !runtime_.lacks(node, wire::Stores::attempts);
}

bool RegisterCopies::is_enough(std::uint16_t partition, const Job& job) const {
    const Routes& routes = runtime_.routes;
    const auto is_done = [&](const NodeId& node) {
        const auto source = job.sources.find(node);
        return source != job.sources.end() && source->second.done;
    };
    // An owner that has lost its registers restores them, or reports the loss. If the partition
    // moved on before that, nobody would.
    const auto is_whole = [&](const NodeId& node) {
        return is_done(node) && job.sources.at(node).whole && !lacks_floor(node, job);
    };
    if (!job.lost)
        return is_majority(routes, partition, is_whole) ||
               std::ranges::all_of(routes.serving(partition), [&](const NodeId& node) {
                   return is_whole(node) || routes.is_lost(node);
               });
    return has_each_value(partition, job, true);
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
    return (or_all_asked && !left) || whole >= owners.size() - owners.size() / 2;
}

Instant RegisterCopies::wake_at() const {
    if (!carried_.empty() || followed_ != lost_.noted()) return runtime_.now.instant;
    Instant wake = Instant::max();
    if (!runtime_.may(CopyUse::store) || runtime_.storage.is_incomplete(Table::notes()))
        return wake;
    std::size_t looked = 0;
    for (const auto& [partition, job] : jobs_) {
        if (++looked > most_jobs) break;
        wake = std::min(wake, job.asks_again);
    }
    return wake;
}

}  // namespace dynamo
