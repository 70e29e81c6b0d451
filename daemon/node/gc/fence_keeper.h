// The fence keeper agrees with the other members on the fence number (daemon/node/runtime/fence.h),
// and finds out from it whether this node was restored from a backup.
//
// *Raise.* A node that has something to remove asks every member for its fence number.
// Answers count only from members with the same ring. When all have
// reached its own number e, it raises it to e+1, and so does every member that receives e+1. A
// member raises its number only while it keeps no hints and no records but its own. A member that
// is down stops this, and nothing else.
//
// A rise takes two saves (daemon/node/runtime/saves.h). The number vouches for what all shards
// hold, so it is written when they are synced, and named when it is synced itself:
//
//     raise() ──► syncing_data ──save──► syncing_number ──save──► the node names it
//
// *Large clusters.* A member that has answered for a number is not asked for it again. Of many
// members only a few ask in each interval, chosen by chance, so that neither the messages of a node
// nor the rises grow with the cluster. The others know that all have reached the number before
// their own, and reduce at that one. So does a node that waits for a member that is down.
//
// *Lost log.* A node that loses its log keeps its records. So its tables on the disk must have
// every tombstone that may be removed: it raises its number only while they are less than four
// numbers behind. And the number is stored outside the log too.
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
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class FenceKeeper final : public BackgroundPart {
  public:
    /// About so many members of a cluster begin to ask all others in each interval.
    static constexpr std::size_t max_askers = 8;
    /// What an answer means for tombstone GC.
    enum class News : std::uint8_t { none, all_answered, went_back };

    FenceKeeper(NodeRuntime& runtime, LocalStores& stores);

    /// Reads the fence number. A member that is alone has no other node to ask about it.
    [[nodiscard]] Result<void> start();
    /// The ring has changed: what members said under the old one is void.
    void on_new_ring() override;
    /// A removed node has handed over all of its data: what it said does not count any more.
    void on_peers() override;
    /// A member at `fence` has sent the first ring to this node.
    void on_joined(std::uint64_t fence) { be_sure(fence); }
    void on_saved() override;
    void rolled_back() override;
    /// A member was heard: its fence number, and whether its run is a new one.
    void on_member(const NodeId& from, std::uint64_t fence, bool new_run);
    /// A member that was suspected, or not heard in this run, answers.
    void on_heard_again(const NodeId& from);
    /// `fence`: the sender's number.
    void on(const NodeId& from, const wire::FenceAsk& ask, std::uint64_t fence);
    /// `same_ring`: the sender has the same ring as this node.
    [[nodiscard]] News on(const NodeId& from, const wire::FenceReply& reply, bool same_ring);

    /// Returns whether a step is due in which the members may be asked. Only tombstone GC knows
    /// whether that is worth it.
    [[nodiscard]] bool begin_step();
    void ask_members();
    /// Begins to go to the next number, unless something that this node holds forbids it.
    void raise(std::uint64_t number);
    [[nodiscard]] Instant next_step() const { return next_step_; }
    void step_by(Instant latest) { next_step_ = std::min(next_step_, latest); }
    /// Makes the next step due now, and this node one of those that ask.
    void hurry();

    /// Returns whether all members have reached this node's number.
    [[nodiscard]] bool all_answered() const;
    /// Returns the number of partitions that this node holds records of but does not own.
    [[nodiscard]] Result<std::uint64_t> strays() const;
    /// Returns the fence number at which a record may be reduced that was last changed at `since`.
    [[nodiscard]] std::uint64_t needed(std::uint64_t since) const;
    /// Returns whether this node dropped all of its data since the last call: the other parts must
    /// forget what they know of it.
    [[nodiscard]] bool take_given_up() { return std::exchange(given_up_, false); }
    /// Returns whether all members have heard of this run.
    [[nodiscard]] bool settled() const { return settled_ && runtime_.may(CopyUse::store); }

    /// What a member last answered, and the circumstances. Only for operators.
    struct Said {
        std::optional<Instant> unanswered;  ///< since when its answer is missing
        bool answered = false;              ///< since its run began, as far as is known
        bool same_ring = false;
        bool settled = false;
        Instant when;             ///< time of its answer
        std::uint64_t own = 0;    ///< this node's fence number at that time
        std::uint64_t fence = 0;  ///< its fence number, which every message carries
    };
    [[nodiscard]] const std::map<NodeId, Said>& said() const { return said_; }

  private:
    /// A question to a member that is two or more numbers behind: does it stay there?
    struct Probe {
        std::uint64_t id = 0;
        std::uint64_t own = 0;  ///< this node's fence number when it asked
    };

    struct Rise {
        enum class Stage : std::uint8_t { syncing_data, syncing_number };
        Stage stage = Stage::syncing_data;
        Saves::Number save = 0;        ///< ends the stage
        std::uint64_t written_in = 0;  ///< the commit with the number
    };

    [[nodiscard]] bool is_alone() const;
    void answer(const NodeId& member, std::uint64_t id);
    void answer_waiting();
    void write_rise();
    void end_rise();
    void abandon_rise();
    void be_sure(std::uint64_t told);
    [[nodiscard]] Duration interval() const;
    [[nodiscard]] bool takes_turn_to_ask();
    void ask(const NodeId& member);
    void decide_if_out_of_date();
    void catch_up_if_undecided();
    void probe(const NodeId& member);
    [[nodiscard]] bool is_outvoted_by(const NodeId& member, const wire::FenceReply& reply) const;
    [[nodiscard]] News go_back(const NodeId& member, std::uint64_t number);
    [[nodiscard]] Result<void> read_number();
    void note_if_left();
    [[nodiscard]] Result<bool> may_raise();
    [[nodiscard]] Result<bool> is_stray(std::uint16_t partition) const;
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
    std::set<NodeId> outvoted_;                    ///< members that are ahead, and have to go back
    std::map<NodeId, Probe> probes_;
    std::optional<Rise> rise_;
    std::map<NodeId, std::uint64_t> waiting_;  ///< ids of questions that the rise will answer
    std::optional<std::uint64_t> asks_at_;     ///< the number for which this node asks the members
    std::uint64_t highest_heard_ = 0;          ///< of the members, since this node is out of date
    bool settled_ = false;
    bool given_up_ = false;
    bool has_left_ = false;  ///< it was out of the ring, and has not heard all members since
    std::optional<std::uint64_t> given_up_in_;    ///< commit that dropped all data
    std::optional<std::uint64_t> raisable_ring_;  ///< only own records under this ring
    std::uint64_t ring_came_at_ = 0;              ///< fence number at the ring change or start
    std::uint64_t flushed_at_ = 0;  ///< the tables have the changes of all lower numbers
    std::optional<std::uint64_t> flushing_at_;  ///< the same, once the flush has ended
    std::uint16_t last_stray_ = 0;
    Instant next_step_;
};

}  // namespace dynamo
