// dyn-lock: runs a command while it holds a lock, which only one process in the cluster can have.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/io/command.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "libdynamo/recipes/cluster_lock.h"

namespace dynamo::cli {
namespace {

using recipes::ClusterLock;
using std::chrono::milliseconds;

/// By how much older daemons' clocks may differ before --show takes a held lock for expired.
constexpr std::chrono::seconds clock_margin{10};

auto ask_lock(Client& client, const std::string& name, auto call) {
    const auto io = async::io_of(client);
    ClusterLock lock(*io, name);
    return wait_for(*io, (lock.*call)());
}

class LockTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_waiting(App& app);
    int run();
    [[nodiscard]] Result<void> take_words();
    int run_command();
    [[nodiscard]] Result<void> check_nesting(Client& client) const;
    int hold(async::Io& io, ClusterLock& lock, Command& command);
    int report_end(const GuardReport& ending, const std::optional<Error>& failure) const;
    int show();
    int take_away();

    CommonOptions common_{"dyn-lock"};
    std::vector<Operand> operands_;
    std::string name_;
    std::vector<std::string> words_;
    std::optional<milliseconds> wait_;  ///< none: for ever
    milliseconds ttl_ = recipes::default_lock_ttl;
    unsigned conflict_exit_ = exits::no;
    bool show_ = false;
    bool break_ = false;
};

Spec LockTool::spec() {
    return {
        .name = "dyn-lock",
        .brief = "run a command while holding a lock",
        .about =
            "Waits until no other process in the cluster has the lock NAME, runs CMD, and releases "
            "the lock when CMD has ended. If the host or dyn-lock dies, another process gets the "
            "lock after 15 seconds (--ttl). Exits with the exit status of CMD.",
        .build = [this](App& app) { build(app); },
        .common = {"--show", "--break", "--wait", "--nonblock", "--command", "--ttl"},
        .examples = {{"dyn-lock backup -- tar -czf etc.tgz /etc/hosts",
                      "Let one host at a time do it."},
                     {"dyn-lock --wait 0 -E 0 report -- sh -c 'date >report.txt'",
                      "Skip it if another host is doing it."},
                     {"dyn-lock backup -- sh -c 'dyn-lock backup --show'",
                      "Print who holds a lock."}},
        .exits =
            with_failures({{exits::done, "CMD has exited with 0, or the lock is held (--show)"},
                           {exits::no, "the lock was not free within --wait, or is free (--show)"},
                           {exits::conflict, "the lock was lost, and CMD was ended"},
                           {exits::not_runnable, "CMD cannot be run"},
                           {exits::not_found, "CMD was not found"}}),
    };
}

void LockTool::build(App& app) {
    app.operands({.name = "NAME [-- CMD...]",
                  .help = "the lock, and the command with its arguments, which is run without a "
                          "shell",
                  .least = 1,
                  .most = 100'000,
                  .complete =
                      [] {
                          Candidates names = CommonOptions::live_keys(std::string(lock_prefix));
                          for (Candidate& name : names) {
                              name.word.erase(0, lock_prefix.size());
                          }
                          return names;
                      }},
                 operands_);
    build_waiting(app);
    app.flag({.letter = "", .name = "--show", .help = "print who holds the lock"}, show_)
        .excludes = {"--break"};
    app.flag({.letter = "",
              .name = "--break",
              .help = "take the lock away from its holder, and print who that was; its command is "
                      "ended at the next renewal"},
             break_);
    app.option(
        {.letter = "-x", .name = "--exclusive", .help = "as for flock(1); every lock is exclusive"},
        [](const std::string&) { return Result<void>(); });
    common_.declare(app, {.formats = {"human", "json", "ndjson"}, .writes = true});
    app.modes().define("CMD", [this] { return !show_ && !break_; });
    app.modes().only_with(
        {"CMD"}, Elsewhere::refused,
        {"--wait", "--nonblock", "--ttl", "--conflict-exit-code", "--command", "--exclusive"});
    app.modes().only_with({"--wait", "--nonblock"}, Elsewhere::warned, {"--conflict-exit-code"});
    app.modes().not_with({"--show"}, Elsewhere::warned, resend_options());
    app.action([this] { return run(); });
}

void LockTool::build_waiting(App& app) {
    app.option({.letter = "-w",
                .name = "--wait",
                .help = "how long to wait for the lock, such as 30s; 0: do not wait; default: "
                        "without end",
                .value = "TIME"},
               [this](const std::string& text) -> Result<void> {
                   const auto wait = text == "0" || text == "0s" || text == "0.0"
                                         ? Result<milliseconds>(0)
                                         : duration_from_text(text, max_wait);
                   if (!wait) {
                       return std::unexpected(wait.error());
                   }
                   wait_ = *wait;
                   return {};
               });
    app.option({.letter = "-n", .name = "--nonblock", .help = "the same as --wait 0"},
               [this](const std::string&) -> Result<void> {
                   wait_ = milliseconds(0);
                   return {};
               })
        .excludes = {"--wait"};
    app.option({.letter = "-c",
                .name = "--command",
                .help = "run this command line with $SHELL, in place of -- CMD",
                .value = "LINE"},
               [this](const std::string& line) -> Result<void> {
                   const char* const shell = std::getenv("SHELL");
                   words_ = {shell != nullptr && *shell != '\0' ? shell : "/bin/sh", "-c", line};
                   return {};
               });
    app.option({.letter = "",
                .name = "--ttl",
                .help = "how long the lock outlives a holder that has died; at least 1s; default: "
                        "15s",
                .value = "TIME"},
               [this](const std::string& text) -> Result<void> {
                   const auto ttl = duration_from_text(text);
                   if (!ttl) {
                       return std::unexpected(ttl.error());
                   }
                   ttl_ = *ttl;
                   return ttl_ >= recipes::shortest_lock_ttl
                              ? Result<void>()
                              : fail(Code::bad_request, "the shortest time is 1s");
               });
    app.option({.letter = "-E",
                .name = "--conflict-exit-code",
                .help = "exit status if the lock was not free within --wait; default: 1",
                .value = "N"},
               [this](const std::string& text) -> Result<void> {
                   const auto code = number_from_text(text, 255);
                   if (!code) {
                       return std::unexpected(code.error());
                   }
                   conflict_exit_ = static_cast<unsigned>(*code);
                   return {};
               });
}

/// Splits the operands into the name and the command.
Result<void> LockTool::take_words() {
    name_ = operands_[0].text;
    if (!words_.empty() && operands_.size() > 1) {
        return fail(Code::bad_request, "-c takes the whole command line as one word; quote it");
    }
    // After `-- NAME` a second -- is one more operand.
    const bool again = operands_.size() > 1 && operands_[0].literal && operands_[1].text == "--";
    for (std::size_t at = again ? 2 : 1; at < operands_.size(); ++at) {
        if (!operands_[at].literal) {
            return fail(Code::bad_request,
                        fmt::format("'{}' stands before --; write dyn-lock NAME -- CMD...",
                                    printable(operands_[at].text)));
        }
        words_.push_back(operands_[at].text);
    }
    if (name_.empty()) {
        return fail(Code::bad_request, "the name of the lock is empty");
    }
    if ((show_ || break_) != words_.empty()) {
        return fail(Code::bad_request,
                    words_.empty() ? "CMD is missing; write dyn-lock NAME -- CMD..., or --show"
                                   : "--show and --break take no CMD");
    }
    return {};
}

int LockTool::run() {
    if (const auto taken = take_words(); !taken) {
        return common_.reporter().usage(taken.error());
    }
    return show_ ? show() : break_ ? take_away() : run_command();
}

/// A command that waits without end for a lock under which it runs is a deadlock.
Result<void> LockTool::check_nesting(Client& client) const {
    const char* const outer = std::getenv("DYN_LOCKS");
    const char* const innermost = std::getenv("DYN_LOCK_NAME");
    if (wait_ || outer == nullptr) {
        return {};
    }
    const auto state = ask_lock(client, name_, &ClusterLock::read);
    if (!state || !state->holder ||
        !std::string_view(outer).contains(" " + lock_word(name_, state->token))) {
        return {};
    }
    // A job may queue its successor in the background.
    if (innermost != nullptr && innermost == name_) {
        common_.reporter().advise(name_ +
                                  ": waiting for the lock under which this command was started");
        return {};
    }
    return fail(Code::refused,
                "an enclosing dyn-lock holds this lock, so waiting for it would deadlock; test "
                "$DYN_LOCKS as dyn-lock(1) shows, or give --wait");
}

int LockTool::run_command() {
    const Reporter reporter = common_.reporter();
    if (const auto why = why_unrunnable(words_.front())) {
        reporter.error(Error{Code::bad_request, why->reason}, words_.front());
        return why->exit;
    }
    auto command = Command::prepare({.words = words_, .lock = name_});
    if (!command) {
        return reporter.error(command.error());
    }
    catch_interrupt();
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    if (const auto checked = check_nesting(*client); !checked) {
        return reporter.error(checked.error(), name_);
    }
    const auto io = async::io_of(*client);
    ClusterLock lock(*io, name_);
    const auto tell = [&reporter](const Error& error) {
        reporter.remark(fmt::format("waiting: {}", printable(error.message)));
    };
    const auto other = wait_for(
        *io, lock.take(recipes::this_process(words_.front(), ttl_), {wait_, interrupted, tell}));
    const bool is_taken = other && !*other;
    if (interrupted() && !is_taken) {
        return exits::no;  // run_tool() ends the process by the signal.
    }
    if (!other) {
        return reporter.error(other.error(), name_);
    }
    if (*other) {
        reporter.remark(fmt::format("{}: held by {}", printable(name_), text_of(**other)));
        return static_cast<int>(conflict_exit_);
    }
    return hold(*io, lock, *command);
}

/// Runs the command and renews the lock until it has ended.
int LockTool::hold(async::Io& io, ClusterLock& lock, Command& command) {
    if (!command.start_locked(lock.token(), lock.lease().command_end())) {
        static_cast<void>(wait_for(io, lock.release()));
        return exits::no;
    }
    std::optional<GuardReport> ending;
    std::optional<Error> failure;
    while (!(ending = command.wait_until(lock.lease().renew_at()))) {
        const auto renewed = wait_for(io, lock.renew());
        failure = renewed ? std::nullopt : std::optional(renewed.error());
        command.set_end(lock.lease().command_end());
    }
    const int exit = report_end(*ending, failure);
    if (const auto released = wait_for(io, lock.release()); !released) {
        common_.reporter().remark(
            fmt::format("{}: cannot release the lock, which ends within {}: {}", printable(name_),
                        age_text(ttl_.count()), printable(released.error().message)));
    }
    end_like(*ending);
    return exit;
}

/// Returns the exit code.
int LockTool::report_end(const GuardReport& ending, const std::optional<Error>& failure) const {
    if (ending.in_time) {
        return ending.exit;
    }
    const std::string why =
        failure ? failure->message : "dyn-lock was stopped for too long to renew it";
    return common_.reporter().error(
        Error{Code::conflict,
              fmt::format("lost the lock, so '{}' was ended; {}", printable(words_.front()), why)},
        name_);
}

int LockTool::show() {
    const Reporter reporter = common_.reporter();
    auto client = common_.open_client();
    const auto state =
        client ? ask_lock(*client, name_, &ClusterLock::read) : std::unexpected(client.error());
    if (!state) {
        return reporter.error(state.error(), name_);
    }
    const auto holder = state->overdue() > clock_margin ? std::nullopt : state->holder;
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                         {"held", holder.has_value()}};
        put_bytes(object, "name", name_);
        if (holder) {
            object.update(fields_of(*holder));
            object["token"] = std::to_string(state->token);
            object["renewed"] = time_text(state->renewed_ms);
        }
        const int exit = print(dumped(object) + "\n");
        return exit == exits::done && !holder ? exits::no : exit;
    }
    if (!holder) {
        return reporter.no(fmt::format("{}: nobody holds the lock", printable(name_)));
    }
    return print(
        fmt::format("held by {}, renewed {}\n", text_of(*holder), time_text(state->renewed_ms)));
}

int LockTool::take_away() {
    const Reporter reporter = common_.reporter();
    auto client = common_.open_client();
    const auto holder = client ? ask_lock(*client, name_, &ClusterLock::take_away)
                               : std::unexpected(client.error());
    if (!holder) {
        return reporter.error(holder.error(), name_);
    }
    if (!*holder) {
        return reporter.no(fmt::format("{}: nobody holds the lock", printable(name_)));
    }
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", reporter.schema()}, {"held", false}};
        put_bytes(object, "name", name_);
        object["taken_from"] = fields_of(**holder);
        return print(dumped(object) + "\n");
    }
    return print(fmt::format("taken from {}\n", text_of(**holder)));
}

}  // namespace

int lock_main(int count, char** words) {
    LockTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
