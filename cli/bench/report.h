// Output of a benchmark, at its end and while it runs.
//
// Threads: any
#pragma once

#include <string>
#include <vector>

#include "cli/bench/runner.h"
#include "cli/bench/slo.h"
#include "cli/bench/verification.h"

namespace dynamo::cli {

struct BenchReport {
    std::string verb;  ///< "run"
    Settings settings;
    Measured measured;
    std::vector<Slo> targets = {};
    std::optional<Verification> verification = {};
    bool interrupted = false;
};

/// Returns the report as text.
[[nodiscard]] std::string text_of(const BenchReport& report);
/// Returns the report as one line of JSON.
[[nodiscard]] std::string json_of(const BenchReport& report, const std::string& schema);
/// Returns the percentiles in the format of HdrHistogram, in milliseconds.
[[nodiscard]] std::string hgrm_of(const Histogram& latency);

/// Returns "12s  48120 ops/s  p50 1.2 ms  p99 3.4 ms  0 errors" for the last `interval` seconds.
[[nodiscard]] std::string live_line(const Tally& since, double interval, double seconds);
/// Returns a line of the canary as text.
[[nodiscard]] std::string canary_line(const Tally& since, double interval, double seconds);
/// Returns a line of the canary as JSON.
[[nodiscard]] std::string live_json(const Tally& since, double interval, const std::string& schema);

/// Returns "0.412 ms" or "12.3 s": three digits and a suitable unit.
[[nodiscard]] std::string latency_text(double nanoseconds);

}  // namespace dynamo::cli
