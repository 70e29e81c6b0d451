// The commands of dyn-repair that make nodes read their stored data: scrub and rebuild-tree.
//
// A node reads one slice per request and remembers nothing, so a scrub can be interrupted, and can
// start at any partition. Trees are built by the node, which is asked until they are complete.
//
// Threads: one owner
// Errors:  a node that does not answer for 10 s is reported, and the others are read (exit 7)
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/common/io/progress.h"
#include "cli/common/tool/options.h"
#include "cli/repair/restraint.h"

namespace dynamo::cli {

class Scrub {
  public:
    explicit Scrub(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    /// A part of the data that is read from its beginning to its end.
    struct Stretch {
        NodeInfo node;
        ScrubPlace place;
        std::uint64_t damaged = 0;
    };
    int scrub();
    int trees();
    [[nodiscard]] std::vector<Stretch> stretches(Admin& admin, const RingView& ring,
                                                 const NodeInfo& node);
    /// Repeats a request while the node is away for a short time, as when it restarts.
    [[nodiscard]] auto patiently(const NodeInfo& node, const auto& request);
    /// Makes the node read its files, and waits for the rebuilds that follow from damage. Returns
    /// false if it does not answer at all.
    [[nodiscard]] bool scrub_files(Admin& admin, const RingView& ring, const NodeInfo& node);
    /// Reads all of it. Returns false after an error or Ctrl-C.
    [[nodiscard]] bool read(Admin& admin, const RingView& ring, Stretch& stretch);
    /// Reads damaged records again until they are repaired. Returns the number that is left.
    [[nodiscard]] std::uint64_t wait_for_repair(Admin& admin, const RingView& ring,
                                                std::vector<Stretch> damaged);
    [[nodiscard]] int report(std::uint64_t left, std::size_t lost);
    [[nodiscard]] Result<std::vector<NodeInfo>> chosen_nodes(const RingView& ring) const;
    [[nodiscard]] std::vector<unsigned> partitions_of(const RingView& ring,
                                                      const NodeInfo& node) const;
    /// Makes the node build the trees of some partitions. Returns false if it could not.
    [[nodiscard]] bool make_trees(Admin& admin, const NodeInfo& node,
                                  std::set<unsigned> partitions);
    [[nodiscard]] Result<bool> make_tree(Admin& admin, const NodeInfo& node, unsigned partition,
                                         bool first);

    const CommonOptions& common_;
    Restraint restraint_;
    Progress progress_{"records"};
    std::vector<std::string> nodes_;
    std::set<unsigned> partitions_;
    bool check_ = false;
    std::uint64_t records_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t damaged_ = 0;
    std::uint64_t damaged_hints_ = 0;
    std::uint64_t file_bytes_ = 0;
    std::uint64_t damaged_files_ = 0;
    std::uint64_t unrepaired_files_ = 0;  ///< damaged files of nodes that are still rebuilding
    std::set<std::string> away_;          ///< ids of the nodes that are not waited for any more
    std::uint64_t failed_ = 0;
    std::uint64_t made_ = 0;
    std::uint64_t wrong_ = 0;
};

}  // namespace dynamo::cli
