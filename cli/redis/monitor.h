// What an operator learns of a gateway: its log, and the counters of INFO.
//
// Many clients swallow errors, so the log is the only place where some of them show.
//
// Shape:   the log is bounded: two lines for an outage, and one for each kind of refusal
// Threads: the server's
#pragma once

#include <chrono>
#include <map>
#include <set>

#include "cli/common/io/exit.h"
#include "cli/redis/commands/reply.h"

namespace dynamo::cli::redis {

using SteadyClock = std::chrono::steady_clock;

struct CommandStats {
    std::uint64_t calls = 0;
    std::uint64_t failed_calls = 0;
    SteadyClock::duration time{0};  ///< from arrival to reply
};

/// Since the start of this process.
struct GatewayStats {
    SteadyClock::time_point started_at = SteadyClock::now();
    std::uint64_t open_connections = 0;
    std::uint64_t connections = 0;
    std::uint64_t rejected_connections = 0;
    std::uint64_t input_bytes = 0;
    std::uint64_t output_bytes = 0;
    std::uint64_t hits = 0;
    std::uint64_t misses = 0;
    std::map<std::string_view, CommandStats> commands;
    std::map<std::string, std::uint64_t> errors;  ///< by class
};

class Monitor {
  public:
    explicit Monitor(Reporter reporter) : reporter_(std::move(reporter)) {}

    [[nodiscard]] GatewayStats& stats() { return stats_; }

    /// `command` is the name of a Signature, or empty if there is none.
    void note_reply(std::string_view command, const Reply& reply, SteadyClock::duration time);
    /// A command has ended with this error of the cluster.
    void note_failure(const Error& error);
    /// The cluster has served a request.
    void note_success();
    void log_of_script(const std::string& line);
    /// Every few seconds.
    void tick();

  private:
    struct Outage {
        SteadyClock::time_point began_at = SteadyClock::now();
        std::optional<SteadyClock::time_point> served_at;  ///< first, after the last failure
        std::uint64_t failed_commands = 0;
        std::uint64_t failed_before_tick = 0;
    };
    void log_if_refusal(std::string_view command, const std::string& error);

    Reporter reporter_;
    GatewayStats stats_;
    std::optional<Outage> outage_;
    std::set<std::string> logged_refusals_;
    unsigned script_lines_ = 0;  ///< since the last tick
};

}  // namespace dynamo::cli::redis
