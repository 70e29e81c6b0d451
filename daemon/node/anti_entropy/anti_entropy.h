// Anti-entropy keeps replicas equal (paper section 4.7). This part decides which comparisons
// (pass.h) run, and when each may send its next offer. progress.h notes what they have shown.
//
//     jobs (jobs.h)                     an operator waits   a window for each job
//     rebuilds (rebuilds.h), healing    copies are missing  a window each
//     moves (transfer.h)                the ring changes    a window; one while the above run
//     regular                                               one; none during a rebuild
//
// So no purpose waits for the end of another. pass_window.h says how wide a window is. A partition
// is in one comparison at a time: its second source then sends only what the first one lacked. Jobs
// about keys run beside that, because nothing else relies on them.
//
// All of this is paid for (background_throttle.h): between two stretches a comparison pauses for as
// long as the rate limit of either end requires. Only one of single keys does not.
//
// Regular comparisons start so often that each pair is compared twice within options.exchange_pass,
// so that an abandoned one gets another chance. They start at least every
// options.exchange_interval, because equal trees cost one small message. Trees cannot show records
// that were damaged on disk. So one out of options.scrub_every reads all records instead, and so
// does any comparison for which either end has no tree. Only a job waits until the trees are
// built, as they are after a start.
//
// Threads: event loop only
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>

#include "daemon/node/comparison/jobs.h"
#include "daemon/node/comparison/pass.h"
#include "daemon/node/comparison/pass_window.h"
#include "daemon/node/comparison/progress.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/moves/transfer.h"
#include "daemon/node/recovery/rebuilds.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class AntiEntropy final : public BackgroundPart {
  public:
    AntiEntropy(NodeRuntime& runtime, LocalStores& stores, FailureDetector& failure_detector,
                Progress& progress, Jobs& jobs, Transfer& transfer);

    /// Follows the ring of `runtime.routes`. Call it at start, and in the step in which a ring is
    /// adopted. Does nothing if the node has not joined.
    [[nodiscard]] Result<void> on_ring(RingAdoption came);
    void on_new_ring() override { runtime_.report(on_ring(RingAdoption::just_now)); }
    /// Rebuilds what no transfer has brought in time.
    void on_ring() override;
    void on_lists() override;
    /// This node owns these partitions but lacks data of them: it answers no reads for them until
    /// it has copied them from the other owners.
    [[nodiscard]] Result<void> rebuild(const std::set<std::uint16_t>& partitions, OwnCopy own);
    /// The commit of the present step failed: abandons the comparisons.
    void rolled_back() override;
    /// All data here was dropped in the present step: rebuilds all partitions.
    [[nodiscard]] Result<void> given_up();
    /// `ring`: the sender's ring version.
    void on(const NodeId& from, std::uint64_t ring, const wire::ExchangeOffer& offer);
    void on(const NodeId& from, wire::ExchangeReply reply);
    void on(const NodeId& from, std::uint64_t ring, const wire::TreeOffer& offer);
    void on(const NodeId& from, const wire::TreeReply& reply);
    /// Returns whether a WriteReply with this id belongs to a hand-over.
    [[nodiscard]] bool awaits(std::uint64_t id) const;
    /// Another owner stored a state that was handed over, or refused it.
    void on(const NodeId& from, const wire::WriteReply& reply);
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    void on_ring_ahead(RingAhead ahead) { rebuilds_.on_ring_ahead(ahead); }
    [[nodiscard]] const Rebuilds& rebuilds() const { return rebuilds_; }
    /// Complete comparisons, for `stats` and the simulator.
    [[nodiscard]] std::uint64_t passes() const { return passes_; }

  private:
    struct Running {
        Pass pass;
        Instant rests_until;  ///< before its next offer
    };
    /// Returns the comparison that waits for this reply; null if there is none.
    [[nodiscard]] Running* answered(const NodeId& from, std::uint64_t id);
    void follow_reply();
    void note_moved(const NodeId& partner, std::uint16_t partition, std::size_t bytes);
    /// Returns when the partner of a waiting comparison counts as silent.
    [[nodiscard]] Instant deadline_of(const Pass& pass) const;

    /// Returns how many comparisons a window has.
    [[nodiscard]] std::size_t width() const;
    [[nodiscard]] std::size_t count(Purpose purpose) const;
    [[nodiscard]] bool has_room_for_move() const;
    [[nodiscard]] bool has_credit(const Pass& pass) const;
    /// Returns when the rate limits allow its next offer, or when to ask again.
    [[nodiscard]] Instant paid_at(const Pass& pass);
    void send_offers();

    [[nodiscard]] bool may_begin() const;
    /// Returns false if there is no turn, or it cannot begin yet.
    [[nodiscard]] bool begin(const std::optional<Turn>& turn);
    /// Returns whether a regular comparison reads all records.
    [[nodiscard]] bool is_scrub(const Turn& turn);
    void begin_rebuilds();
    void begin_regular();
    void begin_passes();
    [[nodiscard]] std::optional<Turn> next_in_turn();

    [[nodiscard]] Pass take_out(std::list<Running>::iterator one);
    void drop_passes(const std::function<bool(const Pass&)>& is_dropped);
    void drop_all_passes();
    /// Takes out those that are complete or abandoned.
    void end_passes();
    void on_complete(const Pass& pass);
    void on_abandoned(const Pass& pass);
    /// The job that asked for the comparison has to pause. The next one starts over, and skips what
    /// is equal by then.
    void put_off(const Pass& pass);

    void begin_round();
    [[nodiscard]] Duration between_turns() const;
    /// Return when the next comparison may begin; never while there is none, or no room for it.
    [[nodiscard]] Instant next_regular() const;
    [[nodiscard]] Instant next_rebuild() const;
    [[nodiscard]] Instant next_start() const;

    NodeRuntime& runtime_;
    LocalStores& stores_;
    FailureDetector& failure_detector_;
    Jobs& jobs_;
    Transfer& transfer_;
    Progress& progress_;
    Rebuilds rebuilds_;
    std::list<Running> running_;  ///< the one that has waited longest first
    PassWindow window_;
    /// What partners ask of moves. It outlasts a comparison, which may have a single offer.
    std::map<NodeId, Instant> partners_rest_until_;
    /// By partner and partition: how long an answer may take, if large objects have made that
    /// longer than usual. It lasts until a comparison is complete, since the size of a reply is
    /// known only when it has arrived, which may be too late for its own comparison.
    std::map<std::pair<NodeId, std::uint16_t>, Duration> long_timeouts_;
    Instant rests_until_;  ///< nothing begins before
    Instant next_rebuild_;
    Instant next_turn_;
    std::size_t turn_ = 0;  ///< position in the round: index of the partition among those owned,
    std::size_t turn_owner_ = 0;  ///< and of the owner in its list
    std::uint64_t passes_ = 0;
};

}  // namespace dynamo
