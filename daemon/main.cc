// The program dynamod: creates the parts of a node, in the order in which each may refuse to start.
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/config/config.h"
#include "daemon/node/downgrade/downgrade.h"
#include "daemon/node/local/row_rules.h"
#include "daemon/shell/auth/keyed_tags.h"
#include "daemon/shell/data_dir/data_directory.h"
#include "daemon/shell/data_dir/shard_directories.h"
#include "daemon/shell/loop.h"
#include "daemon/shell/process/log.h"
#include "daemon/shell/process/long_step.h"
#include "daemon/shell/process/memory.h"
#include "daemon/shell/process/process.h"
#include "daemon/shell/process/watchdog.h"
#include "daemon/shell/transport/transport.h"
#include "daemon/storage/open.h"
#include "libdynamo/wire/state_codec.h"

/// Options of jemalloc. Records are read all over the memory, and with small pages the processor
/// would spend a tenth of a busy node's time on finding the pages. Without the background thread an
/// idle node would keep the memory that it freed last (shell/memory.h). Blocks of 8 MiB and more
/// would go back to the system at once, and each request for a large object would wait for new
/// pages.
extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = "thp:always,background_thread:true,oversize_threshold:0";
}

namespace dynamo {
namespace {

/// A data directory in the wrong place would mix up two clusters.
Result<void> check_cluster_name(const Config& config, const std::string& name) {
    const std::string& given = config.node.founding.name;
    if (!config.node.refuse_other_name || given == name) return {};
    return fail(Code::refused, fmt::format("{} belongs to cluster '{}', but --cluster is '{}'; "
                                           "give the other name, or another --data-dir",
                                           config.data_directory.string(), name, given));
}

/// Compares the options with the settings of an existing cluster, which stay in force.
Result<void> compare_with_ring(const Config& config, const RingState& ring, Log& log) {
    const auto& settings = ring.settings;
    const auto& founding = config.node.founding;
    if (auto same = check_cluster_name(config, settings.name); !same) return same;
    const auto compare = [&](std::string_view option, const auto& given, const auto& present) {
        if (std::ranges::find(config.founding_given, option) != config.founding_given.end() &&
            given != present)
            log.write(Severity::warning,
                      fmt::format(
                          "--{} {} has no effect: cluster '{}' {} {}", option, given, settings.name,
                          wire::has_replication(ring) ? "has" : "was created with", present));
    };
    const Replication replication = replication_of(settings, ring.head());
    compare("copies", founding.copies, replication.copies);
    compare("partitions", founding.partitions, settings.partitions);
    compare("read-quorum", founding.read_quorum, replication.read_quorum);
    compare("write-quorum", founding.write_quorum, replication.write_quorum);
    const auto how = [](bool last_wins) { return last_wins ? "last-write-wins" : "siblings"; };
    compare("conflicts", how(founding.last_write_wins), how(settings.last_write_wins));
    return {};
}

StorageOptions storage_options(const Config& config, std::uint16_t partitions,
                               const RowRules& rules, Log& log) {
    StorageOptions options = config.storage;
    options.partitions = partitions;
    options.rules = &rules;
    options.log = [&log](StorageNotice notice, const std::string& text) {
        const auto severity = notice == StorageNotice::info      ? Severity::info
                              : notice == StorageNotice::warning ? Severity::warning
                                                                 : Severity::error;
        log.write(severity, text);
    };
    return options;
}

NodeOptions node_options(const Config& config, const NodeId& id, const Transport& transport) {
    const auto complete = [](Address advertised, const Address& bound) {
        if (advertised.port == 0) advertised.port = bound.port;
        return to_string(advertised);
    };
    NodeOptions options = config.node;
    options.self.id = id;
    if (options.self.name.empty())
        options.self.name = fmt::format("{}-{}", config.host_name, transport.client_address().port);
    options.self.client_address = complete(config.advertise, transport.client_address());
    options.self.peer_address = complete(config.advertise_peer, transport.peer_address());
    if (config.is_first_seed)
        options.seeds.insert(options.seeds.begin(), options.self.peer_address);
    options.version = DYNAMO_VERSION;
    return options;
}

/// Reads this node's key, and who may connect; nothing if nobody needs a key.
Result<std::optional<TransportKeys>> keys_of(const Config& config, std::optional<Access>& access) {
    if (config.key_file.empty()) return std::nullopt;
    auto own = load_key(config.key_file);
    if (!own) return std::unexpected(own.error());
    auto opened = Access::open(config.access_file);
    if (!opened) return std::unexpected(opened.error());
    access = std::move(*opened);
    if (access->role_of(own->public_key) != Role::peer)
        return fail(Code::bad_request,
                    fmt::format("{} does not name this node; add the line 'peer {}'",
                                config.access_file, own->public_key));
    if (config.node.strict_contexts && access->peers().size() > KeyedTags::most_tags)
        return fail(Code::bad_request,
                    fmt::format("--strict-contexts: {} names {} keys of peers, but contexts can "
                                "have tags for {}; give several nodes the same key",
                                config.access_file, access->peers().size(), KeyedTags::most_tags));
    return TransportKeys{.own = std::move(*own),
                         .access = *access,
                         .only_offered = config.offer_keys,
                         .allow_insecure = config.allow_insecure};
}

/// Files that each shard opens besides one per partition: logs, and new files of emptied
/// partitions.
constexpr int descriptors_for_logs = 64;

std::uint64_t random_seed() {
    std::uint64_t seed = 0;
    const auto bytes = system_random(sizeof seed);
    std::memcpy(&seed, bytes.data(), sizeof seed);
    return seed;
}

/// Logs the first line: which node starts here. A long recovery may follow.
void announce(const Config& config, const DataDirectory& directory,
              const std::optional<RingState>& ring, Log& log) {
    const auto cluster =
        ring ? fmt::format("cluster '{}' {}", ring->settings.name, ring->cluster.brief())
        : config.node.seeds.empty() ? fmt::format("creates cluster '{}'", config.node.founding.name)
                                    : fmt::format("waiting to join a cluster, seeds {}",
                                                  fmt::join(config.node.seeds, ", "));
    log.announce(fmt::format("dynamod {}: node '{}' {}, {}, data in {}", DYNAMO_VERSION,
                             config.node.self.name, directory.node().brief(), cluster,
                             config.data_directory.string()));
    const bool is_open = config.key_file.empty() || config.offer_keys;
    if (config.allow_insecure)
        log.write(Severity::warning,
                  is_open ? "listens without authentication (--allow-insecure): any program that "
                            "can connect can read and write everything"
                          : "connects to nodes without a key too (--allow-insecure): remove this "
                            "option when all nodes have one");
}

/// A shard that was added for --loops has a new format file, and its records still have calls.
/// A new one is marked now, so that its first write does not wait for that sync.
Result<OpenShards> open_shards(ShardDirectories& shards, const Config& config,
                               const StorageOptions& options) {
    const auto has_calls = shards.has_named_calls();
    if (!has_calls) return std::unexpected(has_calls.error());
    auto opened = shards.open(options, config.set_aside_limit, now_of_system().wall_ms);
    if (!opened || !*has_calls) return opened;
    for (Storage* const shard : opened->set.shards())
        if (const auto locked = shard->lock_out_older_releases(format_with_named_calls); !locked)
            return std::unexpected(locked.error());
    return opened;
}

Result<void> downgrade(const Config& config, Log& log) {
    ShardDirectories shards(config.data_directory, static_cast<unsigned>(config.loops),
                            {open_storage, rebuild_storage}, log);
    if (shards.is_new())
        return fail(Code::bad_request, fmt::format("{} has no data of a node; check --data-dir",
                                                   config.data_directory.string()));
    auto directory = DataDirectory::open(config.data_directory);
    if (!directory) return std::unexpected(directory.error());
    const auto ring = directory->load_ring();
    if (!ring) return std::unexpected(ring.error());
    std::uint64_t records = 0;
    if (ring->has_value()) {
        const std::uint16_t partitions = (*ring)->settings.partitions;
        const NodeRowRules rules(partitions);
        const auto storage =
            open_shards(shards, config, storage_options(config, partitions, rules, log));
        if (!storage) return std::unexpected(storage.error());
        for (Storage* const shard : storage->set.shards()) {
            const auto removed = remove_calls(*shard, partitions);
            if (!removed) return std::unexpected(removed.error());
            records += *removed;
        }
    }
    if (auto cleared = shards.clear_named_calls(); !cleared) return cleared;
    log.announce(fmt::format("rewrote {} records; a release before 0.15.0 can start on {} now",
                             records, config.data_directory.string()));
    return {};
}

/// Sets `restarts` if it ends because of damage that the next start repairs.
Result<void> serve(const Config& config, int signals, Log& log, bool& restarts) {
    // First, so that a wrong option leaves nothing behind.
    std::optional<Access> access;
    const auto keys = keys_of(config, access);
    if (!keys) return std::unexpected(keys.error());
    auto directory = DataDirectory::open(config.data_directory);
    if (!directory) return std::unexpected(directory.error());
    auto ring = directory->load_ring();
    if (!ring) return std::unexpected(ring.error());
    auto vote = directory->load_vote();
    if (!vote) return std::unexpected(vote.error());
    if (ring->has_value())
        if (const auto fits = compare_with_ring(config, **ring, log); !fits) return fits;

    announce(config, *directory, *ring, log);
    for (const std::string& damage : directory->scrub()) log.write(Severity::warning, damage);

    const auto partitions =
        ring->has_value() ? (*ring)->settings.partitions : config.node.founding.partitions;
    notify_starting();
    // Lives until the storage is closed, because the last checkpoint can take long.
    std::optional<LongStep> step(std::in_place, LongStep::Kind::start, signals, log);
    ShardDirectories shards(config.data_directory, static_cast<unsigned>(config.loops),
                            {open_storage, rebuild_storage}, log);
    const NodeRowRules rules(ring->has_value() ? partitions : 0);
    const auto keeps_calls = shards.has_named_calls();
    if (!keeps_calls) return std::unexpected(keeps_calls.error());
    auto storage = open_shards(shards, config, storage_options(config, partitions, rules, log));
    restarts = shards.needs_restart();
    if (!storage) return std::unexpected(storage.error());
    if (!directory->was_indexed()) {
        if (auto dropped = storage->set.drop_indexes(); !dropped) return dropped;
        directory->note_indexed();
    }

    TransportOptions transport_options = config.transport;
    transport_options.descriptors_kept =
        partitions + descriptors_for_logs * static_cast<int>(config.loops);
    if (*keys) transport_options.keys.emplace(**keys);
    auto transport = Transport::open(transport_options, log);
    if (!transport) return std::unexpected(transport.error());

    auto options = node_options(config, directory->node(), **transport);
    options.keeps_calls = *keeps_calls;
    std::optional<KeyedTags> tags;
    if (*keys) options.tags = &tags.emplace((*keys)->own, *access);
    Node node(options, std::move(*ring), storage->set.shards(), Random(random_seed()),
              now_of_system());
    node.recall(std::move(*vote));
    MemoryKeeper memory;
    LoopOptions loop_options = config.loop;
    loop_options.shards_set_aside = shards.set_aside();
    loop_options.on_ready = [&] {
        log.announce(fmt::format("ready: clients at {}, peers at {}", options.self.client_address,
                                 options.self.peer_address));
        notify_ready();
    };
    loop_options.still_runs = [&](Instant now) {
        shards.still_runs(now);
        memory.look(now);
    };
    loop_options.on_access = [&] { tags->follow(*access); };
    Loop loop(node, storage->set, *directory, **transport, log, std::move(loop_options));
    auto ended = loop.begin();
    step.reset();
    if (ended) {
        const Watchdog watchdog(config.stall_timeout, log, [&] {
            return shards.suspect({Code::storage, "a loop has stalled"}, now_of_system().wall_ms)
                .message;
        });
        ended = loop.run(signals);
    }
    const bool is_damaged = !ended && ended.error().code == Code::corrupt;
    restarts = is_damaged && !loop.was_signalled();
    restarts ? notify_restarting() : notify_stopping();
    // The note comes first, because a signal may end the process during the long step.
    if (is_damaged) ended = std::unexpected(shards.suspect(ended.error(), now_of_system().wall_ms));
    // A stop would swallow a SIGTERM, and the restarted process would serve on.
    step.emplace(restarts ? LongStep::Kind::start : LongStep::Kind::stop, signals, log);
    return ended;
}

int check_config(const Config& config) {
    std::fputs(to_toml(config).c_str(), stdout);
    std::fflush(stdout);
    std::optional<Access> access;
    const auto keys = keys_of(config, access);
    auto checked =
        keys ? DataDirectory::check(config.data_directory) : std::unexpected(keys.error());
    if (const auto name = DataDirectory::cluster_name(config.data_directory); checked && name)
        checked = check_cluster_name(config, *name);
    if (checked) return 0;
    fmt::print(stderr, "dynamod: {}\n", checked.error().message);
    return exit_code_of(checked.error().code);
}

int run(const std::vector<std::string>& arguments) {
    const auto line = read_command_line(arguments, Environment::of_process());
    std::fputs(line.out.c_str(), stdout);
    std::fputs(line.err.c_str(), stderr);
    if (!line.config) return line.exit;
    if (line.config->check_only) return check_config(*line.config);

    umask(077);
    raise_descriptor_limit();
    Log log(line.config->log_level);
    if (line.config->downgrades) {
        const auto done = downgrade(*line.config, log);
        if (!done) log.write(Severity::error, done.error().message);
        return done ? 0 : exit_code_of(done.error().code);
    }
    const auto signals = take_signals();
    bool restarts = false;
    if (const auto served = serve(*line.config, signals.get(), log, restarts); !served) {
        log.write(Severity::error, served.error().message);
        // The library does not free what it holds when it has given up.
        if (restarts) execute_again(arguments);
        return exit_code_of(served.error().code);
    }
    log.write(Severity::info, "stopped");
    return 0;
}

}  // namespace
}  // namespace dynamo

int main(int argc, char** argv) {
    return dynamo::run(std::vector<std::string>(argv + 1, argv + argc));
}
