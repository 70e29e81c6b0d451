// A trace records which node was asked what, and when it answered: for clients that request it, and
// for the log of slow requests.
//
// Shape:   at most a few steps per node asked; ends with the reply
// Threads: event loop only
#pragma once

#include <string_view>
#include <vector>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Trace {
  public:
    /// `wanted`: whether the client requested it.
    Trace(NodeRuntime& runtime, bool wanted)
        : runtime_(runtime),
          started_(runtime.now.instant),
          wanted_(wanted),
          recording_(wanted || runtime.options.slow > Duration{0}) {
        if (recording_) steps_.reserve(usual_steps);
        add(runtime.self(), "coordinates");
    }

    /// `what` must be a literal.
    void add(const NodeId& node, std::string_view what) {
        if (recording_) steps_.push_back({node, what, runtime_.now.instant - started_});
    }
    /// Ends the trace: later steps are not recorded. A request that took too long is logged.
    /// `op`: "get", "put", "del" or "add"; `error`: none if it succeeded.
    void end(std::string_view op, BytesView key, const Error* error = nullptr) {
        const Duration slow = runtime_.options.slow;
        const Duration took = runtime_.now.instant - started_;
        if (recording_ && slow > Duration{0} && took >= slow) log(op, key, took, error);
        recording_ = false;
    }
    /// Returns the steps if the client requested them.
    [[nodiscard]] std::vector<wire::TraceStep> take() const;

  private:
    static constexpr std::size_t usual_steps = 8;

    struct Step {
        NodeId node;
        std::string_view what;
        Duration at;  ///< since the coordinator received the request
    };
    void log(std::string_view op, BytesView key, Duration took, const Error* error) const;
    [[nodiscard]] std::string text() const;

    NodeRuntime& runtime_;
    Instant started_;
    bool wanted_;
    bool recording_;
    std::vector<Step> steps_;
};

}  // namespace dynamo
