// dyn-ring probe: judges one node and asks no other, for the probes of an orchestrator.
//
// Threads: one owner
#pragma once

#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

class RingProbe {
  public:
    explicit RingProbe(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    [[nodiscard]] int run() const;

    const CommonOptions& common_;
    std::vector<Operand> address_;
    bool alive_ = false;
};

}  // namespace dynamo::cli
