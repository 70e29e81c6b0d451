// A part of a node that works without being asked: on timers, and when the ring changes.
//
// All of them are in one list, in daemon/node/node_parts.h. The node calls each function for the
// whole list, so a part overrides what it needs and is named nowhere else.
//
// Threads: event loop only
#pragma once

#include "libdynamo/base/time.h"

namespace dynamo {

class BackgroundPart {
  public:
    BackgroundPart() = default;
    BackgroundPart(const BackgroundPart&) = delete;
    BackgroundPart& operator=(const BackgroundPart&) = delete;
    virtual ~BackgroundPart() = default;

    /// Does what is due. An early call does nothing.
    virtual void tick() {}
    [[nodiscard]] virtual Instant wake_at() const { return Instant::max(); }

    /// The ring has another version, or belongs to another line of rings.
    virtual void on_new_ring() {}
    /// The ring is the same, but its notes are new: older preference lists may have ended.
    virtual void on_lists() {}
    /// Follows on_lists() if a removed node has handed over all of its data.
    virtual void on_peers() {}
    /// Follows any of these three, once all parts know which copies count.
    virtual void on_ring() {}

    /// A save has ended (saves.h). Its ring is in force, and all parts know it.
    virtual void on_saved() {}

    /// The commit of the present step failed. The list is walked backwards for this.
    virtual void rolled_back() {}
};

}  // namespace dynamo
