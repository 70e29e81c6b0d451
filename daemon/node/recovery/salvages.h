// Acts on what the storage engine has salvaged (daemon/storage/storage.h).
//
//     records     damaged ones are repaired; an incomplete partition is rebuilt
//     notes       registers are copied from the other owners
//     hints       their partitions are one copy short (daemon/node/runtime/losses.h)
//     the rest    is derived from the records, and made again
//
// Shards commit one after the other. So the engine's note is erased in a later commit than the one
// that stores what follows from it.
//
// Which records are damaged is only in memory. After a restart a comparison finds them again. A
// lost partition without another owner has none, so it is read once more.
//
// Threads: event loop only
// Errors:  storage; tried again later
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/local/local_stores.h"
#include "daemon/node/recovery/rebuilds.h"
#include "daemon/node/runtime/background_part.h"

namespace dynamo {

class Salvages final : public BackgroundPart {
  public:
    /// Begins to rebuild partitions that have lost rows, and ends their running comparisons.
    using BeginRebuilds = std::function<Result<void>(const std::set<std::uint16_t>&)>;

    Salvages(NodeRuntime& runtime, LocalStores& stores, const Rebuilds& rebuilds,
             BeginRebuilds begin_rebuilds)
        : runtime_(runtime),
          stores_(stores),
          rebuilds_(rebuilds),
          begin_rebuilds_(std::move(begin_rebuilds)) {}

    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    void rolled_back() override;

  private:
    [[nodiscard]] Result<void> handle_all();
    /// Returns the number of the commit that stores what follows from the salvage.
    [[nodiscard]] std::optional<std::uint64_t> noted_in(const LocalStore& store, Table table,
                                                        Salvage salvage) const;
    [[nodiscard]] Result<void> note_losses();
    /// Adds the partition to `incomplete` if it has to be rebuilt.
    [[nodiscard]] Result<void> note_loss(LocalStore& store, Table table,
                                         std::set<std::uint16_t>& incomplete);
    /// Erases the engine's note.
    [[nodiscard]] Result<void> finish(LocalStore& store, Table table);
    [[nodiscard]] Result<void> list_reducible(LocalStore& store);
    void lose_registers();
    void find_lost_alone();
    [[nodiscard]] Result<void> review_lost_alone();

    NodeRuntime& runtime_;
    LocalStores& stores_;
    const Rebuilds& rebuilds_;
    BeginRebuilds begin_rebuilds_;
    /// Notes that were acted on, by shard, and the number of the commit that stores the result.
    std::map<std::pair<const LocalStore*, Table>, std::pair<Salvage, std::uint64_t>> handled_;
    std::map<const LocalStore*, std::uint16_t> listed_;  ///< partitions before it are done
    bool has_looked_for_lost_ = false;
    std::vector<std::uint16_t> lost_alone_;  ///< partitions that are not read yet
    Instant retry_at_;
};

}  // namespace dynamo
