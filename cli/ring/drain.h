// The commands of dyn-ring for the maintenance of nodes: drain and undrain.
//
// The nodes of one machine stop together, so one command drains all of them, or none.
//
// Threads: one owner
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

class RingDrain {
  public:
    explicit RingDrain(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int drain(Admin& admin);
    int undrain(Admin& admin);
    /// Prints the nodes and these fields in JSON, and otherwise nothing.
    [[nodiscard]] int say(const std::vector<std::string>& nodes,
                          const nlohmann::ordered_json& fields) const;

    const CommonOptions& common_;
    std::vector<Operand> operands_;
    bool accept_outage_ = false;
};

}  // namespace dynamo::cli
