// Finds what has changed since older dumps, without reading all of them.
//
// A chain is a full dump and the incremental ones that follow it. A key's latest record replaces
// its older ones when it is merged, also if the cluster has forgotten the delete in between. The
// indexes of the dumps add up to the Merkle trees of the chain, and say where each leaf's records
// are.
//
// Shape:   the indexes are in memory; records are read when they are needed
// Threads: one owner at a time
// Errors:  corrupt for a damaged dump; bad_request for a missing link
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/dump.h"
#include "dynamo/saved_tree.h"

namespace dynamo {

/// An uncompressed dump that can be read at any place.
struct DumpFile {
    std::string name;
    std::uint64_t bytes = 0;
    /// Returns exactly `size` bytes.
    std::function<Result<std::string>(std::uint64_t offset, std::size_t size)> read;
    Extension extension = {};
};

/// Returns false for dumps before release 0.8; a copy through DumpWriter has an index.
[[nodiscard]] bool has_index(const DumpFile& file);

/// Reads only the tail. Returns none if the dump has no index.
[[nodiscard]] std::optional<DumpEnd> indexed_end(const DumpFile& file);

/// Returns whether a key with the state `held` shows that the witness was merged into it.
[[nodiscard]] bool has_loaded(const KeyState& held, const KeyState& witness);

class DumpChain {
  public:
    /// `files`: the full dump first.
    [[nodiscard]] static Result<DumpChain> open(std::vector<DumpFile> files);
    DumpChain(DumpChain&&) noexcept;
    DumpChain& operator=(DumpChain&&) noexcept;
    ~DumpChain();

    /// Returns the head of the latest dump.
    [[nodiscard]] const DumpHead& head() const;
    /// Returns dump_content_root() of the latest dump.
    [[nodiscard]] const std::string& content_root() const;
    /// Returns DumpHead::since for the next dump.
    [[nodiscard]] Result<DumpLink> link(bool is_full) const;
    /// Returns the tree that an owner has if nothing has changed.
    [[nodiscard]] PartitionTree tree(unsigned partition) const;
    /// Returns the keys under a node of that tree, in the order of listings.
    [[nodiscard]] Result<std::vector<DumpedKey>> keys(unsigned partition, unsigned level,
                                                      std::uint32_t node) const;

  private:
    struct Link;
    DumpChain();
    std::vector<Link> links_;
};

}  // namespace dynamo
