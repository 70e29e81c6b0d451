#include "daemon/config/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <ranges>

#include "daemon/config/text.h"
#include "daemon/shell/process/log.h"

namespace dynamo {

namespace {

/// Returns one of a few words in a common form: "last-write-wins", "Last_Write_Wins".
std::string choice_of(std::string_view text) {
    auto choice = lower_case(trimmed(text));
    std::ranges::replace(choice, '_', '-');
    std::ranges::replace(choice, ' ', '-');
    return choice;
}

/// Sets a member of the configuration from a number within bounds.
template <auto member, std::uint64_t least, std::uint64_t most>
Result<void> set_number(PartialConfig& draft, const std::string& text) {
    const auto number = parse_number(text, least, most);
    if (!number) return std::unexpected(number.error());
    auto& target = draft.config.*member;
    target = static_cast<std::remove_reference_t<decltype(target)>>(*number);
    return {};
}

template <auto member, std::uint64_t least, std::uint64_t most>
Result<void> set_founding(PartialConfig& draft, const std::string& text) {
    const auto number = parse_number(text, least, most);
    if (!number) return std::unexpected(number.error());
    draft.config.founding.*member = static_cast<std::uint16_t>(*number);
    return {};
}

template <auto member, std::uint64_t least, std::uint64_t most>
Result<void> set_size(PartialConfig& draft, const std::string& text) {
    const auto size = parse_size(text);
    if (!size) return std::unexpected(size.error());
    if (*size < least || *size > most)
        return fail(Code::bad_request,
                    fmt::format("{} is outside {} to {} bytes", text, least, most));
    draft.config.*member = *size;
    return {};
}

template <auto member, int most_hours = 24>
Result<void> set_duration(PartialConfig& draft, const std::string& text) {
    const auto duration = parse_duration(text);
    if (!duration) return std::unexpected(duration.error());
    if (*duration < std::chrono::milliseconds(1) || *duration > std::chrono::hours(most_hours))
        return fail(Code::bad_request, fmt::format("{} is outside 1ms to {}h", text, most_hours));
    draft.config.*member = *duration;
    return {};
}

template <auto member>
Result<void> set_address(PartialConfig& draft, const std::string& text) {
    const auto address = trimmed(text);
    if (const auto parsed = parse_address(address, default_client_port); !parsed)
        return std::unexpected(parsed.error());
    draft.*member = address;
    return {};
}

/// Names are shown in tables and typed in commands, so only letters, digits and a few signs are
/// allowed.
template <auto member>
Result<void> set_word(PartialConfig& draft, const std::string& text) {
    const auto is_fit = [](char octet) {
        return (octet >= 'a' && octet <= 'z') || (octet >= 'A' && octet <= 'Z') ||
               (octet >= '0' && octet <= '9') || octet == '-' || octet == '_' || octet == '.';
    };
    if (text.empty() || text.size() > 64 || !std::ranges::all_of(text, is_fit))
        return fail(
            Code::bad_request,
            fmt::format("'{}' is not a name: write 1 to 64 letters, digits, '-', '_' or '.'",
                        text));
    if constexpr (std::is_same_v<decltype(member), std::string ClusterSettings::*>)
        draft.config.founding.*member = text;
    else
        draft.config.*member = text;
    return {};
}

Result<void> set_data_directory(PartialConfig& draft, const std::string& text) {
    if (text.empty()) return fail(Code::bad_request, "a directory is needed");
    draft.config.data_directory = text;
    return {};
}

template <auto member>
Result<void> set_file(PartialConfig& draft, const std::string& text) {
    if (text.empty()) return fail(Code::bad_request, "a file is needed");
    draft.config.*member = text;
    return {};
}

Result<void> set_cluster(PartialConfig& draft, const std::string& text) {
    draft.config.cluster_given = true;
    return set_word<&ClusterSettings::name>(draft, text);
}

Result<void> set_seeds(PartialConfig& draft, const std::string& text) {
    for (const auto part : std::views::split(text, ',')) {
        const auto seed = trimmed(std::string_view(part.begin(), part.end()));
        const auto address = parse_address(seed, default_peer_port);
        if (!address)
            return fail(Code::bad_request,
                        address.error().message + "; seeds are peer addresses (default port 7101)");
        if (address->port == 0)
            return fail(Code::bad_request, fmt::format("seed '{}' has port 0", seed));
        draft.config.seeds.push_back(to_string(*address));
    }
    return {};
}

Result<void> set_durability(PartialConfig& draft, const std::string& text) {
    const auto choice = choice_of(text);
    for (const Durability durability : {Durability::sync, Durability::os, Durability::one}) {
        if (choice != name_of(durability)) continue;
        draft.config.durability = durability;
        return {};
    }
    return fail(Code::bad_request,
                fmt::format("'{}' is not a durability: write sync (safe from power loss), os (safe "
                            "from kill -9 only) or one (as os, but a sync follows at once)",
                            text));
}

Result<void> set_conflicts(PartialConfig& draft, const std::string& text) {
    const auto choice = choice_of(text);
    if (choice != "siblings" && choice != "last-write-wins")
        return fail(
            Code::bad_request,
            fmt::format("'{}' is not a way to resolve conflicts: write siblings (readers "
                        "get all concurrent values) or last-write-wins (the latest by wall clock; "
                        "the others are lost)",
                        text));
    draft.config.founding.last_write_wins = choice == "last-write-wins";
    return {};
}

Result<void> set_engine(PartialConfig& draft, const std::string& text) {
    const auto choice = choice_of(text);
    if (choice != "bdb" && choice != "memory")
        return fail(
            Code::bad_request,
            fmt::format("'{}' is not an engine: write bdb, or memory (lost at exit)", text));
    draft.config.engine = choice;
    return {};
}

Result<void> set_log_level(PartialConfig& draft, const std::string& text) {
    const auto choice = choice_of(text);
    const auto severity = severity_from(choice == "warn" ? "warning" : choice);
    if (!severity) return std::unexpected(severity.error());
    draft.config.log_level = *severity;
    return {};
}

Result<void> set_max_value(PartialConfig& draft, const std::string& text) {
    const auto size = parse_size(text);
    if (!size) return std::unexpected(size.error());
    if (*size < 1 || *size > (8u << 20))
        return fail(Code::bad_request, fmt::format("{} is outside 1 to 8388608 bytes", text));
    draft.config.limits.value_bytes = *size;
    return {};
}

Result<void> set_switch(const std::string& text, bool& target) {
    constexpr std::array<std::string_view, 4> on = {"true", "yes", "on", "1"};
    constexpr std::array<std::string_view, 4> off = {"false", "no", "off", "0"};
    const auto choice = choice_of(text);
    target = std::ranges::find(on, choice) != on.end();
    if (!target && std::ranges::find(off, choice) == off.end())
        return fail(Code::bad_request, fmt::format("'{}' is neither true nor false", text));
    return {};
}

template <auto Member>
Result<void> set_switch(PartialConfig& draft, const std::string& text) {
    return set_switch(text, draft.config.*Member);
}

template <auto Member>
std::string show_switch(const Config& config) {
    return config.*Member ? "true" : "false";
}

/// Returns a TOML basic string.
std::string toml_string(std::string_view text) {
    std::string out = "\"";
    for (const char octet : text) {
        if (octet == '"' || octet == '\\')
            out += fmt::format("\\{}", octet);
        else if (static_cast<unsigned char>(octet) < 0x20)
            out += fmt::format("\\u{:04x}", static_cast<unsigned char>(octet));
        else
            out += octet;
    }
    return out + '"';
}

template <auto member>
std::string show_number(const Config& config) {
    return fmt::format("{}", config.*member);
}
template <auto member>
std::string show_founding(const Config& config) {
    return fmt::format("{}", config.founding.*member);
}
template <auto member>
std::string show_text(const Config& config) {
    return toml_string(config.*member);
}
template <auto member>
std::string show_address(const Config& config) {
    return toml_string(to_string(config.*member));
}
template <auto member>
std::string show_duration(const Config& config) {
    const auto duration = config.*member;
    if (duration.count() % 1000 != 0) return fmt::format("\"{}us\"", duration.count());
    return fmt::format("\"{}ms\"", duration.count() / 1000);
}

Result<void> set_background_p99(PartialConfig& draft, const std::string& text) {
    draft.config.background_p99 = Duration{0};
    return choice_of(text) == "auto" ? Result<void>{}
                                     : set_duration<&Config::background_p99>(draft, text);
}
std::string show_background_p99(const Config& config) {
    return config.background_p99 == Duration{0} ? toml_string("auto")
                                                : show_duration<&Config::background_p99>(config);
}
template <auto member, int... max_hours>
Result<void> set_duration_or_off(PartialConfig& draft, const std::string& text) {
    const bool is_off = trimmed(text) == "0" || parse_duration(text) == Duration{0};
    if (!is_off) return set_duration<member, max_hours...>(draft, text);
    draft.config.*member = Duration{0};
    return {};
}

std::string show_seeds(const Config& config) {
    std::string out;
    for (const auto& seed : config.seeds) out += (out.empty() ? "" : ", ") + toml_string(seed);
    return "[" + out + "]";
}

constexpr std::uint64_t mebi = 1u << 20;
constexpr std::uint64_t tebi = 1ULL << 40;

// A table with one row per option.
// NOLINTNEXTLINE(readability-function-size)
std::vector<Option> make_options() {
    return {
        {"Storage", "data-dir", "DIR",
         "Directory of this node's identity, ring and data; created if missing; default "
         "$XDG_DATA_HOME/dynamo, else ~/.local/share/dynamo, else /var/lib/dynamo",
         set_data_directory,
         [](const Config& config) { return toml_string(config.data_directory.native()); }},
        {"", "engine", "NAME",
         "Storage engine: bdb (Berkeley DB) or memory (lost at exit); default bdb", set_engine,
         show_text<&Config::engine>},
        {"", "durability", "MODE",
         "What an acknowledged write survives: sync (power loss), os (kill -9 only) or one (as os, "
         "but a sync on one replica follows at once); default sync",
         set_durability,
         [](const Config& config) { return toml_string(std::string(name_of(config.durability))); }},
        {"", "loops", "NUMBER",
         "Threads that serve requests, each with a part of the data; another number moves the "
         "data at the start; up to 64, default 1",
         set_number<&Config::loops, 1, most_shards>, show_number<&Config::loops>},
        {"", "cache-size", "SIZE",
         "Memory for records, and a quarter of it for pages of the storage engine; default an "
         "eighth of the machine's memory, up to 4GiB",
         set_size<&Config::cache_bytes, mebi, tebi>, show_number<&Config::cache_bytes>},
        {"", "page-size", "SIZE",
         "Page size of new tables, a power of two from 4KiB to 64KiB; default 8KiB",
         set_size<&Config::page_bytes, 4096, 65536>, show_number<&Config::page_bytes>},
        {"", "min-free", "SIZE",
         "Refuse writes while less than this is free on the disk, and deletes below half of it; "
         "default 64MiB",
         set_size<&Config::min_free_bytes, 0, 1024 * tebi>, show_number<&Config::min_free_bytes>},
        {"", "set-aside-limit", "NUMBER",
         "Damaged shards per hour that are quarantined and rebuilt from what is left; 0: none, the "
         "daemon exits instead; default 2",
         set_number<&Config::set_aside_limit, 0, 1'000'000>, show_number<&Config::set_aside_limit>},

        {"Addresses", "listen", "HOST[:PORT]",
         "Address for clients; port 0: any free port; default 127.0.0.1:7100",
         set_address<&PartialConfig::listen>, show_address<&Config::listen>},
        {"", "listen-peer", "HOST[:PORT]",
         "Address for other nodes; default the host of --listen and the next port",
         set_address<&PartialConfig::listen_peer>, show_address<&Config::listen_peer>},
        {"", "advertise", "HOST[:PORT]",
         "Address that clients connect to, if it differs from --listen",
         set_address<&PartialConfig::advertise>, show_address<&Config::advertise>},
        {"", "advertise-peer", "HOST[:PORT]",
         "Address that other nodes connect to; default the host of --advertise and the port of "
         "--listen-peer",
         set_address<&PartialConfig::advertise_peer>, show_address<&Config::advertise_peer>},
        {"", "allow-insecure", "",
         "Allow addresses beyond loopback, without authentication or encryption",
         set_switch<&Config::allow_insecure>, show_switch<&Config::allow_insecure>},
        {"", "key", "FILE",
         "Key of this node, made by dyn-keygen; clients and nodes then need a key too",
         set_file<&Config::key_file>, show_text<&Config::key_file>},
        {"", "access", "FILE", "Who may connect, a line for each key; read again when it changes",
         set_file<&Config::access_file>, show_text<&Config::access_file>},
        {"", "offer-keys", "",
         "With --key: still accept those without a key, while a running cluster gets keys",
         set_switch<&Config::offer_keys>, show_switch<&Config::offer_keys>},
        {"", "strict-contexts", "",
         "With --key: refuse writes whose context no daemon of this cluster has made",
         set_switch<&Config::strict_contexts>, show_switch<&Config::strict_contexts>},

        {"Identity", "name", "NAME",
         "Name of this node, unique in its ring; default the host name and the client port",
         set_word<&Config::name>, show_text<&Config::name>},
        {"", "zone", "NAME",
         "Failure domain (rack, room); the copies of a key go to different zones; default none",
         set_word<&Config::zone>, show_text<&Config::zone>},
        {"", "weight", "NUMBER",
         "Share of the data relative to other nodes, 1 to 10000; default 100",
         set_number<&Config::weight, 1, 10000>, show_number<&Config::weight>},

        {"Cluster", "seeds", "HOST[:PORT],...",
         "Peer addresses (default port 7101) of the cluster to join; without seeds, a new data "
         "directory creates a cluster",
         set_seeds, show_seeds},
        {"", "create-cluster", "",
         "Create a cluster at once, even if members of another one look for a node at this "
         "address",
         set_switch<&Config::create_cluster>, show_switch<&Config::create_cluster>},
        {"", "cluster", "NAME",
         "Name of the cluster to create or join; if given, any other is refused; default dynamo",
         set_cluster, [](const Config& config) { return toml_string(config.founding.name); }},
        {"", "partitions", "Q",
         "New cluster: partitions of the key space, a power of two up to 16384; default 256",
         set_founding<&ClusterSettings::partitions, 1, 16384>,
         show_founding<&ClusterSettings::partitions>},
        {"", "copies", "N", "New cluster: nodes that hold each key, 1 to 16; default 3",
         set_founding<&ClusterSettings::copies, 1, max_copies>,
         show_founding<&ClusterSettings::copies>},
        {"", "read-quorum", "R",
         "New cluster: nodes that a read waits for by default; default 2, or N if less",
         set_founding<&ClusterSettings::read_quorum, 1, max_copies>,
         show_founding<&ClusterSettings::read_quorum>},
        {"", "write-quorum", "W",
         "New cluster: nodes that a write waits for by default; default 2, or N if less",
         set_founding<&ClusterSettings::write_quorum, 1, max_copies>,
         show_founding<&ClusterSettings::write_quorum>},
        {"", "conflicts", "HOW",
         "New cluster: siblings (keep concurrent writes until a client merges them) or "
         "last-write-wins (keep the latest by wall clock); default siblings",
         set_conflicts,
         [](const Config& config) {
             return toml_string(config.founding.last_write_wins ? "last-write-wins" : "siblings");
         }},

        {"Limits", "max-value", "SIZE", "Largest value, up to 8MiB; default 1MiB", set_max_value,
         [](const Config& config) { return fmt::format("{}", config.limits.value_bytes); }},
        {"", "max-clients", "NUMBER", "Most client connections at one time; default 4096",
         set_number<&Config::max_clients, 1, 1'000'000>, show_number<&Config::max_clients>},
        {"", "client-memory", "SIZE",
         "Memory for incomplete requests and unread replies; beyond it connections are closed; "
         "default 256MiB",
         set_size<&Config::client_memory, 32 * mebi, tebi>, show_number<&Config::client_memory>},

        {"Timing", "request-timeout", "TIME", "Timeout of requests that name none; default 2s",
         set_duration<&Config::request_timeout>, show_duration<&Config::request_timeout>},
        {"", "replica-timeout", "TIME",
         "Time without an answer before a fallback replaces an owner; default 400ms",
         set_duration<&Config::replica_timeout>, show_duration<&Config::replica_timeout>},
        {"", "gossip-interval", "TIME",
         "Time between two exchanges of ring state with a random node; default 1s",
         set_duration<&Config::gossip_interval>, show_duration<&Config::gossip_interval>},
        {"", "probe-interval", "TIME", "Time between two probes of a suspected node; default 500ms",
         set_duration<&Config::probe_interval>, show_duration<&Config::probe_interval>},
        {"", "handback-interval", "TIME",
         "Time between two attempts to deliver hints; default 500ms",
         set_duration<&Config::handback_interval>, show_duration<&Config::handback_interval>},
        {"", "exchange-interval", "TIME",
         "Time between two comparisons with another owner; default 1s",
         set_duration<&Config::exchange_interval>, show_duration<&Config::exchange_interval>},
        {"", "exchange-pass", "TIME",
         "Longest time between two comparisons of a partition with the same owner; default 1h",
         set_duration<&Config::exchange_pass, 8760>, show_duration<&Config::exchange_pass>},
        {"", "purge-interval", "TIME",
         "Time between two steps towards removing tombstones; default 60s",
         set_duration<&Config::purge_interval, 8760>, show_duration<&Config::purge_interval>},
        {"", "background-p99", "TIME|auto",
         "Request latency (p99) above which background work slows down; default auto: 1.5 times "
         "the p99 without background work",
         set_background_p99, show_background_p99},
        {"", "scrub-interval", "TIME",
         "Time between two reads of all files, which find and repair damage; default 24h, 0: only "
         "by dyn-repair scrub",
         set_duration_or_off<&Config::scrub_interval, 8760>,
         show_duration<&Config::scrub_interval>},
        {"", "stall-timeout", "TIME",
         "End the process when a loop makes no progress for this long; 0: never; default 2m",
         set_duration_or_off<&Config::stall_timeout>, show_duration<&Config::stall_timeout>},

        {"Logging", "log-level", "LEVEL",
         "Lowest level that is logged: debug, info, warning or error; default info", set_log_level,
         [](const Config& config) { return toml_string(name_of(config.log_level)); }},
        {"", "slow", "TIME",
         "Log gets, puts and deletes that take longer, and which nodes they waited for; 0: none; "
         "default 300ms",
         set_duration_or_off<&Config::slow>, show_duration<&Config::slow>},
    };
}

}  // namespace

Result<std::uint64_t> parse_number(const std::string& given, std::uint64_t least,
                                   std::uint64_t most) {
    const auto text = trimmed(given);
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    const bool whole = end == text.data() + text.size() && !text.empty();
    if (error != std::errc{} || !whole || number < least || number > most)
        return fail(Code::bad_request,
                    fmt::format("'{}' is not a whole number from {} to {}", text, least, most));
    return number;
}

bool PartialConfig::has(std::string_view name) const {
    return std::ranges::find(given, name) != given.end();
}

const std::vector<Option>& options() {
    static const std::vector<Option> table = make_options();
    return table;
}

}  // namespace dynamo
