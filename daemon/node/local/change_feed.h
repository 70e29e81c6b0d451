// The keys that clients changed lately at this node, for those who watch them (dyn-watch).
//
//     number   12   15   16   19         a key has the number of its last change here,
//     key      c    a    d    b    ◄──   so an earlier change of b is no longer listed
//
// A put is noted by every node that stores it for its coordinator: owners and fallbacks, also if a
// repair has brought it before. So a client that follows the feeds of all members hears of each
// write from W nodes, and misses none unless all of them lose their feeds.
//
// What a node only catches up with (hints, read repair, anti-entropy, transfers) is not noted: the
// nodes that stored it first have done so. But if the key is in the feed already, it is moved to
// the end. So those who were told of the key look again when its copies have become equal.
//
// Shape:   in memory only, up to most_bytes; the oldest changes are dropped first. Nothing is noted
//          before a client asks, nor after none has asked for `kept_for`. A feed that begins again
//          has another id.
// Threads: event loop only
#pragma once

#include <cstdint>
#include <map>
#include <unordered_map>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/time.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

struct KeyChange {
    Bytes key;
    bool catches_up = false;  ///< only this node's copy has changed
    WallMs expires_ms = 0;    ///< not 0: no change yet; a version of the key expires then
};

class ChangeFeed {
  public:
    static constexpr std::size_t most_bytes = 16u << 20;
    static constexpr Duration kept_for = std::chrono::hours(1);

    /// Notes that a client changed the key. Costs nothing while no client asks.
    void note(BytesView key, Instant now) {
        if (id_ != 0) add(key, now);
    }
    /// Notes that this node's copy of the key has changed, if the key was noted before.
    void note_again(BytesView key) {
        if (id_ != 0) (void)moved(key);
    }

    /// Notes that a client asks. A feed that is not running begins, and is called `new_id`.
    void asked(Instant now, std::uint64_t new_id);

    /// Returns the changes after `request.after` that the request is about; a part of them if they
    /// are many. Requires asked().
    [[nodiscard]] wire::WatchReply page(const wire::WatchRequest& request) const;

    [[nodiscard]] bool is_running() const { return id_ != 0; }
    /// Returns the number of the last change.
    [[nodiscard]] std::uint64_t last() const { return last_; }

  private:
    using Changes = std::map<std::uint64_t, Bytes>;

    void add(BytesView key, Instant now);
    /// Moves the key to the end; returns false if it is not in the feed.
    bool moved(BytesView key);
    void end();
    void drop_oldest();
    void find_keys(const wire::WatchRequest& request, wire::WatchReply& reply) const;
    void find_prefix(const wire::WatchRequest& request, wire::WatchReply& reply) const;

    std::uint64_t id_ = 0;  ///< 0: nothing is noted
    Instant ends_;
    Changes changes_;                                      ///< by number
    std::unordered_map<BytesView, std::uint64_t> number_;  ///< of each key in changes_
    std::uint64_t last_ = 0;
    std::uint64_t dropped_ = 0;  ///< number of the last change that was dropped
    std::size_t bytes_ = 0;      ///< upper estimate of the memory in use
};

}  // namespace dynamo
