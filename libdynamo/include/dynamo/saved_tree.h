// Reads and writes files with the Merkle trees of one node (paper section 4.7). They show what has
// changed since then without a second copy of the data.
//
//     "DYNTREE1"
//     H  number 0                the head: node, cluster and time
//     P  number 1 .. n           a partition: its depth, and the leaves that are not empty
//     T  number n + 1            the tail: n, and the root
//
// The parts have the form of a dump's (dump.h), each with a checksum; the root is the same chain
// over them. The hash of a leaf is the sum of a keyed hash of every record under it, and the hash
// of a node is the sum of its leaves. So trees of different depth can be compared at the levels
// that both have. The hash key belongs to the cluster: trees of two clusters cannot be compared.
//
// Shape:   one partition in memory at a time
// Threads: one owner at a time
// Errors:  corrupt, naming the part; a TreeReader also returns busy, from a node whose copy is
//          being rebuilt
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "dynamo/admin.h"
#include "dynamo/dump.h"

namespace dynamo {

namespace wire {
struct TreeRequest;
}

/// The node whose trees a file contains, and when they were read.
struct TreeFileHead {
    std::string cluster;
    std::string cluster_id;   ///< 32 hexadecimal digits
    std::uint64_t ring = 0;   ///< ring version
    unsigned partitions = 0;  ///< Q of that cluster
    std::string node;
    std::string node_id;       ///< 32 hexadecimal digits
    std::int64_t wall_ms = 0;  ///< when the first tree was read
    Extension extension = {};
};

/// The hash of a leaf or of an inner node.
struct TreeWorth {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    bool operator==(const TreeWorth&) const = default;
};
/// A partition's tree: 2^depth leaves; those that are not listed are empty.
struct PartitionTree {
    unsigned partition = 0;
    unsigned depth = 0;
    static constexpr unsigned most_deep = 20;  ///< the limit of every daemon
    struct Leaf {
        std::uint32_t place = 0;
        TreeWorth worth;
    };
    std::vector<Leaf> leaves;  ///< sorted by place
    Extension extension = {};

    /// Returns the hash of a node at a level; the root's level is 0.
    [[nodiscard]] TreeWorth worth(unsigned level, std::uint32_t node) const;
};

struct TreeFileTail {
    std::uint64_t partitions = 0;
    Extension extension = {};
};

/// Returns the bytes of a file: call head() first and tail() last.
class TreeFileWriter {
  public:
    [[nodiscard]] std::string head(const TreeFileHead& head);
    /// Call it in the order of the partitions.
    [[nodiscard]] std::string partition(const PartitionTree& tree);
    [[nodiscard]] std::string tail();

  private:
    std::uint64_t partitions_ = 0;
    DumpRoot root_;
    Extension extension_;
};

/// Reads a file from bytes as they arrive.
class TreeFileReader {
  public:
    /// The first bytes of every such file.
    static constexpr std::string_view magic = "DYNTREE1";
    /// std::monostate: more bytes are needed, or the file has ended.
    using Part = std::variant<std::monostate, TreeFileHead, PartitionTree, TreeFileTail>;

    /// Returns the part at the beginning of `here` and sets `taken` to its length in bytes.
    /// `ended`: no more bytes will follow.
    [[nodiscard]] Result<Part> next(std::string_view here, bool ended, std::size_t& taken);
    /// Returns whether the tail was read and is correct.
    [[nodiscard]] bool complete() const { return stage_ == Stage::after_tail; }

  private:
    enum class Stage : std::uint8_t { head, partitions, after_tail };
    [[nodiscard]] Result<Part> part_of(const Frame& frame);
    [[nodiscard]] Result<Part> head_of(const Frame& frame);
    [[nodiscard]] Result<Part> partition_of(const Frame& frame);
    [[nodiscard]] Result<Part> tail_of(const Frame& frame);

    Stage stage_ = Stage::head;
    std::uint64_t partitions_ = 0;      ///< number of partitions read
    unsigned of_cluster_ = 0;           ///< Q
    std::optional<unsigned> previous_;  ///< the last partition that was read
    DumpRoot root_;
    Extension extension_;
};

/// Reads the trees of one node.
class TreeReader {
  public:
    /// `admin` must outlive it. `patience`: longest time to wait until a tree is built.
    TreeReader(Admin& admin, std::string address, unsigned partitions,
               std::chrono::milliseconds patience = std::chrono::milliseconds(30000));

    /// Returns all leaves as they are now; `anew`: rebuilds the tree from the records first.
    [[nodiscard]] Result<PartitionTree> fetch(unsigned partition, bool anew);

    /// Returns the leaves that differ from a saved tree's, at the depth of the shallower one.
    [[nodiscard]] Result<PartitionTree> different(const PartitionTree& saved, bool anew);

    /// Differences between the node's tree and a saved one.
    struct Changes {
        std::uint64_t leaves = 0;  ///< of the shallower tree
        std::uint64_t leaves_different = 0;
        std::uint64_t leaves_empty = 0;  ///< differing leaves under which the node has no records
        std::vector<std::string> keys;   ///< the node's keys under the differing leaves
        Extension extension = {};
    };
    [[nodiscard]] Result<Changes> changes(const PartitionTree& saved, bool anew);

    /// Returns the number of bytes exchanged with the node, in both directions.
    [[nodiscard]] std::uint64_t octets() const;

  private:
    struct Sums;
    /// Leaves whose keys are requested.
    struct Scope {
        unsigned partition = 0;
        unsigned depth = 0;
        const std::set<std::uint32_t>& leaves;
    };
    using Wanted = std::function<bool(unsigned level, std::uint32_t node, const TreeWorth& worth)>;
    [[nodiscard]] Result<Sums> sums(wire::TreeRequest request);
    [[nodiscard]] Result<std::optional<PartitionTree>> descend(unsigned partition,
                                                               unsigned most_deep, bool anew,
                                                               const Wanted& wanted);
    /// Returns the requested leaves that are under nodes that are requested as a whole.
    [[nodiscard]] Result<PartitionTree> leaves(unsigned partition, unsigned most_deep, bool anew,
                                               const Wanted& wanted);
    [[nodiscard]] Result<void> list(const Scope& scope, unsigned level, std::uint32_t node,
                                    Changes& changes);

    Admin& admin_;
    std::string address_;
    unsigned partition_bits_;
    std::chrono::milliseconds patience_;
    std::uint64_t bytes_before_;
    Extension extension_;
};

}  // namespace dynamo
