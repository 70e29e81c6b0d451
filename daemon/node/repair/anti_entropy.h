// Anti-entropy keeps replicas equal: two owners of a partition compare their Merkle trees from the
// top down. Under the leaves that differ they compare the digests of the rows, stretch by stretch,
// and each sends the other what it lacks (paper section 4.7).
//
//     A  TreeOffer  hashes of nodes ────────────────────────────────────────────►  B
//     A  ◄───────────────────────────────── TreeReply: those that differ           B   deeper, or:
//     A  ExchangeOffer [first, last) rows+digests ──────────────────────────────►  B
//     A  ◄──── ExchangeReply: states that A lacks or B holds differently, rows that B wants   B
//     A  WriteRequest for each of those ────────────────────────────────────────►  B   next stretch
//
// Every state is merged, so both ends have the join; nothing is overwritten or deleted. The reply
// itself contains the states: after a complete comparison A certainly has everything that B held.
// What A sends to B may be lost on the way; the next comparison finds it again.
//
// A comparison ("pass" in the code) covers one partition with one other owner; progress.h notes
// what it has shown. Only one runs at a time, and it is abandoned if the other owner does not
// answer. Trees cannot show records that were damaged on disk. So one comparison out of
// options.scrub_every reads all records instead, and so does one for which either end has no tree.
//
// All of this is paid for (background_throttle.h): between two stretches a comparison pauses for as
// long as the rate limit of either end requires. Comparisons start so often that each pair is
// compared twice within options.exchange_pass, so that an abandoned one gets another chance. They
// start at least every options.exchange_interval, because equal trees cost one small message.
// Partitions that are being rebuilt (rebuilds.h) come first. Between the regular comparisons run
// those for ring changes (transfer.h), then those for jobs (jobs.h), as fast as the rate limits
// allow. A node that hands a partition over has each state confirmed. In other comparisons a lost
// state is found by the next one.
//
// A copy that is gained or rebuilt comes as runs: the reply has up to a megabyte of records in the
// order in which both ends store them. While either end serves requests, the runs are short.
//
// Shape:   an offer is bounded in rows and bytes, and so is what is sent for one
// Threads: event loop only
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "daemon/node/local/local_stores.h"
#include "daemon/node/repair/jobs.h"
#include "daemon/node/repair/progress.h"
#include "daemon/node/repair/rebuilds.h"
#include "daemon/node/repair/transfer.h"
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
    /// The commit of the present step failed: abandons the comparison.
    void rolled_back() override;
    /// All data here was dropped in the present step: rebuilds all partitions.
    [[nodiscard]] Result<void> given_up();
    /// `ring`: the sender's ring version.
    void on(const NodeId& from, std::uint64_t ring, const wire::ExchangeOffer& offer);
    void on(const NodeId& from, wire::ExchangeReply reply);
    void on(const NodeId& from, std::uint64_t ring, const wire::TreeOffer& offer);
    void on(const NodeId& from, const wire::TreeReply& reply);
    /// Returns whether a WriteReply with this id belongs to a hand-over.
    [[nodiscard]] bool awaits(std::uint64_t id) const {
        return pass_ && pass_->unconfirmed.contains(id);
    }
    /// Another owner stored a state that was handed over, or refused it.
    void on(const NodeId& from, const wire::WriteReply& reply);
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    /// Returns whether it is unknown yet which copies are complete.
    [[nodiscard]] bool notes_unread() const { return rebuilds_.notes_unread(); }
    /// Complete comparisons, for `stats` and the simulator.
    [[nodiscard]] std::uint64_t passes() const { return passes_; }

  private:
    /// The comparison that is running.
    struct Pass : Turn {
        Progress::Mark began = 0;
        std::set<std::uint64_t>
            unconfirmed;            ///< request ids of handed over states without a confirmation
        bool all_compared = false;  ///< only confirmations are awaited
        bool complete = true;       ///< the partner is not rebuilding itself
        bool rebuilds = false;      ///< this node's copy is incomplete: all rows are compared
        // Tree nodes that are compared; none while rows are compared.
        unsigned level = 0;
        std::vector<std::uint32_t> nodes;
        // Rows that are compared.
        Bytes first;                   ///< of this range; earlier rows are compared and merged here
        Bytes end;                     ///< of this range; empty: the partition's end
        std::vector<RowRange> ranges;  ///< still to come, the next one last
        Bytes reached;                 ///< earlier rows were compared before the job was put off
        // The offer that waits for a reply.
        std::uint64_t id = 0;
        std::vector<Bytes> rows;  ///< sorted
        Bytes last;
        Instant sent;
        bool resent = false;
        bool resting = false;  ///< pauses until `rests_until` before the next offer
        Instant rests_until;
        std::uint64_t differences = 0;
    };
    void begin_round();
    [[nodiscard]] Duration between_turns() const;
    /// Returns when the next comparison may begin; never if there is no owner to compare with.
    [[nodiscard]] Instant next_start() const;
    /// Returns when the next regular comparison is due; never while there is none.
    [[nodiscard]] Instant next_regular() const;
    [[nodiscard]] std::optional<Turn> next_in_turn();
    [[nodiscard]] bool hands_over() const { return pass_->purpose == Purpose::leave; }
    /// Returns whether a regular comparison reads all records.
    [[nodiscard]] bool is_scrub(const Turn& turn);
    /// Returns ok if an offer for the partition is answered, otherwise the reason why not.
    [[nodiscard]] wire::PeerStatusCode takes_part(const NodeId& from, std::uint64_t ring,
                                                  std::uint16_t partition) const;
    void start(const Turn& turn);
    /// Continues when the rate limits of both ends allow it.
    void go_on(Duration partner_asks);
    /// Sends the next part of the comparison.
    void offer();
    /// Starts at the upper levels of the tree.
    void begin_with(const Tree& tree);
    void offer_nodes(const Tree& tree);
    /// Continues with the children of nodes that differ, or with the rows under them.
    void descend(const Tree& tree, const wire::TreeReply& reply);
    void compare_rows_under(const Tree& tree, const std::vector<std::uint32_t>& nodes);
    void compare_all_rows();
    /// Goes on with the next range; returns false if there is none.
    [[nodiscard]] bool next_range();
    void offer_stretch();
    [[nodiscard]] Result<wire::ExchangeOffer> make_offer();
    [[nodiscard]] bool belongs(const wire::ExchangeReply& reply) const;
    [[nodiscard]] Result<bool> merge(const std::vector<wire::ExchangeState>& states,
                                     std::uint64_t stamp);
    /// Returns the encoded record to send.
    [[nodiscard]] Result<StoredState> to_be_given(const RecordLocation& slot);
    [[nodiscard]] Result<std::size_t> give(const std::vector<Bytes>& rows);
    void finish_pass();
    void abandon_pass();
    /// A job about keys has found these differences. A dry run repairs none of them.
    void take(KeyScope& keys, wire::ExchangeReply& reply);
    /// The job that asked for the comparison has to pause. The comparison is dropped; the next one
    /// starts over, and skips what is equal by then.
    void put_off_pass();

    NodeRuntime& runtime_;
    LocalStores& stores_;
    FailureDetector& failure_detector_;
    Jobs& jobs_;
    Transfer& transfer_;
    Progress& progress_;
    Rebuilds rebuilds_;
    Instant transfers_rest_until_;
    std::optional<Pass> pass_;
    Instant next_turn_;
    std::size_t turn_ = 0;  ///< position in the round: index of the partition among those owned,
    std::size_t turn_owner_ = 0;  ///< and of the owner in its list
    std::uint64_t passes_ = 0;
};

}  // namespace dynamo
