#include "daemon/node/recovery/record_repair.h"

#include <algorithm>
#include <utility>

#include "daemon/node/local/notes.h"
#include "daemon/node/recovery/learn.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::size_t max_jobs = 64;
/// A job that waits for the table of losses looks so often: shards cannot ask side by side.
constexpr Duration report_interval = std::chrono::milliseconds(20);

}  // namespace

RecordRepair::RecordRepair(NodeRuntime& runtime, LocalStore& objects,
                           FailureDetector& failure_detector)
    : runtime_(runtime), store_(objects), failure_detector_(failure_detector) {}

void RecordRepair::on_new_ring() {
    // They begin again with the new owners. Nothing else may read these records for a long time.
    for (const auto& [id, job] : jobs_) {
        if (!runtime_.routes.serves(runtime_.self(), job.slot.partition)) continue;
        if (const auto held = store_.read(job.slot); !held || (*held)->partial)
            store_.note_damage(job.slot);
    }
    jobs_.clear();
    rows_.clear();
}

void RecordRepair::tick() {
    ask_again();
    if (jobs_.size() < max_jobs) {
        for (RecordLocation& slot : store_.take_damaged()) {
            if (rows_.contains(slot.row) ||
                !runtime_.routes.serves(runtime_.self(), slot.partition))
                continue;
            jobs_.size() < max_jobs ? begin(std::move(slot)) : store_.note_damage(slot);
        }
    }
    for (auto at = jobs_.begin(); at != jobs_.end();) {
        const auto job = at++;
        if (is_enough(job->second) && report(job->second)) finish(job);
    }
}

Instant RecordRepair::wake_at() const {
    if (store_.has_damage_noted() && jobs_.size() < max_jobs) return {};
    Instant wake = Instant::max();
    for (const auto& [id, job] : jobs_) {
        wake = std::min(wake, is_enough(job) ? job.reports_at
                                             : job.asked + runtime_.options.asks_again_after());
    }
    return wake;
}

/// A loss must be on the disk before the record changes: after a crash the key would be absent.
bool RecordRepair::report(Job& job) {
    const std::uint16_t partition = job.slot.partition;
    if (std::exchange(job.reports_at, runtime_.now.instant + report_interval) == Instant{}) {
        runtime_.losses.merge({partition, job.lost_ms});
        runtime_.note_restored(partition, is_covered(runtime_, partition, [&](const NodeId& owner) {
                                   return job.whole.contains(owner);
                               }));
    }
    return !runtime_.losses.is_lost(partition) || runtime_.has_durable_losses();
}

void RecordRepair::begin(RecordLocation slot) {
    if (!std::exchange(told_, true))
        runtime_.log(Severity::error,
                     "the record of key " + quote(slot.key()) +
                         " is damaged; it is fetched from its other owners (further "
                         "ones are only counted: storage.damaged_records, "
                         "repairs.of_damage)");
    rows_.insert(slot.row);
    const std::uint64_t id = runtime_.next_id();
    Job& job = jobs_[id];
    job.slot = std::move(slot);
    ask(id, job);
}

void RecordRepair::ask(std::uint64_t id, Job& job) {
    job.asked = runtime_.now.instant;
    for (const NodeId& owner : runtime_.routes.serving(job.slot.partition))
        if (owner != runtime_.self() && !job.answered.contains(owner) &&
            failure_detector_.healthy(owner))
            runtime_.send(owner, wire::ReadRequest{id, Bytes(job.slot.key()), {}});
}

void RecordRepair::ask_again() {
    for (auto& [id, job] : jobs_)
        if (job.asked + runtime_.options.asks_again_after() <= runtime_.now.instant) ask(id, job);
}

bool RecordRepair::is_enough(const Job& job) const {
    return is_learnt(
        runtime_, job.slot.partition, OwnCopy::lost,
        [&](const NodeId& owner) { return job.whole.contains(owner); },
        [&](const NodeId& owner) { return job.answered.contains(owner); });
}

bool RecordRepair::on(const NodeId& from, const wire::ReadReply& reply) {
    const auto at = jobs_.find(reply.id);
    if (at == jobs_.end()) return false;
    Job& job = at->second;
    if (!runtime_.routes.serves(from, job.slot.partition)) return true;
    // The owner was restored from a backup: it may lack data, and may have data that was deleted
    // since.
    if (runtime_.fence.is_too_old(reply.fence)) return true;
    // Damage can leave a row whose key is of another partition. No owner of this one has that key,
    // and waiting for one to say so would keep the row for ever.
    const bool is_foreign =
        RecordLocation::of(runtime_.routes, job.slot.key()).partition != job.slot.partition;
    const bool whole = reply.status == wire::PeerStatusCode::ok ||
                       (is_foreign && reply.status == wire::PeerStatusCode::not_owner);
    if (!whole && reply.status != wire::PeerStatusCode::not_ready) return true;
    if (!reply.object.empty()) {
        const auto object = wire::decode_object(reply.object, reply.calls);
        if (!object) {
            runtime_.counters.add("peers.malformed");
            return true;
        }
        merge(job.joined, *object);
        job.stamp = std::min(job.stamp, reply.fence);
    }
    if (!job.answered.insert(from).second) return true;
    if (whole) job.whole.insert(from);
    job.lost_ms = std::max(job.lost_ms, reply.lost_ms);
    return true;
}

void RecordRepair::finish(std::map<std::uint64_t, Job>::iterator at) {
    const Job job = std::move(at->second);
    DYN_CHECK(is_enough(job) && rows_.contains(job.slot.row));
    jobs_.erase(at);
    rows_.erase(job.slot.row);
    // The partition was handed over in the meantime: a record written here now would never be read.
    if (!runtime_.routes.serves(runtime_.self(), job.slot.partition)) return;
    if (!job.joined.empty() && !runtime_.fence.takes(job.stamp)) {
        store_.note_damage(job.slot);
        return;
    }
    if (const auto repaired = store_.repair(job.slot, job.joined); !repaired) {
        runtime_.log(Severity::error,
                     "a damaged record cannot be repaired: " + repaired.error().message);
        store_.note_damage(job.slot);
        return;
    }
    if (job.joined.empty() && runtime_.losses.is_lost(job.slot.partition)) {
        runtime_.log_rarely("lost key", Severity::error,
                            "no other owner has data of key " + quote(job.slot.key()) +
                                ", whose record was damaged; see dyn-repair lost");
        (void)runtime_.storage.put(
            Table::notes(), partition_note(lost_key_prefix, job.slot.partition) + job.slot.row, {});
        return;
    }
    runtime_.counters.add("repairs.of_damage");
}

}  // namespace dynamo
