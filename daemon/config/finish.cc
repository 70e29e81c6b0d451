// Completes the configuration after all options were read: derives what was not given, and checks
// that the options fit together.
#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "daemon/config/options.h"

namespace dynamo {

namespace {

bool is_loopback(const std::string& host) {
    in_addr v4{};
    if (inet_pton(AF_INET, host.c_str(), &v4) == 1) return (ntohl(v4.s_addr) >> 24) == 127;
    in6_addr v6{};
    return inet_pton(AF_INET6, host.c_str(), &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6);
}

bool is_every_interface(const std::string& host) {
    return host == "*" || host == "0.0.0.0" || host == "::";
}

/// Accepts only addresses to listen on: libzmq would take a name for that of an interface.
Result<void> finish_listening(std::string_view option, Address& address) {
    if (address.host == "localhost") address.host = "127.0.0.1";
    // The text after a % names the interface of a link-local address.
    const auto host = address.host.substr(0, address.host.find('%'));
    in_addr v4{};
    in6_addr v6{};
    if (address.host == "*" || inet_pton(AF_INET, host.c_str(), &v4) == 1 ||
        inet_pton(AF_INET6, host.c_str(), &v6) == 1)
        return {};
    return fail(Code::bad_request,
                fmt::format("--{}: '{}' is not an address; give one of this machine, such as "
                            "127.0.0.1 or [::1] (names are for --advertise)",
                            option, address.host));
}

Result<void> check_keys(const Config& config) {
    if (config.key_file.empty() == config.access_file.empty()) {
        if (!config.key_file.empty()) return {};
        if (config.offer_keys)
            return fail(Code::bad_request, "--offer-keys: there is no --key to offer");
        if (config.node.strict_contexts)
            return fail(Code::bad_request,
                        "--strict-contexts: only nodes with a --key can tell who made a context");
        return {};
    }
    return config.access_file.empty()
               ? fail(Code::bad_request,
                      "--key: --access is missing, the file that says who may "
                      "connect; see dynamo-security(7)")
               : fail(Code::bad_request,
                      "--access: --key is missing; make one with dyn-keygen FILE");
}

/// Completes the four addresses.
Result<void> finish_addresses(PartialConfig& draft) {
    auto& config = draft.config;
    auto& listen = config.transport.listen;
    auto& listen_peer = config.transport.listen_peer;
    listen = *parse_address(draft.listen, default_client_port);
    if (const auto done = finish_listening("listen", listen); !done) return done;
    if (listen.port == 65535 && draft.listen_peer.empty())
        return fail(Code::bad_request,
                    "--listen: no port follows 65535 for peers; give --listen-peer");
    const auto next = static_cast<std::uint16_t>(listen.port == 0 ? 0 : listen.port + 1);
    listen_peer = draft.listen_peer.empty() ? Address{listen.host, next}
                                            : *parse_address(draft.listen_peer, next);
    if (const auto done = finish_listening("listen-peer", listen_peer); !done) return done;
    config.advertise =
        draft.advertise.empty() ? listen : *parse_address(draft.advertise, listen.port);
    const Address for_peers{draft.advertise.empty() ? listen_peer.host : config.advertise.host,
                            listen_peer.port};
    config.advertise_peer = draft.advertise_peer.empty()
                                ? for_peers
                                : *parse_address(draft.advertise_peer, for_peers.port);

    if (listen == listen_peer && listen.port != 0)
        return fail(Code::bad_request,
                    fmt::format("--listen-peer: clients have {} already; peers need another port",
                                to_string(listen)));
    for (const auto* address : {&listen, &listen_peer})
        if (!is_loopback(address->host) && !config.allow_insecure &&
            (config.key_file.empty() || config.offer_keys))
            return fail(Code::bad_request,
                        fmt::format("--listen: {} can be reached from other machines, but nobody "
                                    "needs a key; give --key and --access, listen on 127.0.0.1 or "
                                    "[::1], or use --allow-insecure on a network that you trust",
                                    to_string(*address)));
    if (is_every_interface(config.advertise.host) || is_every_interface(config.advertise_peer.host))
        return fail(Code::bad_request,
                    fmt::format("--advertise: clients cannot connect to '{}'; give the address by "
                                "which they reach this machine",
                                config.advertise.host));
    return {};
}

/// Of the default: several daemons may share a machine.
constexpr std::uint64_t least_cache = 32u << 20;
constexpr std::uint64_t most_cache = 4ull << 30;

/// Members that look for a node at this address contact it within this time. On loopback, other
/// machines cannot look for one.
constexpr Duration longest_look = std::chrono::seconds(3);

Result<void> finish_founding(PartialConfig& draft) {
    auto& founding = draft.config.node.founding;
    if ((founding.partitions & (founding.partitions - 1)) != 0)
        return fail(Code::bad_request,
                    fmt::format("--partitions: {} is not a power of two (128, 256, 512)",
                                founding.partitions));
    if (!draft.has("read-quorum"))
        founding.read_quorum = std::min(founding.read_quorum, founding.copies);
    if (!draft.has("write-quorum"))
        founding.write_quorum = std::min(founding.write_quorum, founding.copies);
    const auto too_many = [&](std::string_view option, unsigned quorum) {
        return fail(Code::bad_request,
                    fmt::format("--{}: {} copies cannot answer when --copies keeps only {}", option,
                                quorum, founding.copies));
    };
    if (founding.read_quorum > founding.copies)
        return too_many("read-quorum", founding.read_quorum);
    if (founding.write_quorum > founding.copies)
        return too_many("write-quorum", founding.write_quorum);
    for (const auto* name : {"copies", "partitions", "read-quorum", "write-quorum", "conflicts"})
        if (draft.has(name)) draft.config.founding_given.emplace_back(name);
    return {};
}

std::filesystem::path default_data_directory(const Environment& environment) {
    // The XDG rules say that a relative path there is ignored.
    const auto data_home = environment.variable("XDG_DATA_HOME").value_or("");
    if (data_home.starts_with('/')) return std::filesystem::path(data_home) / "dynamo";
    const auto home = environment.variable("HOME").value_or("");
    if (home.starts_with('/')) return std::filesystem::path(home) / ".local/share/dynamo";
    return "/var/lib/dynamo";
}

/// Chooses the default directory when none was given, and replaces "~" by the home directory.
/// Shells do that on the command line, but not in a file or after "--data-dir=".
Result<void> finish_data_directory(std::filesystem::path& directory,
                                   const Environment& environment) {
    const std::string text = directory.string();
    const bool in_home = text == "~" || text.starts_with("~/");
    if (text.empty()) directory = default_data_directory(environment);
    std::error_code unknown;
    if ((!in_home && !text.starts_with('$')) || std::filesystem::exists(directory, unknown))
        return {};
    const auto home = environment.variable("HOME").value_or("");
    if (!in_home || !home.starts_with('/'))
        return fail(
            Code::bad_request,
            fmt::format("--data-dir: '{}' begins with a part that only a shell expands; write "
                        "the whole path",
                        text));
    directory = home + text.substr(1);
    return {};
}

/// Adds to the port that an address names; an address without one keeps none.
Result<void> move_port(std::string& text, std::uint16_t default_port, unsigned by) {
    if (text.empty()) return {};
    auto address = *parse_address(text, default_port);
    if (address.port == 0) return {};
    // Peers need the next one.
    if (address.port + by + 1 > 65535)
        return fail(Code::bad_request,
                    fmt::format("--instance: no port is left {} after that of {}", by, text));
    address.port = static_cast<std::uint16_t>(address.port + by);
    text = to_string(address);
    return {};
}

/// Returns where the first node of this machine listens for peers.
Address first_instance(const PartialConfig& draft) {
    auto address = *parse_address(draft.listen, default_client_port);
    ++address.port;
    if (!draft.listen_peer.empty()) address = *parse_address(draft.listen_peer, address.port);
    if (is_every_interface(address.host)) address.host = "127.0.0.1";
    return address;
}

/// A row sets the field of one layer. These options concern a second one too.
void share_between_layers(Config& config) {
    auto& node = config.node;
    auto& storage = config.storage;
    auto& loop = config.loop;
    // A page holds dozens of rows, and mostly only one of them is needed. So most is for rows.
    // RocksDB has memtables for that.
    storage.buffer_bytes = storage.engine == "rocksdb" ? 0 : config.cache_bytes / 4 * 3;
    storage.cache_bytes = std::max(config.cache_bytes - storage.buffer_bytes, least_cache_bytes);
    node.max_index_bytes = config.cache_bytes / 4;
    node.max_register_bytes = config.cache_bytes / 32;
    node.reports_losses = storage.engine != "memory";
    node.durability = name_of(loop.durability);
    node.engine = storage.engine;
    node.kept_free = loop.min_free_bytes;
    loop.limits = node.limits;
    loop.request_timeout = node.request_timeout;
    loop.slow = node.slow;
}

}  // namespace

Result<void> make_instance(PartialConfig& draft, unsigned number, const Environment& environment) {
    auto& config = draft.config;
    draft.is_instance = true;
    if (parse_address(draft.listen, default_client_port)->port == 0)
        return fail(Code::bad_request,
                    "--instance: its port is derived from that of --listen, which is 0");
    // Without seeds each of them would create a cluster.
    if (number > 1 && config.node.seeds.empty())
        config.node.seeds = {to_string(first_instance(draft))};
    constexpr unsigned ports_between = 10;
    const unsigned by = ports_between * (number - 1);
    if (const auto moved = move_port(draft.listen, default_client_port, by); !moved) return moved;
    for (auto* address : {&draft.listen_peer, &draft.advertise, &draft.advertise_peer})
        if (const auto moved = move_port(*address, 0, by); !moved) return moved;

    auto& directory = config.data_directory;
    if (directory.empty()) directory = default_data_directory(environment);
    if (!directory.has_filename()) directory = directory.parent_path();
    directory += fmt::format("-{}", number);
    config.node.self.name = fmt::format(
        "{}-{}", config.node.self.name.empty() ? environment.host_name : config.node.self.name,
        number);
    if (config.node.self.zone.empty()) config.node.self.zone = environment.host_name;
    return {};
}

Result<Config> finish(PartialConfig draft, const Environment& environment) {
    auto& config = draft.config;
    auto& node = config.node;
    if (!std::has_single_bit(config.storage.page_bytes))
        return fail(Code::bad_request, fmt::format("--page-size: {} is not a power of two",
                                                   config.storage.page_bytes));
    if (!draft.has("cache-size")) {
        // As many nodes as cores may use half of the memory.
        const std::uint64_t parts = draft.is_instance ? std::max(2 * environment.cores, 8U) : 8;
        config.cache_bytes = std::clamp(environment.memory_bytes / parts, least_cache, most_cache);
    }
    if (const auto done = check_keys(config); !done) return std::unexpected(done.error());
    if (const auto done = finish_addresses(draft); !done) return std::unexpected(done.error());
    // The list of seeds is often the same for all nodes.
    config.is_first_seed =
        !node.seeds.empty() && node.seeds.front() == to_string(config.advertise_peer);
    std::erase(node.seeds, to_string(config.advertise_peer));
    if (!node.create_anyway && !is_loopback(config.transport.listen_peer.host))
        node.listen_before_founding = longest_look;
    if (const auto done = finish_founding(draft); !done) return std::unexpected(done.error());
    if (!draft.has("replica-timeout") && node.replica_timeout > node.request_timeout)
        node.replica_timeout = node.request_timeout / 2;
    if (node.replica_timeout > node.request_timeout)
        return fail(Code::bad_request,
                    "--replica-timeout: is longer than --request-timeout, so no fallback "
                    "would ever be asked");
    if (const auto done = finish_data_directory(config.data_directory, environment); !done)
        return std::unexpected(done.error());
    config.host_name = environment.host_name;
    node.name_given = draft.has("name");
    if (node.self.name.empty() && config.transport.listen.port != 0)
        node.self.name = fmt::format("{}-{}", environment.host_name, config.transport.listen.port);
    node.refuse_other_name = draft.has("cluster");
    share_between_layers(config);
    return std::move(config);
}

}  // namespace dynamo
