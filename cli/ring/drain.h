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
#include "dynamo/health.h"

namespace dynamo::cli {

/// Returns what a drained member still has to do, such as "3 requests in progress, 12 hints for
/// n4"; empty if it is done.
[[nodiscard]] std::string left_at(const ClusterHealth& survey, const MemberReport& member,
                                  const DrainStatus& status);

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
