// Repairs single records with a wrong checksum from the copies of the other owners.
//
//     found by a read or a comparison ──► ask every other owner ──► enough answered: whole again
//
// A damaged record may have been one of the W copies of a write, so the state of one peer does not
// replace it, just as for a partition that was lost (anti_entropy.h). The record is whole again
// when min(N-1, N-W+1) other owners have sent theirs, or all other owners have sent what they have.
// Until then it accepts writes and answers no reads. If too few of them had a whole record, the
// partition counts as lost (daemon/node/runtime/losses.h).
//
// Repairs in progress are not stored: after a restart, damaged records are found again.
//
// Threads: event loop only
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include "daemon/node/local/local_store.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class RecordRepair final : public BackgroundPart {
  public:
    RecordRepair(NodeRuntime& runtime, LocalStore& objects, FailureDetector& failure_detector);

    /// Returns false if the reply does not belong to a question of this part.
    bool on(const NodeId& from, const wire::ReadReply& reply);
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    /// Follows the ring of `runtime.routes`: open repairs start over with the present owners.
    void on_new_ring() override;
    /// Records that are being repaired.
    [[nodiscard]] std::size_t in_progress() const { return jobs_.size(); }

  private:
    struct Job {
        RecordLocation slot;
        std::set<NodeId> answered;
        std::set<NodeId> whole;  ///< owners that sent everything they ever held
        Object joined;
        std::uint64_t stamp = UINT64_MAX;  ///< the lowest fence number at which any part was read
        Instant asked;
        WallMs lost_ms = 0;  ///< as other owners report it
        Instant reports_at;  ///< when it looks again whether a loss is stored; zero: not reported
    };
    void begin(RecordLocation slot);
    void ask(std::uint64_t id, Job& job);
    void ask_again();
    [[nodiscard]] bool is_enough(const Job& job) const;
    /// Notes whether writes may be lost; returns whether the job may end.
    [[nodiscard]] bool report(Job& job);
    void finish(std::map<std::uint64_t, Job>::iterator at);

    NodeRuntime& runtime_;
    LocalStore& store_;
    FailureDetector& failure_detector_;
    std::map<std::uint64_t, Job> jobs_;  ///< by request id
    std::set<Bytes> rows_;               ///< of all jobs
    bool told_ = false;
};

}  // namespace dynamo
