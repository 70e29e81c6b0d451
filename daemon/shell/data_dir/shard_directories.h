// A shard is a directory of the storage engine: DIR/shard-000, and one more for each further loop.
// This class opens them, divides the rows anew if their number changes, and replaces a shard that
// is too damaged to open. Damage in single tables does not get here: the engine salvages those.
//
//     shard-000 ──► what is left goes into shard-000.salvage ──► renamed to shard-000.salvaged
//         └──► renamed to shard-000.damaged-TIME, and kept if rows are lost    └──► to shard-000
//
// An engine that breaks while it runs leaves the note DIR/shard-suspect, and the next start makes
// it DIR/shard-watched. If the engine breaks again within an hour, the damage is of a kind that no
// check finds, and all its files are written anew. Otherwise the daemon could start and break in an
// endless loop. Changes of the wall clock do not count. The notes are file names, and one becomes
// the other by a rename, because this works even on a full disk.
//
// The number of shards that are kept within an hour is limited, because a disk that damages one
// shard after another must be replaced and not filled up.
//
// Threads: one owner at a time
// Errors:  corrupt if the shard is damaged and stays where it is, with what an operator can do;
//          otherwise those of the engine
#pragma once

#include <atomic>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/local/shard_set.h"
#include "daemon/shell/process/log.h"
#include "daemon/storage/options.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/id.h"
#include "libdynamo/base/time.h"

namespace dynamo {

/// The two functions that open and rebuild an engine, as daemon/storage/open.h defines them.
struct StorageDoor {
    Result<std::unique_ptr<Storage>> (*open)(const StorageOptions& options) = nullptr;
    Result<Rebuilt> (*rebuild)(const StorageOptions& options, const std::filesystem::path& target,
                               Rebuild how) = nullptr;
};

struct OpenShards {
    std::vector<std::unique_ptr<Storage>> storages;
    ShardSet set;
};

class ShardDirectories {
  public:
    /// `directory` is the data directory, which must be locked.
    ShardDirectories(std::filesystem::path directory, unsigned count, const StorageDoor& door,
                     Log& log);

    /// Opens `count` shards, which share the memory of `options`. Replaces damaged ones, unless
    /// `limit` of them were kept within the hour before `now`.
    [[nodiscard]] Result<OpenShards> open(const StorageOptions& options, std::uint64_t limit,
                                          WallMs now);
    /// Returns whether open() has failed on damage that the next start repairs.
    [[nodiscard]] bool needs_restart() const;
    /// The engine broke while it ran: tells the next open(). Returns the error to end with.
    /// Thread-safe.
    [[nodiscard]] Error suspect(Error error, WallMs now);
    /// Ends the watch after an hour. Call it regularly while the engine runs.
    void still_runs(Instant now);

    /// Returns how often damaged shards were set aside that are still there.
    [[nodiscard]] std::size_t set_aside() const;

    /// Returns whether there is no shard yet. Call it before open().
    [[nodiscard]] bool is_new() const;
    /// Returns whether records of any shard may name calls; those of a new one do. Call it before
    /// open(), which may move or salvage them.
    [[nodiscard]] Result<bool> has_named_calls() const;
    /// Lets older releases open the shards, which are closed and have no calls.
    [[nodiscard]] Result<void> clear_named_calls() const;

    [[nodiscard]] std::filesystem::path path(unsigned shard) const;

  private:
    enum class Trust : std::uint8_t { full, watched, suspected, lost };

    /// Returns how many shards are to be opened: more than `count_` if there are more.
    [[nodiscard]] unsigned present() const;
    [[nodiscard]] StorageOptions options_of(unsigned shard, StorageOptions all) const;
    /// What an open may do about damage.
    struct Recovery {
        std::uint64_t limit = 0;
        WallMs now = 0;
        bool rewrites_all = false;
    };
    [[nodiscard]] Result<OpenShards> open_all(const StorageOptions& options,
                                              const Recovery& recovery);
    [[nodiscard]] Result<std::unique_ptr<Storage>> open_one(const StorageOptions& options,
                                                            const Recovery& recovery);
    [[nodiscard]] Result<void> replace(const StorageOptions& options, const Error& damage,
                                       Rebuild how, const Recovery& recovery);
    [[nodiscard]] Result<void> check_room(const ShardSet& set, const StorageOptions& options) const;
    [[nodiscard]] Result<OpenShards> divide(OpenShards shards, const StorageOptions& options,
                                            const Recovery& recovery);
    [[nodiscard]] Result<void> remove_empty(unsigned shard) const;
    /// Ends or discards replacements that were interrupted.
    [[nodiscard]] Result<void> finish_replacements() const;
    [[nodiscard]] Result<Trust> look_at_notes();
    [[nodiscard]] Result<void> watch();
    [[nodiscard]] Result<void> forget();
    /// Returns why a damaged shard must stay where it is; empty if it can be replaced.
    [[nodiscard]] std::string reason_to_keep(const Recovery& recovery) const;
    [[nodiscard]] Result<std::size_t> set_aside_since(WallMs first) const;

    std::filesystem::path directory_;
    unsigned count_;
    std::filesystem::path suspect_note_;
    std::filesystem::path watch_note_;
    StorageDoor door_;
    std::atomic<bool> is_watched_ = false;
    bool has_set_aside_ = false;
    bool has_broken_ = false;  ///< in open(), after all shards had opened
    std::optional<Instant> runs_since_;
    Log& log_;
};

}  // namespace dynamo
