// The options that a node is started with, and the load samples that the loop gives it.
//
// Threads: value type
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "libdynamo/base/time.h"
#include "libdynamo/ring/ring.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

class ContextTags;

inline constexpr unsigned most_shards = 64;

struct NodeOptions {
    Member self;                     ///< as announced to others
    bool name_given = false;         ///< the operator chose its name
    std::vector<std::string> seeds;  ///< peer addresses; empty: this node creates a cluster
    ClusterSettings founding;        ///< settings of the cluster that it creates
    bool refuse_other_name = false;  ///< not joined: adopt only a cluster called founding.name
    /// Before it creates a cluster, a node listens this long for members that look for another node
    /// at its address. If there are any, its data directory is empty because a disk is not mounted.
    Duration listen_before_founding{0};
    bool create_anyway = false;  ///< even if members look for another node here
    wire::Limits limits;
    Duration request_timeout = std::chrono::milliseconds(2000);  ///< if a client names none
    Duration replica_timeout = std::chrono::milliseconds(400);   ///< then a fallback is asked
    Duration gossip_interval = std::chrono::milliseconds(1000);
    /// Old rings that are remembered although nothing needs them. Must be equal on all nodes, or
    /// their ring states never agree.
    std::size_t kept_rings = 8;
    /// Up to about this size, ring states and tables of losses are sent as they are stored. That
    /// saves a round trip, and older releases read them.
    std::size_t max_whole_gossip_bytes = 16u << 10;
    Duration probe_interval = std::chrono::milliseconds(500);      ///< of suspected peers
    Duration handback_interval = std::chrono::milliseconds(500);   ///< between looks at held hints
    Duration exchange_interval = std::chrono::milliseconds(1000);  ///< between anti-entropy turns
    Duration purge_interval = std::chrono::seconds(60);            ///< between steps of the fence
    /// Longest time between two comparisons of a partition with the same other owner.
    Duration exchange_pass = std::chrono::hours(1);
    /// Background work keeps the p99 of requests below this (section 6.5); 0: measured.
    Duration background_p99{0};
    /// Parts of a Merkle tree are written to disk when they have not changed for this long.
    Duration keep_trees_every = std::chrono::seconds(60);
    /// Time between two scrubs of all files; 0: only on request.
    Duration scrub_interval = std::chrono::hours(24);
    bool reports_losses = true;  ///< false if the storage is meant to end with the process
    /// False for a store of an older release. It stays readable for that release until all members
    /// are known to run this one.
    bool keeps_calls = true;
    std::size_t exchange_rows = 256;  ///< most rows in one offer of a comparison
    std::size_t scrub_every = 8;  ///< one of this many comparisons with an owner reads all records
    std::size_t hints_in_flight = 64;  ///< being delivered; more if an owner is far
    std::size_t max_requests = 65536;  ///< in progress; admission ends far below this
    /// No write makes the coordinator's copy of an object grow beyond these.
    std::size_t max_siblings = 64;
    std::size_t max_object_bytes = 8u << 20;
    /// Concurrent writes at several coordinators add up, so merges have higher limits. An object
    /// of this size fits into a row of storage and into a long frame.
    std::size_t max_merged_siblings = 4096;
    std::size_t max_merged_bytes = 128u << 20;
    std::size_t max_index_bytes = 256u << 20;   ///< of keys that are sorted for their index
    std::size_t max_timer_bytes = 16u << 20;    ///< of timers for values that expire
    std::size_t max_register_bytes = 8u << 20;  ///< of each table about registers in memory
    std::size_t max_clock_entries = 4096;       ///< per state that a client merges
    /// Requests that take longer are logged; 0: none.
    Duration slow = std::chrono::milliseconds(300);
    const ContextTags* tags = nullptr;  ///< lives longer than the node; null: no keys are in use
    bool strict_contexts = false;       ///< refuse contexts without a valid tag
    std::string version = "0";          ///< for `hello`
    std::string durability = "sync";    ///< for `status`; the loop does the committing
    std::string engine = {};            ///< for `status`
    std::uint64_t kept_free = 0;        ///< for `status`; the loop refuses writes below it

    /// Upkeep asks owners that have not answered for this long again.
    [[nodiscard]] Duration asks_again_after() const { return 2 * replica_timeout; }
    /// Returns how long upkeep waits for the answer to a message with so many bytes of objects.
    [[nodiscard]] Duration timeout_for(std::size_t bytes) const {
        constexpr std::size_t slow_link_bytes_per_second = 2u << 20;
        return replica_timeout + std::chrono::seconds(bytes / slow_link_bytes_per_second);
    }
};

/// What the loop measures outside of the node (paper section 6.5).
struct LoadSample {
    std::uint64_t free_bytes = UINT64_MAX;
    std::uint64_t stored_bytes = 0;
    bool refuse_writes = false;   ///< the disk is below its low-water mark, or `is_saturated`
    bool refuse_deletes = false;  ///< far below it: deletes make room, but take some first
    Duration sync_time{0};        ///< of the last syncs, or of one that hangs
    /// What only the loop can count, by dotted name; added to `stats`.
    std::vector<std::pair<std::string, double>> gauges;
    // As in Usage (daemon/storage/storage.h).
    std::uint64_t reserved_bytes = 0;
    std::string storage_trouble = {};
    /// `refuse_writes` is set although the disk has room: the engine waits for a flush.
    bool is_saturated = false;
};

}  // namespace dynamo
