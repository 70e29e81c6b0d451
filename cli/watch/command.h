// Runs a command for a change of a key.
//
//     DYN_WATCH_KEY      the key, in the encoding of --key-encoding
//     DYN_WATCH_KIND     value, deleted or conflict
//     DYN_WATCH_CURRENT  1: the key may not have changed; else 0
//     DYN_WATCH_CONTEXT  for a put that replaces what the command was given
//     standard input     the value; empty for a deleted key
//
// Threads: one owner; changes the environment of this process
// Errors:  bad_request if the command cannot be run or fails; conflict if siblings are not resolved
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"
#include "dynamo/watch.h"

namespace dynamo::cli {

/// Returns "value", "deleted" or "conflict".
[[nodiscard]] std::string kind_of(const Got& got);

struct WatchCommand {
    std::vector<std::string> words;
    std::optional<std::string> resolve;  ///< "newest" or "cmd:CMD"
};
/// Runs the command without a shell. It prints to the output of this process.
[[nodiscard]] Result<void> run_for(const CommonOptions& common, const Change& change,
                                   const WatchCommand& command);

}  // namespace dynamo::cli
