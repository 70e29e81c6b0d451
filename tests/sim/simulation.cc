#include "tests/sim/simulation.h"

#include <algorithm>

#include "tests/sim/change_watch.h"
#include "tests/sim/checkers.h"
#include "tests/sim/client/callers.h"
#include "tests/sim/contest.h"
#include "tests/sim/counting.h"
#include "tests/sim/epilogues/epilogue.h"
#include "tests/sim/forger.h"
#include "tests/sim/job_watch.h"
#include "tests/sim/loss_checks.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/overload/overload.h"
#include "tests/sim/purpose/lookout.h"
#include "tests/sim/ring_changes.h"
#include "tests/sim/split.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class Run {
  public:
    Run(const Setup& setup, const Plan& plan, Trace::Mode mode)
        : plan_(plan),
          world_(setup, mode),
          cluster_(world_),
          jobs_(world_, cluster_),
          counting_(world_, cluster_),
          contest_(world_, cluster_),
          changes_(world_, cluster_),
          watch_(world_, cluster_),
          callers_(world_, cluster_) {}

    Outcome play(const std::vector<Event>& sought) {
        cluster_.form();
        Lookout lookout(world_, cluster_, sought);
        Workload workload(world_, cluster_);
        Nemesis nemesis(world_, cluster_, changes_);
        if (!world_.verdict.failed() && world_.setup.overload)
            overload_.emplace(world_, cluster_, *world_.setup.overload).play();
        if (!world_.verdict.failed()) chaos(workload, nemesis);
        if (!world_.verdict.failed()) heal(workload, nemesis);
        Outcome result = outcome(workload);
        result.unseen = lookout.unseen();
        return result;
    }

  private:
    void chaos(Workload& workload, Nemesis& nemesis) {
        cluster_.network().disturb(true);
        world_.rings_spread_slowly = world_.setup.slow_rings;
        for (const Operation& operation : plan_.operations) workload.schedule(operation);
        for (const Strike& strike : plan_.strikes) nemesis.schedule(strike);
        if (world_.setup.watches) watch_.begin();
        jobs_.schedule();
        counting_.schedule();
        contest_.schedule();
        changes_.schedule();
        callers_.begin();
        world_.run_for(world_.setup.chaos);
    }

    void heal(Workload& workload, Nemesis& nemesis) {
        if (world_.trace.wordy()) world_.say("all faults are over");
        nemesis.heal();
        world_.rings_spread_slowly = false;
        // What a clogged link still holds arrives, and peers that were silent are heard.
        world_.run_for(seconds(10));
        if (world_.verdict.failed()) return;
        Scene scene{world_, cluster_, {}, {}};
        for (unsigned i = 0; i < cluster_.size(); ++i)
            if (i != nemesis.dead()) scene.alive.push_back(i);
        scene.keys = world_.ledger.keys();
        if (nemesis.dead() != UINT32_MAX) world_.marks.hit(Mark::healed_without_a_dead_node);

        const Instant healed = world_.timeline.now();
        // On keys of their own: a put carries its whole object to all owners, and what had diverged
        // is to be repaired without one.
        if (!world_.verdict.failed()) check_available(scene, workload, "probe0");
        if (!world_.verdict.failed()) check_available(scene, workload, "probe1", PutMode::observe);
        settle(scene, workload);
        convergence_ = world_.timeline.now() - healed;
        if (!world_.verdict.failed()) check_losses_reported(scene);
        if (!world_.verdict.failed()) accept_all_losses(scene);
        // The next puts would tell the watcher of everything that it has missed.
        if (!world_.verdict.failed()) watch_.finish(scene);
        if (!world_.verdict.failed()) callers_.finish(scene);
        for (const Bytes& key : scene.probed_keys())
            if (!world_.verdict.failed()) check_available(scene, workload, key);
        settle(scene, workload);
        if (!world_.verdict.failed()) jobs_.finish(scene);
        if (!world_.verdict.failed()) accept_all_losses(scene);
        if (!world_.verdict.failed()) check_no_false_alarm(scene);
        if (world_.verdict.failed()) return;
        judge(scene);
        if (!world_.verdict.failed()) counting_.check(scene);
        if (!world_.verdict.failed()) contest_.check(scene);
        for (const Bytes& key : scene.keys)
            for (const unsigned owner : scene.owners(key))
                if (nemesis.wiped().contains(owner) && cluster_.stored(owner, key))
                    world_.marks.hit(Mark::anti_entropy_repaired_wiped);
        if (!world_.verdict.failed() && scene.alive.size() == cluster_.size() &&
            world_.setup.splits)
            return Split(world_, cluster_).play_at_random();
        if (!world_.verdict.failed() && scene.alive.size() == cluster_.size() &&
            !world_.setup.replicates && world_.setup.copies > 1 && !world_.setup.last_write_wins &&
            world_.chance.at(Stream::heal, 2).chance(0.2))
            Forger(world_, cluster_).strike_at_random();
        if (!world_.verdict.failed() && !scene.keys.empty() &&
            world_.chance.at(Stream::heal, 0).chance(0.2))
            check_gets_without_an_owner(scene, scene.keys.front());
        if (!world_.verdict.failed() && scene.alive.size() == cluster_.size() &&
            world_.chance.at(Stream::heal, 3).chance(0.3))
            Epilogue(world_, cluster_, 0).play_at_random();
    }

    Outcome outcome(const Workload& workload) {
        Outcome outcome;
        outcome.violation = world_.verdict.first();
        outcome.trace_hash = world_.trace.hash();
        outcome.events = world_.timeline.happened();
        outcome.convergence = convergence_;
        for (const auto& [number, entry] : workload.log()) {
            outcome.ok += entry.status == Status::ok;
            outcome.failed += entry.status == Status::failed;
            outcome.unknown += entry.status == Status::unknown;
        }
        if (cluster_.size() > 0) changes_.conclude();
        outcome.marks = all_marks(world_, cluster_);
        return outcome;
    }

    const Plan& plan_;
    World world_;
    Cluster cluster_;
    JobWatch jobs_;
    Counting counting_;
    Contest contest_;
    RingChanges changes_;
    ChangeWatch watch_;
    Callers callers_;
    std::optional<Overload> overload_;
    Duration convergence_{0};
};

}  // namespace

Plan plan_of(const Setup& setup) { return {plan_operations(setup), plan_strikes(setup)}; }

Marks all_marks(const World& world, Cluster& cluster) {
    const Ledger::Counts& counts = world.ledger.counts();
    Marks marks = world.marks;
    marks.hit(Mark::three_siblings, counts.three_siblings);
    marks.hit(Mark::new_actor_after_restart, counts.new_actor_after_restart);
    marks.hit(Mark::stand_in_coordinated, counts.minted_by_stand_in);
    marks.hit(Mark::tombstone_purged, counts.tombstones_purged);
    marks.hit(Mark::clock_compacted, counts.clocks_compacted);
    marks.hit(Mark::late_replay, cluster.network().counts().replayed);
    return marks;
}

Outcome run(const Setup& setup, const Plan& plan, Trace::Mode mode,
            const std::vector<Event>& sought) {
    return Run(setup, plan, mode).play(sought);
}

}  // namespace dynamo::sim
