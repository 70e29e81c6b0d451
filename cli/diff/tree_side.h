// Saves the Merkle trees of a node to a file, and compares them with the trees of a node later.
//
// A tree has hashes but no keys, so only keys that the node holds now under changed leaves can be
// named.
//
// Threads: one owner
// Errors:  Result<T>; corrupt for a damaged file, when the damage is reached
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "cli/common/io/progress.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/lists/source.h"
#include "cli/common/tool/options.h"
#include "dynamo/saved_tree.h"

namespace dynamo::cli {

/// Whether the input begins like a saved tree; consumes nothing.
[[nodiscard]] Result<bool> is_saved_tree(Source& source);

class TreeSide {
  public:
    struct Scope {
        std::optional<NodeInfo> node;   ///< none: the node whose trees were saved
        std::set<unsigned> partitions;  ///< none: all
        bool anew = false;              ///< rebuild the node's trees first
    };
    struct Cost {
        std::uint64_t trees = 0;
        std::uint64_t leaves =
            0;  ///< leaves that were saved; when comparing, those of the less deep tree
        std::uint64_t leaves_different = 0;
        std::uint64_t leaves_empty = 0;  ///< changed leaves under which the node holds nothing now
        std::uint64_t not_owned = 0;     ///< saved trees of partitions that the node does not own
        std::uint64_t octets = 0;        ///< exchanged
    };
    using Told = std::function<Result<void>(const std::string& key, unsigned partition)>;

    TreeSide(Admin& admin, const RingView& ring, Scope scope)
        : admin_(admin), ring_(ring), scope_(std::move(scope)) {}

    /// Saves the trees of the node; if that fails, leaves no file.
    [[nodiscard]] Result<void> save(const std::string& path);
    /// Reads the head of the file and checks that its trees can be compared with those of the node.
    [[nodiscard]] Result<void> open(Source& source);
    /// Compares the trees.
    [[nodiscard]] Result<void> compare(Source& source, const Told& told);

    [[nodiscard]] const NodeInfo& node() const { return *scope_.node; }
    [[nodiscard]] const TreeFileHead& head() const { return head_; }
    [[nodiscard]] const Cost& cost() const { return cost_; }

  private:
    [[nodiscard]] bool owns(unsigned partition) const;
    /// Returns the next part of the file; none at its end or after an interrupt.
    [[nodiscard]] Result<TreeFileReader::Part> next(Source& source);
    [[nodiscard]] Result<void> compare_one(TreeReader& reader, const PartitionTree& saved,
                                           const Told& told);

    Admin& admin_;
    const RingView& ring_;
    Scope scope_;
    TreeFileReader file_;
    TreeFileHead head_;
    Cost cost_;
    Progress progress_{"trees"};
};

}  // namespace dynamo::cli
