// Prints the rate limit of background work, and implements the command throttle, which dyn-repair
// and dyn-ring share: moving data for a ring change is background work too.
//
// Threads: one owner
// Errors:  bad_request for text that is not a rate
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

[[nodiscard]] std::string pace_text(const BackgroundPace& pace);
[[nodiscard]] nlohmann::ordered_json pace_json(const BackgroundPace& pace);

/// Parses "4MiB" or "40MiB/s" as bytes per second.
[[nodiscard]] Result<std::uint64_t> rate_from_text(const std::string& text);

class Throttle {
  public:
    explicit Throttle(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int set();

    const CommonOptions& common_;
    std::vector<Operand> rate_;
    std::set<std::string> names_;  ///< of the nodes to set; empty: all
};

}  // namespace dynamo::cli
