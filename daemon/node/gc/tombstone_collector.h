// The tombstone collector removes tombstones, and clock entries that no sibling needs any more. It
// waits until no node can bring a deleted value back; wall clocks play no part (past paper section
// 4.4).
//
//     every member answers  ──►  all have been at e  ──►  owners compare  ──►  reduce  ──►  e+1
//       (FenceAsk, FenceReply)                              (PurgeOffer, PurgeReply, PurgeOrder)
//
// The first two steps and the last are those of fence_keeper.h; e is the fence number.
//
// *Reduce.* The first owner of a partition offers the others its records that can be reduced and
// have not changed since e-4. If all owners hold a record in the same form, unchanged for as long,
// each of them reduces it, unless it has changed when the order arrives. No older form of the
// record can be stored after that: it would carry a fence number that every member refuses.
//
// *Ended versions.* A version with an end (libdynamo/version/siblings.h) counts as a tombstone once
// its end has passed. The offer names that time, so all owners remove the same versions. An owner
// whose clock disagrees refuses.
//
// *Pace.* A round goes through all records that can be reduced, in short steps, as fast as other
// background work may go on.
//
// Threads: event loop only
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "daemon/node/gc/fence_keeper.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/runtime/background_part.h"

namespace dynamo {

class TombstoneCollector final : public BackgroundPart {
  public:
    /// Called before a record is reduced, for what only its tombstone hides.
    using BeforeReduce = std::function<Result<void>(const RecordLocation& slot)>;

    TombstoneCollector(NodeRuntime& runtime, LocalStores& stores, FenceKeeper& fence,
                       BeforeReduce before_reduce);

    void on_new_ring() override;
    /// Ends a round early; the next one goes on behind the last record.
    void stop_round();
    void on(FenceKeeper::News news);
    void on(const NodeId& from, const wire::PurgeOffer& offer);
    void on(const NodeId& from, const wire::PurgeReply& reply);
    void on(const NodeId& from, const wire::PurgeOrder& order);
    void rolled_back() override { stop_round(); }
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    /// Makes the next step due now.
    void hurry();
    /// The same for when all members do it: in a large cluster the step is due within a second.
    void hurry_with_others();

    // Only operators use the rest of this section (answers/gc.h); no decision here depends on it.
    /// Why an owner did not agree in the last round.
    struct Objection {
        bool refused = false;       ///< it refused to check a batch
        std::uint64_t records = 0;  ///< that it holds in another form, or that changed lately
    };
    [[nodiscard]] const std::map<NodeId, Objection>& objections() const { return objections_; }
    /// Returns how many of this node's own records could not be read in the last round.
    [[nodiscard]] std::uint64_t unreadable() const { return unreadable_; }
    [[nodiscard]] Instant next_step() const { return std::max(fence_.next_step(), next_round_); }

  private:
    struct Batch {
        std::uint64_t id = 0;
        std::uint16_t partition = 0;
        std::uint64_t reached = 0;  ///< by all members
        WallMs ended_by = 0;        ///< versions that end up to then are removed
        std::vector<wire::ExchangeItem> items;
        std::vector<std::size_t> agreed;  ///< number of owners that agreed, by item
        std::set<NodeId> waiting;
        Instant sent;
    };

    [[nodiscard]] Result<bool> has_work() const;
    void advance();
    /// Returns the next records that may be reduced; none if there are none left.
    [[nodiscard]] std::optional<Batch> next_batch();
    void go_on();
    [[nodiscard]] Instant batch_deadline() const;
    [[nodiscard]] Result<void> collect(Batch& batch);
    void offer(Batch batch);
    void note(const NodeId& from, const wire::PurgeReply& reply);
    void finish_batch();
    void reduce(const wire::PurgeOrder& order);

    NodeRuntime& runtime_;
    LocalStores& stores_;
    FenceKeeper& fence_;
    BeforeReduce before_reduce_;
    std::map<NodeId, Objection> objections_;  ///< of the last round
    std::uint64_t unreadable_ = 0;            ///< in the last round
    std::optional<Batch> batch_;
    std::optional<Instant> resumes_;    ///< a round is in progress and rests until then
    std::uint32_t next_partition_ = 0;  ///< position of the round in the reducible records
    Bytes next_row_;
    std::size_t looked_ = 0;  ///< rows that were read in this step
    Instant next_round_;      ///< no records are offered and the number is not raised before
};

}  // namespace dynamo
