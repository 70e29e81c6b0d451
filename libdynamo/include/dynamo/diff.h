// Compares the copies of a partition at two of its owners by their Merkle trees (paper section
// 4.7), and names the keys that differ.
//
//     Comparison comparison(*admin, "127.0.0.1:7100", "127.0.0.1:7110");
//     const auto partitions = comparison.different({0, 1, 2}, {});
//     for (const unsigned partition : *partitions) {
//         const auto suspects = comparison.partition(partition, {});
//         const auto differences = comparison.look(*suspects, false);
//         for (const auto& difference : *differences) ...
//     }
//
// The trees are compared from the root down, and only keys under differing leaves are listed, so
// the cost is proportional to the differences. A key that is being written differs for a moment.
// look() therefore reads such keys again and leaves out those that have changed or are equal by
// then.
//
// Threads: one owner at a time; every call blocks
// Errors:  Result<T>, as client.h; `busy` from a node whose copy is being rebuilt
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo {

struct CompareOptions {
    std::string prefix;  ///< only keys with this prefix
    bool anew = false;   ///< rebuild both trees from the records first
    /// Longest time to wait for a tree; after that the records are compared one by one.
    std::chrono::milliseconds patience{30000};
    Extension extension = {};
};

/// A key whose records differed when they were listed.
struct Suspect {
    std::string key;
    unsigned partition = 0;
    std::string first;  ///< digest of the first node's record, bytes; empty: none, or damaged
    std::string second;
    Extension extension = {};
};

struct KeyDifference {
    enum class Kind : std::uint8_t {
        only_first,
        only_second,
        first_newer,   ///< the first node has seen all writes of the second, and more
        second_newer,  ///< the second node has seen all writes of the first, and more
        concurrent,  ///< each node has seen a write that the other has not; or one copy is damaged
        tombstone,   ///< the live values are equal: only the deletes differ
        /// The key is under a differing leaf of a tree without keys: it may be the difference, and
        /// the first node's record is not known.
        under_changed_leaf,
    };
    std::string key;
    unsigned partition = 0;
    Kind kind = Kind::concurrent;
    HeldCopy first;  ///< without versions and digest when the node has no record
    HeldCopy second;
    Extension extension = {};
};

/// Returns how two different copies of a key differ. `ring` is of the cluster that they were read
/// from.
[[nodiscard]] KeyDifference::Kind kind_of(const RingView& ring, std::string_view key,
                                          const HeldCopy& first, const HeldCopy& second);

class Comparison {
  public:
    /// `admin` must outlive it.
    Comparison(Admin& admin, std::string first, std::string second);

    /// Returns the partitions whose copies may differ: their roots differ, or a tree was not ready
    /// in time. The cheapest check of many partitions.
    [[nodiscard]] Result<std::vector<unsigned>> different(const std::vector<unsigned>& partitions,
                                                          const CompareOptions& options);
    /// Returns the keys whose records differ now.
    [[nodiscard]] Result<std::vector<Suspect>> partition(unsigned partition,
                                                         const CompareOptions& options);
    /// Returns how each of them differs. Returns nothing for a key whose records are equal by now
    /// or, with `settled`, for one whose record changed at either node since it was listed. All
    /// copies are in memory at once, so pass many keys in several calls.
    [[nodiscard]] Result<std::vector<std::optional<KeyDifference>>> look(
        std::span<const Suspect> suspects, bool settled);

    /// Cost of the comparison so far.
    struct Cost {
        std::uint64_t partitions = 0;  ///< whose trees were compared
        std::uint64_t leaves = 0;      ///< of the shallower tree of each pair
        /// Differing leaves, or inner nodes where most leaves below them differ.
        std::uint64_t leaves_different = 0;
        std::uint64_t octets = 0;  ///< bytes exchanged with both nodes, in both directions
        Extension extension = {};
    };
    [[nodiscard]] Cost cost() const;

  private:
    struct Walk;
    [[nodiscard]] std::optional<KeyDifference> judge(const Suspect& suspect,
                                                     KeyDifference difference, bool settled) const;
    Admin& admin_;
    std::vector<std::string> addresses_;
    Cost cost_;
    std::uint64_t bytes_before_ = 0;
    Extension extension_;
};

}  // namespace dynamo
