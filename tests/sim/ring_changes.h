// Changes of the ring while everything else goes on: an operator, or two at once, has nodes join
// and leave, gives them other weights, changes N, R and W, and takes changes back in mid-flight.
// Another one commits rules meanwhile. In some runs further changes follow while data moves,
// members go out and in, and the moves of some nodes are limited.
//
// Requests go to whatever node is up and are not awaited: what becomes of them depends on the vote.
//
// Threads: one
#pragma once

#include <string>
#include <vector>

#include "tests/sim/checkers.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

class RingChanges {
  public:
    RingChanges(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

    /// As many as the setup says, at some time while the clients work.
    void schedule();
    /// Through `via` nodes that were never members come instead of the leavers, at once. Which;
    /// nobody when there are not enough left.
    std::vector<unsigned> replace(unsigned via, const std::vector<unsigned>& leavers,
                                  Random random);
    /// At the end: counts what came of them.
    void conclude();

  private:
    enum class Kind : std::uint8_t { join, leave, replace, cancel, weigh, replicate };
    void begin(Random random);
    /// Commits so many further changes, each soon after the last.
    void stack(unsigned changes, Random random);
    void stage_target(unsigned via, Random& random);
    void note_lists();
    /// Gives the member another weight, or the one that it has.
    void weigh(unsigned via, const Member& member, Random& random);
    /// Another change through another node than the `first`, committed about when that is, after
    /// `wait`.
    void duel(unsigned first, std::chrono::milliseconds wait, Random random);
    /// Two operators, each through a member that does not hear the other, and a voter whom both
    /// need.
    struct Temptation {
        unsigned first = 0;
        unsigned second = 0;
        unsigned voter = 0;
        Instant until;
    };
    void tempt(Random random);
    void await_vote(const Temptation& temptation, Random random);
    void change_weight(unsigned via, Random& random);
    void cut_for(unsigned one, unsigned other, Duration wait, Duration lasts);
    void stage(unsigned via, const wire::StageRequest& request);
    void commit(unsigned via);
    /// Commits a rule at once, for keys that no client uses.
    void commit_rule(Random random);
    [[nodiscard]] std::optional<unsigned> member_up(Random& random) const;
    /// Nodes that run and were never members.
    [[nodiscard]] std::vector<unsigned> spares() const;
    [[nodiscard]] const Member& self(unsigned node) const {
        return cluster_.process(node).options().self;
    }

    World& world_;
    Cluster& cluster_;
    std::uint64_t asked_ = 1'000'000;
};

[[nodiscard]] wire::StageRequest request_for(const Member& member, MemberOp::Kind kind);
[[nodiscard]] wire::StageRequest request_for(const Replication& replication);
/// Returns the request that takes a member out, or in if it is out, and commits nothing else.
[[nodiscard]] wire::CommitOutRequest toggle_out(const RingState& ring, const NodeId& node);
/// Returns the commit of what is staged at a node, with its losses accepted; none without a plan.
[[nodiscard]] std::optional<wire::CommitRequest> commit_at(const Process& process);

/// Why the ring is not at rest yet: one ring at all nodes, nothing moving, no vote open, and
/// records with their owners only; empty when it is.
[[nodiscard]] std::string ring_not_at_rest(Scene& scene);

}  // namespace dynamo::sim
