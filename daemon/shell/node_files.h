// Does the node's saves (daemon/node/runtime/saves.h) and scrubs its data directory, beside the
// loop.
//
// Threads: the main loop's. From construction on, only the worker uses the data directory's files.
// Errors:  after one of a save the process has to end
#pragma once

#include <atomic>
#include <future>
#include <optional>

#include "daemon/fs/disk_worker.h"
#include "daemon/node/round.h"
#include "daemon/shell/bell.h"
#include "daemon/shell/data_dir/data_directory.h"
#include "daemon/shell/process/log.h"

namespace dynamo {

class NodeFiles final : private SaveIo {
  public:
    /// `bell` rings when a save or a scrub has ended.
    NodeFiles(ShardSet& storage, DataDirectory& directory, Log& log, Bell& bell);

    /// `save` has to stay as it is until its result is taken.
    void begin_save(const Save& save);
    [[nodiscard]] bool has_saved() const { return has_ended(save_); }
    /// Waits for the result, unless has_saved().
    [[nodiscard]] Result<void> take_saved() { return save_.get(); }

    /// Has identity, ring and vote verified and repaired. A scrub that is running may have read
    /// them already, so one more can wait behind it.
    void scrub();
    [[nodiscard]] bool is_scrubbing() const { return scrub_.valid() && !has_ended(scrub_); }
    void wait_for_scrub() const {
        if (scrub_.valid()) scrub_.wait();
    }
    [[nodiscard]] std::uint64_t repaired_copies() const { return repaired_copies_; }

  private:
    [[nodiscard]] Result<void> sync_shards(bool secures_notes) override {
        return storage_.make_durable(secures_notes);
    }
    [[nodiscard]] Result<void> save_ring(const RingState& ring) override {
        return directory_.save_ring(ring);
    }
    [[nodiscard]] Result<void> save_vote(const wire::Ballots& vote) override {
        return directory_.save_vote(vote);
    }

    ShardSet& storage_;
    DataDirectory& directory_;
    Log& log_;
    std::atomic<std::uint64_t> repaired_copies_;
    std::atomic<bool> is_scrub_queued_ = false;
    std::future<Result<void>> save_;
    std::future<void> scrub_;  ///< the last one
    DiskWorker worker_;        // last, so that its jobs end before all else
};

}  // namespace dynamo
