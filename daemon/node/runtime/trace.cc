#include "daemon/node/runtime/trace.h"

#include <algorithm>
#include <string>
#include <utility>

#include "libdynamo/base/quote.h"

namespace dynamo {
namespace {

/// Keys can contain names or addresses of people, so the log shows only their beginning.
constexpr std::size_t most_logged = 24;

bool is_question(std::string_view what) { return what.find(" asked") != std::string_view::npos; }

std::string milliseconds(Duration time) { return std::to_string(in_milliseconds(time)) + " ms"; }

}  // namespace

std::vector<wire::TraceStep> Trace::take() const {
    std::vector<wire::TraceStep> steps;
    if (!wanted_) return steps;
    steps.reserve(steps_.size());
    for (const Step& step : steps_)
        steps.push_back({static_cast<std::uint64_t>(step.at.count()), Bytes(step.node.bytes()),
                         std::string(step.what)});
    return steps;
}

void Trace::log(std::string_view op, BytesView key, Duration took, const Error* error) const {
    runtime_.counters.add("requests.slow");
    std::string line = "slow " + std::string(op) + " of " + quote(key, most_logged);
    if (error)
        line += " failed (" + std::string(name_of(error->code)) + ") after ";
    else
        line += " took ";
    runtime_.log_rarely("slow requests", Severity::warning, line + milliseconds(took) + text());
}

/// Returns who answered when, and who has not.
std::string Trace::text() const {
    std::string text;
    for (auto step = steps_.begin(); step != steps_.end(); ++step) {
        const bool asked = is_question(step->what);
        if (asked && std::any_of(step + 1, steps_.end(),
                                 [&](const Step& later) { return later.node == step->node; }))
            continue;
        text += (text.empty() ? ": " : "; ") + runtime_.name_of(step->node) + " ";
        if (asked)
            text += "has not answered";
        else
            text += std::string(step->what) + " (" + milliseconds(step->at) + ")";
    }
    return text;
}

}  // namespace dynamo
