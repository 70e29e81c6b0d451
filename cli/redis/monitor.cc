#include "cli/redis/monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "cli/redis/commands/failures.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli::redis {
namespace {

/// Callers and their scripts can make up any number of commands and errors.
constexpr std::size_t max_kinds = 128;
constexpr std::size_t max_class_bytes = 16;
constexpr std::size_t max_logged_bytes = 400;
constexpr unsigned max_script_lines_per_tick = 20;

constexpr auto refusal_beginnings = std::to_array<std::string_view>(
    {"NOPERM ", "READONLY ", "TOOBIG ", "MISCONF ", "ERR unknown command", "ERR unknown subcommand",
     "ERR Unknown Redis command", "ERR DB index",
     "EXECABORT Transaction discarded because dyn-redis"});

/// Returns its first word, if that can be a part of a field of INFO.
std::string class_in(const std::string& error) {
    const std::size_t end = error.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (end == 0 || end > max_class_bytes || error[end] != ' ') return "ERR";
    return error.substr(0, end);
}

}  // namespace

void Monitor::note_reply(std::string_view command, const Reply& reply, SteadyClock::duration time) {
    if (!command.empty()) {
        CommandStats& own = stats_.commands[command];
        ++own.calls;
        own.time += time;
        if (reply.is_error()) ++own.failed_calls;
    }
    if (command == "exec")
        for (const Reply& item : reply.items)
            if (item.is_error()) log_if_refusal(command, item.text);
    if (!reply.is_error()) return;
    std::string name = class_in(reply.text);
    if (stats_.errors.size() >= max_kinds && !stats_.errors.contains(name)) name = "ERR";
    ++stats_.errors[name];
    log_if_refusal(command, reply.text);
}

void Monitor::log_if_refusal(std::string_view command, const std::string& error) {
    const std::string text = error.substr(0, max_logged_bytes);
    const auto begins_with = [&](std::string_view one) { return text.starts_with(one); };
    // That is how a script learns that there is no cjson.
    const bool is_refusal =
        std::ranges::any_of(refusal_beginnings, begins_with) || text.contains("nonexistent global");
    if (!is_refusal || logged_refusals_.size() >= max_kinds) return;
    // Errors of the cluster may name a key or a size.
    const bool has_details = begins_with("TOOBIG ") || begins_with("MISCONF ");
    const std::string kind = std::string(command) + (has_details ? class_in(text) : text);
    if (!logged_refusals_.insert(kind).second) return;
    reporter_.warn(fmt::format("refused {} (logged once): {}",
                               command.empty() ? "a command" : command, printable(text)));
}

void Monitor::note_failure(const Error& error) {
    if (!is_outage(error)) return;
    if (!outage_) {
        outage_ = Outage();
        reporter_.warn("an outage has begun, and commands fail: " + error.message);
    }
    ++outage_->failed_commands;
    outage_->served_at.reset();
}

void Monitor::note_success() {
    if (outage_ && !outage_->served_at) outage_->served_at = SteadyClock::now();
}

void Monitor::log_of_script(const std::string& line) {
    if (++script_lines_ <= max_script_lines_per_tick) reporter_.remark("script: " + line);
}

void Monitor::tick() {
    if (const unsigned lines = std::exchange(script_lines_, 0); lines > max_script_lines_per_tick)
        reporter_.remark(fmt::format("{} more lines of scripts are left out",
                                     lines - max_script_lines_per_tick));
    if (!outage_) return;
    Outage& outage = *outage_;
    // While some partitions are down, failures and successes alternate.
    const bool has_failed_lately = outage.failed_commands > outage.failed_before_tick;
    outage.failed_before_tick = outage.failed_commands;
    if (has_failed_lately || !outage.served_at) return;
    const auto length =
        std::chrono::ceil<std::chrono::seconds>(*outage.served_at - outage.began_at);
    reporter_.warn(fmt::format("the outage has ended after {} s; failed commands: {}",
                               length.count(), outage.failed_commands));
    outage_.reset();
}

}  // namespace dynamo::cli::redis
