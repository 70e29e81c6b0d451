// A shard is a directory of the storage engine: DIR/shard-000, and one more for each further loop.
// This class opens them, divides the rows anew if their number changes, and decides what happens
// when the disk has damaged one. All shards share that fate, because the first one's notes are
// about all of them (daemon/node/local/shard_set.h).
//
//     runs ── the engine breaks ──▶ suspect(): noted in DIR/shard-suspect; the process ends
//      ▲                                  │ next start
//      │                                  ▼
//      │   open():  recover; if it is suspected, read everything
//      │               │ no damage              │ damaged, or its log is too short, or it broke
//      │               ▼                        ▼ again soon after a check without findings
//      └── the note becomes               set aside as DIR/shard-000.damaged-TIME, an empty one
//          DIR/shard-watched              opened: the node fills it from the other replicas
//
// Reading cannot find all damage that writing finds, so a check is trusted only once. If a shard
// breaks while it is watched it is set aside without another check. Otherwise the daemon could
// start and break in an endless loop. The watch ends when one process has run on the shard for an
// hour; changes of the wall clock do not count. The notes are file names, and one becomes the other
// by a rename, because this works even on a full disk.
//
// Damage also means that written data is missing on the disk (daemon/storage/durable.h). The log
// should still contain everything that was acknowledged, but this relies on the faulty disk; the
// other replicas are certain to have it.
//
// No data is ever deleted. A shard is set aside only if other nodes have its data: the node is one
// of several members, and each key has more than one copy. A node that is alone recovers what the
// disk has, reads all of it, and continues if there is no damage. The number of shards set aside is
// limited, because a disk that damages one shard after another must be replaced and not filled up.
//
// Threads: one owner at a time
// Errors:  corrupt if the shard is damaged and stays where it is, with what an operator can do;
//          otherwise those of the engine
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/node/local/shard_set.h"
#include "daemon/shell/log.h"
#include "daemon/storage/options.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/id.h"
#include "libdynamo/base/time.h"
#include "libdynamo/ring/ring.h"

namespace dynamo {

/// Says whether other nodes can replace the data of a damaged shard, as far as this node knows.
struct Replicas {
    std::size_t members = 0;  ///< of the ring; 0: no ring, or this node is no member of it
    std::size_t copies = 0;   ///< of each key
};
[[nodiscard]] Replicas replicas_of(const std::optional<RingState>& ring, const NodeId& self);

/// The two functions that open and check an engine, as daemon/storage/open.h defines them.
struct StorageDoor {
    Result<std::unique_ptr<Storage>> (*open)(const StorageOptions& options) = nullptr;
    Result<void> (*check)(const StorageOptions& options) = nullptr;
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

    /// Opens `count` shards, which share the memory of `options`. Sets damaged ones aside, unless
    /// that was done `limit` times within the hour before `now`, or `replicas` cannot replace the
    /// data.
    [[nodiscard]] Result<OpenShards> open(const StorageOptions& options, const Replicas& replicas,
                                          std::uint64_t limit, WallMs now);

    /// The engine broke while it ran: makes the next open() check everything. Returns the error to
    /// end with.
    [[nodiscard]] Error suspect(Error error, WallMs now);

    /// Ends the watch after an hour. Call it regularly while the engine runs.
    void still_runs(Instant now);

    /// Returns how often damaged shards were set aside that are still there.
    [[nodiscard]] std::size_t set_aside() const;

    [[nodiscard]] std::filesystem::path path(unsigned shard) const;

  private:
    enum class Trust : std::uint8_t { full, watched, suspected, lost };

    /// Returns how many shards are to be opened: more than `count_` if there are more.
    [[nodiscard]] unsigned present() const;
    /// Returns the directories, for a message.
    [[nodiscard]] std::string paths() const;
    [[nodiscard]] StorageOptions options_of(unsigned shard, StorageOptions all) const;
    [[nodiscard]] Result<void> check_all(const StorageOptions& options) const;
    [[nodiscard]] Result<OpenShards> open_all(const StorageOptions& options) const;
    [[nodiscard]] Result<void> check_room(const ShardSet& set, const StorageOptions& options) const;
    [[nodiscard]] Result<OpenShards> divide(OpenShards shards, const StorageOptions& options);
    [[nodiscard]] Result<void> remove_empty(unsigned shard) const;
    [[nodiscard]] Result<OpenShards> open_undamaged(const StorageOptions& options,
                                                    const Replicas& replicas, std::uint64_t limit,
                                                    WallMs now);
    [[nodiscard]] Result<OpenShards> open_checked(const StorageOptions& options, Trust trust);
    /// Opens a damaged shard again if no other node has its data: the damage may have been in
    /// memory only.
    [[nodiscard]] Result<OpenShards> open_only_copy(const StorageOptions& options,
                                                    const Error& damage);
    [[nodiscard]] Result<Trust> look_at_notes();
    [[nodiscard]] Result<void> watch();
    [[nodiscard]] Result<void> forget();
    /// Returns why a damaged shard must stay where it is; empty if it can be set aside.
    [[nodiscard]] std::string reason_to_keep(const Replicas& replicas, std::uint64_t limit,
                                             WallMs now) const;
    [[nodiscard]] Result<std::filesystem::path> move_aside(WallMs now) const;
    [[nodiscard]] Result<std::size_t> set_aside_since(WallMs first) const;

    std::filesystem::path directory_;
    unsigned count_;
    std::filesystem::path suspect_note_;
    std::filesystem::path watch_note_;
    StorageDoor door_;
    bool is_watched_ = false;
    std::optional<Instant> runs_since_;
    Log& log_;
};

}  // namespace dynamo
