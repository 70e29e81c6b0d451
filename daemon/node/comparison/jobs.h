// A job is an operator's order to compare all copies of some partitions at once (dyn-repair(1)), in
// addition to the regular comparisons.
//
//     dyn-repair run ──► every member: JobRequest{id, partitions}      each does its share:
//     for each of the partitions that it owns ──► compare with each other owner, all done ──► done
//
// After a comparison this node has everything that the other owner held (anti_entropy.h). So when
// all shares are done, each owner has what any of them held when the job began. Every comparison
// that began after the job counts, whatever started it. If nothing differs, it costs one small
// message.
//
// A share waits for owners that do not answer, for the hours in which it may work, and while the
// requests coordinated here are slow. Storage notes it with the partitions that are left, so it
// continues after a restart; a partition that was compared with only some owners starts over. Ended
// jobs are kept for a while, to be shown.
//
// A job can also be about single keys, a prefix, or what would be repaired (key_scope.h). Such a
// job is not stored. It ends when the tool stops asking for it.
//
// Shape:   the number of jobs is bounded; no job can delay the regular comparisons
// Threads: event loop only
// Errors:  bad_request for invalid requests and unknown jobs; busy if too many jobs are open;
//          storage
#pragma once

#include <map>
#include <optional>
#include <string>

#include "daemon/node/comparison/key_scope.h"
#include "daemon/node/comparison/progress.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Jobs final : public BackgroundPart {
  public:
    Jobs(NodeRuntime& runtime, FailureDetector& failure_detector, const Progress& progress)
        : runtime_(runtime), failure_detector_(failure_detector), progress_(progress) {}

    /// Reads the jobs from storage.
    [[nodiscard]] Result<void> start();
    /// The commit of the present step failed: returns to what storage notes.
    void rolled_back() override;
    /// The ring has changed, or all data here was dropped: looks again what is left to compare.
    /// Partitions that this node does not own any more leave its shares.
    void on_new_ring() override;
    [[nodiscard]] Result<wire::JobReply> on(const wire::JobRequest& request);
    [[nodiscard]] Result<wire::KeyJobReply> on(const wire::KeyJobRequest& request);
    /// Returns the jobs that are stored.
    [[nodiscard]] wire::JobsReply list() const;
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;

    /// Returns what to compare next; none while no job may continue. `width`: how many comparisons
    /// of one job may run.
    [[nodiscard]] std::optional<Turn> next(std::size_t width);
    /// A comparison has ended, which a job may have waited for.
    void look_again(const std::string& its_job);
    /// Returns the earliest time at which next() may return something.
    [[nodiscard]] Instant ready_at() const;
    /// Pauses all jobs until then.
    void rest_until(Instant then);
    /// A comparison of the partition is complete.
    void compared(std::uint16_t partition);
    /// A comparison for the job found this many differing records.
    void moved(const std::string& id, std::size_t records, std::size_t bytes);
    /// A comparison for the job was abandoned.
    void failed(const std::string& id, std::uint16_t partition);
    /// Returns whether a comparison for the job may continue.
    [[nodiscard]] bool may_go_on(const std::string& id);
    /// Returns when; call it only if it may.
    [[nodiscard]] Instant rests_until(const std::string& id) const;
    /// Returns the keys that the job is about; null if it is about whole partitions.
    [[nodiscard]] KeyScope* keys_of(const std::string& id);

  private:
    struct Job {
        wire::JobShare share;  ///< without the list of owners that are down
        std::map<std::uint16_t, std::size_t>
            left;                 ///< partitions, and with how many owners each is to be compared
        Progress::Mark mark = 0;  ///< only comparisons that began after it count
        Instant rests_until;
        Instant next_look{};       ///< it had no turn to begin; those that run go on
        std::uint16_t at = 0;      ///< the partition that is tried first
        std::size_t failures = 0;  ///< rotates the owners, so that each comes first at some time
        bool noted = false;        ///< storage has the present state, or need not have it
        std::optional<KeyScope> keys{};
        Instant asked{};  ///< when the tool last asked for a job about keys
    };
    [[nodiscard]] Result<void> begin(const wire::JobRequest& request);
    [[nodiscard]] Result<void> begin(const wire::KeyJobRequest& request);
    /// Returns an error if no job can begin that is about these partitions.
    [[nodiscard]] Result<void> admits(const wire::JobTerms& terms, BytesView partitions) const;
    void add(Job job, BytesView partitions);
    [[nodiscard]] Result<void> steer(Job& job, wire::JobAction action);
    [[nodiscard]] Result<void> read_notes();
    [[nodiscard]] Result<void> note(Job& job);
    void note_or_log(Job& job);
    /// Looks again what is left, and ends a share with nothing left.
    void settle(Job& job) const;
    [[nodiscard]] bool lacks(const Job& job, std::uint16_t partition, const NodeId& owner) const;
    /// Returns with how many owners the partition is still to be compared.
    [[nodiscard]] std::size_t open_of(const Job& job, std::uint16_t partition) const;
    /// Returns why the job may not continue at present.
    [[nodiscard]] wire::JobWaits held_by(const Job& job) const;
    [[nodiscard]] bool is_busy(const Job& job, std::uint16_t partition) const;
    [[nodiscard]] std::optional<Turn> next_of(Job& job) const;
    [[nodiscard]] wire::JobShare told(const Job& job) const;
    void forget_oldest();

    NodeRuntime& runtime_;
    FailureDetector& failure_detector_;
    const Progress& progress_;
    std::map<std::string, Job> jobs_;
    bool unread_ = false;  ///< storage could not be read
    Instant next_try_;
};

}  // namespace dynamo
