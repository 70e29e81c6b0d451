// Hinted handoff: hints are delivered to their owners (paper section 4.6).
//
//     hint stored ──► owner healthy ──► sent ──► owner has it durably ──► erased, if unchanged
//                          ▲              │ silence
//                          └──────────────┘
//
// A hint that counted towards W is data: it never expires, and is erased only when the owner has
// acknowledged exactly what is stored. Delivery continues after every restart. If the node that a
// hint is for does not own the key any more, the hint goes to all present owners, and each must
// confirm. A node that has left the ring erases hints that come back: it has delivered them before.
//
// Shape:   a bounded number of hints, and of their bytes, is in flight at a time (admission
//          control, paper section 6.5), and at most half of a receiver's window; each owner's
//          hints are read piece by piece
// Threads: event loop only
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "daemon/node/backlog/windows.h"
#include "daemon/node/local/local_store.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class HintedHandoff final : public BackgroundPart {
  public:
    HintedHandoff(NodeRuntime& runtime, LocalStore& objects, FailureDetector& failure_detector,
                  Windows& windows);

    /// An owner answered. Returns true if `id` belongs to a delivery of this part.
    bool on(const NodeId& from, const wire::WriteReply& reply);
    /// A suspected node is heard again: looks for its hints at once.
    void on_heard(const NodeId& node);
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    /// The commit of the present step failed. What was merged here from a hint for this node is
    /// gone, so the hint must not be erased when the others confirm.
    void rolled_back() override;
    /// Looks at all hints at once, including declined ones.
    void flush();

  private:
    struct Delivery {
        RecordLocation slot;
        Digest digest{};           ///< of the record's bytes when it was sent
        std::size_t bytes = 0;     ///< that it takes of the limit in flight
        std::set<NodeId> waiting;  ///< owners that have not confirmed
        std::uint64_t ring = 0;    ///< ring version whose owners these are
        Instant sent;
        Instant silent_from;  ///< `sent`, or when it was last found to be only queued
    };
    /// How far the hints for one owner have been looked through, and when the next look is due.
    struct Look {
        Bytes next_row;
        Instant due;
        std::optional<NodeId> waits_for;     ///< stopped because too much was in flight to it
        std::optional<Duration> round_trip;  ///< the shortest of a delivery
    };
    /// What hints take of the window of each receiver.
    using Costs = std::map<NodeId, std::size_t>;
    struct Found {
        RecordLocation slot;
        Bytes record;
    };
    [[nodiscard]] std::vector<NodeId> targets(const RecordLocation& slot) const;
    /// Returns whether the hints for `owner` may include one that can be sent now.
    [[nodiscard]] bool worth_a_look(const NodeId& owner) const;
    [[nodiscard]] bool can_deliver(const RecordLocation& hint, std::size_t bytes,
                                   const std::vector<NodeId>& receivers);
    [[nodiscard]] std::size_t max_in_flight() const;
    [[nodiscard]] std::size_t cost_in_flight(const NodeId& receiver) const;
    [[nodiscard]] std::optional<NodeId> first_without_room(const std::vector<NodeId>& receivers,
                                                           Costs& costs) const;
    void free_room(const NodeId& receiver, const Delivery& delivery);
    void count_again();
    void look(const NodeId& owner, Look& present);
    [[nodiscard]] Result<std::vector<Found>> find(const NodeId& owner, Look& present);
    void deliver(Found found);
    /// Notes that the hint has lost versions; returns whether that is stored.
    [[nodiscard]] bool report_loss(const RecordLocation& hint);
    [[nodiscard]] bool take_over(const RecordLocation& hint, BytesView record);
    void on_late_answer(const NodeId& from, const wire::WriteReply& reply);
    [[nodiscard]] Instant deadline_of(const Delivery& delivery) const;
    void expire();
    void open_looks();
    void land(std::map<std::uint64_t, Delivery>::iterator at);
    void erase(const Delivery& delivery);
    void look_again(const NodeId& owner, Duration after);

    NodeRuntime& runtime_;
    LocalStore& store_;
    FailureDetector& failure_detector_;
    Windows& windows_;
    std::map<std::uint64_t, Delivery> deliveries_;
    /// The last ones that were given up. They take no room, and their answers still count.
    std::map<std::uint64_t, Delivery> unanswered_;
    std::set<Bytes> in_flight_;  ///< storage keys of the hints in `deliveries_`
    std::size_t bytes_in_flight_ = 0;
    Costs costs_in_flight_;
    std::map<NodeId, Look> looks_;
    NodeId last_served_;
    Instant paid_for_;          ///< rate limit: no hints are read before
    Instant next_count_;        ///< when counting the hints is tried again
    std::set<Bytes> reported_;  ///< storage keys of hints that wait in report_loss()
    bool damage_told_ = false;
};

}  // namespace dynamo
