// Holds the Merkle trees of the partitions that this node owns or hands over.
//
// A partition that is empty has its tree from the first write. Any other tree is built when it is
// first needed, in slices, so that no request waits for it. After that it is kept up to date: every
// change of a record updates the tree with the old and the new hash. A tree that may be wrong,
// after a rollback or because of a damaged record, is rebuilt. One with too many records stays in
// use until a deeper one is complete.
//
//     rows before the cursor: in the tree, changes are applied │ rows after it: not read yet
//
// Parts that have not changed for a while are stored on disk, and a tree is built from those first
// (daemon/node/local/stored_trees.h); only the records under the other parts are read.
//
// Shape:   2 to 8 records per leaf when it is built, which is at most 8 bytes per record; beyond 16
//          records per leaf a deeper one is built
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "daemon/node/local/stored_trees.h"
#include "daemon/node/local/tree.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Trees final : public BackgroundPart {
  public:
    explicit Trees(NodeRuntime& runtime)
        : runtime_(runtime), kept_(runtime.storage), next_keeping_(runtime.now.instant) {}

    /// Returns the tree if it is complete; otherwise starts to build it.
    [[nodiscard]] const Tree* want(std::uint16_t partition);
    /// The same for a client that waits: while it keeps asking, the rate limit does not apply.
    [[nodiscard]] const Tree* want_now(std::uint16_t partition);
    /// Returns whether the tree is worth waiting for: it is being built, and the last attempt has
    /// not met a record that cannot be read.
    [[nodiscard]] bool is_building(std::uint16_t partition) const {
        return unfinished_.contains(partition) && !failed_.contains(partition);
    }
    /// Call it before a record is changed in the present transaction. If it fails, the record must
    /// not be written.
    [[nodiscard]] Result<void> changes(std::uint16_t partition, BytesView row);
    /// A record has changed. `before` and `after` are its bytes, which are known to be valid;
    /// empty: there is none.
    void changed(std::uint16_t partition, BytesView row, BytesView before, BytesView after);
    /// The partition is being filled, and will have about so many records. A tree that is deep
    /// enough from the start need not read them again.
    void expect(std::uint16_t partition, std::size_t records);
    /// A record is damaged, so the partition's tree cannot be correct.
    void damaged(std::uint16_t partition, BytesView row);
    /// Rebuilds the tree from all records.
    void distrust(std::uint16_t partition);
    void rolled_back() override;
    /// Drops all trees. Call it in the transaction that drops all records.
    [[nodiscard]] Result<void> drop_all();
    /// Drops the partition's tree: the partition is not held here any more.
    [[nodiscard]] Result<void> drop(std::uint16_t partition);

    /// Result of comparing the present tree with one that was built from the records.
    struct Checked {
        bool right = true;
        std::size_t records = 0;
        Instant at;
    };
    /// Returns nothing while the second tree is being built: ask again. Requests continue
    /// meanwhile, and both trees follow them. A wrong tree has been replaced.
    [[nodiscard]] std::optional<Checked> check(std::uint16_t partition);

    /// Continues to build trees, or stores unchanged parts, one slice at a time.
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;

    /// Returns whether a complete tree and its sizes match the stored records; true if there is no
    /// complete tree, or a record is damaged.
    [[nodiscard]] Result<bool> is_right(std::uint16_t partition) const;
    /// Returns the number of records in a complete tree, deleted keys included.
    [[nodiscard]] std::optional<std::size_t> records(std::uint16_t partition) const;
    /// Returns content_bytes() of these records.
    [[nodiscard]] std::optional<std::uint64_t> bytes(std::uint16_t partition) const;
    /// Returns how many bits of a position select the partition.
    [[nodiscard]] unsigned partition_bits() const;
    /// Returns how many levels a tree can have below its root.
    [[nodiscard]] unsigned most_depth() const;

  private:
    struct PartState {
        std::uint64_t bytes = 0;
        std::uint32_t records = 0;
        bool is_touched = false;  ///< it has changed since the last round of storing
    };
    struct Growing {
        Tree tree;
        std::size_t records = 0;
        std::uint64_t bytes = 0;
        Bytes cursor;  ///< rows before it are in the tree
        bool complete = false;
        std::vector<PartState> parts{};
    };
    [[nodiscard]] Growing growing_of(unsigned depth) const;
    [[nodiscard]] unsigned usual_depth() const;
    [[nodiscard]] std::uint32_t part_of(const Growing& growing, BytesView row) const;
    /// Returns the first row of a part; empty for the one after the last.
    [[nodiscard]] Bytes first_row(std::uint16_t partition, const Growing& growing,
                                  std::uint32_t part) const;
    [[nodiscard]] unsigned depth_for(std::size_t records) const;
    [[nodiscard]] bool begin_if_empty(std::uint16_t partition);
    void deepen_if_full(std::uint16_t partition, const Growing& growing);
    [[nodiscard]] std::size_t go_on_deepening(std::uint16_t partition, Growing& made,
                                              std::size_t left);
    void hurry();
    [[nodiscard]] bool is_awaited() const;
    void pay(std::size_t rows, std::size_t bytes);
    void forget(std::uint16_t partition);
    /// A record that came, went or was replaced.
    struct Change {
        TreeSum sum;                   ///< what it adds to the sums above it
        std::size_t bytes_before = 0;  ///< 0: the record is new
        std::size_t bytes_after = 0;   ///< 0: it is gone
    };
    void apply(Growing& growing, BytesView row, const Change& change) const;
    /// Reads rows up to `limit` (empty: the end of the partition) into an unfinished tree, for
    /// about `left` of a slice, and adds the cost to `cost`. Returns false if some cannot be read.
    [[nodiscard]] bool read_into(std::uint16_t partition, Growing& growing, BytesView limit,
                                 std::size_t left, std::size_t& cost);
    /// Copies stored parts from the cursor on. Returns the first row of the next stored part after
    /// the gap; empty if there is none.
    [[nodiscard]] Result<Bytes> take_kept(std::uint16_t partition, Growing& growing,
                                          std::size_t left, std::size_t& cost);
    [[nodiscard]] std::size_t go_on_checking(std::uint16_t partition, Growing& made,
                                             std::size_t left);
    [[nodiscard]] std::optional<TreeSum> worth(BytesView row, BytesView record) const;
    /// Reads rows for about `left` of a slice; returns the cost.
    [[nodiscard]] std::size_t build(std::uint16_t partition, Growing& growing, std::size_t left);
    /// Stores parts that have not changed since the last round.
    void keep();
    /// Stores parts of one tree, from where the last slice ended. Returns how many were stored;
    /// fewer than `left` if the tree is done.
    [[nodiscard]] Result<std::size_t> keep_some(std::uint16_t partition, Growing& growing,
                                                std::size_t left);

    NodeRuntime& runtime_;
    StoredTrees kept_;
    std::map<std::uint16_t, Growing> trees_;
    std::set<std::uint16_t> unfinished_;       ///< partitions whose trees are not complete
    std::set<std::uint16_t> failed_;           ///< partitions whose last build has failed
    std::map<std::uint16_t, Growing> checks_;  ///< second trees, built for check()
    std::map<std::uint16_t, Checked> checked_;
    std::map<std::uint16_t, Growing> deeper_;  ///< second trees, which replace the first
    std::vector<bool> is_looked_at_;           ///< by partition, by begin_if_empty()
    Instant awaited_until_;
    Instant next_slice_;
    Instant next_keeping_;
    /// Where storing continues.
    std::uint32_t keeping_partition_ = 0;
    std::uint32_t keeping_part_ = 0;
};

}  // namespace dynamo
