// Formats keys, values and traces for dyn-get, dyn-put, dyn-del and dyn-merge.
//
// Threads: any
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/tool/options.h"
#include "dynamo/types.h"

namespace dynamo::cli {

/// Returns {"key", "value", "siblings", "context"}; "value" is null unless there is exactly one
/// value, and "values" lists several. "ttl" is the number of seconds that the value has left.
[[nodiscard]] nlohmann::ordered_json got_fields(std::string_view key, const Got& got);

/// Describes a version without its value.
[[nodiscard]] nlohmann::ordered_json version_fields(const Version& version);

/// Replaces node ids in a trace by names, if the client did not know the ring yet.
[[nodiscard]] std::vector<TraceStep> named_trace(const CommonOptions& common,
                                                 std::vector<TraceStep> trace);
/// Declares --trace.
void declare_trace(App& app, bool& trace);
/// Returns the trace of a request, one line per step: time, node, event.
[[nodiscard]] std::string trace_text(const std::vector<TraceStep>& trace);
[[nodiscard]] nlohmann::ordered_json trace_json(const std::vector<TraceStep>& trace);

/// Returns the newest version by the coordinators' clocks, and for equal times by dot, so that all
/// readers choose the same.
[[nodiscard]] const Version& newest(const std::vector<const Version*>& values);

/// Returns the values as bytes, in the given order.
[[nodiscard]] std::vector<std::string_view> bytes_of(const std::vector<const Version*>& values);

}  // namespace dynamo::cli
