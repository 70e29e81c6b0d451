#include "tests/sim/overload/figures.h"

#include <algorithm>
#include <cmath>
#include <ranges>
#include <vector>

namespace dynamo::sim {

Figures figures_of(std::span<const LoadRequests> clients, Instant from, Instant to) {
    Figures figures;
    std::vector<Duration> latencies;
    for (const LoadRequest& request : clients | std::views::join) {
        const bool succeeded = request.state == LoadRequest::State::succeeded;
        if (succeeded && from <= request.ended && request.ended < to)
            figures.goodput += 1 / std::chrono::duration<double>(to - from).count();
        if (request.begins < from || request.begins >= to) continue;
        if (succeeded) {
            latencies.push_back(request.latency);
            continue;
        }
        if (figures.first_error.empty()) figures.first_error = request.error;
        if (request.state == LoadRequest::State::refused)
            ++figures.refused;
        else if (++figures.in_doubt == 1)
            figures.first_doubt = request.error;
    }
    std::ranges::sort(latencies);
    figures.succeeded = latencies.size();
    if (!latencies.empty()) figures.p99 = latencies[latencies.size() * 99 / 100];
    return figures;
}

std::string describe(const Figures& figures) {
    const std::string& error = figures.in_doubt > 0 ? figures.first_doubt : figures.first_error;
    return std::to_string(figures.succeeded) + " ok, " + std::to_string(figures.refused) +
           " refused, " + std::to_string(figures.in_doubt) + " in doubt, goodput " +
           std::to_string(std::lround(figures.goodput)) + "/s, p99 " +
           std::to_string(in_milliseconds(figures.p99)) + " ms" +
           (error.empty() ? "" : " (" + error + ")");
}

}  // namespace dynamo::sim
