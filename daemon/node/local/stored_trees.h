// Stores Merkle trees on disk, so that a restart need not read all records to rebuild them.
//
//     table trees   row = 2 bytes of partition                     value = the depth, see begin()
//                   row = 2 bytes of partition + 4 bytes of part   value = see Part
//
// A part is the leaves under one node of the tree, side by side. It is stored only while it matches
// its records: the transaction that changes one of them also erases the part. Missing parts are
// rebuilt from the records under them. So after a crash the tree consists of the stored parts, and
// of the records of those that had changed since.
//
// Threads: event loop only
// Errors:  those of storage; a row that is damaged or of another version counts as missing
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "daemon/node/local/tree.h"
#include "daemon/storage/storage.h"

namespace dynamo {

/// A part has 2^part_levels leaves: 32 to 128 records when its tree is built.
inline constexpr unsigned part_levels = 4;
inline constexpr std::size_t part_leaves = std::size_t{1} << part_levels;

class StoredTrees {
  public:
    explicit StoredTrees(Storage& storage) : storage_(storage) {}

    struct Part {
        std::uint64_t records = 0;
        std::uint64_t bytes = 0;  ///< content_bytes() of its records
        std::array<TreeSum, part_leaves> leaves{};
    };

    /// A record of the partition changes: its stored part is outdated, and is erased.
    [[nodiscard]] Result<void> changes(std::uint16_t partition, unsigned partition_bits,
                                       BytesView row);
    /// A record cannot be read, or is damaged: its part counts as missing until the record changes.
    void doubt(std::uint16_t partition, unsigned partition_bits, BytesView row);
    void doubt_all(std::uint16_t partition);

    /// Returns the depth of the tree whose parts are stored; none if none is.
    [[nodiscard]] Result<std::optional<unsigned>> depth(std::uint16_t partition);
    /// Returns whether the part is known to be stored.
    [[nodiscard]] bool is_stored(std::uint16_t partition, std::uint32_t part) const;
    /// Visits stored parts from `first` on, in order, until `visit` returns false; it must not
    /// write.
    using Visit = std::function<bool(std::uint32_t number, const Part& part)>;
    [[nodiscard]] Result<void> scan(std::uint16_t partition, std::uint32_t first,
                                    const Visit& visit);
    /// Stores a part. The tree must have the depth that was given to begin().
    [[nodiscard]] Result<void> store(std::uint16_t partition, std::uint32_t number,
                                     const Part& part);
    /// Removes the partition's stored parts; from now on parts of a tree of this depth are stored.
    [[nodiscard]] Result<void> begin(std::uint16_t partition, unsigned depth);
    [[nodiscard]] Result<void> drop_all();
    [[nodiscard]] Result<void> drop(std::uint16_t partition);

    /// After a rollback it is unknown which parts are stored.
    void rolled_back() { known_.clear(); }

  private:
    enum class Place : std::uint8_t { unknown, missing, stored, doubtful };
    struct Known {
        std::optional<unsigned> depth;
        std::vector<Place> places;  ///< by part; empty without a depth
    };
    /// Valid until another partition is asked for.
    [[nodiscard]] Result<Known*> known(std::uint16_t partition);
    [[nodiscard]] std::optional<Known>& place_of(std::uint16_t partition);

    Storage& storage_;
    /// By partition; none: not looked up yet. Every change of a record asks this.
    std::vector<std::optional<Known>> known_;
};

}  // namespace dynamo
