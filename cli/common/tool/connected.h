// Makes the action of a subcommand that first connects to the cluster, and reports if that fails.
//
//     leave.action(connected(common_, this, &RingStaging::leave));
//
// Threads: one owner
#pragma once

#include <functional>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// `open` returns a Result, whose value `run` takes.
template <typename Open, typename Tool, typename Run>
[[nodiscard]] std::function<int()> connected(const CommonOptions& common, Tool* tool, Run run,
                                             Open open) {
    return [&common, tool, run, open] {
        auto opened = std::invoke(open, common);
        return opened ? (tool->*run)(*opened) : common.reporter().error(opened.error());
    };
}

template <typename Tool>
[[nodiscard]] auto connected(const CommonOptions& common, Tool* tool, int (Tool::*run)(Admin&)) {
    return connected(common, tool, run, &CommonOptions::open_admin);
}

/// Also fetches the ring.
template <typename Tool>
[[nodiscard]] auto connected(const CommonOptions& common, Tool* tool,
                             int (Tool::*run)(CommonOptions::Operator&)) {
    return connected(common, tool, run, &CommonOptions::open_with_ring);
}

}  // namespace dynamo::cli
