// The messages with which a client follows the changes of a node (dyn-watch).
//
// Threads: value type
#pragma once

#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/traits.h"

namespace dynamo::wire {

/// Returns the keys that clients have changed at this one node since its last reply, or waits for
/// the first change. A client that asks all members misses no write that W nodes have acknowledged.
struct WatchRequest {
    std::uint64_t feed = 0;     ///< of the last reply; 0: begin after the latest change
    std::uint64_t after = 0;    ///< `last` of the last reply
    Bytes prefix;               ///< only keys with this prefix
    std::vector<Bytes> keys;    ///< only these; none: all keys with the prefix
    std::uint32_t wait_ms = 0;  ///< how long to wait if there is no change
    bool repairs = false;       ///< also keys that this node has only caught up with
    static constexpr std::string_view op = "watch";
    static constexpr auto fields(auto&& use) {
        return use(field("feed", &WatchRequest::feed), field("after", &WatchRequest::after),
                   bin("prefix", &WatchRequest::prefix), bin("keys", &WatchRequest::keys),
                   field("wait_ms", &WatchRequest::wait_ms),
                   field("repairs", &WatchRequest::repairs));
    }
};
struct ChangedKey {
    std::uint64_t number = 0;  ///< of its last change at this node
    Bytes key;
    /// Not 0: this node has only caught up with a version that was written so long ago.
    std::uint64_t age_ms = 0;
    static constexpr auto fields(auto&& use) {
        return use(field("number", &ChangedKey::number), bin("key", &ChangedKey::key),
                   field("age_ms", &ChangedKey::age_ms));
    }
};
struct WatchReply {
    std::uint64_t feed = 0;  ///< the node's feed; another one after a restart
    std::uint64_t last = 0;  ///< number of the last change that was looked at
    /// Changes after those of the last reply are not kept any more; `last` is the latest one.
    bool lost = false;
    std::vector<ChangedKey> changes;  ///< each key once, by number
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("feed", &WatchReply::feed), field("last", &WatchReply::last),
                   field("lost", &WatchReply::lost), field("changes", &WatchReply::changes));
    }
};

}  // namespace dynamo::wire
