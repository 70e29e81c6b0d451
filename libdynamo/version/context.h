// Contexts: what a reader has seen of one key, sent with its next write (paper section 4.1).
//
// To a client it is an opaque token. The token is bound to its key and its cluster and has a
// checksum, so a damaged token, or one of another key, is refused. Tags prove that a node has made
// it, and not a client that claims writes which it never saw (daemon/node/runtime/context_tags.h).
//
// Threads: value type
#pragma once

#include <cstdint>
#include <vector>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/id.h"
#include "libdynamo/version/calls.h"
#include "libdynamo/version/clock.h"

namespace dynamo {

/// A keyed hash of a context.
struct ContextTag {
    std::uint64_t secret = 0;  ///< names the secret that the hash was made with
    std::uint64_t hash = 1;    ///< at least 1
    bool operator==(const ContextTag&) const = default;
};

struct Context {
    ClusterId cluster;
    Position key;  ///< position of the key that it belongs to
    Clock seen;    ///< every write that its holder has seen, and no other
    /// The owner that answered the read first: the best coordinator for the next write, because it
    /// certainly has what was read (paper section 5). None when no owner answered.
    NodeId fastest;
    std::vector<ContextTag> tags = {};  ///< sorted by secret, each secret once
    RecentCalls calls = {};  ///< of the writes in `seen`; a token has only the latest ones
    bool operator==(const Context&) const = default;
};

}  // namespace dynamo
