// The command dyn-ring heal: one pass that takes dead members out, and those that have returned in.
//
// Threads: one owner
#pragma once

#include <optional>

#include "cli/common/tool/options.h"
#include "cli/ring/healing.h"

namespace dynamo::cli {

class RingHeal {
  public:
    explicit RingHeal(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    struct Outcome {
        Healing healing;
        std::uint64_t ring = 0;  ///< afterwards
        unsigned moves = 0;
    };
    int run();
    [[nodiscard]] Result<Outcome> try_once(Admin& prompt, Admin& admin) const;
    [[nodiscard]] int say(const Outcome& outcome) const;

    const CommonOptions& common_;
    HealOptions options_;
    bool is_dry_run_ = false;
};

}  // namespace dynamo::cli
