// Renewal: finds another timing for a stale scenario, and rewrites its file.
//
// A broken scenario (review.h) stays as it is: another timing would hide what it has found.
//
// Threads: one; it forks
// Errors:  are printed, as is each file that is rewritten
#pragma once

#include <string>

namespace dynamo::sim {

/// Tries so many variations (variation.h). Returns whether the file does its job now, and no
/// variation has violated a rule without a bug. Such a variation is kept as FILE.violation.
[[nodiscard]] bool renew(const std::string& file, unsigned max_tries);

}  // namespace dynamo::sim
