// The keys that a repair job is about, and those of them that differ (jobs.h).
//
// Such a job belongs to a tool that keeps asking for it (KeyJobRequest). It is not stored, and its
// comparisons say nothing about whole partitions, so they are noted here and not in progress.h.
//
// Shape:   `most_unread` differing keys stop the job until the tool has fetched them
// Threads: event loop only
#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/local/tree.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class KeyScope {
  public:
    /// Returns bad_request if the node cannot compare what the request names.
    [[nodiscard]] static Result<KeyScope> from(const NodeRuntime& runtime,
                                               const wire::KeyJobRequest& request);

    [[nodiscard]] bool dry_run() const { return dry_run_; }
    [[nodiscard]] bool concerns(std::uint16_t partition) const {
        return rows_.empty() || rows_.contains(partition);
    }
    /// Returns the rows to compare in a partition, the last range first; none: all of them.
    [[nodiscard]] std::vector<RowRange> rows_in(std::uint16_t partition) const;
    /// Removes other keys from the differences that a comparison has found, and notes the rest.
    void take(wire::ExchangeReply& reply);

    /// The comparison is complete, or was put off at this row, which is returned when it is to
    /// continue.
    void compared(std::uint16_t partition, const NodeId& owner) {
        compared_.emplace(partition, owner);
    }
    void put_off(std::uint16_t partition, const NodeId& owner, Bytes row) {
        reached_[{partition, owner}] = std::move(row);
    }
    [[nodiscard]] bool has_compared(std::uint16_t partition, const NodeId& owner) const {
        return compared_.contains({partition, owner});
    }
    [[nodiscard]] Bytes reached(std::uint16_t partition, const NodeId& owner) const;

    [[nodiscard]] bool is_full() const;
    /// Returns the keys that were found since the tool has received that page, as the next page.
    [[nodiscard]] wire::KeyJobReply page_after(std::uint64_t page, std::uint64_t next);
    /// Returns whether the tool has fetched all of them.
    [[nodiscard]] bool is_read() const { return found_.empty() && page_.empty(); }

  private:
    using Pair = std::pair<std::uint16_t, NodeId>;
    Bytes prefix_;
    std::map<std::uint16_t, std::set<Bytes>> rows_;  ///< of single keys, by partition
    bool dry_run_ = false;
    std::set<Pair> compared_;
    std::map<Pair, Bytes> reached_;
    std::vector<Bytes> found_;  ///< keys that are in no page yet
    std::vector<Bytes> page_;   ///< keys that may not have arrived
    std::uint64_t page_number_ = 0;
};

}  // namespace dynamo
