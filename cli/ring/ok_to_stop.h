// dyn-ring ok-to-stop: says whether nodes may be stopped or wiped now, and changes nothing.
//
// Threads: one owner
#pragma once

#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

class RingOkToStop {
  public:
    explicit RingOkToStop(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int run(Admin& admin);

    const CommonOptions& common_;
    std::vector<Operand> names_;
    bool wipes_ = false;
};

}  // namespace dynamo::cli
