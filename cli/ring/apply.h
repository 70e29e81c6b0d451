// dyn-ring apply: brings the ring to a list of daemons.
//
//     ask the daemons ──► no member: the first seed creates the cluster ─────┐
//        ▲       └──► compare ──► stage what is missing, check, commit ──────┤
//        │               └──► equal: wait for the data, and end              │
//        └───────────────────────────────────────────────────────────────────┘
//
// It keeps no state, so it can be killed and repeated. Rivals ask the same member, and a commit
// names its plan, so none commits a change that it has not checked.
//
// Threads: one owner
#pragma once

#include <chrono>
#include <vector>

#include "cli/common/tool/options.h"
#include "cli/ring/wanted_changes.h"

namespace dynamo::cli {

class RingApply {
  public:
    explicit RingApply(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int run();
    /// Returns the exit code, or nothing after a step forward.
    [[nodiscard]] Result<std::optional<int>> step(Admin& all);
    [[nodiscard]] Result<void> create(Admin& all, const std::vector<ListedNode>& listed);
    [[nodiscard]] Result<void> commit(Admin& admin, const std::string& member,
                                      const std::vector<WantedChange>& changes);
    /// For --dry-run. `ring`: its number; 0 if there is no cluster.
    [[nodiscard]] int tell(const WantedChanges& wanted, std::uint64_t ring) const;
    [[nodiscard]] int finish(Admin& all, const RingView& ring, const WantedChanges& wanted) const;

    const CommonOptions& common_;
    std::vector<Operand> addresses_;
    AllowedRemovals allowed_;
    std::chrono::milliseconds timeout_ = std::chrono::minutes(5);
    bool dry_run_ = false;
    bool has_changed_ = false;
};

}  // namespace dynamo::cli
