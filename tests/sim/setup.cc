#include "tests/sim/setup.h"

#include <algorithm>

#include "tests/sim/recording.h"

namespace dynamo::sim {
namespace {

constexpr std::array<std::string_view, fault_count> fault_names = {
    "kill",      "power",      "boundary",    "pause",       "clock",       "partition",
    "one-way",   "bridge",     "flap",        "isolate",     "clog",        "bad-reads",
    "disk-full", "lose-shard", "roll-back",   "restart-all", "owners-down", "dead-for-good",
    "stranger",  "ring",       "damage",      "bad-page",    "short-log",   "failed-sync",
    "slow-disk", "corner",     "ambush",      "drain",       "move",        "wreck",
    "accept",    "hold",       "mute",        "slow-link",   "reset",       "crash",
    "freeze",    "skew",       "new-machines"};

struct Quorums {
    unsigned r;
    unsigned w;
};
/// Mostly such that reads meet writes; the others must still lose nothing.
constexpr Quorums quorums[] = {{2, 2}, {2, 2}, {2, 2}, {2, 2}, {2, 2}, {1, 3},
                               {3, 1}, {2, 3}, {3, 2}, {1, 1}, {1, 2}};

void draw_network(Setup& setup, Random& random) {
    NetworkOptions& network = setup.network;
    if (random.chance(0.4))
        network.drop = 0.002 + 0.06 * static_cast<double>(random.below(100)) / 100;
    if (random.chance(0.4)) network.duplicate = 0.05;
    if (random.chance(0.3)) network.slow = 0.03;
    if (random.chance(0.3)) network.late = 0.02;
    network.reorder = random.chance(0.7);
    network.held_when_cut = random.chance(0.5) ? 0.9 : 0.1;
    if (random.chance(0.2)) network.most = Duration(60000);
    network.latest = setup.chaos;
}

void draw_five_copies(Setup& setup, Random& random) {
    constexpr Quorums of_five[] = {{3, 3}, {3, 3}, {2, 4}, {4, 2}, {3, 4}};
    const Quorums& drawn = of_five[random.below(std::size(of_five))];
    setup.copies = 5;
    setup.nodes = 5 + static_cast<unsigned>(random.below(2));
    setup.r = drawn.r;
    setup.w = drawn.w;
}

/// Copies are lost, nodes are away, and nothing else goes wrong; every write is on W nodes for a
/// while and on no more: whoever counts as whole too early is caught.
void narrow_down(Setup& setup, Random& random) {
    setup.copies = random.chance(0.4) ? 5 : 3;
    setup.network = {};
    setup.faults = {};
    const bool alone = random.chance(0.6);
    for (const Fault fault : {Fault::damage, Fault::lose_shard, Fault::bad_page, Fault::kill})
        setup.faults[static_cast<std::size_t>(fault)] = !alone;
    setup.faults[static_cast<std::size_t>(Fault::corner)] = true;
    setup.r = setup.w = setup.copies / 2 + 1;
    setup.vary_quorums = setup.hurried = setup.one_compares = false;
    setup.sends_exactly_w = true;
    setup.durability = Durability::sync;
    setup.scrub_every = 2;
    setup.exchange_every = std::chrono::seconds(15);
    setup.keys = 1;
    setup.strikes = alone ? 4 : 12;
    setup.nodes = setup.copies;
    setup.mix = {60, 5, 30, 5, 5, 100};
}

/// Rings change, nothing else goes wrong, and who is counted as whole too early is caught.
void narrow_down_ring(Setup& setup, Random& random) {
    setup.network = {};
    setup.faults = {};
    setup.faults[static_cast<std::size_t>(Fault::ambush)] = true;
    setup.strikes = 2 + static_cast<unsigned>(random.below(4));
    setup.copies = 3;
    setup.nodes = 5 + static_cast<unsigned>(random.below(3));
    setup.first_members = 3;
    setup.ring_changes = 1 + static_cast<unsigned>(random.below(2));
    setup.r = random.chance(0.4) ? 3 : 2;
    setup.w = 4 - setup.r;
    setup.vary_quorums = setup.hurried = setup.slow_rings = setup.zones = false;
    setup.sends_exactly_w = random.chance(0.7);
    setup.exchange_every = std::chrono::seconds(15);
    setup.keys = 1;
    setup.operations = 150 + static_cast<unsigned>(random.below(100));
    setup.mix = {50, 5, 5, 45, 5, 50};
}

/// Operators at odds with each other, and members that hear late, are cut off or start anew: what
/// a vote has to be right about.
void narrow_down_votes(Setup& setup, Random& random) {
    setup.network = {};
    setup.faults = {};
    for (const Fault fault : {Fault::partition, Fault::one_way, Fault::kill, Fault::power})
        setup.faults[static_cast<std::size_t>(fault)] = true;
    setup.strikes = 10 + static_cast<unsigned>(random.below(20));
    setup.nodes = 3 + static_cast<unsigned>(random.below(3));
    setup.first_members = setup.nodes;
    setup.ring_changes = 12 + static_cast<unsigned>(random.below(12));
    setup.slow_rings = random.chance(0.6);
    if (random.chance(0.5)) setup.durability = Durability::os;
    setup.operations = 30;
    setup.tempts_voters = random.chance(0.5);
    if (setup.tempts_voters) setup.nodes = setup.first_members = 3;
}

}  // namespace

std::string_view name_of(Fault fault) { return fault_names[static_cast<std::size_t>(fault)]; }

bool Setup::keeps_all_copies() const {
    const auto is_on = [this](Fault fault) { return has(fault); };
    return !breaks_promises() &&
           std::ranges::none_of(
               std::array{Fault::lose_shard, Fault::damage, Fault::bad_page, Fault::wreck},
               is_on) &&
           (durability == Durability::sync ||
            // An ambush cuts the power too.
            std::ranges::none_of(std::array{Fault::power, Fault::failed_sync, Fault::ambush},
                                 is_on));
}

std::string_view durability_name(Durability durability) {
    return durability == Durability::os ? "os" : durability == Durability::one ? "one" : "sync";
}

namespace {

Setup draw_without_purge(std::uint64_t seed) {
    Random random = Chance(seed).at(Stream::setup);
    Setup setup;
    setup.seed = seed;
    setup.nodes = 3 + static_cast<unsigned>(random.below(4));
    setup.partitions = random.chance(0.5) ? 8 : 4;
    const Quorums& drawn = quorums[random.below(std::size(quorums))];
    setup.r = drawn.r;
    setup.w = drawn.w;
    if (random.chance(0.1)) draw_five_copies(setup, random);
    setup.vary_quorums = random.chance(0.25);
    setup.zones = random.chance(0.25);
    setup.durability = random.chance(0.35) ? Durability::os : Durability::sync;
    setup.sessions = 2 + static_cast<unsigned>(random.below(4));
    setup.keys = 1 + static_cast<unsigned>(random.below(3));
    setup.operations = 30 + static_cast<unsigned>(random.below(60));
    setup.large_percent = random.chance(0.1) ? 20 : 0;
    setup.chaos = std::chrono::seconds(6 + static_cast<int>(random.below(12)));
    setup.commit_most = random.chance(0.2) ? Duration(60000) : Duration(3000);
    if (random.chance(0.3)) setup.mix = {20, 10, 40, 5, 20, 20};
    if (random.chance(0.2)) setup.mix = {15, 20, 5, 40, 15, 30};
    const bool calm = random.chance(0.08);
    if (calm) {
        setup.network.duplicate = random.chance(0.3) ? 0.05 : 0;
        return setup;
    }
    draw_network(setup, random);
    for (std::size_t i = 0; i < static_cast<std::size_t>(Fault::ambush); ++i)
        setup.faults[i] = random.chance(0.33);
    if (setup.nodes == setup.copies && random.chance(0.3)) {
        setup.one_compares = true;
        for (const Fault fault :
             {Fault::bad_reads, Fault::disk_full, Fault::lose_shard, Fault::corner,
              Fault::dead_for_good, Fault::stranger, Fault::bad_page, Fault::short_log,
              Fault::power, Fault::roll_back})
            setup.faults[static_cast<std::size_t>(fault)] = false;
    }
    setup.strikes = 3 + static_cast<unsigned>(random.below(18));
    setup.last_write_wins = random.chance(0.08);
    setup.sends_exactly_w = random.chance(0.15);
    setup.hurried = random.chance(0.15);
    // Where records are damaged somebody has to read them all now and then.
    if (!setup.has(Fault::damage) && !setup.has(Fault::corner) && random.chance(0.5))
        setup.scrub_every = 1'000'000;
    if (random.chance(0.25)) setup.exchange_every = std::chrono::seconds(5);
    if (random.chance(0.15)) narrow_down(setup, random);
    // A few runs are long, so that what is replayed is minutes old.
    if (random.chance(0.05)) {
        setup.chaos = std::chrono::seconds(120 + static_cast<int>(random.below(120)));
        setup.network.late = 0.02;
        setup.network.latest = setup.chaos;
        setup.operations += 30;
        setup.strikes += 10;
    }
    return setup;
}

}  // namespace

namespace {

Setup draw_without_drains(std::uint64_t seed) {
    Setup setup = draw_without_purge(seed);
    // Drawn by itself, so that a seed stays what it was before there was a purge.
    Random random = Chance(seed).at(Stream::setup, 1);
    if (random.chance(0.6))
        setup.purge_every = std::chrono::milliseconds(
            random.chance(0.7) ? 40 + static_cast<int>(random.below(80))
                               : 200 + static_cast<int>(random.below(1500)));
    Random later = Chance(seed).at(Stream::setup, 2);
    if (later.chance(0.6))
        setup.keep_trees_every =
            std::chrono::milliseconds(100 + static_cast<int>(later.below(2000)));
    Random ring = Chance(seed).at(Stream::setup, 5);
    if (ring.chance(0.55)) {
        setup.ring_changes = 1 + static_cast<unsigned>(ring.below(5));
        setup.first_members = 1 + static_cast<unsigned>(ring.below(setup.nodes));
        setup.slow_rings = ring.chance(0.4);
        // Which copies may be lost while they move is not known here.
        for (const Fault fault :
             {Fault::lose_shard, Fault::roll_back, Fault::dead_for_good, Fault::stranger,
              Fault::damage, Fault::bad_page, Fault::short_log, Fault::corner})
            setup.faults[static_cast<std::size_t>(fault)] = false;
        setup.sends_exactly_w = setup.one_compares = false;
        // A copy that should not have counted is soon made whole by whatever else compares.
        if (ring.chance(0.4)) setup.exchange_every = std::chrono::seconds(15);
        if (ring.chance(0.3)) setup.network.drop = std::max(setup.network.drop, 0.15);
        if (ring.chance(0.5)) {
            setup.faults[static_cast<std::size_t>(Fault::power)] = true;
            setup.strikes += 6;
        }
        if (ring.chance(0.35)) narrow_down_ring(setup, ring);
        if (ring.chance(0.6)) setup.kept_rings = 1 + ring.below(2);
        if (Random votes = Chance(seed).at(Stream::setup, 6); votes.chance(0.1))
            narrow_down_votes(setup, votes);
        return setup;
    }
    // What a job promises is not promised of what is purged or damaged (tests/sim/job_watch.h).
    const bool damages = setup.has(Fault::damage) || setup.has(Fault::corner);
    Random jobs = Chance(seed).at(Stream::setup, 3);
    if (setup.purge_every > std::chrono::minutes(1) && !damages && jobs.chance(0.6))
        setup.jobs = 1 + static_cast<unsigned>(jobs.below(4));
    return setup;
}

/// The wrecker takes the place of the faults that ask the atlas. Off is also what loses writes by
/// design and says nothing: a smaller W, and commits that are not synced.
void allow_wrecks(Setup& setup, Random& random) {
    const auto set = [&](Fault fault, bool is) {
        setup.faults[static_cast<std::size_t>(fault)] = is;
    };
    for (const Fault fault :
         {Fault::lose_shard, Fault::roll_back, Fault::dead_for_good, Fault::stranger, Fault::damage,
          Fault::bad_page, Fault::short_log, Fault::corner, Fault::ambush})
        set(fault, false);
    set(Fault::wreck, true);
    set(Fault::accept, !setup.has(Fault::clock) && random.chance(0.4));
    if (setup.has(Fault::power)) setup.durability = Durability::sync;
    setup.vary_quorums = setup.one_compares = setup.watches = false;
    setup.jobs = setup.additions = 0;
    setup.scrub_every = 2;
    setup.keys += static_cast<unsigned>(random.below(3));
    if (random.chance(0.85)) return;
    setup.copies = setup.r = setup.w = 1;
    if (setup.ring_changes > 0 || random.chance(0.5)) return;
    setup.nodes = 1;
}

/// Up to 30 nodes in zones, thousands of keys, or both. Few runs, because they take long.
void draw_size(Setup& setup, Random random) {
    const std::uint64_t drawn = random.below(200);
    const bool is_staged_for_few =
        setup.nodes == 1 || setup.tempts_voters || setup.one_compares || setup.has(Fault::ambush);
    if (drawn < 8 && !is_staged_for_few) {
        const unsigned added = 4 + static_cast<unsigned>(random.below(21));
        setup.nodes += added;
        if (setup.first_members != 0) setup.first_members += added;
        setup.zones = true;
        setup.partitions = random.chance(0.5) ? 32 : 64;
    }
    // The wrecker counts the copies of all keys whenever one is erased.
    if (drawn < 6 || drawn >= 10 || setup.has(Fault::wreck)) return;
    setup.cold_keys = 1000 + static_cast<unsigned>(random.below(3000));
    setup.hurried = false;
}

/// Some races need many calls of one kind.
void narrow_down_calls(Setup& setup, Random& random) {
    const std::uint64_t drawn = random.below(3);
    const bool is_partitioned = setup.has(Fault::hold);
    setup.calls = 120;
    if (drawn == 0) {
        setup.call_mix = "puts";
        // A side without any owner, and keys that nobody writes again; or one contended key.
        setup.nodes = is_partitioned ? 7 : 4;
        setup.caller_keys = is_partitioned ? 500 : 1;
    } else if (drawn == 1) {
        setup.call_mix = "sums";
    } else if (is_partitioned) {
        setup.call_mix = "updates";
        setup.resenders = 1;
    } else {
        setup.call_mix = "seats";
        setup.nodes = 4;
        setup.partitions = 1;
        setup.callers = 8;
        setup.calls = 400;
        setup.chaos = std::chrono::seconds(5);
        // Registers that list no calls are removed at once, and leave a floor that is of just now.
        setup.resenders = setup.caller_strikes = 0;
        setup.network = {.slow = 0.05, .slowest = std::chrono::milliseconds(300)};
    }
}

/// A plain cluster, in which only the library's calls and one class of fault happen.
Setup focus_on_callers(const Setup& drawn, Random& random) {
    Setup setup;
    setup.seed = drawn.seed;
    setup.nodes = 3 + static_cast<unsigned>(random.below(3));
    setup.partitions = 4;
    setup.loops = drawn.loops;
    setup.network.reorder = false;
    setup.operations = 0;
    setup.callers = 4;
    setup.resenders = 3;
    setup.calls = 60;
    setup.caller_keys = random.chance(0.5) ? 1 : 24;
    constexpr Fault classes[] = {Fault::crash,     Fault::crash,       Fault::hold,
                                 Fault::slow_link, Fault::reset,       Fault::mute,
                                 Fault::freeze,    Fault::hold,        Fault::slow_link,
                                 Fault::skew,      Fault::new_machines};
    const Fault fault = classes[random.below(std::size(classes))];
    setup.faults[static_cast<std::size_t>(fault)] = true;
    setup.one_fault = fault == Fault::crash || fault == Fault::reset || fault == Fault::mute;
    setup.old_caller = fault == Fault::freeze && random.chance(0.5);
    setup.caller_strikes = fault == Fault::mute || fault == Fault::skew ? 1
                           : fault == Fault::slow_link                  ? 24
                                                                        : 4;
    if ((fault == Fault::hold || fault == Fault::slow_link) && random.chance(0.8))
        narrow_down_calls(setup, random);
    if (fault == Fault::skew) setup.nodes = 3;
    if (fault != Fault::new_machines) return setup;
    setup.nodes = 6;
    setup.first_members = 3;
    setup.ring_changes = setup.caller_strikes = 1;
    setup.callers = 1;
    setup.call_mix = "locks";
    setup.calls = 8;
    // Then only the floor remembers the last token.
    setup.purge_every = std::chrono::milliseconds(100);
    setup.chaos = std::chrono::seconds(30);
    return setup;
}

void draw_callers(Setup& setup, Random random) {
    const std::uint64_t drawn = random.below(100);
    if (drawn < 12) setup = focus_on_callers(setup, random);
    // The wrecker needs to know of an acknowledgement at the moment at which it is given.
    if (drawn < 12 || drawn >= 36 || setup.has(Fault::wreck) || setup.nodes > 7) return;
    setup.callers = 3;
    setup.resenders = 2;
    setup.caller_keys = 1 + static_cast<unsigned>(random.below(4));
    setup.caller_strikes = 1 + static_cast<unsigned>(random.below(5));
    for (const Fault fault :
         {Fault::hold, Fault::mute, Fault::slow_link, Fault::reset, Fault::crash, Fault::freeze})
        setup.faults[static_cast<std::size_t>(fault)] = random.chance(0.4);
    if (!setup.sends_exactly_w && random.chance(0.25)) setup.durability = Durability::one;
}

/// Rounds are shared only when several calls wait for one key.
void draw_crowd(Setup& setup, Random random) {
    const bool has_hot_key = setup.call_mix == "sums" || setup.call_mix == "seats";
    if (!has_hot_key || random.chance(0.4)) return;
    setup.callers = 10;
    setup.resenders = 8;
    setup.calls = 150;
    setup.chaos = std::chrono::seconds(4);
    setup.commit_most = std::chrono::milliseconds(20);
    setup.caller_strikes = 6;
    for (const Fault fault : {Fault::reset, Fault::crash})
        setup.faults[static_cast<std::size_t>(fault)] = true;
}

/// Races of a resend need an answer that is lost, and a reader who is quick.
void draw_reactions(Setup& setup, Random random) {
    if (setup.callers == 0 || setup.old_caller || setup.has(Fault::new_machines) ||
        (setup.call_mix != "all" && setup.call_mix != "puts") || random.chance(0.3))
        return;
    setup.reacts = true;
    setup.old_member = !setup.one_fault && setup.nodes > 1 && random.chance(0.1);
    if (setup.operations > 0) return;
    setup.last_write_wins = random.chance(0.25);
    if (setup.one_fault || setup.has(Fault::skew) || setup.caller_keys > 24) return;
    setup.call_mix = random.chance(0.2) ? "expiries" : "puts";
    setup.calls = 150;
    setup.caller_keys = 1 + static_cast<unsigned>(random.below(6));
    setup.caller_strikes = 12;
    for (const Fault fault : {Fault::reset, Fault::crash, Fault::hold})
        setup.faults[static_cast<std::size_t>(fault)] |= random.chance(0.5);
    if (random.chance(0.5)) setup.network.drop = random.chance(0.5) ? 0.05 : 0.25;
    if (random.chance(0.3)) setup.purge_every = std::chrono::milliseconds(100);
    if (random.chance(0.2) && !setup.old_member) setup.call_mix = "touches";
}

/// Each seed from this one on has an overload, and no other fault.
constexpr std::uint64_t first_overload = 1'000'000'000;

Setup draw_with_overload(std::uint64_t seed) {
    Random random = Chance(seed).at(Stream::overload);
    Setup setup;
    setup.seed = seed;
    if (random.chance(0.5)) setup.nodes = 4 + static_cast<unsigned>(random.below(2));
    if (random.chance(0.3)) setup.loops = 2 + static_cast<unsigned>(random.below(3));
    setup.overload = draw_overload(seed - first_overload, setup.nodes, random);
    setup.partitions = 16;
    setup.operations = 0;
    setup.chaos = std::chrono::seconds(1);
    setup.commit_most = Duration(200);
    setup.network.most = Duration(500);
    setup.network.reorder = false;
    return setup;
}

}  // namespace

Setup draw_setup(std::uint64_t seed) {
    if (seed >= first_overload) return draw_with_overload(seed);
    Setup setup = draw_without_drains(seed);
    Random drains = Chance(seed).at(Stream::setup, 7);
    if (setup.has(Fault::kill) && drains.chance(0.4))
        setup.faults[static_cast<std::size_t>(Fault::drain)] = true;
    Random moves = Chance(seed).at(Stream::setup, 8);
    // One member has to be where the others look for it, or they never meet.
    const bool one_stays =
        setup.ring_changes == 0 && !setup.has(Fault::dead_for_good) && !setup.has(Fault::stranger);
    if (setup.has(Fault::kill) && one_stays && moves.chance(0.4))
        setup.faults[static_cast<std::size_t>(Fault::move)] = true;
    Random ends = Chance(seed).at(Stream::setup, 9);
    if (ends.chance(0.4)) setup.ttl_percent = ends.chance(0.5) ? 20 : 80;
    Random adds = Chance(seed).at(Stream::setup, 10);
    if (adds.chance(0.6)) setup.additions = 5 + static_cast<unsigned>(adds.below(60));
    setup.counter_resets = adds.chance(0.4);
    setup.counter_loads = !setup.counter_resets && adds.chance(0.7);
    setup.watches = Chance(seed).at(Stream::setup, 11).chance(0.3);
    Random contests = Chance(seed).at(Stream::setup, 12);
    if (contests.chance(0.6)) setup.contests = 20 + static_cast<unsigned>(contests.below(80));
    Random loops = Chance(seed).at(Stream::setup, 13);
    if (loops.chance(0.3)) setup.loops = 2 + static_cast<unsigned>(loops.below(3));
    if (Random wrecks = Chance(seed).at(Stream::setup, 14); wrecks.chance(0.25))
        allow_wrecks(setup, wrecks);
    Random later = Chance(seed).at(Stream::setup, 15);
    setup.splits = later.chance(0.15);
    setup.replicates = later.chance(0.5) && setup.ring_changes > 0 && !setup.has(Fault::wreck) &&
                       !setup.has(Fault::ambush);
    if (setup.replicates) setup.vary_quorums = false;
    // A split forces members out until too few could hold the share of one that is out.
    setup.stacks = later.chance(0.5) && setup.ring_changes > 0 && setup.ring_changes < 6 &&
                   !setup.has(Fault::wreck) && !setup.has(Fault::ambush) && !setup.splits;
    if (setup.stacks) {
        // With only N members, no other node could take a partition.
        setup.nodes = std::max(setup.nodes, setup.copies + 2);
        setup.first_members = std::max(setup.first_members, setup.copies + 1);
    }
    setup.deltas = Chance(seed).at(Stream::setup, 16).chance(0.5);
    draw_size(setup, Chance(seed).at(Stream::setup, 17));
    draw_callers(setup, Chance(seed).at(Stream::setup, 18));
    draw_crowd(setup, Chance(seed).at(Stream::setup, 30));
    draw_reactions(setup, Chance(seed).at(Stream::setup, 19));
    setup.backups = setup.callers > 0 && setup.keeps_all_copies() && !setup.replicates &&
                    Chance(seed).at(Stream::setup, 20).chance(0.5);
    return setup;
}

std::string describe(const Setup& setup) {
    std::string out =
        "nodes=" + std::to_string(setup.nodes) + " N=" + std::to_string(setup.copies) +
        " R=" + std::to_string(setup.r) + " W=" + std::to_string(setup.w) +
        (setup.vary_quorums ? "(varied)" : "") + " Q=" + std::to_string(setup.partitions) + " " +
        std::string(durability_name(setup.durability)) +
        (setup.callers > 0
             ? " callers=" + std::to_string(setup.callers) + " calls=" + setup.call_mix
             : "") +
        (setup.reacts ? " reacts" : "") + (setup.backups ? " backups" : "") +
        (setup.old_member ? " old-member" : "") + (setup.zones ? " zones" : "") +
        (setup.last_write_wins ? " last-write-wins" : "") +
        (setup.loops > 1 ? " loops=" + std::to_string(setup.loops) : "") +
        (setup.one_compares ? " one-compares" : "") +
        (setup.sends_exactly_w ? " sends-exactly-w" : "") + (setup.hurried ? " hurried" : "") +
        (setup.exchange_every > std::chrono::seconds(1) ? " seldom-exchanges" : "") +
        (setup.purge_every < std::chrono::minutes(1) ? " purges" : "") +
        (setup.additions > 0 ? " additions=" + std::to_string(setup.additions) : "") +
        (setup.contests > 0 ? " contests=" + std::to_string(setup.contests) : "") +
        (setup.ttl_percent > 0 ? " ttl=" + std::to_string(setup.ttl_percent) + "%" : "") +
        (setup.keep_trees_every < std::chrono::minutes(1) ? " keeps-trees" : "") +
        (setup.ring_changes > 0
             ? " ring-changes=" + std::to_string(setup.ring_changes) + "/" +
                   std::to_string(setup.founders()) + (setup.slow_rings ? " slow-rings" : "") +
                   (setup.tempts_voters ? " tempts-voters" : "") +
                   (setup.replicates ? " replicates" : "") + (setup.stacks ? " stacks" : "") +
                   (setup.kept_rings < 8 ? " kept=" + std::to_string(setup.kept_rings) : "")
             : "") +
        (setup.jobs > 0 ? " jobs=" + std::to_string(setup.jobs) : "") +
        (setup.watches ? " watches" : "") + (setup.splits ? " splits" : "") +
        (setup.scrub_every > 2 ? " no-scrub" : "") + " sessions=" + std::to_string(setup.sessions) +
        (setup.deltas ? " deltas" : "") + " keys=" + std::to_string(setup.keys + setup.cold_keys) +
        " operations=" + std::to_string(setup.operations) + " seconds=" +
        std::to_string(std::chrono::duration_cast<std::chrono::seconds>(setup.chaos).count());
    const NetworkOptions& network = setup.network;
    const auto percent = [&](const char* name, double probability) {
        if (probability > 0)
            out += std::string(" ") + name + "=" +
                   std::to_string(static_cast<int>(probability * 1000)) + "/1000";
    };
    percent("drop", network.drop);
    percent("duplicate", network.duplicate);
    percent("slow", network.slow);
    percent("late", network.late);
    out += network.reorder ? " reorder" : "";
    if (setup.overload) out += " " + to_text(*setup.overload);
    out += " strikes=" + std::to_string(setup.strikes) + " faults=";
    std::string faults;
    for (std::size_t i = 0; i < fault_count; ++i)
        if (setup.faults[i]) faults += (faults.empty() ? "" : ",") + std::string(fault_names[i]);
    return out + (faults.empty() ? "none" : faults);
}

}  // namespace dynamo::sim
