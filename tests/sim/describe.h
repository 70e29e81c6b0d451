// Nodes and messages in words, for traces.
#pragma once

#include <string>

#include "daemon/storage/storage.h"
#include "libdynamo/wire/peer_frames.h"

namespace dynamo::sim {

/// Returns the name that its daemon would have.
[[nodiscard]] inline std::string node_name(unsigned node) { return "n" + std::to_string(node + 1); }

[[nodiscard]] std::string describe(const wire::Request& request);
[[nodiscard]] std::string describe(const wire::Reply& reply);
[[nodiscard]] std::string describe(const wire::PeerMessage& message);
[[nodiscard]] std::string describe(Table table);

}  // namespace dynamo::sim
