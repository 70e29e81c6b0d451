// The part of dyn-merkle-diff for sides that are no nodes: dumps, saved trees and other clusters.
// Also saves trees.
//
// Threads: one owner
// Errors:  are printed; the calls return the exit code
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/lists/source.h"
#include "cli/common/tool/options.h"
#include "cli/diff/report.h"
#include "cli/diff/sides.h"
#include "cli/diff/tree_side.h"

namespace dynamo::cli {

/// Whether an argument names a dump or a saved tree. The file itself says which of them it is.
[[nodiscard]] bool is_file(const std::string& side);
/// Returns the end of a message, with its semicolon, if the side is a path that lacks its @.
[[nodiscard]] std::string path_advice(const std::string& side);
/// Returns the member with this name or address, even if a file has the same name.
[[nodiscard]] Result<NodeInfo> node_of_side(const RingView& ring, const std::string& side);

class FileSides {
  public:
    /// The arguments of the command line.
    struct Wanted {
        std::vector<std::string> sides;  ///< one or two, in order
        KeyScope keys;
        bool anew = false;  ///< rebuild the node's trees first
        DiffReport::Style style;
    };
    FileSides(const CommonOptions& common, DiffReport& report, Wanted wanted)
        : common_(common), report_(report), wanted_(std::move(wanted)) {}

    /// Compares two sides, at least one of which is a file.
    [[nodiscard]] int compare();
    /// Compares the cluster with that of other seeds.
    [[nodiscard]] int compare_with_cluster(const std::string& seeds);
    /// Saves the trees of the one side, a node.
    [[nodiscard]] int save(const std::string& path);

  private:
    [[nodiscard]] const std::string& file() const;
    [[nodiscard]] std::string file_name() const;
    /// Returns the side that is not a file, if there is one.
    [[nodiscard]] Result<std::optional<NodeInfo>> other_node(const RingView& ring) const;
    [[nodiscard]] Result<SideScope> scope_in(const RingView& ring) const;
    [[nodiscard]] static Result<ChainInput> open_dump(const std::string& side, Source source);
    [[nodiscard]] int run_sides(Side& first, Side& second, const SideScope& scope,
                                const std::array<std::string, 2>& names);
    [[nodiscard]] int run_two_dumps();
    void compare_rules(const std::array<std::string, 2>& names,
                       const std::optional<DumpSettings>& first,
                       const std::optional<DumpSettings>& second, const SideScope& scope);
    [[nodiscard]] int conclude(const ChainInput& input, int exit) const;
    [[nodiscard]] int run_dump(CommonOptions::Operator& with, Source source);
    [[nodiscard]] int run_tree(CommonOptions::Operator& with, Source source);
    void remark_tree(const TreeSide& side) const;

    const CommonOptions& common_;
    DiffReport& report_;
    Wanted wanted_;
};

}  // namespace dynamo::cli
