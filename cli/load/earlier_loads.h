// What the cluster has got from the source of a dump before, and whether the dump fits that.
//
// The history is in a reserved key. A cluster has none of its own dumps, and a limited client may
// not read it. Then links are checked by their witnesses, and records are ordered by their clocks.
//
// Threads: one owner
// Errors:  those of requests; bad_request for a missing link
#pragma once

#include <string>

#include "cli/common/dumps/chain_input.h"
#include "dynamo/admin.h"
#include "libdynamo/archive/load_history.h"

namespace dynamo::cli {

class EarlierLoads {
  public:
    /// All must outlive it. `prefix`: of the keys that are loaded.
    EarlierLoads(Client& client, const RingView& ring, const ChainInput& input,
                 const std::string& prefix, unsigned w);
    /// Reads the history. An incremental dump needs a cluster that has loaded the dumps before it.
    [[nodiscard]] Result<void> check(const std::string& name);

    [[nodiscard]] const LoadOrder& order() const { return order_; }
    [[nodiscard]] bool is_own_dump() const { return dump_.cluster_id == ring_.cluster_id; }
    /// Returns whether dumps of another cluster, the same as this one's, were loaded.
    [[nodiscard]] bool has_any() const { return latest_ms_ != 0; }
    /// Returns whether the dump has all deletes since what was loaded, and nothing older.
    [[nodiscard]] bool is_in_sequence() const;

    /// Call these before the first record, and after the last one.
    [[nodiscard]] Result<void> begin();
    [[nodiscard]] Result<void> finish(bool is_complete);

  private:
    [[nodiscard]] Result<void> read();
    [[nodiscard]] Result<void> write();
    [[nodiscard]] Result<bool> has_link(const DumpLink& link);

    Client& client_;
    const RingView& ring_;
    const ChainInput& input_;
    DumpHead dump_;
    unsigned w_;
    std::string key_;  ///< empty: there is no history
    ContextToken context_;
    LoadHistory history_;
    LoadOrder order_;
    std::int64_t latest_ms_ = 0;
};

/// Returns the R of a load's reads: with a small -w it works while most owners are down.
[[nodiscard]] inline unsigned load_read_quorum(const RingView& ring, unsigned w) {
    return w < ring.write_quorum && w < ring.read_quorum ? w : 0;
}

}  // namespace dynamo::cli
