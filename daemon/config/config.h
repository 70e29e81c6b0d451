// Configuration of `dynamod`: the command line overrides a TOML file, which overrides the defaults.
// All of it is checked before the node starts.
//
// An option has one name: --name on the command line, and the key `name` in the file. One table
// (options.cc) defines what each option means; help, file and checks use it.
//
// Shape:   addresses are complete, sizes are in bytes, durations in microseconds
// Threads: value type
// Errors:  one line that says what is wrong, where (option, or file:line:column) and what to do;
//          exit code 2
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "daemon/node/runtime/options.h"
#include "daemon/node/runtime/outbox.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/address.h"

namespace dynamo {

struct Config {
    std::filesystem::path data_directory;
    Address listen;          ///< for clients
    Address listen_peer;     ///< for peers
    Address advertise;       ///< sent to clients; port 0: that of `listen`
    Address advertise_peer;  ///< sent to peers; port 0: that of `listen_peer`
    bool allow_insecure = false;
    std::string key_file;          ///< of this node; empty: nobody needs a key
    std::string access_file;       ///< who may connect
    bool offer_keys = false;       ///< still listens without keys
    bool strict_contexts = false;  ///< refuses contexts that no node has made

    std::string host_name;  ///< of this machine
    std::string name;       ///< empty: host_name and the port, once that is known
    bool name_given = false;
    std::string zone;
    std::uint32_t weight = 100;
    std::vector<std::string> seeds;
    ClusterSettings founding;
    bool cluster_given = false;
    bool is_first_seed = false;   ///< its own address, which `seeds` lacks, came first
    bool create_cluster = false;  ///< even if members look for another node here
    /// How long a new node without seeds first listens for such members.
    Duration listen_before_creating{};
    /// Which of copies, partitions, read-quorum, write-quorum and conflicts were given. They are
    /// compared with the settings of an existing cluster.
    std::vector<std::string> founding_given;

    Durability durability = Durability::sync;
    std::string engine = "bdb";
    std::uint64_t loops = 1;  ///< each with a shard
    std::uint64_t cache_bytes = 512u << 20;
    std::uint64_t page_bytes = 8192;
    std::uint64_t min_free_bytes = 64u << 20;
    std::uint64_t set_aside_limit = 2;  ///< damaged shards that are quarantined within an hour

    wire::Limits limits;
    std::uint64_t max_clients = 4096;
    std::uint64_t client_memory = 256u << 20;
    Duration request_timeout{};
    Duration replica_timeout{};
    Duration gossip_interval{};
    Duration probe_interval{};
    Duration handback_interval{};
    Duration exchange_interval{};
    Duration exchange_pass{};
    Duration scrub_interval = std::chrono::hours(24);  ///< 0: only on request
    Duration purge_interval{};
    Duration background_p99{};                         ///< 0: measured by the node
    Duration stall_timeout = std::chrono::minutes(2);  ///< 0: never

    Severity log_level = Severity::info;
    Duration slow{};  ///< requests that take longer are logged; 0: none
    bool check_only = false;
};

/// What the configuration depends on besides the arguments; tests pass their own.
struct Environment {
    std::function<std::optional<std::string>(const std::string& name)> variable;
    std::string host_name;
    std::uint64_t memory_bytes = UINT64_MAX;  ///< that this process may use
    unsigned cores = 1;                       ///< of the machine

    /// Returns that of this process.
    [[nodiscard]] static Environment of_process();
};

/// Result of reading the command line: a configuration, or a text to print and an exit code.
struct CommandLine {
    std::optional<Config> config;
    std::string out;  ///< for standard output
    std::string err;  ///< for standard error
    int exit = 0;     ///< when there is no configuration
};

/// `arguments` are without the program's name.
[[nodiscard]] CommandLine read_command_line(std::span<const std::string> arguments,
                                            const Environment& environment);

/// Returns a file that leads to the same configuration (--check-config).
[[nodiscard]] std::string to_toml(const Config& config);

/// Returns a number of bytes: "64MiB", "1GiB", "512KiB", "4096".
[[nodiscard]] Result<std::uint64_t> parse_size(std::string_view text);
/// Returns a duration: "2s", "400ms", "5m".
[[nodiscard]] Result<Duration> parse_duration(std::string_view text);

/// Returns the option that was probably meant, or nothing.
[[nodiscard]] std::optional<std::string> closest_name(std::string_view name,
                                                      std::span<const std::string> names);

}  // namespace dynamo
