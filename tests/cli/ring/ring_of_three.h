// A ring of three, and what its nodes report, for tests of what dyn-ring makes of it.
#pragma once

#include <string>
#include <vector>

#include "libdynamo/health/assess.h"

namespace dynamo::cli {

inline NodeInfo node(const std::string& name) {
    return {std::string(31, '0') + name.back(), name, "z1", 100, "127.0.0.1:710" + name.substr(1),
            "127.0.0.1:720" + name.substr(1)};
}

inline RingView three_nodes() {
    RingView ring;
    ring.cluster = "dynamo";
    ring.digest = "0123456789abcdef";
    ring.number = 2;
    ring.copies = 3;
    ring.partitions = 4;
    ring.read_quorum = 2;
    ring.write_quorum = 2;
    ring.nodes = {node("n1"), node("n2"), node("n3")};
    ring.owners = {{0, 1, 2}, {1, 2, 0}, {2, 0, 1}, {0, 2, 1}};
    return ring;
}

inline NodeStatus status_of(const std::string& name) {
    NodeStatus status;
    status.node = node(name);
    status.ring = 2;
    status.stored_bytes = 2048;
    for (const char* other : {"n1", "n2", "n3"}) {
        if (name != other) status.peers.push_back({node(other).id, false, 100, 0});
    }
    return status;
}

inline std::vector<Result<NodeStatus>> all_well() {
    return {status_of("n1"), status_of("n2"), status_of("n3")};
}

}  // namespace dynamo::cli
