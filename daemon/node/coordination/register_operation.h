// The calls for a key with one winner (register_batch.h), from their start to the last owner's
// answer (daemon/node/registers/voter.h).
//
//     waiting ──► looking ──► a majority holds the same value ──────────────────────► replied
//        │            └──► they differ ──┐
//        │                               ▼
//        └──────────────────────────► promising ──► accepting ──► a majority stored it ──► replied
//                                        ▲             │                                     │
//                                        └── resting ◄─┘ refused: another coordinator        │
//                                                        has a later ballot                  ▼
//                                             a tombstone that all owners hold is removed:
//                                             forgetting
//
// Each attempt takes over the calls that wait for the key, so a busy key needs one round for all.
//
// This node's vote counts when it is durable, like any other. So no message waits for this node's
// disk: a change takes two syncs in a row at most, and a stuck disk is one missing vote.
//
// Threads: event loop only
// Errors:  too_few_nodes, exists, conflict, refused…: nothing was written; timed_out: it may be
#pragma once

#include <map>
#include <optional>
#include <set>

#include "daemon/node/coordination/register_batch.h"
#include "daemon/node/coordination/register_queues.h"

namespace dynamo {

[[nodiscard]] inline Traffic traffic_of(wire::RegisterAsk::Kind kind) {
    return kind == wire::RegisterAsk::Kind::look ? Traffic::reads : Traffic::writes;
}

/// Returns what pairs a question with its reply in a congestion window. All questions of an
/// operation have its id, and a late reply to one must not pass for a quick reply to the next.
template <typename AskOrReply>
[[nodiscard]] std::uint64_t window_id_of(const AskOrReply& message) {
    constexpr unsigned kind_shift = 60;
    constexpr unsigned round_shift = 32;
    return message.id ^ (std::uint64_t{std::to_underlying(message.kind)} << kind_shift) ^
           (message.ballot.round << round_shift);
}

class RegisterOperation final : public Operation {
  public:
    RegisterOperation(OperationServices& service, RegisterQueues& queues, std::uint64_t id,
                      const Origin& origin, RegisterRequest request, Instant deadline);

    void start() override;
    void on_turn() override;
    void on(const NodeId& from, const wire::RegisterReply& reply) override;
    void on_unreachable(const NodeId& node) override;
    [[nodiscard]] bool on_durable() override;
    void on_timer() override;
    void on_undone(const Error& error) override;
    void on_ring() override;
    [[nodiscard]] std::size_t unsent_cost() const override;
    [[nodiscard]] Instant wake_at() const override;
    [[nodiscard]] bool finished() const override { return phase_ == Phase::finished; }

  private:
    enum class Phase : std::uint8_t {
        waiting,
        looking,
        promising,
        accepting,
        resting,
        forgetting,
        finished
    };
    [[nodiscard]] bool may_enter(Phase next) const;
    void enter(Phase next);
    void begin();
    /// Returns whether this node has promised a later ballot.
    [[nodiscard]] bool is_overtaken(const wire::RegisterBallot& ballot) const;
    void look();
    void prepare();
    void propose();
    void decide(const RegisterBatch::Present& present, bool agreed);
    [[nodiscard]] RegisterBatch::Present present_of(wire::RegisterValue value,
                                                    const wire::RegisterBallot& floor) const;
    void accept(wire::RegisterValue value);
    void chosen();
    void publish();
    void respond();
    void forget();

    void ask_all(wire::RegisterAsk::Kind kind);
    /// Returns whether the last question to the voter most likely still waits there.
    [[nodiscard]] bool is_queued(const NodeId& voter) const;
    /// Returns whether the voter has too much to do, and the others are a majority.
    [[nodiscard]] bool is_spared(const NodeId& voter, Traffic traffic) const;
    void ask(const NodeId& node, wire::RegisterAsk::Kind kind);
    void vote(const wire::RegisterAsk& question);
    void count_own_vote();
    [[nodiscard]] bool is_own_vote_due() const;
    /// Returns whether this node is a majority by itself. Then its vote counts at once, and all
    /// that rests on it is held until the sync.
    [[nodiscard]] bool decides_alone() const;
    void take(const NodeId& from, const wire::RegisterReply& reply);
    void on_behind(const NodeId& from);
    void on_refusal(const NodeId& from);
    void rest();
    void ask_again();
    void repeat_question(const NodeId& node);
    [[nodiscard]] bool is_met(const auto& answers) const;
    /// Returns the value that a majority holds under one ballot; none if they differ.
    [[nodiscard]] const wire::RegisterReply* agreed() const;
    /// Returns whether a voter has recorded a later delete. Then the value is from a restored disk.
    [[nodiscard]] bool is_deleted(const wire::RegisterValue& found) const;
    /// Returns whether the register may have had a value that is lost.
    [[nodiscard]] bool is_unknown(const wire::RegisterValue& found) const;
    [[nodiscard]] bool can_be_met() const;
    [[nodiscard]] Error too_few() const;
    void end();

    OperationServices& services_;
    RegisterQueues& queues_;
    std::uint64_t id_;
    RegisterBatch batch_;
    std::uint16_t partition_;
    Phase phase_ = Phase::waiting;
    bool has_turn_ = false;
    std::uint64_t version_ = 0;
    std::uint64_t base_ = 0;
    int attempts_ = 0;
    std::uint64_t losses_ = 0;  ///< of this node's registers, when the attempt began
    Instant began_;             ///< the present attempt
    Instant asked_at_;
    Instant asks_behind_at_;
    Instant rests_until_;
    Instant forgets_until_;
    wire::RegisterBallot ballot_;
    wire::RegisterBallot next_;
    std::map<NodeId, wire::RegisterReply> answers_;  ///< to `look` or `promise`
    std::map<NodeId, std::uint64_t> promised_;       ///< the voters' runs
    std::map<NodeId, Instant> asked_;  ///< under this ballot: when each was last sent a question
    std::set<NodeId> accepted_;
    std::set<NodeId> behind_;  ///< they have answered that their ring is older
    std::set<NodeId> refused_;
    std::set<NodeId> unready_;                     ///< of those, the ones that cannot vote now
    wire::RegisterValue value_;                    ///< that is being accepted
    std::optional<wire::RegisterReply> own_vote_;  ///< that does not count yet
    unsigned unsynced_votes_ = 0;
};

}  // namespace dynamo
