// The command gc of dyn-repair: shows what nodes keep of deletes, and makes them remove it now if
// that is safe.
//
// Only the nodes decide what can be removed. The tool asks them to take the next step now, and
// watches.
//
// Threads: one owner
// Errors:  a node that does not answer is reported; without it nothing is removed
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

class Gc {
  public:
    explicit Gc(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    struct Kept {
        NodeInfo node;
        std::optional<PurgeStatus> status;  ///< none if the node does not answer
        std::uint64_t reduced_before = 0;
    };
    /// Asks all nodes, one after the other; `now`: they take the next step.
    [[nodiscard]] std::vector<Kept> ask(Admin& admin, const std::vector<NodeInfo>& nodes, bool now,
                                        std::uint64_t number) const;
    int run();
    [[nodiscard]] Result<std::vector<NodeInfo>> nodes_asked(const RingView& ring) const;
    /// Repeats this until everything that was there at first is removed, or waiting is pointless.
    /// Returns the number of records that are left.
    [[nodiscard]] std::uint64_t wait(Admin& admin, std::vector<Kept>& kept) const;
    /// One pass of `wait`, for the records that `kept` counts now.
    [[nodiscard]] std::uint64_t run_pass(Admin& admin, std::vector<Kept>& kept,
                                         std::chrono::steady_clock::time_point end) const;
    [[nodiscard]] bool is_chosen(const NodeInfo& node) const;
    void print(const RingView& ring, const std::vector<Kept>& kept) const;
    /// Returns a sum over the chosen nodes: all records, or those that are due.
    [[nodiscard]] std::uint64_t sum(const std::vector<Kept>& kept,
                                    std::uint64_t PurgeStatus::* count) const;
    [[nodiscard]] int finish(const std::vector<Kept>& kept, std::uint64_t left) const;

    const CommonOptions& common_;
    std::vector<std::string> nodes_;
    bool dry_run_ = false;
    std::chrono::milliseconds patience_{60000};
};

}  // namespace dynamo::cli
