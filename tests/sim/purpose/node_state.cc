#include "tests/sim/purpose/node_state.h"

#include <map>

namespace dynamo::sim {

NodeState node_state_named(std::string_view name) {
    // The ring is the one that all saved rings join to, so it also counts for a node that is down.
    static const std::map<std::string_view, NodeState> states = {
        {"full", [](const Cluster&,
                    const Process& process) { return process.disk().full() != Disk::Full::no; }},
        {"unreadable",
         [](const Cluster&, const Process& process) { return process.disk().fails_reads(); }},
        {"unsynced",
         [](const Cluster&, const Process& process) { return process.disk().unsynced() > 0; }},
        {"rebuilding",
         [](const Cluster&, const Process& process) {
             return process.disk().peek(Table::notes(), "rebuilding") != nullptr;
         }},
        {"copying-registers",
         [](const Cluster& cluster, const Process& process) {
             return process.disk().image().contains(Table::notes()) &&
                    cluster.has_lost_registers(process.index());
         }},
        {"ahead",
         [](const Cluster&, const Process& process) { return process.clock_error_ms() > 0; }},
        {"behind",
         [](const Cluster&, const Process& process) { return process.clock_error_ms() < 0; }},
        {"waiting",
         [](const Cluster&, const Process& process) { return process.saved_ring().empty(); }},
        {"gone", [](const Cluster& cluster,
                    const Process& process) { return cluster.has_left(process.index()); }},
        {"alone",
         [](const Cluster& cluster, const Process& process) {
             return cluster.known_ring().head().members.size() == 1 &&
                    cluster.routes().is_member(process.id());
         }},
        {"moving",
         [](const Cluster& cluster, const Process&) { return !cluster.routes().moving().empty(); }},
        {"staged", [](const Cluster& cluster,
                      const Process&) { return !staged(cluster.known_ring()).empty(); }},
    };
    const auto found = states.find(name);
    return found == states.end() ? nullptr : found->second;
}

}  // namespace dynamo::sim
