// A place in the changes of a cluster, from which a later watch continues: a token of dyn-watch.
//
//     version 1 | count 2 | count * (node 4, feed 7, number 7) | states, 8 each | checksum 4
//
// All numbers are big-endian. Three kinds of entries are no feeds:
//
//     feed 0   the ring: settled_s, 0, ring * 256 + number of rings before it that still matter
//     feed 1   a node in `lossy`: it comes after the node's feed
//     feed 0   before the ring, which is last: cluster, 0, scope
//
// Older releases read them as feeds that no node has. As text it is URL-safe base64: about 150
// characters in a cluster of three nodes.
//
// Threads: value type
// Errors:  bad_request for a text that is no token
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"

namespace dynamo {

struct WatchPlace {
    /// How far the changes of a node are reported.
    struct Feed {
        std::uint32_t node = 0;  ///< the first bytes of its id
        std::uint64_t feed = 0;
        std::uint64_t number = 0;
        bool operator==(const Feed&) const = default;
    };
    std::vector<Feed> feeds;
    std::vector<std::uint64_t> states;  ///< that were reported last (reported_states.h)
    std::uint64_t ring = 0;             ///< that was followed; 0: unknown
    std::uint64_t first_ring = 0;  ///< whose members may have stored changes that are not reported
    /// Nodes that have lost changes. Another loss soon after may be one of the same write.
    std::vector<std::uint32_t> lossy = {};
    /// Seconds that all nodes were followed since the last loss or new ring.
    std::uint32_t settled_s = 0;
    std::uint32_t cluster = 0;  ///< a hash of its id; 0: unknown
    std::uint64_t scope = 0;    ///< watch_scope() of what was reported; 0: fits every watch
    bool operator==(const WatchPlace&) const = default;
};

/// Returns a hash of the keys or, without any, the length and a hash of the prefix.
[[nodiscard]] std::uint64_t watch_scope(const std::vector<std::string>& keys,
                                        std::string_view prefix);
/// Returns whether a watch with that scope has reported the changes of these keys.
[[nodiscard]] bool is_in_scope(std::uint64_t scope, const std::vector<std::string>& keys,
                               std::string_view prefix);

[[nodiscard]] std::string to_text(const WatchPlace& place);
[[nodiscard]] Result<WatchPlace> place_from_text(std::string_view text);

}  // namespace dynamo
