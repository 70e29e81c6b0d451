#include "daemon/storage/rocks/compactor.h"

#include <algorithm>
#include <utility>

#include "daemon/fs/disk_worker.h"
#include "libdynamo/base/check.h"

namespace dynamo::rocks {
namespace {

/// A store is idle if each call of tidy() finds fewer new bytes than this, for so long.
constexpr std::uint64_t busy_bytes = 64U << 10;
constexpr auto idle_after = std::chrono::seconds(5);
constexpr std::uint64_t min_freed_bytes = 1U << 20;
/// No compaction rewrites more than so many times what it frees.
constexpr std::uint64_t min_freed_share = 1024;
/// The files are sampled again when one part in so many of the store may have died.
constexpr std::uint64_t share_for_a_pass = 128;
/// In each step. There is one in a second, unless the disk is full.
constexpr auto max_sampling_time = std::chrono::milliseconds(20);
constexpr auto compaction_retry_interval = std::chrono::seconds(1);

bool overlaps(const LiveFile& file, const KeyRange& keys) {
    return file.smallestkey < keys.end && file.largestkey >= keys.first;
}

}  // namespace

Compactor::Compactor(rocksdb::DB& database, Events& events)
    : database_(database),
      events_(events),
      memtable_bytes_(database.GetOptions().write_buffer_size),
      dead_space_(database) {}

void Compactor::note_commit(std::uint64_t rows, std::uint64_t bytes, bool has_drop) {
    changed_rows_ += rows;
    recent_bytes_ += bytes;
    has_drop_ = has_drop_ || has_drop;
    // A ring change drops one partition after another, and each would rewrite the same files.
    if (has_drop) busy_at_ = Clock::now();
}

void Compactor::tidy(Room room) {
    if (std::exchange(recent_bytes_, 0) >= busy_bytes) busy_at_ = Clock::now();
    const bool is_busy = room == Room::enough && Clock::now() < busy_at_ + idle_after;
    if (has_ended(step_)) is_step_due_ = step_.get();
    if (step_.valid() || Clock::now() < retry_at_) return;
    const std::uint64_t max_died_bytes = changed_rows_ * dead_space_.max_row_bytes();
    const std::uint64_t share = room == Room::enough ? share_for_a_pass : min_freed_share;
    if (is_pass_done_ &&
        (has_drop_ || max_died_bytes >= std::max(min_freed_bytes, stored_bytes_ / share))) {
        dead_space_.begin_pass();
        is_pass_done_ = false;
        changed_rows_ = 0;
        has_drop_ = false;
    }
    const bool is_as_before = room == room_ && is_busy == is_busy_ && events_.flushes() == flushes_;
    if (!is_step_due_ && is_pass_done_ && is_as_before) return;
    room_ = room;
    is_busy_ = is_busy;
    flushes_ = events_.flushes();
    step_ = std::async(std::launch::async, [this] { return step(); });
}

bool Compactor::step() {
    // The log keeps dead rows too, until their memtable is written.
    constexpr std::uint64_t share_of_memtable = 4;
    const std::uint64_t unflushed =
        property(database_, rocksdb::DB::Properties::kCurSizeActiveMemTable);
    if (!is_busy_ && unflushed > 2 * min_freed_bytes + memtable_bytes_ / share_of_memtable)
        note_result(flush_memtables(database_));

    std::vector<LiveFile> files;
    database_.GetLiveFilesMetaData(&files);
    stored_bytes_ = property(database_, rocksdb::DB::Properties::kLiveSstFilesSize);
    is_pass_done_ = dead_space_.look(files, max_sampling_time);
    if (const auto newest = to_merge(files); newest.size() > 1) {
        merge(newest);
        files.clear();
        database_.GetLiveFilesMetaData(&files);
        is_pass_done_ = false;
    }
    const auto keys = to_compact(files);
    if (keys) compact(files, *keys);
    return keys.has_value();
}

/// Returns the newest files of level 0. A file joins those that together have a quarter of its
/// size, so few files stay, and a row is rewritten only a few times.
std::vector<LiveFile> Compactor::to_merge(std::vector<LiveFile> files) const {
    constexpr std::uint64_t size_ratio = 4;
    constexpr std::uint64_t tiny_bytes = 64U << 10;
    std::erase_if(files, [](const LiveFile& file) { return file.level > 0; });
    if (std::ranges::any_of(files, &LiveFile::being_compacted)) return {};
    if (is_worth_it(gain_of(files, {}))) return files;
    std::ranges::sort(files, std::greater(), &LiveFile::largest_seqno);
    std::vector<LiveFile> newest;
    std::uint64_t bytes = 0;
    for (const LiveFile& file : files) {
        if (file.size > memtable_bytes_ / size_ratio) break;
        if (!newest.empty() && file.size > std::max(tiny_bytes, size_ratio * bytes)) break;
        newest.push_back(file);
        bytes += file.size;
    }
    return newest;
}

/// Deletes are spread over all keys, while a partition that has moved away leaves a few dead files.
std::optional<KeyRange> Compactor::to_compact(std::vector<LiveFile> files) const {
    constexpr std::size_t max_candidates = 16;
    if (is_worth_it(gain_of(files, {}))) return KeyRange{};
    std::ranges::sort(files, std::greater(),
                      [this](const LiveFile& file) { return dead_space_.dead_bytes(file); });
    for (const LiveFile& file : std::span(files).first(std::min(files.size(), max_candidates))) {
        // With fewer dead samples, one of many files would look dead by chance.
        if (2 * dead_space_.dead_bytes(file) < file.size) continue;
        KeyRange keys{file.smallestkey, file.largestkey + '\0'};
        if (is_worth_it(gain_of(files, keys))) return keys;
    }
    return std::nullopt;
}

Compactor::Gain Compactor::gain_of(std::span<const LiveFile> files, const KeyRange& keys) const {
    Gain gain;
    for (const LiveFile& file : files) {
        if (!overlaps(file, keys)) continue;
        const std::uint64_t dead = dead_space_.dead_bytes(file);
        gain.dead_bytes += dead;
        gain.live_bytes += file.size - dead;
    }
    return gain;
}

/// The less else there is to do, or the less room, the smaller a gain is worth the work.
bool Compactor::is_worth_it(Gain gain) const {
    if (gain.dead_bytes < min_freed_bytes) return false;
    // Steady overwrites leave less than that, and the library's own compactions free it.
    if (is_busy_) return gain.dead_bytes >= gain.live_bytes / 4 + 8 * memtable_bytes_;
    if (room_ == Room::enough) return gain.dead_bytes >= gain.live_bytes / 8;
    if (room_ == Room::only_for_deletes) return gain.dead_bytes >= gain.live_bytes / 64;
    return gain.dead_bytes >= gain.live_bytes / min_freed_share;
}

void Compactor::merge(std::span<const LiveFile> files) {
    std::vector<std::string> names;
    for (const LiveFile& file : files) {
        DYN_CHECK(file.level == 0);
        names.push_back(file.name);
    }
    rocksdb::CompactionOptions how;
    how.compression = rocksdb::kLZ4Compression;
    note_result(database_.CompactFiles(how, names, 0));
    // The library reports only its own.
    events_.end_compaction(database_);
}

/// The library goes through the range in parts, each of which fits into the reserved room.
void Compactor::compact(std::span<const LiveFile> files, const KeyRange& keys) {
    rocksdb::CompactRangeOptions how;
    how.exclusive_manual_compaction = false;
    how.allow_write_stall = true;
    how.canceled = &is_closing_;
    const rocksdb::Slice first = keys.first;
    const rocksdb::Slice end = keys.end;
    is_freeing_space_ = has_worked_;
    const rocksdb::Status status = database_.CompactRange(how, &first, &end);
    is_freeing_space_ = false;
    has_worked_ = status.ok();
    note_result(status);
    if (!status.ok()) return;
    // If a file is still there, another compaction would not change it either.
    for (const LiveFile& file : files)
        if (overlaps(file, keys)) dead_space_.reset(file);
}

void Compactor::note_result(const rocksdb::Status& status) {
    if (status.ok()) return;
    retry_at_ = Clock::now() + compaction_retry_interval;
    // Otherwise the library's own compaction has taken the files, or the store is closing.
    if (status.IsIOError() || status.IsCorruption()) (void)events_.failed(status, "compact");
}

}  // namespace dynamo::rocks
