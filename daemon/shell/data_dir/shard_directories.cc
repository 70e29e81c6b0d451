#include "daemon/shell/data_dir/shard_directories.h"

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

#include "daemon/fs/input_file.h"
#include "daemon/node/runtime/options.h"
#include "daemon/storage/format/format.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo {

namespace {

/// "shard-000" + this + TIME
constexpr std::string_view damaged_infix = ".damaged-";
constexpr std::size_t shard_name_bytes = 9;
/// The name of a shard while it is removed.
constexpr std::string_view unused_name = "shard-unused";
/// The names of a shard's replacement, while it is made and when it is complete.
constexpr std::string_view making_suffix = ".salvage";
constexpr std::string_view made_suffix = ".salvaged";
constexpr WallMs hour = 3'600'000;
/// How long a shard must serve after its engine broke before it is trusted again.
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
        if (name.starts_with("shard-") && name.find(damaged_infix) == shard_name_bytes &&
            !name.ends_with(damaged_files_suffix))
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

/// Each engine quotes the system's text.
bool is_io_error(const Error& error) {
    return error.code == Code::storage &&
           error.message.contains(std::generic_category().message(EIO));
}

Result<void> rename_durably(const std::filesystem::path& from, const std::filesystem::path& to) {
    if (std::rename(from.c_str(), to.c_str()) != 0)
        return std::unexpected(system_error("rename", from, errno));
    return sync_directory(to.parent_path());
}

/// Before the shard is replaced: after a kill, nothing else would say that its records have calls.
Result<void> keep_named_calls(const std::filesystem::path& shard,
                              const std::filesystem::path& rebuilt) {
    if (!has_named_calls(shard)) return {};
    const auto format = read_format(rebuilt);
    if (!format) return std::unexpected(format.error());
    return write_format(rebuilt, {.version = format->version, .has_named_calls = true});
}

/// Leaves only what the new shard does not have: a file that both share goes on changing.
void remove_shared_files(const std::filesystem::path& directory) {
    for (const std::string& name : names_in(directory).value_or(std::vector<std::string>{})) {
        std::error_code failed;
        if (name == "ballast" ||
            (std::filesystem::hard_link_count(directory / name, failed) > 1 && !failed))
            std::filesystem::remove(directory / name, failed);
    }
}

}  // namespace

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

bool ShardDirectories::is_new() const { return is_missing(path(0)); }

Result<bool> ShardDirectories::has_named_calls() const {
    if (is_new()) return true;
    for (unsigned shard = 0; shard < present(); ++shard) {
        const auto format = read_format(path(shard));
        if (!format) return std::unexpected(format.error());
        if (format->has_named_calls) return true;
    }
    return false;
}

Result<void> ShardDirectories::clear_named_calls() const {
    for (unsigned shard = 0; shard < present(); ++shard)
        if (auto cleared = dynamo::clear_named_calls(path(shard)); !cleared) return cleared;
    return {};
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

Result<OpenShards> ShardDirectories::open_all(const StorageOptions& options,
                                              const Recovery& recovery) {
    std::vector<std::unique_ptr<Storage>> storages;
    std::vector<Storage*> shards;
    for (unsigned shard = 0, count = present(); shard < count; ++shard) {
        auto opened = open_one(options_of(shard, options), recovery);
        if (!opened) return std::unexpected(opened.error());
        shards.push_back(storages.emplace_back(std::move(*opened)).get());
    }
    ShardSet set(std::move(shards));
    auto fit = set.open(options.partitions);
    // A first shard that has lost its notes looks like that of a node with one loop.
    const bool has_forgotten = !fit && fit.error().code == Code::refused &&
                               set.shards().front()->is_incomplete(Table::notes());
    const bool is_misfit =
        !fit && (fit.error().code == Code::corrupt || has_forgotten) && !set.broken();
    if (is_misfit)
        log_.write(Severity::error,
                   fit.error().message + "; its partitions are compared with their other owners");
    const auto was_salvaged = [](const Storage* shard) {
        return shard->is_incomplete(Table::notes());
    };
    if (is_misfit ||
        (fit && storages.size() > 1 && std::ranges::any_of(set.shards(), was_salvaged)))
        fit = set.rejoin(options.partitions);
    if (!fit) {
        has_broken_ = fit.error().code == Code::corrupt && set.broken();
        if (fit.error().code == Code::refused)
            fit.error().message += fmt::format(
                "; they are from different times: move all shards but {} away and keep them, or "
                "restore all from one copy",
                path(0).string());
        return std::unexpected(fit.error());
    }
    return OpenShards{std::move(storages), std::move(set)};
}

Result<OpenShards> ShardDirectories::open(const StorageOptions& options, std::uint64_t limit,
                                          WallMs now) {
    std::error_code ignored;
    std::filesystem::remove_all(directory_ / unused_name, ignored);
    if (auto finished = finish_replacements(); !finished) return std::unexpected(finished.error());
    const auto trust = look_at_notes();
    if (!trust) return std::unexpected(trust.error());
    std::vector<unsigned> added;
    for (unsigned shard = 0, count = present(); shard < count; ++shard)
        if (is_missing(path(shard))) added.push_back(shard);
    auto shards = open_all(options, {limit, now, *trust == Trust::lost});
    if ((shards || has_broken_) && *trust >= Trust::suspected)
        if (auto noted = *trust == Trust::lost ? forget() : watch(); !noted)
            return std::unexpected(noted.error());
    if (shards)
        if (auto room = check_room(shards->set, options); !room)
            shards = std::unexpected(room.error());
    if (!shards) {
        // They are empty, and would stand in the way of the old number or of a restored shard.
        for (const unsigned shard : added) (void)remove_empty(shard);
        if (shards.error().code == Code::storage_full && !added.empty() && added.front() > 0)
            shards.error().message += "; or start with as many --loops as before";
        if (has_broken_) return std::unexpected(suspect(shards.error(), now));
        return shards;
    }
    auto divided = divide(std::move(*shards), options, {limit, now});
    has_broken_ = !divided && divided.error().code == Code::corrupt;
    if (has_broken_) return std::unexpected(suspect(divided.error(), now));
    return divided;
}

/// Without the note, each start could fail in the same way.
bool ShardDirectories::needs_restart() const { return has_broken_ && is_there(suspect_note_); }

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

Result<OpenShards> ShardDirectories::divide(OpenShards shards, const StorageOptions& options,
                                            const Recovery& recovery) {
    if (!shards.set.is_divided_into(count_)) {
        log_.write(Severity::info,
                   fmt::format("divides the data into {} for --loops; if this is interrupted, the "
                               "next start goes on with it",
                               count_ == 1 ? "1 shard" : fmt::format("{} shards", count_)));
        if (auto done = shards.set.divide_into(count_, options.partitions); !done) {
            done.error().message = "cannot move the data for --loops: " + done.error().message;
            if (done.error().code != Code::corrupt)
                done.error().message += "; nothing is lost, and the next start goes on with it";
            return std::unexpected(done.error());
        }
    }
    const auto opened = static_cast<unsigned>(shards.storages.size());
    if (opened == count_) return shards;
    shards.storages.clear();
    for (unsigned shard = opened; shard-- > count_;)
        if (auto removed = remove_empty(shard); !removed) return std::unexpected(removed.error());
    return open_all(options, recovery);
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

/// It also ends the start if the disk does not tell whether a shard is there: the partitions of a
/// missing one count as incomplete.
Result<void> ShardDirectories::finish_replacements() const {
    for (unsigned shard = 0; shard < most_shards; ++shard) {
        const std::string made = path(shard).string() + std::string(made_suffix);
        const auto has_shard = file_exists(path(shard));
        if (!has_shard) return std::unexpected(has_shard.error());
        const auto has_made = file_exists(made);
        if (!has_made) return std::unexpected(has_made.error());
        if (*has_made && !*has_shard)
            if (auto renamed = rename_durably(made, path(shard)); !renamed) return renamed;
        std::error_code ignored;
        for (const std::string_view suffix : {making_suffix, made_suffix})
            std::filesystem::remove_all(path(shard).string() + std::string(suffix), ignored);
    }
    return {};
}

Result<std::unique_ptr<Storage>> ShardDirectories::open_one(const StorageOptions& options,
                                                            const Recovery& recovery) {
    Result<std::unique_ptr<Storage>> opened =
        fail(Code::corrupt, "the storage engine has broken twice within an hour");
    const bool rewrites_all = recovery.rewrites_all && is_there(options.directory);
    if (!rewrites_all) opened = door_.open(options);
    for (const Rebuild how : {Rebuild::damaged_files, Rebuild::all_files}) {
        if (opened || opened.error().code != Code::corrupt) break;
        if (rewrites_all && how == Rebuild::damaged_files) continue;
        if (auto replaced = replace(options, opened.error(), how, recovery); !replaced) {
            // A file that was to be linked may be what is damaged.
            if (replaced.error().code == Code::corrupt && how == Rebuild::damaged_files &&
                reason_to_keep(recovery).empty())
                continue;
            return std::unexpected(replaced.error());
        }
        opened = door_.open(options);
    }
    if (!opened && is_io_error(opened.error()))
        opened.error().message += fmt::format(
            "; start again when the disk works; if the error lasts, dyn-repair salvage {} -o FILE "
            "saves the readable records for dyn-load",
            shell_word(directory_.string(), "DIR"));
    return opened;
}

Result<void> ShardDirectories::replace(const StorageOptions& options, const Error& damage,
                                       Rebuild how, const Recovery& recovery) {
    const std::string shard = options.directory.string();
    const auto stays = [&](Code code, const std::string& why) {
        return fail(
            code,
            fmt::format(
                "{}; {}. The shard is unchanged: dyn-repair salvage {} -o FILE saves its records "
                "for dyn-load, and the daemon starts without them if it is moved away",
                damage.message, why, shell_word(shard, "DIR")));
    };
    if (const auto reason = reason_to_keep(recovery); !reason.empty())
        return stays(Code::corrupt, reason);
    log_.write(Severity::warning,
               fmt::format("{}; {} is rebuilt from what is left", damage.message, shard));
    const std::string making = shard + std::string(making_suffix);
    const std::string made = shard + std::string(made_suffix);
    std::error_code ignored;
    auto rebuilt = door_.rebuild(options, making, how);
    if (rebuilt)
        if (auto kept = keep_named_calls(shard, making); !kept)
            rebuilt = std::unexpected(kept.error());
    if (!rebuilt) {
        std::filesystem::remove_all(making, ignored);
        return stays(rebuilt.error().code, rebuilt.error().message);
    }
    const std::string first = shard + std::string(damaged_infix) + stamp_of(recovery.now);
    std::string aside = first;
    for (int number = 2; is_there(aside); ++number) aside = fmt::format("{}-{}", first, number);
    auto renamed = rename_durably(making, made);
    if (renamed) renamed = rename_durably(shard, aside);
    if (renamed) renamed = rename_durably(made, shard);
    if (!renamed) return renamed;

    const bool has_lost = rebuilt->incomplete_tables > 0 || rebuilt->damaged_rows > 0;
    if (!has_lost && how == Rebuild::damaged_files) {
        std::filesystem::remove_all(aside, ignored);
        log_.write(Severity::warning, shard + " is rebuilt; the rebuild has lost nothing");
        return {};
    }
    // The node may drop its outdated data, and the other owners may turn out to lack it.
    if (!rebuilt->is_outdated) remove_shared_files(aside);
    has_set_aside_ = true;
    log_.write(Severity::error,
               fmt::format("{} is rebuilt; tables that may lack rows: {}, damaged rows: {}. Other "
                           "owners, if any, make up for them. The replaced files are kept in {}, "
                           "and may hold the only copy of some records; see Quarantined files in "
                           "dynamo-troubleshooting(7)",
                           shard, rebuilt->incomplete_tables, rebuilt->damaged_rows, aside));
    return {};
}

std::string ShardDirectories::reason_to_keep(const Recovery& recovery) const {
    if (recovery.limit == 0) return "--set-aside-limit is 0";
    // If the clock was set back, older shards look recent, which is the safe side. The shards of
    // this start count once.
    const auto recent = set_aside_since(recovery.now - hour);
    if (!recent) return recent.error().message;
    if (*recent - (has_set_aside_ ? 1 : 0) < recovery.limit) return {};
    return fmt::format(
        "{} damaged shards were set aside within an hour, and --set-aside-limit is {}: the "
        "disk under {} is failing; replace it, or raise that limit; keep {}{}*, which may hold the "
        "only copy of some records",
        *recent, recovery.limit, directory_.string(), (directory_ / "shard-*").string(),
        damaged_infix);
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
        const Descriptor file(::open(suspect_note_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        if (file.is_open()) noted = sync_directory(directory_);
    }
    error.message = "the storage engine is broken: " + error.message;
    error.message += noted ? fmt::format("; the next start {}, because of {}",
                                         is_watched_ ? "writes all files anew" : "recovers",
                                         suspect_note_.string())
                           : "; the next start will not know that: " + noted.error().message;
    return error;
}

Result<ShardDirectories::Trust> ShardDirectories::look_at_notes() {
    const auto watch_note = file_exists(watch_note_);
    if (!watch_note) return std::unexpected(watch_note.error());
    const auto note = read_stored_file(suspect_note_);
    if (!note) return std::unexpected(note.error());
    is_watched_ = *watch_note;
    if (!note->has_value()) return is_watched_ ? Trust::watched : Trust::full;
    const auto text = note->value().substr(0, note->value().find_first_of({'\n', '\0'}));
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
