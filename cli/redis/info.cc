// The reply to INFO, with Redis' names for what a gateway has too.
#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "cli/redis/session.h"
#include "libdynamo/text/release.h"

namespace dynamo::cli::redis {
namespace {

bool names(const Words& words, std::string_view section) {
    return std::ranges::any_of(std::span(words).subspan(1),
                               [&](const std::string& word) { return lower(word) == section; });
}

bool asks_for(const Words& words, std::string_view section) {
    return names(words, section) || names(words, "all") || names(words, "everything");
}

/// Keeps the sections that the command asks for.
class InfoText {
  public:
    explicit InfoText(const Words& words) : words_(words) {}

    enum class Shown : std::uint8_t { by_default, on_request };
    void begin(const std::string& section, Shown shown = Shown::by_default) {
        const bool wants_default = words_.size() == 1 || names(words_, "default");
        is_wanted_ =
            asks_for(words_, lower(section)) || (wants_default && shown == Shown::by_default);
        if (!is_wanted_) return;
        if (!text_.empty()) text_ += "\r\n";
        text_ += "# " + section + "\r\n";
    }
    void add(std::string_view name, const auto& value) {
        if (is_wanted_) text_ += fmt::format("{}:{}\r\n", name, value);
    }
    [[nodiscard]] Reply reply() const { return Reply::bulk(text_); }

  private:
    const Words& words_;
    std::string text_;
    bool is_wanted_ = false;
};

void add_resources(InfoText& info) {
    std::int64_t mapped_pages = 0;
    std::int64_t resident_pages = 0;
    std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
    info.begin("Memory");
    info.add("used_memory", resident_pages * ::getpagesize());
    info.add("used_memory_rss", resident_pages * ::getpagesize());
    info.add("maxmemory", 0);
    info.add("maxmemory_policy", "noeviction");
    rusage used{};
    ::getrusage(RUSAGE_SELF, &used);
    info.begin("CPU");
    info.add("used_cpu_sys", fmt::format("{}.{:06}", used.ru_stime.tv_sec, used.ru_stime.tv_usec));
    info.add("used_cpu_user", fmt::format("{}.{:06}", used.ru_utime.tv_sec, used.ru_utime.tv_usec));
}

void add_counters(InfoText& info, const GatewayStats& stats) {
    std::uint64_t commands = 0;
    for (const auto& [name, command] : stats.commands) commands += command.calls;
    std::uint64_t errors = 0;
    for (const auto& [name, count] : stats.errors) errors += count;
    info.begin("Stats");
    info.add("total_connections_received", stats.connections);
    info.add("total_commands_processed", commands);
    info.add("total_net_input_bytes", stats.input_bytes);
    info.add("total_net_output_bytes", stats.output_bytes);
    info.add("rejected_connections", stats.rejected_connections);
    info.add("evicted_keys", 0);
    info.add("keyspace_hits", stats.hits);
    info.add("keyspace_misses", stats.misses);
    info.add("total_error_replies", errors);
    info.begin("Commandstats", InfoText::Shown::on_request);
    for (const auto& [name, command] : stats.commands) {
        const double time_us = std::chrono::duration<double, std::micro>(command.time).count();
        info.add(fmt::format("cmdstat_{}", name),
                 fmt::format(
                     "calls={},usec={:.0f},usec_per_call={:.2f},rejected_calls=0,failed_calls={}",
                     command.calls, time_us, time_us / static_cast<double>(command.calls),
                     command.failed_calls));
    }
    info.begin("Errorstats");
    for (const auto& [name, count] : stats.errors)
        info.add("errorstat_" + name, fmt::format("count={}", count));
}

void add_keys(InfoText& info, const KeyCounts& counts) {
    info.begin("Keyspace", InfoText::Shown::on_request);
    // A listing does not tell which keys expire, but redis_exporter needs the field.
    for (const auto& [number, count] : counts)
        info.add(fmt::format("db{}", number), fmt::format("keys={},expires=nan", count));
}

}  // namespace

bool Session::asks_for_key_counts(const Words& words) { return asks_for(words, "keyspace"); }

Reply Session::info(const Words& words) const {
    const GatewayStats& stats = gateway_.monitor().stats();
    const auto uptime = SteadyClock::now() - stats.started_at;
    InfoText info(words);
    info.begin("Server");
    info.add("redis_version", redis_version);
    info.add("redis_mode", "standalone");
    info.add("dynamo_version", release_text());
    info.add("dynamo_keys", gateway_.kind());
    info.add("process_id", ::getpid());
    info.add("uptime_in_seconds", uptime / std::chrono::seconds(1));
    info.add("uptime_in_days", uptime / std::chrono::days(1));
    info.begin("Clients");
    info.add("connected_clients", stats.open_connections);
    info.add("maxclients", gateway_.settings().connections);
    info.add("blocked_clients", 0);
    add_resources(info);
    info.begin("Persistence");
    info.add("loading", 0);
    add_counters(info, stats);
    info.begin("Replication");
    info.add("role", "master");
    info.add("connected_slaves", 0);
    info.begin("Cluster");
    info.add("cluster_enabled", 0);
    if (const auto& counts = gateway_.key_counts()) add_keys(info, *counts);
    return info.reply();
}

}  // namespace dynamo::cli::redis
