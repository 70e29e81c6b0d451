// The tombstone collector removes tombstones, and clock entries that no sibling needs any more. It
// waits until no node can bring a deleted value back; wall clocks play no part (past paper section
// 4.4).
//
//     every member answers  ──►  all have been at e  ──►  owners compare  ──►  reduce  ──►  e+1
//       (FenceAsk, FenceReply)                              (PurgeOffer, PurgeReply, PurgeOrder)
//
// *Raise.* A node that has something to remove asks every member for its fence number
// (daemon/node/runtime/fence.h). Answers count only from members with the same ring. When all have
// reached its own number e, it raises it to e+1, and so does every member that receives e+1. A
// member raises its number only while it keeps no hints and no records but its own. A member that
// is down stops this, and nothing else.
//
// *Large clusters.* A member that has answered for a number is not asked for it again. Of many
// members only a few ask in each interval, chosen by chance, so that neither the messages of a node
// nor the rises grow with the cluster. The others know that all have reached the number before
// their own, and reduce at that one. So does a node that waits for a member that is down.
//
// *Reduce.* The first owner of a partition offers the others its records that can be reduced and
// have not changed since e-4. If all owners hold a record in the same form, unchanged for as long,
// each of them reduces it, unless it has changed when the order arrives. No older form of the
// record can be stored after that: it would carry a fence number that every member refuses.
//
// *Lost log.* A node that loses its log keeps its records. So its tables on the disk must have
// every tombstone that may be removed: it raises its number only while they are less than four
// numbers behind. And the number is stored outside the log too.
//
// *Ended versions.* A version with an end (libdynamo/version/siblings.h) counts as a tombstone once
// its end has passed. The offer names that time, so all owners remove the same versions. An owner
// whose clock disagrees refuses.
//
// *Pace.* A round goes through all records that can be reduced, in short steps, as fast as other
// background work may go on.
//
// *Ring change.* A node that does not own a partition any more still holds it, perhaps in an older
// form, and has to hand it over before it raises its number. So a ring change counts as a change of
// every record.
//
// *Start.* What a node said in an earlier run may no longer hold, because it could have been
// restored from a backup. So its answers count only when every member has heard of its new run.
// When a member hears of a new run, it discards what the old run said, unless the new run confirms
// it. Without that exception the number would never rise while nodes are down in turn.
//
// *Out of date.* A node that hears of a number two or more above its own was restored from a
// backup. It stores and answers nothing until at least half of the other members have confirmed
// this. Then it drops its data and is rebuilt from them.
//
// *Outvoted.* If all have answered and fewer are ahead, most members have gone back in time, and
// dropping their data would lose more than it protects. The node continues, and keeps asking the
// members that are ahead. They would refuse its writes for ever, so they ask in return, and go back
// to its number when it answers as settled. The others do not go forward instead: once half of them
// had, the rest would drop their data.
//
// Threads: event loop only
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "daemon/node/local/local_stores.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class TombstoneCollector {
  public:
    TombstoneCollector(NodeRuntime& runtime, LocalStores& stores);

    /// Reads the fence number. A member that is alone has no other node to ask about it.
    [[nodiscard]] Result<void> start();
    /// The ring has changed: what members said under the old one is void.
    void on_ring();
    /// A removed node has handed over all of its data: what it said does not count any more.
    void on_peers();
    /// A member at `fence` has sent the first ring to this node.
    void on_joined(std::uint64_t fence) { be_sure(fence); }
    void rolled_back();
    /// A member was heard: its fence number, and whether its run is a new one.
    void on_member(const NodeId& from, std::uint64_t fence, bool new_run);
    /// A member that was suspected, or not heard in this run, answers.
    void on_heard_again(const NodeId& from);
    /// `fence`: the sender's number.
    void on(const NodeId& from, const wire::FenceAsk& ask, std::uint64_t fence);
    /// `same_ring`: the sender has the same ring as this node.
    void on(const NodeId& from, const wire::FenceReply& reply, bool same_ring);
    void on(const NodeId& from, const wire::PurgeOffer& offer);
    void on(const NodeId& from, const wire::PurgeReply& reply);
    void on(const NodeId& from, const wire::PurgeOrder& order);
    void tick();
    [[nodiscard]] Instant wake_at() const;
    /// Makes the next step due now.
    void hurry();
    /// The same for when all members do it: in a large cluster the step is due within a second.
    void hurry_with_others();

    // Only operators use the rest of this section (repair/gc.h); no decision here depends on it.
    /// What a member last answered, and the circumstances.
    struct Said {
        std::optional<Instant> unanswered;  ///< since when its answer is missing
        bool answered = false;              ///< since its run began, as far as is known
        bool same_ring = false;
        bool settled = false;
        Instant when;             ///< time of its answer
        std::uint64_t own = 0;    ///< this node's fence number at that time
        std::uint64_t fence = 0;  ///< its fence number, which every message carries
    };
    /// Why an owner did not agree in the last round.
    struct Objection {
        bool refused = false;       ///< it refused to check a batch
        std::uint64_t records = 0;  ///< that it holds in another form, or that changed lately
    };
    [[nodiscard]] const std::map<NodeId, Said>& said() const { return said_; }
    [[nodiscard]] const std::map<NodeId, Objection>& objections() const { return objections_; }
    /// Returns how many of this node's own records could not be read in the last round.
    [[nodiscard]] std::uint64_t unreadable() const { return unreadable_; }
    /// Returns the number of partitions that this node holds records of but does not own.
    [[nodiscard]] Result<std::uint64_t> strays() const;
    /// Returns the fence number at which a record may be reduced that was last changed at `since`.
    [[nodiscard]] std::uint64_t needed(std::uint64_t since) const;
    [[nodiscard]] Instant next_step() const { return std::max(next_step_, next_round_); }

    /// Returns whether this node dropped all of its data since the last call: the other parts must
    /// forget what they know of it.
    [[nodiscard]] bool take_given_up() { return std::exchange(given_up_, false); }
    /// Returns whether all members have heard of this run.
    [[nodiscard]] bool settled() const {
        return settled_ && !runtime_.fence.out_of_date() && !runtime_.fence.unsure();
    }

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
    /// A question to a member that is two or more numbers behind: does it stay there?
    struct Probe {
        std::uint64_t id = 0;
        std::uint64_t own = 0;  ///< this node's fence number when it asked
    };

    [[nodiscard]] bool is_alone() const;
    void be_sure(std::uint64_t told);
    [[nodiscard]] Duration interval() const;
    [[nodiscard]] bool all_answered() const;
    [[nodiscard]] Result<bool> has_work() const;
    [[nodiscard]] bool takes_turn_to_ask();
    void ask_members();
    void ask(const NodeId& member);
    void decide_if_out_of_date();
    void probe(const NodeId& member);
    [[nodiscard]] bool is_outvoted_by(const NodeId& member, const wire::FenceReply& reply) const;
    void go_back(const NodeId& member, std::uint64_t number);
    void advance();
    /// Returns the next records that may be reduced; none if there are none left.
    [[nodiscard]] std::optional<Batch> next_batch();
    void go_on();
    [[nodiscard]] Result<void> collect(Batch& batch);
    void offer(Batch batch);
    void note(const NodeId& from, const wire::PurgeReply& reply);
    void finish_batch();
    void reduce(const wire::PurgeOrder& order);
    /// Ends a round early; the next one goes on behind the last record.
    void stop_round();
    void note_if_left();
    void raise(std::uint64_t number);
    [[nodiscard]] Result<bool> may_raise();
    /// Returns whether the tables have all that can be reduced at `number`; begins a flush if not.
    [[nodiscard]] bool is_flushed_for(std::uint64_t number);
    void give_up_all(std::uint64_t number);
    /// Takes a fence number from other members. It says nothing about the data they held when they
    /// reached it.
    [[nodiscard]] Result<void> take_over(std::uint64_t number);

    NodeRuntime& runtime_;
    LocalStores& stores_;
    std::map<NodeId, std::uint64_t>
        asked_;               ///< members whose answer is missing, with its request id
    std::set<NodeId> heard_;  ///< members that answered since this run began
    std::map<NodeId, std::uint64_t> reached_;      ///< fence numbers of settled members
    std::map<NodeId, std::uint64_t> unconfirmed_;  ///< from `reached_`, of members with a new run
    std::map<NodeId, std::uint64_t> numbers_;      ///< fence numbers of all members that answered
    std::map<NodeId, Said> said_;                  ///< by the other members
    std::map<NodeId, Objection> objections_;       ///< of the last round
    std::uint64_t unreadable_ = 0;                 ///< in the last round
    std::set<NodeId> outvoted_;                    ///< members that are ahead, and have to go back
    std::map<NodeId, Probe> probes_;
    std::optional<std::uint64_t> asks_at_;  ///< the number for which this node asks the members
    bool settled_ = false;
    bool given_up_ = false;
    bool has_left_ = false;  ///< it was out of the ring, and has not heard all members since
    std::optional<std::uint64_t> given_up_in_;    ///< commit that dropped all data
    std::optional<std::uint64_t> raised_in_;      ///< the commit with the latest fence number
    std::optional<std::uint64_t> raisable_ring_;  ///< only own records under this ring
    std::uint64_t ring_came_at_ = 0;              ///< fence number at the ring change or start
    std::uint64_t flushed_at_ = 0;  ///< the tables have the changes of all lower numbers
    std::optional<std::uint64_t> flushing_at_;  ///< the same, once the flush has ended
    std::optional<Batch> batch_;
    std::optional<Instant> resumes_;    ///< a round is in progress and rests until then
    std::uint32_t next_partition_ = 0;  ///< position of the round in the reducible records
    Bytes next_row_;
    std::size_t looked_ = 0;  ///< rows that were read in this step
    Instant next_step_;
    Instant next_round_;  ///< no records are offered and the number is not raised before
};

}  // namespace dynamo
