// The members vote on the next ring, so that each ring version is chosen only once (past paper
// section 4.8, where the changes of two operators can meet; libdynamo/ring/transition.h).
//
//     proposer  VoteAsk{number, ballot}         ──►  members of the current ring: promise, if no
//               ◄── VoteReply: promised,             later ballot has their promise
//                   and what it has accepted
//     a majority: what was accepted under the latest ballot, else the plan
//               VoteAsk{number, ballot, ring}   ──►  accept, unless promised to a later ballot
//               ◄── VoteReply: accepted
//     a majority: chosen ──► appended, persisted, gossiped
//
// This is single-decree Paxos, once per ring version. Before each question the proposer sends its
// ring, so that no member votes on a ring that it cannot check. Two proposers at once hinder each
// other for a while; each waits a random time before it tries again. A member that has accepted a
// ring and hears no outcome completes the vote itself. Otherwise a chosen ring could stay undecided
// after its proposer died.
//
// Questions and answers leave only when this node's own promise is saved. While a change of the
// ring is being saved, a vote rests: it may be decided.
//
// New members do not vote on their own joining; members that leave vote on their leaving. A joining
// node has to answer at its peer address before the vote begins. Once it is a member it counts for
// majorities.
//
// A forced removal needs no majority, but all members that remain, and none of them may hear a node
// that it declares lost. It takes one round, and nothing is stored: each proposer is a voter too,
// so of two at once, one has to give way.
//
// Threads: event loop only
// Errors:  returned to operators: stale_plan if another ring was chosen; quorum_not_met if no
//          majority answers in time (the ring may still be chosen); busy
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/membership/absence_probe.h"
#include "daemon/node/membership/membership.h"
#include "daemon/node/runtime/background_part.h"

namespace dynamo {

class Vote final : public BackgroundPart {
  public:
    Vote(NodeRuntime& runtime, Membership& members, const FailureDetector& detector)
        : runtime_(runtime), members_(members), probe_(runtime, detector) {}

    /// Restores what this node has promised and accepted.
    void recall(wire::Ballots ballots);

    enum class Commits : std::uint8_t { staged, rule, out };
    /// The operator's request that waits for the outcome of a commit.
    struct Operator {
        ClientHandle client = 0;
        std::uint64_t request = 0;
        Commits commits = Commits::staged;
    };
    struct Outcome {
        Operator who;
        Result<wire::CommitReply> reply;
    };
    /// Commits a plan for an operator. The result is among the outcomes, at once or later.
    void commit(const Operator& who, const wire::CommitRequest& request, Duration timeout);
    void commit(const Operator& who, const wire::CommitRuleRequest& request, Duration timeout);
    void commit(const Operator& who, const wire::CommitOutRequest& request, Duration timeout);
    [[nodiscard]] std::vector<Outcome> take_outcomes() { return std::exchange(outcomes_, {}); }
    void on(const wire::PeerEnvelope& from, const wire::VoteAsk& ask);
    void on(const NodeId& from, const wire::VoteReply& reply);
    void on(const NodeId& from, const wire::Pong& pong);
    /// The ring that is being saved is of another line, so no vote so far counts.
    void on_replaced();
    /// The ring has changed, which may decide a vote.
    void on_ring() override;
    void on_saved() override;
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;
    /// Returns whether a vote is open here, for a proposer or for a voter that waits for the
    /// outcome.
    [[nodiscard]] bool open() const;

  private:
    struct Proposal {
        std::map<NodeId, Member> awaited;  ///< joining nodes that have not answered yet
        Instant awaited_until;
        std::uint64_t id = 0;  ///< of the present question
        std::uint64_t number = 0;
        wire::Ballot ballot;
        Bytes plan;           ///< the ring that is proposed
        std::string planned;  ///< its name as a plan; empty if it completes another node's vote
        bool accepting = false;
        std::set<NodeId> granted;
        wire::Ballot seen;  ///< the latest ballot under which something was accepted
        Bytes choice;       ///< what was accepted under it, or the plan
        std::optional<Operator> who;
        Instant deadline;
        Instant asked_at;
        Instant asks_again;
        int ballots = 0;             ///< begun so far
        std::set<NodeId> survivors;  ///< of a forced removal; otherwise none
    };
    void propose(Bytes plan, std::optional<Operator> who, Instant deadline);
    /// Asks joining nodes whether they answer; begins when all have.
    void greet();
    /// Returns how long an answer may take. Each waits for a save, so on slow disks that is longer
    /// than the replica timeout, and ballots that came sooner would end each other for ever.
    [[nodiscard]] Duration patience() const;
    /// Returns the time between two questions. It is random, so that two proposers do not block
    /// each other forever.
    [[nodiscard]] Duration pause();
    /// Starts over with the next ballot.
    void begin();
    void ask_all();
    void save_ballots();
    /// Sends the questions and answers that have waited, unless they still have to.
    void send_unsent();
    void count(const NodeId& voter, const wire::VoteReply& reply);
    [[nodiscard]] wire::VoteReply judge(const NodeId& proposer, const wire::VoteAsk& ask);
    void ask_survivors();
    void count_survivor(const NodeId& voter, const wire::VoteReply& reply);
    /// Returns nothing while this node has not decided.
    [[nodiscard]] std::optional<wire::VoteReply> judge_forced(const NodeId& proposer,
                                                              const wire::VoteAsk& ask);
    [[nodiscard]] Error too_late() const;
    void choose(BytesView epoch);
    [[nodiscard]] std::size_t majority() const;
    void close(Result<wire::CommitReply> reply);

    NodeRuntime& runtime_;
    Membership& members_;
    AbsenceProbe probe_;
    wire::Ballots voter_;
    Saves::Number voter_save_ = 0;  ///< covers `voter_`
    std::optional<Instant> saving_since_;
    Duration save_time_{0};    ///< of the last save of `voter_`
    Duration answer_time_{0};  ///< of the last member that has granted something
    // The latest for each member.
    std::map<NodeId, wire::VoteAsk> unsent_asks_;
    std::map<NodeId, wire::VoteReply> unsent_replies_;
    std::uint64_t highest_round_ = 0;  ///< heard of so far
    std::optional<Proposal> proposal_;
    std::vector<Outcome> outcomes_;
    Instant takes_over_ = Instant::max();  ///< when it completes another's vote
};

}  // namespace dynamo
