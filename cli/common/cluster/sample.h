// Samples of the statistics of nodes, and the changes between two samples.
//
// Shape:   names are dotted; percentiles and maxima are microseconds
// Threads: plain values
// Errors:  a node that does not answer is part of the sample
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

enum class StatKind : std::uint8_t {
    counter,   ///< only grows while the daemon runs
    gauge,     ///< goes up and down
    quantile,  ///< "put.latency.p99"
    peak,      ///< "put.latency.max"
};
[[nodiscard]] StatKind kind_of(const std::string& name);

/// Formats a number; integers have no decimal point.
[[nodiscard]] std::string number_text(double value);

/// The statistics of one node, or the error.
struct NodeStats {
    std::string name;
    Result<std::map<std::string, double>> stats;
    std::chrono::steady_clock::time_point at;
};

struct Sample {
    std::int64_t wall_ms = 0;
    std::vector<NodeStats> nodes;
};

/// The change of a statistic between two samples.
struct Delta {
    double difference = 0;
    double per_second = 0;
};

/// The changes at one node.
struct NodeChanges {
    double seconds = 0;
    /// A counter went down: the daemon was restarted, and the changes of its counters are unknown.
    bool restarted = false;
    std::map<std::string, Delta> changes;
};

/// Returns the changes; none if one of the samples lacks the node.
[[nodiscard]] std::optional<NodeChanges> changes_of(const NodeStats& before, const NodeStats& now);

/// Finds the node with this name.
[[nodiscard]] const NodeStats* find_node(const Sample& sample, const std::string& name);

}  // namespace dynamo::cli
