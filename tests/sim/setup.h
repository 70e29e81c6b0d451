// The setup of one run, drawn from its seed: the cluster, the clients, and which classes of fault
// are on. Each seed switches whole classes on and off, since a fault that is always there hides
// what happens without it.
//
// Threads: plain values
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/storage/storage.h"
#include "tests/sim/bugs.h"
#include "tests/sim/network.h"
#include "tests/sim/overload/overload_setup.h"

namespace dynamo::sim {

enum class Fault : std::uint8_t {
    kill,           ///< kill -9: what was committed stays
    power,          ///< power loss: of unsynced commits a prefix stays
    boundary,       ///< a crash at one of the loop's boundaries
    pause,          ///< SIGSTOP
    clock,          ///< the wall clock jumps
    partition,      ///< two sides, no word between them
    one_way,        ///< one side is not heard by the other
    bridge,         ///< two sides that only one node of both sees
    flap,           ///< a partition that comes and goes
    isolate,        ///< one node alone
    clog,           ///< a link stands still, then delivers everything
    bad_reads,      ///< reads fail now and then
    disk_full,      ///< no room for some seconds
    lose_shard,     ///< the shard directory is lost; identity and ring are kept
    roll_back,      ///< an old image of the shard directory is put back
    restart_all,    ///< every node dies at once
    owners_down,    ///< all owners of a key die at once
    dead_for_good,  ///< one node never comes back
    stranger,       ///< the same, and a new daemon without its data waits at its address
    ring,           ///< each node hears its two neighbours only
    damage,         ///< a bit flips in some records
    bad_page,       ///< pages of a table are damaged; the engine may give up
    short_log,      ///< the log loses its end while the process is down
    failed_sync,    ///< an fsync fails
    slow_disk,      ///< commits take up to two seconds
    corner,         ///< of a write's only holders one loses it and the others are away
    ambush,         ///< while a ring changes, who missed it and who has just come are left alone
    drain,          ///< an operator drains a node, and stops it, or lets it go on, or forgets it
    move,           ///< a node starts again at an address that the ring does not name
    wreck,          ///< any damage to any number of copies at once, whatever the atlas says
    accept,         ///< an operator accepts the losses that a node has listed a while ago
    // These strike only where the real library runs.
    hold,       ///< two sides with their clients; afterwards links deliver all that they hold
    mute,       ///< one node hears its peers and serves clients, and cannot send to peers
    slow_link,  ///< one direction between two nodes, or of a client, takes much longer
    reset,      ///< clients lose their connections to a node, and what they have sent arrives late
    crash,      ///< a node dies with writes in flight
    freeze,     ///< SIGSTOP for longer than a timeout
    skew,       ///< one node starts with a wrong clock while another is down
    new_machines,  ///< all clocks were fast for a while, and then all members are replaced
    count_,
};
inline constexpr std::size_t fault_count = static_cast<std::size_t>(Fault::count_);
[[nodiscard]] std::string_view name_of(Fault fault);
[[nodiscard]] std::string_view durability_name(Durability durability);

struct Strike {
    unsigned number = 0;
    Fault fault = Fault::kill;
    Duration at{0};  ///< after the clients begin
    Duration lasts{0};
    unsigned node = 0;
    std::uint64_t detail = 0;  ///< decides what else there is to decide
};

/// How the sessions divide their time.
struct Mix {
    unsigned get = 30;
    unsigned put_context = 25;
    unsigned put_observe = 15;
    unsigned put_blind = 10;
    unsigned remove = 12;
    unsigned overwrite_percent = 30;  ///< of observing puts
    unsigned backup = 3;
    unsigned restore = 6;
};

struct Setup {
    std::uint64_t seed = 0;
    Bug bug = Bug::none;
    unsigned nodes = 3;
    unsigned copies = 3;  ///< N
    unsigned partitions = 8;
    unsigned loops = 1;  ///< of two nodes in three; the third has one
    unsigned r = 2;
    unsigned w = 2;
    unsigned ring_changes = 0;  ///< that an operator begins while clients work
    bool replicates = false;    ///< some of them change N, R and W
    bool stacks = false;        ///< further ones follow while data moves, and take nodes out and in
    bool splits = false;        ///< the run ends with a removal without a majority
    bool slow_rings = false;    ///< some nodes hear late of what comes of them
    bool tempts_voters = false;  ///< to vote for two rings with one number
    std::size_t kept_rings = 8;  ///< that nodes remember beyond those that they need
    unsigned first_members = 0;  ///< that form the ring, the others wait; 0: all
    [[nodiscard]] unsigned founders() const { return first_members == 0 ? nodes : first_members; }
    bool vary_quorums = false;
    bool zones = false;
    bool last_write_wins = false;
    /// Whether a rule for all keys says that the last write wins, and not the cluster's settings.
    [[nodiscard]] bool wins_by_rule() const {
        return last_write_wins && founders() > 1 && seed % 2 == 0;
    }
    bool sends_exactly_w = false;  ///< of a put's first requests, those beyond W are lost
    bool hurried = false;          ///< short time-outs and tiny batches
    Duration exchange_every{std::chrono::seconds(1)};  ///< between anti-entropy turns
    std::size_t scrub_every = 2;  ///< turns with a partition, of which one reads all records
    Duration purge_every{std::chrono::hours(1)};  ///< between steps of the fence
    Duration keep_trees_every{std::chrono::hours(1)};
    unsigned jobs = 0;          ///< that an operator begins
    bool watches = false;       ///< a client watches all keys
    bool one_compares = false;  ///< only the first node begins exchanges: they must go both ways
    Durability durability = Durability::sync;
    unsigned sessions = 3;
    unsigned keys = 2;
    unsigned operations = 60;
    unsigned cold_keys = 0;       ///< further keys, with one or two operations each
    bool deltas = false;          ///< even small ring states are gossiped in parts
    unsigned large_percent = 0;   ///< of values that are some thousand bytes
    unsigned ttl_percent = 0;     ///< of puts whose value ends
    unsigned additions = 0;       ///< to a counter
    bool counter_resets = false;  ///< it is deleted once
    bool counter_loads = false;   ///< its old states are merged into it again
    unsigned contests = 0;        ///< requests for keys with one winner
    unsigned callers = 0;         ///< programs with the real library
    unsigned resenders = 0;       ///< so many of them have the default options
    unsigned calls = 30;          ///< of each, about
    unsigned caller_keys = 2;
    /// Or only "puts", "sums", "seats", "updates", "locks", "expiries" or "touches".
    Bytes call_mix = "all";
    bool reacts = false;      ///< they also replace the values that they read, and check expiries
    bool backups = false;     ///< a further program loads and dumps runs
    bool old_member = false;  ///< the second node runs a release that knows no calls
    bool old_caller = false;  ///< the first one sends no deadlines
    bool one_fault = false;   ///< one node has a fault at a time, so their calls must succeed
    unsigned caller_strikes = 0;
    Duration chaos{std::chrono::seconds(15)};
    Duration commit_most{3000};             ///< how long a commit takes at most
    std::optional<OverloadSetup> overload;  ///< it comes before everything else
    Mix mix;
    NetworkOptions network;
    std::array<bool, fault_count> faults{};
    unsigned strikes = 0;
    [[nodiscard]] bool has(Fault fault) const { return faults[static_cast<std::size_t>(fault)]; }
    /// What is taken from a disk after it was synced is taken from everybody's promises as well.
    [[nodiscard]] bool breaks_promises() const {
        return has(Fault::roll_back) || has(Fault::short_log) || has(Fault::corner);
    }
    /// Whether no fault takes an acknowledged write from a disk.
    [[nodiscard]] bool keeps_all_copies() const;
    /// A watch knows a repair by the age of its version, which is wrong if a clock is.
    [[nodiscard]] bool hides_repairs() const { return has(Fault::clock) || has(Fault::skew); }
};

[[nodiscard]] Setup draw_setup(std::uint64_t seed);
/// One line.
[[nodiscard]] std::string describe(const Setup& setup);

}  // namespace dynamo::sim
