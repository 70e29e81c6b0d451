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

#include "cli/common/io/output.h"
#include "cli/common/tool/options.h"

namespace dynamo::cli {

[[nodiscard]] nlohmann::ordered_json pace_json(const BackgroundPace& pace);

/// Parses "4MiB" or "40MiB/s" as bytes per second.
[[nodiscard]] Result<std::uint64_t> rate_from_text(const std::string& text);

/// Warns if background work or moves are paused on a member, so that a command may wait for long.
void warn_of_pause(const CommonOptions& common, const RingView& ring);

class Throttle {
  public:
    explicit Throttle(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int set();
    /// Adds the node's row to both.
    [[nodiscard]] Result<void> set_at(Admin& admin, const NodeInfo& node, std::uint64_t rate,
                                      Table& table, nlohmann::ordered_json& rows) const;

    const CommonOptions& common_;
    std::vector<Operand> rate_;
    bool is_of_moves_ = false;
    std::set<std::string> names_;  ///< of the nodes to set; empty: all
};

}  // namespace dynamo::cli
