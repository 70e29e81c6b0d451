// The active preference list holds the N nodes that one request is sent to: each owner of the key,
// or the fallback that replaces it (paper sections 4.5, 4.6: sloppy quorum).
//
//     owner healthy       ──► the owner is asked
//     owner suspected     ──► the next healthy fallback is asked in its name
//     silent for a while  ──► asked once more, then a fallback in its name
//     no fallback left    ──► no node is asked: the coordinator keeps a hint for the owner
//
// While a partition moves, its owners are those of all lists in force
// (libdynamo/ring/transition.h).
//
// Shape:   one place per owner, in preference order; every node fills at most one place
// Threads: event loop only
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/backlog/windows.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"
#include "daemon/node/services/quorum.h"

namespace dynamo {

class ActivePreferenceList {
  public:
    struct Place {
        NodeId owner;          ///< the preference list's node
        NodeId asked;          ///< the owner, a fallback, or none
        Instant asked_at;      ///< or when it was last found that the write is only queued there
        int asks = 0;          ///< how often the node in `asked` was asked
        bool settled = false;  ///< no further reply is expected from `asked`
        bool is_starting = false;  ///< `asked` has answered that it takes no writes yet
        Instant sent_at = {};      ///< of the last write
        [[nodiscard]] bool by_stand_in() const { return asked != owner; }
        [[nodiscard]] bool by_nobody() const { return asked.is_none(); }
    };

    ActivePreferenceList() = default;
    /// Fills the places. `self` counts as healthy. If `self_stands_for` is set, self first takes
    /// that owner's place.
    ActivePreferenceList(const NodeRuntime& runtime, const FailureDetector& failure_detector,
                         std::uint16_t partition, const NodeId& self_stands_for = {});

    [[nodiscard]] std::vector<Place>& places() { return places_; }
    [[nodiscard]] const std::vector<Place>& places() const { return places_; }
    /// Returns the owners whose places are filled by a node.
    [[nodiscard]] std::vector<NodeId> filled() const;
    /// The same without nodes whose window is overfull.
    [[nodiscard]] std::vector<NodeId> filled_with_room(const Windows& windows,
                                                       Traffic traffic) const;
    /// Returns whether answers for all places that are filled would be enough.
    [[nodiscard]] bool could_meet(const Quorum& quorum) const {
        // Mostly all of them are.
        return std::ranges::none_of(places_, &Place::by_nobody) || quorum.could_be_met_by(filled());
    }
    /// Returns the place that `node` owns, fills, or filled before it was silent; null if there is
    /// none.
    [[nodiscard]] Place* place_of(const NodeId& node);
    /// Why a place is given to another node.
    enum class Because : std::uint8_t {
        refused,  ///< it answered that it cannot, or its address refuses connections
        silent,   ///< it may only be slow: a late answer still counts
    };
    /// Puts the next healthy fallback into the place, one in a zone without another copy if there
    /// is any, or leaves it empty.
    void replace(const NodeRuntime& runtime, const FailureDetector& failure_detector, Place& place,
                 Because because);
    /// Follows new lists of owners. Removes places of nodes that are owners no more, and fallbacks
    /// that have become owners. Adds places for new owners, and fills empty places; these nodes are
    /// not asked yet.
    void follow(const NodeRuntime& runtime, const FailureDetector& failure_detector);
    [[nodiscard]] bool all_settled() const;
    /// Returns whether an empty place may still be answered by a node that was only silent.
    [[nodiscard]] bool may_be_answered_late() const;
    /// The node's address refuses connections: no late answer will come from it.
    void forget_late(const NodeId& node);
    /// Returns when the first unsettled place has been silent for `patience`; none if all are
    /// settled.
    [[nodiscard]] std::optional<Instant> next_silence(Duration patience) const;

  private:
    [[nodiscard]] bool in_use(const NodeId& node) const;
    /// Returns whether a node that is asked is in the zone of `node`.
    [[nodiscard]] bool shares_zone(const Routes& routes, const NodeId& node) const;

    std::uint16_t partition_ = 0;
    std::vector<Place> places_;
    struct GaveUp {
        NodeId node;
        std::size_t place = 0;
        bool only_silent = false;
    };
    std::vector<GaveUp> gave_up_;  ///< nodes that were asked before for a place
};

}  // namespace dynamo
