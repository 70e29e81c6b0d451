#include "tests/sim/overload/machines.h"

#include <algorithm>

#include "tests/sim/describe.h"

namespace dynamo::sim {

std::vector<Resource*> Machines::limits_of(unsigned node) {
    Process& process = cluster_.process(node);
    if (limit_ == OverloadSetup::Limit::disk) return {&process.disk_writes().resource()};
    if (limit_ == OverloadSetup::Limit::processor) return {&process.processor().resource()};
    std::vector<Resource*> links;
    for (unsigned from = 0; from < cluster_.size() && limit_ == OverloadSetup::Limit::link; ++from)
        links.push_back(&cluster_.network().bandwidth(from, node));
    return links;
}

Meters Machines::read_meters() {
    Meters meters{world_.timeline.now()};
    for (unsigned node = 0; node < cluster_.size(); ++node) {
        Process& process = cluster_.process(node);
        for (unsigned from = 0; from < cluster_.size(); ++from)
            meters.link_bytes += cluster_.network().bandwidth(from, node).total_work();
        meters.processor_work += process.processor().resource().total_work();
        meters.receiving_work += process.processor().receiving_work();
        meters.suspicions += process.suspicions();
        for (const Resource* resource : limits_of(node))
            meters.work.push_back(resource->total_work());
    }
    return meters;
}

double Machines::needed_speed(const Meters& from, const Meters& to) {
    std::uint64_t busiest = 0;
    for (std::size_t at = 0; at < to.work.size(); ++at)
        busiest = std::max(busiest, to.work[at] - from.work[at]);
    return static_cast<double>(busiest) / std::chrono::duration<double>(to.at - from.at).count();
}

void Machines::set_speed(unsigned node, double work_per_second) {
    for (Resource* resource : limits_of(node)) resource->limit(work_per_second);
}

LongestQueue Machines::longest_queue() {
    const Instant now = world_.timeline.now();
    LongestQueue longest;
    for (unsigned node = 0; node < cluster_.size(); ++node) {
        const auto note = [&](Duration wait, const char* what) {
            if (wait > longest.wait) longest = {wait, what + node_name(node)};
        };
        Process& process = cluster_.process(node);
        note(process.disk_writes().backlog(now), "the disk of ");
        note(process.processor().longest_wait(), "the processor of ");
        for (unsigned from = 0; from < cluster_.size(); ++from)
            note(cluster_.network().bandwidth(from, node).backlog(now), "a link to ");
    }
    return longest;
}

}  // namespace dynamo::sim
