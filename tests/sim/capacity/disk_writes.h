// The time that a disk needs for bytes. A sync writes all that was committed since the last one,
// so commits share the fixed cost of a sync, but not that of their bytes.
//
// Shape:   the shards of a node share one disk
// Threads: one
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "tests/sim/capacity/resource.h"
#include "tests/sim/disk.h"

namespace dynamo::sim {

class DiskWrites {
  public:
    [[nodiscard]] Resource& resource() { return resource_; }

    void note_commit(const std::vector<Disk::Change>& changes) {
        constexpr std::uint64_t record_header_bytes = 32;
        for (const Disk::Change& change : changes)
            unwritten_[change.shard] +=
                record_header_bytes + change.key.size() + (change.after ? change.after->size() : 0);
    }
    /// A sync of the shard begins. Returns how long its bytes take, behind those of other syncs.
    [[nodiscard]] Duration write(Instant now, unsigned shard) {
        return resource_.add(now, std::exchange(unwritten_[shard], 0));
    }
    [[nodiscard]] Duration write_all(Instant now) {
        for (auto& [shard, bytes] : unwritten_) resource_.add(now, std::exchange(bytes, 0));
        return resource_.backlog(now);
    }
    /// Returns how long the disk needs for all that is committed.
    [[nodiscard]] Duration backlog(Instant now) const {
        Duration all = resource_.backlog(now);
        for (const auto& [shard, bytes] : unwritten_) all += resource_.time_for(bytes);
        return all;
    }

  private:
    Resource resource_;
    std::map<unsigned, std::uint64_t> unwritten_;  ///< bytes, by shard
};

}  // namespace dynamo::sim
