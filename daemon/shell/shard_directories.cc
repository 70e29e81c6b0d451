#include "daemon/shell/shard_directories.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <set>
#include <system_error>
#include <vector>

#include "daemon/node/options.h"
#include "daemon/storage/files.h"

namespace dynamo {

namespace {

/// "shard-000" + this + TIME
constexpr std::string_view damaged_infix = ".damaged-";
constexpr std::size_t shard_name_bytes = 9;
/// The name of a shard while it is removed.
constexpr std::string_view unused_name = "shard-unused";
constexpr WallMs hour = 3'600'000;
/// How long a shard must serve after a complete check before it is trusted again.
constexpr auto watch_time = std::chrono::hours(1);

/// "20260131T235959Z": sorts by time, and needs no quoting.
std::string stamp_of(WallMs wall) {
    const auto seconds = static_cast<std::time_t>(wall / 1000);
    std::tm parts{};
    (void)gmtime_r(&seconds, &parts);
    std::array<char, 32> text{};
    const auto length = std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", &parts);
    return {text.data(), length};
}

/// Returns what follows `damaged_infix` in the names of the shards that were set aside. Those of
/// one time count once.
Result<std::set<std::string>> stamps_aside(const std::filesystem::path& directory) {
    const auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    std::set<std::string> stamps;
    for (const std::string& name : *names)
        if (name.starts_with("shard-") && name.find(damaged_infix) == shard_name_bytes)
            stamps.insert(name.substr(shard_name_bytes + damaged_infix.size()));
    return stamps;
}

/// Returns the free bytes that a move into so many shards needs: for a partition at both places,
/// and for the logs. They have each row of the journals twice (daemon/storage/open.cc), and are
/// deleted in whole files, after a checkpoint.
std::uint64_t room_to_move(std::uint64_t stored, std::uint64_t disk, unsigned shards,
                           const StorageOptions& options) {
    constexpr std::uint64_t log_file_bytes = 32u << 20;
    const std::uint64_t logs = std::min(disk / 32, options.journal_bytes) +
                               options.checkpoint_bytes / 2 + shards * log_file_bytes;
    return 2 * (stored / options.partitions + std::min(stored, logs));
}

/// After an error it is neither there nor missing.
bool is_missing(const std::filesystem::path& path) {
    std::error_code unknown;
    return std::filesystem::symlink_status(path, unknown).type() ==
           std::filesystem::file_type::not_found;
}

bool is_there(const std::filesystem::path& path) {
    std::error_code unknown;
    return std::filesystem::exists(std::filesystem::symlink_status(path, unknown));
}

/// Returns whether other members have the data of this node.
bool are_elsewhere(const Replicas& replicas) { return replicas.members > 1 && replicas.copies > 1; }

}  // namespace

Replicas replicas_of(const std::optional<RingState>& ring, const NodeId& self) {
    if (!ring) return {};
    const auto& head = ring->head();
    // If the node is no member any more, no other node would send its data again.
    if (std::ranges::find(head.members, self, &Member::id) == head.members.end()) return {};
    return {head.members.size(), head.copies};
}

ShardDirectories::ShardDirectories(std::filesystem::path directory, unsigned count,
                                   const StorageDoor& door, Log& log)
    : directory_(std::move(directory)),
      count_(count),
      suspect_note_(directory_ / "shard-suspect"),
      watch_note_(directory_ / "shard-watched"),
      door_(door),
      log_(log) {}

// ------------------------------------------------------------------------------------- how many

std::filesystem::path ShardDirectories::path(unsigned shard) const {
    return directory_ / fmt::format("shard-{:03}", shard);
}

unsigned ShardDirectories::present() const {
    unsigned count = most_shards;
    while (count > count_ && !is_there(path(count - 1))) --count;
    return count;
}

std::string ShardDirectories::paths() const {
    const unsigned count = present();
    return path(0).string() + (count == 1 ? "" : " to " + path(count - 1).filename().string());
}

/// The shards together need no more memory than one, and recover no longer.
StorageOptions ShardDirectories::options_of(unsigned shard, StorageOptions all) const {
    constexpr std::uint64_t least_between_checkpoints = 64u << 20;
    const unsigned count = present();
    all.directory = path(shard);
    if (count == 1) return all;
    all.cache_bytes = std::max(all.cache_bytes / count, least_cache_bytes);
    all.stores = count;
    all.buffer_bytes /= count;
    all.journal_bytes /= count;
    all.checkpoint_bytes = std::max(all.checkpoint_bytes / count, least_between_checkpoints);
    const auto first_of = [&](unsigned one) {
        return static_cast<std::uint16_t>((one * all.partitions + count - 1) / count);
    };
    all.first_partition = first_of(shard);
    all.partitions = first_of(shard + 1);
    return all;
}

Result<void> ShardDirectories::check_all(const StorageOptions& options) const {
    for (unsigned shard = 0, count = present(); shard < count; ++shard)
        if (auto whole = door_.check(options_of(shard, options)); !whole) return whole;
    return {};
}

Result<OpenShards> ShardDirectories::open_all(const StorageOptions& options) const {
    std::vector<std::unique_ptr<Storage>> storages;
    std::vector<Storage*> shards;
    for (unsigned shard = 0, count = present(); shard < count; ++shard) {
        auto opened = door_.open(options_of(shard, options));
        if (!opened) return std::unexpected(opened.error());
        shards.push_back(storages.emplace_back(std::move(*opened)).get());
    }
    ShardSet set(std::move(shards));
    if (auto fit = set.open(options.partitions); !fit) {
        if (fit.error().code == Code::refused)
            fit.error().message += fmt::format(
                "; they are from different times: move all shards but {} away, or restore all "
                "from one copy",
                path(0).string());
        return std::unexpected(fit.error());
    }
    return OpenShards{std::move(storages), std::move(set)};
}

Result<OpenShards> ShardDirectories::open(const StorageOptions& options, const Replicas& replicas,
                                          std::uint64_t limit, WallMs now) {
    std::error_code ignored;
    std::filesystem::remove_all(directory_ / unused_name, ignored);
    std::vector<unsigned> added;
    for (unsigned shard = 0, count = present(); shard < count; ++shard)
        if (is_missing(path(shard))) added.push_back(shard);
    auto shards = open_undamaged(options, replicas, limit, now);
    if (shards)
        if (auto room = check_room(shards->set, options); !room)
            shards = std::unexpected(room.error());
    if (!shards) {
        // They are empty, and would stand in the way of the old number or of a restored shard.
        for (const unsigned shard : added) (void)remove_empty(shard);
        if (shards.error().code == Code::storage_full && !added.empty() && added.front() > 0)
            shards.error().message += "; or start with as many --loops as before";
        return shards;
    }
    auto divided = divide(std::move(*shards), options);
    if (!divided && divided.error().code == Code::corrupt)
        return std::unexpected(suspect(divided.error(), now));
    return divided;
}

/// A move that has begun has to end before the node can serve, so it must not run out of space.
Result<void> ShardDirectories::check_room(const ShardSet& set,
                                          const StorageOptions& options) const {
    if (set.is_divided_into(count_) || set.is_moving()) return {};
    const auto usage = set.usage();
    if (!usage) return std::unexpected(usage.error());
    const auto disk = disk_bytes_at(directory_);
    if (!disk) return std::unexpected(disk.error());
    const std::uint64_t needed = room_to_move(usage->stored_bytes, *disk, count_, options);
    if (usage->free_bytes >= needed) return {};
    return fail(Code::storage_full,
                fmt::format("moving the data for --loops {} needs {} more free bytes at {}; "
                            "nothing was moved; free space on that disk",
                            count_, needed - usage->free_bytes, directory_.string()));
}

Result<OpenShards> ShardDirectories::divide(OpenShards shards, const StorageOptions& options) {
    if (!shards.set.is_divided_into(count_)) {
        log_.write(Severity::info,
                   fmt::format("divides the data into {} for --loops; if this is interrupted, the "
                               "next start goes on with it",
                               count_ == 1 ? "1 shard" : fmt::format("{} shards", count_)));
        if (auto done = shards.set.divide_into(count_, options.partitions); !done) {
            done.error().message = "cannot move the data for --loops: " + done.error().message +
                                   "; nothing is lost, and the next start goes on with it";
            return std::unexpected(done.error());
        }
    }
    const auto opened = static_cast<unsigned>(shards.storages.size());
    if (opened == count_) return shards;
    shards.storages.clear();
    for (unsigned shard = opened; shard-- > count_;)
        if (auto removed = remove_empty(shard); !removed) return std::unexpected(removed.error());
    return open_all(options);
}

/// It gets another name first: a shard without some of its files would count as damaged.
Result<void> ShardDirectories::remove_empty(unsigned shard) const {
    const auto unused = directory_ / unused_name;
    if (std::rename(path(shard).c_str(), unused.c_str()) != 0 && errno != ENOENT)
        return std::unexpected(system_error("remove", path(shard), errno));
    if (auto synced = sync_directory(directory_); !synced) return synced;
    std::error_code ignored;
    std::filesystem::remove_all(unused, ignored);
    return {};
}

// --------------------------------------------------------------------------------------- damage

Result<OpenShards> ShardDirectories::open_undamaged(const StorageOptions& options,
                                                    const Replicas& replicas, std::uint64_t limit,
                                                    WallMs now) {
    const auto trust = look_at_notes();
    if (!trust) return std::unexpected(trust.error());
    auto opened = open_checked(options, *trust);
    if (opened || opened.error().code != Code::corrupt) return opened;
    const Error damage = opened.error();
    if (const auto reason = reason_to_keep(replicas, limit, now); !reason.empty()) {
        if (*trust != Trust::lost && !are_elsewhere(replicas)) {
            opened = open_only_copy(options, damage);
            if (opened || opened.error().code != Code::corrupt) return opened;
        }
        return fail(Code::corrupt, damage.message + "; " + reason);
    }
    const auto aside = move_aside(now);
    if (!aside) return std::unexpected(aside.error());
    log_.write(
        Severity::error,
        fmt::format("the shard is damaged: {}; all data of this node, hints included, was set "
                    "aside as {} and is now copied from the other replicas; remove that "
                    "when they are in good order",
                    damage.message, aside->string()));
    if (const auto forgotten = forget(); !forgotten) return std::unexpected(forgotten.error());
    return open_all(options);
}

Result<OpenShards> ShardDirectories::open_checked(const StorageOptions& options, Trust trust) {
    if (trust == Trust::lost)
        return fail(Code::corrupt,
                    fmt::format("it broke again after a complete check had found no damage "
                                "(without {} it is checked once more)",
                                watch_note_.string()));
    if (trust == Trust::suspected) {
        log_.write(Severity::warning,
                   "recovers the shard, and reads all of it before it continues");
        if (const auto whole = check_all(options); !whole) return std::unexpected(whole.error());
    }
    auto opened = open_all(options);
    if (!opened || trust != Trust::suspected) return opened;
    if (const auto watched = watch(); !watched) return std::unexpected(watched.error());
    log_.write(Severity::warning,
               "the shard was read completely and has no damage, so it stays in use; if it breaks "
               "again within an hour, it is set aside");
    return opened;
}

Result<OpenShards> ShardDirectories::open_only_copy(const StorageOptions& options,
                                                    const Error& damage) {
    log_.write(
        Severity::warning,
        fmt::format("{}; no other member has the data, so what the disk has is recovered and "
                    "checked",
                    damage.message));
    // The kernel reports lost writes once, when a shard is opened. Further shards may not have
    // been.
    for (unsigned shard = 1, count = present(); shard < count; ++shard)
        (void)door_.open(options_of(shard, options));
    if (const auto whole = check_all(options); !whole) return std::unexpected(whole.error());
    auto opened = open_all(options);
    if (opened)
        log_.write(Severity::warning,
                   "the shard was read completely and has no damage, so it stays in use");
    return opened;
}

std::string ShardDirectories::reason_to_keep(const Replicas& replicas, std::uint64_t limit,
                                             WallMs now) const {
    const auto advice = fmt::format(
        "restore {} from a copy, or move it aside and start without it: the other "
        "replicas send the data again",
        paths());
    // If no other node has the data, an operator must know what is lost before it is.
    const auto alone = [&](std::string_view why) {
        return fmt::format(
            "{}, so the shard is kept as it is; restore {} from a copy, or move it "
            "aside to start without its data",
            why, paths());
    };
    if (replicas.members == 0) return alone("this node is no member of a ring");
    if (replicas.members == 1) return alone("no other member has the data");
    if (replicas.copies < 2) return alone("no key has a second copy");
    if (limit == 0) return "--set-aside-limit is 0; " + advice;
    // If the clock was set back, older shards look recent, which is the safe side.
    const auto recent = set_aside_since(now - hour);
    if (!recent) return recent.error().message + "; " + advice;
    if (*recent >= limit)
        return fmt::format(
            "{} damaged shards were set aside within an hour, and --set-aside-limit is {}: the "
            "disk under {} is failing; replace it, or remove {}{}* and {}",
            *recent, limit, directory_.string(), (directory_ / "shard-*").string(), damaged_infix,
            advice);
    return {};
}

Result<std::filesystem::path> ShardDirectories::move_aside(WallMs now) const {
    const auto all = (present() == 1 ? path(0) : directory_ / "shard-*").string();
    const auto first = std::string(damaged_infix) + stamp_of(now);
    auto suffix = first;
    const auto aside = [&](unsigned shard) { return path(shard).string() + suffix; };
    for (int number = 2; is_there(aside(0)); ++number) suffix = first + fmt::format("-{}", number);
    // If only some are moved, the next start finds the others damaged.
    for (unsigned shard = 0, count = present(); shard < count; ++shard)
        if (std::rename(path(shard).c_str(), aside(shard).c_str()) != 0 && errno != ENOENT)
            return std::unexpected(system_error("set aside", path(shard), errno));
    if (const auto synced = sync_directory(directory_); !synced)
        return std::unexpected(synced.error());
    return all + suffix;
}

Result<std::size_t> ShardDirectories::set_aside_since(WallMs first) const {
    const auto stamps = stamps_aside(directory_);
    if (!stamps) return std::unexpected(stamps.error());
    const auto since = stamp_of(first);
    return static_cast<std::size_t>(
        std::ranges::count_if(*stamps, [&](const auto& stamp) { return stamp >= since; }));
}

std::size_t ShardDirectories::set_aside() const {
    const auto stamps = stamps_aside(directory_);
    return stamps ? stamps->size() : 0;
}

Error ShardDirectories::suspect(Error error, WallMs now) {
    const auto text = fmt::format("{} {}\n", stamp_of(now), error.message);
    auto noted = replace_file(suspect_note_, text);
    if (!noted) {
        // A full disk has room for a file name at least.
        const FileHandle file(::open(suspect_note_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        if (file.is_open()) noted = sync_directory(directory_);
    }
    error.message = "the storage engine is broken: " + error.message;
    error.message +=
        noted ? fmt::format("; the next start {}, because of {}",
                            is_watched_ ? "sets the shard aside" : "recovers and reads everything",
                            suspect_note_.string())
              : "; the next start will not know that: " + noted.error().message;
    return error;
}

Result<ShardDirectories::Trust> ShardDirectories::look_at_notes() {
    const auto watch_note = read_small_file(watch_note_);
    if (!watch_note) return std::unexpected(watch_note.error());
    const auto note = read_small_file(suspect_note_);
    if (!note) return std::unexpected(note.error());
    is_watched_ = watch_note->has_value();
    if (!note->has_value()) return is_watched_ ? Trust::watched : Trust::full;
    const auto text = note->value().substr(0, note->value().find('\n'));
    log_.write(Severity::warning,
               fmt::format("the last process ended because its storage engine broke ({})",
                           text.empty() ? "the disk was too full to say more" : text));
    if (!is_watched_ || is_there(path(0))) {
        return is_watched_ ? Trust::lost : Trust::suspected;
    }
    // The shard was moved away since, by hand or by a process that was killed before it removed the
    // note.
    if (const auto forgotten = forget(); !forgotten) return std::unexpected(forgotten.error());
    return Trust::full;
}

Result<void> ShardDirectories::watch() {
    if (std::rename(suspect_note_.c_str(), watch_note_.c_str()) != 0)
        return std::unexpected(system_error("rename", suspect_note_, errno));
    is_watched_ = true;
    return sync_directory(directory_);
}

Result<void> ShardDirectories::forget() {
    for (const auto& note : {watch_note_, suspect_note_})
        if (::unlink(note.c_str()) != 0 && errno != ENOENT)
            return std::unexpected(system_error("remove", note, errno));
    is_watched_ = false;
    return sync_directory(directory_);
}

void ShardDirectories::still_runs(Instant now) {
    if (!runs_since_) runs_since_ = now;
    if (!is_watched_ || now - *runs_since_ < watch_time) return;
    if (const auto forgotten = forget(); !forgotten) {
        log_.write_rarely("watch", Severity::warning, forgotten.error().message);
        return;
    }
    log_.write(Severity::info, "the shard has served for an hour: it is trusted again");
}

}  // namespace dynamo
