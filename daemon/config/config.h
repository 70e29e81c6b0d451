// Configuration of `dynamod`: the command line overrides a TOML file, which overrides the defaults.
// All of it is checked before the node starts.
//
// An option has one name: --name on the command line, and the key `name` in the file. One table
// (options.cc) defines what each option means; help, manual pages, file and checks use it.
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
#include "daemon/shell/loop_options.h"
#include "daemon/shell/transport/transport.h"
#include "daemon/storage/options.h"
#include "libdynamo/base/address.h"

namespace dynamo {

struct Config {
    // main.cc adds to these what only the running process knows.
    NodeOptions node;  ///< an empty name: host_name and the port, once that is known
    StorageOptions storage;
    LoopOptions loop;
    TransportOptions transport;

    std::filesystem::path data_directory;
    Address advertise;       ///< sent to clients; port 0: the one that listens for them
    Address advertise_peer;  ///< sent to peers; port 0: the one that listens for them
    bool allow_insecure = false;
    std::string key_file;     ///< of this node; empty: nobody needs a key
    std::string access_file;  ///< who may connect
    bool offer_keys = false;  ///< still listens without keys

    std::string host_name;       ///< of this machine
    bool is_first_seed = false;  ///< its own address, which `node.seeds` lacks, came first
    /// Which of copies, partitions, read-quorum, write-quorum and conflicts were given. They are
    /// compared with the settings of an existing cluster.
    std::vector<std::string> founding_given;

    std::uint64_t loops = 1;            ///< each with a shard
    std::uint64_t cache_bytes = 0;      ///< of rows and pages; the default depends on the machine
    std::uint64_t set_aside_limit = 2;  ///< damaged shards that are quarantined within an hour
    Duration stall_timeout = std::chrono::minutes(2);  ///< 0: never
    Severity log_level = Severity::info;
    bool check_only = false;
    bool downgrades = false;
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
