// Formats samples and changes for dyn-stats.
//
// Threads: any
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "cli/common/cluster/sample.h"
#include "cli/common/io/output.h"

namespace dynamo::cli {

struct Shown {
    const Sample* now = nullptr;
    const Sample* before = nullptr;  ///< none: no changes are shown
    std::function<bool(const std::string&)> wanted;
    bool with_time = false;
};

/// Returns one row per statistic with the value in the last column. With a previous sample it adds
/// difference and rate: "-" if there is none, "restarted" for counters of a restarted daemon.
[[nodiscard]] Table stats_table(const Shown& shown);
[[nodiscard]] nlohmann::ordered_json stats_json(const Shown& shown);

}  // namespace dynamo::cli
