// After a change of a row or of a default, build the target `docs`.
#include "daemon/config/options.h"

#include <algorithm>

namespace dynamo {

namespace {

constexpr std::uint64_t mebi = 1u << 20;
constexpr std::uint64_t tebi = 1ULL << 40;
constexpr std::chrono::hours year{8760};

OptionGroup storage_group(Config& config) {
    std::vector<Option> rows = {
        {"data-dir", "DIR",
         with_default(bind_directory(config.data_directory),
                      "$XDG_DATA_HOME/dynamo, else ~/.local/share/dynamo, else /var/lib/dynamo"),
         "Directory of this node's identity, ring and data; created if missing",
         "A new one gets mode 0700. An existing one must be empty or belong to this node."},
        {"engine", "NAME",
         bind_choice(config.storage.engine,
                     {{"bdb", "bdb"}, {"rocksdb", "rocksdb"}, {"memory", "memory"}},
                     "an engine: write bdb, rocksdb, or memory (lost at exit)"),
         "Storage engine: bdb (Berkeley DB), rocksdb (for data beyond the cache) or memory (lost "
         "at exit)",
         "Nodes of one cluster may differ. A data directory keeps its engine, and the others "
         "refuse it."},
        {"durability", "MODE",
         bind_choice(config.loop.durability,
                     {{"sync", Durability::sync}, {"os", Durability::os}, {"one", Durability::one}},
                     "a durability: write sync (safe from power loss), os (safe from kill -9 only) "
                     "or one (as os, but a sync follows at once)"),
         "What an acknowledged write survives: sync (power loss), os (kill -9 only) or one (as os, "
         "but a sync on one replica follows at once)",
         "\nWith `os` a sync begins after each second and each MiB of log. With `one` the "
         "coordinator syncs its copy at once. No request waits for these syncs, so a power loss of "
         "all replicas loses the writes of the last second, or with `one` and a fast disk of the "
         "last milliseconds. dynamo-paper(7) compares the latency. Nodes of a cluster may differ. "
         "Identity, ring, strongly consistent keys and locks are always synced."},
        {"loops", "NUMBER", bind_number(config.loops, 1, most_shards),
         "Threads that serve requests, each with a part of the data; another number moves the "
         "data at the start; up to {max}",
         "Each has a shard with its own log and tables. See CORES in dynamo-sizing(7)."},
        {"cache-size", "SIZE",
         with_default(bind_size(config.cache_bytes, mebi, tebi),
                      "an eighth of the machine's memory, up to 4GiB"),
         "Memory for records, and a quarter of it for pages of the storage engine",
         "A service's `MemoryMax=` or `MemoryHigh=` counts as the machine's memory. With "
         "--instance and more than four cores, the default is half of the memory divided by the "
         "number of cores. All loops share the cache. It holds recently used records of up to "
         "16KiB, and at least 1MiB of pages. Most of it is allocated when data arrives; an empty "
         "node uses 70 MiB more with 4GiB than with 128MiB. With rocksdb it holds memtables, "
         "filters and blocks. While memtables that wait for the disk fill it, and 16MiB for each "
         "loop, the node refuses writes as overloaded. To build the index of keys takes a quarter "
         "as much again."},
        {"page-size", "SIZE", bind_size(config.storage.page_bytes, 4096, 65536),
         "Page size of new Berkeley DB tables, a power of two from {min} to {max}",
         "Most disks write only 4 KiB atomically. A power loss can damage a larger page; its rows "
         "then come from the log or from other nodes. Use 4KiB for a node whose data has no other "
         "replica."},
        {"min-free", "SIZE", bind_size(config.loop.min_free_bytes, 0, 1024 * tebi),
         "Refuse writes while less than this is free on the disk, and deletes below half of it",
         "Reads continue, and writes resume when there is room. The engine also keeps room to "
         "compact."},
        {"set-aside-limit", "NUMBER", bind_number(config.set_aside_limit, 0, 1'000'000),
         "Damaged shards per hour that are quarantined and rebuilt from what is left; 0: none, the "
         "daemon exits instead",
         "A rebuild that loses nothing does not count."},
    };
    return {"Storage", "", std::move(rows)};
}

OptionGroup addresses_group(PartialConfig& draft) {
    auto& config = draft.config;
    std::vector<Option> rows = {
        {"listen", "HOST[:PORT]", bind_address(draft.listen, config.transport.listen),
         "Address for clients; port 0: any free port"},
        {"listen-peer", "HOST[:PORT]",
         with_default(bind_address(draft.listen_peer, config.transport.listen_peer),
                      "the host of --listen and the next port"),
         "Address for other nodes"},
        {"advertise", "HOST[:PORT]", bind_address(draft.advertise, config.advertise),
         "Address that clients connect to, if it differs from --listen"},
        {"advertise-peer", "HOST[:PORT]",
         with_default(bind_address(draft.advertise_peer, config.advertise_peer),
                      "the host of --advertise and the port of --listen-peer"),
         "Address that other nodes connect to"},
        {"allow-insecure", "", bind_switch(config.allow_insecure),
         "Allow addresses beyond loopback, without authentication or encryption",
         "Anybody who can connect can read and write everything. Without this option such an "
         "address needs --key."},
        {"key", "FILE", bind_file(config.key_file),
         "Key of this node, made by dyn-keygen; clients and nodes then need a key too",
         "All traffic is encrypted. All nodes of a cluster may have the same key pair."},
        {"access", "FILE", bind_file(config.access_file),
         "Who may connect, a line for each key; read again when it changes",
         "A line has a role, a public key and a name: `client` reads and writes records, `limited` "
         "only those with certain prefixes, `admin` also changes the ring and repairs, and `peer` "
         "is a node. Nothing more is sent to a peer whose key is taken out."},
        {"offer-keys", "", bind_switch(config.offer_keys),
         "With --key: still accept those without a key, while a running cluster gets keys"},
        {"strict-contexts", "", bind_switch(config.node.strict_contexts),
         "With --key: refuse writes whose context no daemon of this cluster has made",
         "Such a context can delete versions that the client never read."},
    };
    return {"Addresses",
            "An IPv6 host stands in brackets. The `ready` line shows the ports in use. "
            "dynamo-security(7) has the steps for authentication and encryption.",
            std::move(rows)};
}

OptionGroup identity_group(Member& self) {
    std::vector<Option> rows = {
        {"name", "NAME", with_default(bind_name(self.name), "the host name and the client port"),
         "Name of this node, unique in its ring",
         "The 16 random bytes in `DIR/identity` identify a node, not its name."},
        {"zone", "NAME", with_default(bind_name(self.zone), "none"),
         "Failure domain (rack, room); the copies of a key go to different zones",
         "With too few zones, copies share one."},
        {"weight", "NUMBER", bind_number(self.weight, 1, 10000),
         "Share of the data relative to other nodes, {min} to {max}"},
    };
    return {"Identity", "", std::move(rows)};
}

OptionGroup cluster_group(NodeOptions& node) {
    auto& founding = node.founding;
    std::vector<Option> rows = {
        {"seeds", "HOST[:PORT],...", bind_seeds(node.seeds),
         "Peer addresses (default port 7101) of the cluster to join; without seeds, a new data "
         "directory creates a cluster",
         "The node ignores its own address, so all nodes can have the same list; a list of only "
         "that address counts as none."},
        {"create-cluster", "", bind_switch(node.create_anyway),
         "Create a cluster at once, even if members of another one look for a node at this "
         "address",
         "Without this option the node refuses clients then, because the disk of its data "
         "directory may not be mounted. Beyond loopback it first listens for such members for "
         "three seconds."},
        {"cluster", "NAME", bind_name(founding.name),
         "Name of the cluster to create or join; if given, any other is refused"},
        {"partitions", "Q", bind_number(founding.partitions, 1, max_partitions),
         "New cluster: partitions of the key space, a power of two up to {max}"},
        {"copies", "N", bind_number(founding.copies, 1, max_copies),
         "New cluster: nodes that hold each key, {min} to {max}"},
        {"read-quorum", "R",
         with_default(bind_number(founding.read_quorum, 1, max_copies), "{}, or N if less"),
         "New cluster: nodes that a read waits for by default"},
        {"write-quorum", "W",
         with_default(bind_number(founding.write_quorum, 1, max_copies), "{}, or N if less"),
         "New cluster: nodes that a write waits for by default"},
        {"conflicts", "HOW",
         bind_choice(founding.last_write_wins, {{"siblings", false}, {"last-write-wins", true}},
                     "a way to resolve conflicts: write siblings (readers get all concurrent "
                     "values) or last-write-wins (the latest by wall clock; the others are lost)"),
         "New cluster: siblings (keep concurrent writes until a client merges them) or "
         "last-write-wins (keep the latest by wall clock)",
         "`last-write-wins` uses the cluster time of the nodes that took the writes, and loses "
         "acknowledged writes. It is the timestamp mode of section 6 of the paper."},
    };
    return {"Cluster",
            "In an existing cluster the options for a new one have no effect; the daemon warns if "
            "they differ. `dyn-ring replication` changes N, R and W later.",
            std::move(rows)};
}

OptionGroup limits_group(Config& config) {
    std::vector<Option> rows = {
        {"max-value", "SIZE", bind_size(config.node.limits.value_bytes, 1, 8 * mebi),
         "Largest value, up to {max}"},
        {"max-clients", "NUMBER", bind_number(config.transport.max_clients, 1, 1'000'000),
         "Most client connections at one time",
         "Further connections are closed.\n"
         "A client needs one file descriptor, another node four, and a partition one. The daemon "
         "raises its limit of open files as far as allowed, and logs at the start if it needs "
         "more: use `ulimit -n` or the service's `LimitNOFILE=`. When only the descriptors "
         "reserved for storage are left, it refuses new connections and logs a warning."},
        {"client-memory", "SIZE", bind_size(config.transport.client_memory, 32 * mebi, tebi),
         "Memory for incomplete requests and unread replies; beyond it connections are closed",
         "At least {min}. The connections that use most are closed first, and any whose unread "
         "replies take a quarter. Up to half as much again can stay with the process for some "
         "seconds."},
    };
    return {"Limits", "", std::move(rows)};
}

OptionGroup timing_group(Config& config) {
    auto& node = config.node;
    std::vector<Option> rows = {
        {"request-timeout", "TIME", bind_duration(node.request_timeout),
         "Timeout of requests that name none"},
        {"replica-timeout", "TIME", bind_duration(node.replica_timeout),
         "Time without an answer before a fallback replaces an owner",
         "At most --request-timeout; if that is below the default, the default is half of it."},
        {"gossip-interval", "TIME", bind_duration(node.gossip_interval),
         "Time between two exchanges of ring state with a random node"},
        {"probe-interval", "TIME", bind_duration(node.probe_interval),
         "Time between two probes of a suspected node"},
        {"handback-interval", "TIME", bind_duration(node.handback_interval),
         "Time between two attempts to deliver hints"},
        {"exchange-interval", "TIME", bind_duration(node.exchange_interval),
         "Time between two comparisons with another owner"},
        {"exchange-pass", "TIME", bind_duration(node.exchange_pass, ZeroDuration::refused, year),
         "Longest time between two comparisons of a partition with the same owner",
         "Comparisons start more often than --exchange-interval if a pair would otherwise get "
         "fewer than two in this time. `dyn-repair status` shows late pairs."},
        {"purge-interval", "TIME", bind_duration(node.purge_interval, ZeroDuration::refused, year),
         "Time between two steps towards removing tombstones",
         "After a node has lost data, some steps follow at once. See Deletes in dynamo(7)."},
        {"background-p99", "TIME|auto",
         with_default(bind_duration(node.background_p99, ZeroDuration::automatic),
                      "{}: 1.5 times the p99 without background work"),
         "Request latency (p99) above which background work slows down",
         "`auto` is at least 1ms.\n"
         "Background work is comparing, building trees, delivering hints and copying data. Above "
         "this latency its rate halves every second; well below, it grows by a quarter. It never "
         "falls below 8 MiB of records per second, or 64 MiB while a ring change moves data to or "
         "from this node. With fewer than ten requests per second it is not limited; with `auto` "
         "also with fewer than 200, while their p95 is at most 50ms. "
         "`dyn-repair throttle` sets it by hand."},
        {"scrub-interval", "TIME", bind_duration(node.scrub_interval, ZeroDuration::off, year),
         "Time between two reads of all files, which find and repair damage; 0: only by dyn-repair "
         "scrub",
         "A scrub is background work."},
        {"stall-timeout", "TIME", bind_duration(config.stall_timeout, ZeroDuration::off),
         "End the process when a loop makes no progress for this long; 0: never",
         "The daemon logs an error, writes `DIR/shard-suspect`, and exits 8. A loop makes progress "
         "while it begins iterations, waits for work, reads from the disk or writes. The thread "
         "that saves the ring is watched in the same way. Time in which the process is stopped or "
         "the machine is suspended does not count, nor does a start or a stop."},
    };
    return {"Timing", "", std::move(rows)};
}

OptionGroup logging_group(Config& config) {
    std::vector<Option> rows = {
        {"log-level", "LEVEL", bind_severity(config.log_level),
         "Lowest level that is logged: debug, info, warning or error",
         "The first lines up to `ready` are always written."},
        {"slow", "TIME", bind_duration(config.node.slow, ZeroDuration::off),
         "Log gets, puts and deletes that take longer, and which nodes they waited for; 0: none",
         "The coordinator writes a warning with the first 24 bytes of the key:\n"
         "  slow put of 'cart:7' took 412 ms: n1 coordinates (0 ms);\n"
         "  n1 stored (0 ms); n2 has not answered; n3 stored (412 ms)\n"
         "There is at most one such line in ten seconds, which says how many were left out; "
         "`requests.slow` in dyn-stats(1) counts all. Commits, syncs and iterations of the loop "
         "that take longer are logged too; an iteration with what it was mostly spent on."},
    };
    return {"Logging",
            "The daemon logs to standard error, one line per event. Under systemd(1) each line has "
            "a level for the journal.",
            std::move(rows)};
}

OptionGroup general_group() {
    std::vector<Option> rows = {
        {"config", "FILE", Binding{},
         "Read options from this file (dynamod.conf(5)); flags win over it"},
        {"instance", "NUMBER", Binding{},
         "Run as this node of several on the machine: derives its ports, data directory, name and "
         "zone from those in --config",
         "From 1 to 100. Ports are higher by ten than those of the node before. Directory and name "
         "end in `-NUMBER`. Name and zone default to the host name, the seed to the first node. "
         "Flags, and options in `dynamod-NUMBER.conf` beside `dynamod.conf`, win and are not "
         "changed."},
        {"check-config", "", Binding{},
         "Print the options in force, in the format of such a file, check the files that they "
         "name, and exit",
         "Run it as the user of the daemon."},
        {"downgrade", "", Binding{},
         "Rewrite the records of a stopped node for releases before 0.15.0, and exit",
         "Run it as the user of the daemon, with its options. It can be interrupted and run again. "
         "See DOWNGRADE in dynamo-upgrade(7)."},
        {"help", "", Binding{}, "Print a summary of the options and exit"},
        {"version", "", Binding{}, "Print the version and exit", "It names the commit too."},
    };
    return {"General", "", std::move(rows)};
}

}  // namespace

bool PartialConfig::has(std::string_view name) const {
    return std::ranges::find(given, name) != given.end();
}

std::vector<OptionGroup> option_groups(PartialConfig& draft) {
    auto& config = draft.config;
    return {storage_group(config),      addresses_group(draft), identity_group(config.node.self),
            cluster_group(config.node), limits_group(config),   timing_group(config),
            logging_group(config),      general_group()};
}

std::vector<Option> options_of(PartialConfig& draft) {
    std::vector<Option> options;
    for (auto& group : option_groups(draft))
        for (auto& option : group.options) options.push_back(std::move(option));
    return options;
}

}  // namespace dynamo
