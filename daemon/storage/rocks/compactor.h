// The compactions that RocksDB does not begin by itself. It compacts only as new data arrives.
//
//     dead space      A range of keys is compacted when that frees a fixed share of what it
//                     rewrites. So the work follows what was freed, not the size of the store.
//     small flushes   Tombstone GC needs one every few steps. They are merged with each other;
//                     the library would merge them with the whole next level.
//
// Threads: one owner at a time; each step runs in a thread of its own
// Errors:  go to the events, and the step is repeated
#pragma once

#include <atomic>
#include <future>

#include "daemon/storage/rocks/dead_space.h"
#include "daemon/storage/rocks/events.h"

namespace dynamo::rocks {

class Compactor {
  public:
    Compactor(rocksdb::DB& database, Events& events);
    Compactor(const Compactor&) = delete;
    Compactor& operator=(const Compactor&) = delete;
    /// Cancels a compaction.
    ~Compactor() { is_closing_ = true; }

    void note_commit(std::uint64_t rows, std::uint64_t bytes, bool has_drop);
    enum class Room : std::uint8_t { enough, only_for_deletes, only_for_compaction };
    /// Begins a step if one is due and the last one has ended.
    void tidy(Room room);
    /// Returns whether a compaction runs that is likely to succeed.
    [[nodiscard]] bool is_freeing_space() const { return is_freeing_space_; }

  private:
    using Clock = std::chrono::steady_clock;
    struct Gain {
        std::uint64_t dead_bytes = 0;
        std::uint64_t live_bytes = 0;
    };

    /// Returns whether it has changed files, so that another step may find more to do.
    [[nodiscard]] bool step();
    [[nodiscard]] std::vector<LiveFile> to_merge(std::vector<LiveFile> files) const;
    [[nodiscard]] std::optional<KeyRange> to_compact(std::vector<LiveFile> files) const;
    [[nodiscard]] Gain gain_of(std::span<const LiveFile> files, const KeyRange& keys) const;
    [[nodiscard]] bool is_worth_it(Gain gain) const;
    void merge(std::span<const LiveFile> files);
    void compact(std::span<const LiveFile> files, const KeyRange& keys);
    void note_result(const rocksdb::Status& status);

    rocksdb::DB& database_;
    Events& events_;
    std::uint64_t memtable_bytes_;
    std::atomic<bool> is_closing_ = false;
    std::atomic<bool> is_freeing_space_ = false;

    // Of the owner's thread.
    std::uint64_t changed_rows_ = 0;  ///< since the last pass of `dead_space_` began
    bool has_drop_ = false;           ///< since then
    std::uint64_t recent_bytes_ = 0;  ///< since the last call of tidy()
    Clock::time_point busy_at_;
    std::uint64_t flushes_ = 0;  ///< when the last step began
    bool is_step_due_ = true;

    // Of a step, while one runs.
    Room room_ = Room::enough;
    bool is_busy_ = false;
    DeadSpace dead_space_;
    bool has_worked_ = true;  ///< the last compaction of a range
    bool is_pass_done_ = false;
    std::uint64_t stored_bytes_ = 0;
    Clock::time_point retry_at_;

    std::future<bool> step_;  ///< last, so that it ends first
};

}  // namespace dynamo::rocks
