// A pass is one comparison of a partition with one other owner, as the node that offers (paper
// section 4.7). The two compare their Merkle trees from the top down. Under the leaves that differ
// they compare the digests of the rows, stretch by stretch, and each sends the other what it lacks.
//
//     A  TreeOffer  hashes of nodes ────────────────────────────────────────────►  B
//     A  ◄───────────────────────────────── TreeReply: those that differ           B   deeper, or:
//     A  ExchangeOffer [first, last) rows+digests ──────────────────────────────►  B
//     A  ◄──── ExchangeReply: states that A lacks or B holds differently, rows that B wants   B
//     A  WriteRequest for each of those ────────────────────────────────────────►  B   next stretch
//
// Every state is merged, so both ends have the join; nothing is overwritten or deleted. The reply
// itself contains the states: after a complete comparison A certainly has everything that B held.
// What A sends to B may be lost on the way; the next comparison finds it again. Only a node that
// hands a partition over has each state confirmed.
//
// A copy that is gained or rebuilt comes as runs: the reply has up to a megabyte of records in the
// order in which both ends store them. While either end serves requests, the runs are short. Where
// this node holds nothing, the records are appended without a look-up (daemon/node/runs/gaps.h).
//
// A pass sends no offer by itself: anti_entropy.h decides when. compare.h is the other end.
//
// Shape:   an offer is bounded in rows and bytes, and so is what is sent for one
// Threads: event loop only
// Errors:  those of storage are logged, and abandon the pass
#pragma once

#include <set>
#include <span>
#include <vector>

#include "daemon/node/comparison/jobs.h"
#include "daemon/node/comparison/progress.h"
#include "daemon/node/local/local_store.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Pass {
  public:
    enum class State : std::uint8_t {
        ready,       ///< for its next offer
        waiting,     ///< for the reply to an offer
        confirming,  ///< all is compared, but not all that it has handed over is confirmed
        complete,
        abandoned,
    };

    /// It compares all rows, unless one of the next three calls comes before its first offer.
    Pass(NodeRuntime& runtime, LocalStore& store, Jobs& jobs, Turn turn, Progress::Mark began);
    /// This node's copy is incomplete. Rows before `first` are compared already.
    void rebuild_from(Bytes first);
    /// For a job about keys.
    void limit_to(const KeyScope& keys);
    /// Begins with the trees, if this node has one. A job waits for trees that are being built.
    void use_tree();
    /// Returns false while it waits for this node's tree. Call it before each offer.
    [[nodiscard]] bool look_for_tree();
    /// Returns when to look again for a tree that is being built.
    [[nodiscard]] Instant next_look_for_tree() const;

    /// Sends the next offer, or the last one again. Requires `ready` or `waiting`.
    void offer();
    /// Returns whether an offer or a state with this id is unanswered.
    [[nodiscard]] bool awaits_reply(std::uint64_t id) const {
        return state_ == State::waiting && id_ == id;
    }
    [[nodiscard]] bool awaits_confirmation(std::uint64_t id) const {
        return unconfirmed_.contains(id);
    }
    /// A reply that makes no sense leaves it `waiting`. Returns the bytes of states that have
    /// moved.
    std::size_t on(wire::ExchangeReply reply);
    void on(const wire::TreeReply& reply);
    void on(const wire::WriteReply& reply);
    /// The partner has not answered in time. Repeats the offer once; after that it returns false,
    /// and is abandoned.
    [[nodiscard]] bool offer_again();

    [[nodiscard]] State state() const { return state_; }
    [[nodiscard]] const Turn& turn() const { return turn_; }
    [[nodiscard]] Progress::Mark began() const { return began_; }
    /// Returns 0 if it goes on where an earlier one was abandoned.
    [[nodiscard]] WallMs began_ms() const { return began_ms_; }
    /// Returns the account that pays for it.
    [[nodiscard]] BackgroundThrottle::Kind kind() const { return kind_; }
    [[nodiscard]] bool compares_trees() const { return !nodes_.empty(); }
    [[nodiscard]] bool is_of_single_keys() const { return is_of_single_keys_; }
    [[nodiscard]] bool rebuilds() const { return rebuilds_; }
    [[nodiscard]] bool hands_over() const { return turn_.purpose == Purpose::leave; }
    /// Returns whether the partner's copy was complete at each of its replies.
    [[nodiscard]] bool is_partner_whole() const { return is_partner_whole_; }
    /// Returns the row before which all are compared and merged here.
    [[nodiscard]] const Bytes& position() const { return first_; }
    [[nodiscard]] std::uint64_t differences() const { return differences_; }
    [[nodiscard]] Instant offered() const { return offered_; }
    /// Returns since when it waits for the partner, whose confirmations count as answers.
    [[nodiscard]] Instant sent() const { return sent_; }

  private:
    [[nodiscard]] bool fills_copy() const { return rebuilds_ || turn_.purpose == Purpose::gain; }
    /// A job covers many partitions at once, and their trees serve all later comparisons too.
    [[nodiscard]] bool waits_for_trees() const { return turn_.purpose == Purpose::job; }
    void send(wire::PeerMessage offer);
    void offer_nodes(const Tree& tree);
    /// Continues with the children of nodes that differ, or with the rows under them.
    void descend(const Tree& tree, const wire::TreeReply& reply);
    void compare_rows_under(const Tree& tree, const std::vector<std::uint32_t>& nodes);
    /// Goes on with the next range, or ends.
    void next_range();
    void offer_stretch();
    [[nodiscard]] Result<wire::ExchangeOffer> make_offer();
    [[nodiscard]] bool belongs(const wire::ExchangeReply& reply,
                               std::span<const RecordLocation> slots) const;
    [[nodiscard]] bool is_refusal(const wire::ExchangeReply& reply) const;
    /// A job about keys has found these differences. A dry run repairs none of them.
    void take(KeyScope& keys, wire::ExchangeReply& reply);
    [[nodiscard]] Result<bool> merge(const std::vector<wire::ExchangeState>& states,
                                     std::span<const RecordLocation> slots, std::uint64_t stamp);
    /// Returns the encoded record to send.
    [[nodiscard]] Result<StoredState> to_be_given(const RecordLocation& slot);
    [[nodiscard]] Result<std::size_t> give(const std::vector<Bytes>& rows);
    void abandon(const std::string& what, const Error& error);

    NodeRuntime& runtime_;
    LocalStore& store_;
    Jobs& jobs_;
    Turn turn_;
    Progress::Mark began_;
    WallMs began_ms_ = runtime_.time();
    Instant began_at_ = runtime_.now.instant;
    BackgroundThrottle::Kind kind_;
    State state_ = State::ready;
    bool rebuilds_ = false;
    bool is_of_single_keys_ = false;
    bool is_partner_whole_ = true;
    std::uint64_t differences_ = 0;
    std::set<std::uint64_t> unconfirmed_;  ///< request ids of states that were handed over
    // Tree nodes that are compared; none while rows are compared.
    bool awaits_own_tree_ = false;
    unsigned level_ = 0;
    std::vector<std::uint32_t> nodes_;
    // Rows that are compared.
    Bytes first_;                   ///< of this range
    Bytes end_;                     ///< of this range; empty: the partition's end
    std::vector<RowRange> ranges_;  ///< still to come, the next one last
    Bytes reached_;                 ///< earlier rows were compared before the job was put off
    // The offer that waits for a reply.
    std::uint64_t id_ = 0;
    std::vector<Bytes> rows_;  ///< sorted
    Bytes last_;
    Instant offered_;
    Instant sent_;
    bool is_resent_ = false;
};

}  // namespace dynamo
