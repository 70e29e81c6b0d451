// dyn-watch: prints changes of keys, or runs a command for each.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/io/interrupt.h"
#include "cli/common/io/retries.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_io.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/kv/pair_line.h"
#include "cli/common/kv/siblings_advice.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/watch/command.h"
#include "cli/watch/place_file.h"
#include "dynamo/watch.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo::cli {
namespace {

using std::chrono::steady_clock;
using namespace std::chrono_literals;

/// A signal is noticed within this time.
constexpr std::chrono::milliseconds step{200};

class WatchTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_ends(App& app);
    int run();
    [[nodiscard]] bool has_command() const;
    [[nodiscard]] bool is_shown(const std::string& key) const;
    [[nodiscard]] Result<WatchQuery> query();
    int follow(Watch& watch, steady_clock::time_point end);
    [[nodiscard]] Result<void> take(const Change& change, const std::string& token);
    [[nodiscard]] std::string line_of(const Change& change, const std::string& token) const;
    [[nodiscard]] std::string advice() const;
    int finish(int exit);

    CommonOptions common_{"dyn-watch"};
    std::vector<Operand> operands_;
    WatchCommand command_;
    std::vector<std::string> prefixes_;
    KeyScope scope_;
    std::optional<std::string> since_;
    std::string resume_;
    PlaceFile file_;
    std::optional<std::chrono::milliseconds> limit_;
    unsigned most_ = 0;  ///< changes to print; 0: all
    bool once_ = false;
    bool current_ = false;
    bool print_token_ = false;
    unsigned taken_ = 0;
    bool unresolved_ = false;  ///< CMD was not run for a conflict
    bool lost_ = false;        ///< the state of some key is unknown
    std::string done_;         ///< where to continue after the last change that was taken
};

Spec WatchTool::spec() {
    return {
        .name = "dyn-watch",
        .brief = "print changes of keys, or run a command for each",
        .about =
            "Each change that the cluster acknowledges is printed, also while nodes fail, and each "
            "expiry. Changes "
            "of a key that quickly follow each other may be printed as one; its last state always "
            "is. A token tells another call where to continue, so that none is missed in between.",
        .build = [this](App& app) { build(app); },
        .common = {"--prefix", "--resume", "--current", "--once", "--wait-for", "--format"},
        .examples = {{"dyn-watch --prefix cart:", "Print every change of some keys."},
                     {"dyn-watch --current --resume motd.place motd -- tee /etc/motd",
                      "Keep a file equal to a value, also after a restart."},
                     {"dyn-watch --once --wait-for 60s job:7:done",
                      "Wait for a change, at most a minute."},
                     {"token=$(dyn-watch --print-token); ./start-job; dyn-watch --once --since "
                      "\"$token\" job:7",
                      "Miss no change that comes while a job is started."},
                     {"dyn-watch --prefix cart: --format ndjson | jq -r '.key // empty'",
                      "Print the keys only."}},
        .exits =
            with_failures({{exits::done, "a change was printed, or nothing limited the watch"},
                           {exits::no, "no change came within --wait-for"},
                           {exits::usage,
                            "usage error, or CMD failed; standard error has the token to repeat "
                            "its change"},
                           {exits::conflict, "CMD was not run for a key with several siblings"},
                           {exits::partial,
                            "the changes since the token are not kept any more; the current "
                            "state was printed instead. Or a key may be lost"}}),
    };
}

void WatchTool::build(App& app) {
    app.operands(
        {.name = "KEY... [-- CMD...]",
         .help = "the keys to watch, and a command to run for each change, without a shell",
         .least = 0,
         .most = 1000},
        operands_);
    app.option({.letter = "",
                .name = "--prefix",
                .help = "watch all keys with this prefix, in the given encoding",
                .value = "P"},
               prefixes_);
    app.option({.letter = "",
                .name = "--since",
                .help = "continue where an earlier watch has ended; it printed this token",
                .value = "TOKEN"},
               since_);
    app.option({.letter = "",
                .name = "--resume",
                .help = "continue where FILE says, and keep it up to date; without the file, begin "
                        "now",
                .value = "FILE"},
               resume_)
        .excludes = {"--since"};
    app.flag({.letter = "",
              .name = "--current",
              .help = "begin with the current state of the keys, also of deleted ones; not when "
                      "continuing"},
             current_);
    app.option({.letter = "",
                .name = "--resolve",
                .help = "of several siblings give CMD the newest, or the output of cmd:CMD, which "
                        "gets their files as arguments; default: do not run CMD",
                .value = "newest|cmd:CMD"},
               command_.resolve);
    build_ends(app);
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv"}, .keys = true});
    app.modes().define("CMD", [this] { return has_command(); });
    app.modes().only_with({"CMD"}, Elsewhere::refused, {"--resolve"});
    app.modes().not_with({"--since"}, Elsewhere::warned, {"--current"});
    app.modes().not_with({"CMD", "--print-token"}, Elsewhere::warned, {"--format tsv"});
    app.modes().not_with({"--print-token"}, Elsewhere::warned,
                         {"--format json", "--format ndjson"});
    app.action([this] { return run(); });
}

/// Declares the options that end the watch.
void WatchTool::build_ends(App& app) {
    app.flag({.letter = "", .name = "--once", .help = "end after the first change"}, once_);
    app.count({.letter = "", .name = "--count", .help = "end after N changes", .value = "N"}, most_)
        .excludes = {"--once"};
    app.option({.letter = "",
                .name = "--wait-for",
                .help = "end after this time; exit 1 if there was no change",
                .value = "TIME"},
               [this](const std::string& text) -> Result<void> {
                   const auto limit = duration_from_text(text, max_wait);
                   if (!limit) {
                       return std::unexpected(limit.error());
                   }
                   limit_ = *limit;
                   return {};
               });
    app.flag({.letter = "",
              .name = "--print-token",
              .help = "print a token for the changes from now on, and end"},
             print_token_)
        .excludes = {"--since", "--resume", "--current", "--resolve",
                     "--once",  "--count",  "--wait-for"};
}

bool WatchTool::is_shown(const std::string& key) const {
    const std::string* const prefix = scope_.prefix_of(key);
    return prefixes_.empty() || (prefix != nullptr && !is_hidden(key, *prefix));
}

bool WatchTool::has_command() const {
    return !operands_.empty() && operands_.back().literal &&
           (!prefixes_.empty() || !operands_.front().literal ||
            std::ranges::count(operands_, "--", &Operand::text) > 0);
}

Result<WatchQuery> WatchTool::query() {
    WatchQuery query;
    // If no key stands before --, the keys follow it, up to a second one.
    bool has_keys = !prefixes_.empty() || (!operands_.empty() && !operands_.front().literal);
    for (const Operand& operand : operands_) {
        if (!has_keys && operand.text == "--" && !query.keys.empty()) {
            has_keys = true;
            continue;
        }
        if (operand.literal && has_keys) {
            command_.words.push_back(operand.text);
            continue;
        }
        auto key = common_.key_from_text(operand.text);
        if (!key) {
            return std::unexpected(key.error());
        }
        query.keys.push_back(std::move(*key));
    }
    if (!prefixes_.empty() && !query.keys.empty()) {
        return fail(Code::bad_request, "--prefix takes no KEY");
    }
    if (prefixes_.empty() && query.keys.empty() && !print_token_) {
        return fail(Code::bad_request, "KEY is missing; write --prefix '' to watch all keys");
    }
    const auto& resolve = command_.resolve;
    if (resolve &&
        (command_.words.empty() || (*resolve != "newest" && !resolve->starts_with("cmd:")))) {
        return fail(Code::bad_request,
                    "--resolve: write newest or cmd:CMD, and -- CMD after the keys");
    }
    auto scope = KeyScope::from(common_, prefixes_);
    if (!scope) {
        return std::unexpected(scope.error());
    }
    scope_ = std::move(*scope);
    query.prefix = scope_.common_prefix();
    auto file = PlaceFile::open(resume_);
    if (!file) {
        return std::unexpected(file.error());
    }
    file_ = std::move(*file);
    query.since = since_.value_or(file_.token());
    query.current = current_ && query.since.empty();
    return query;
}

int WatchTool::run() {
    const Reporter reporter = common_.reporter();
    const auto asked = query();
    if (!asked) {
        return reporter.usage(asked.error());
    }
    if (since_ && since_->empty()) {
        return reporter.usage(Error{Code::bad_request, "--since: the token is empty"});
    }
    // A watch that was to end by itself has not done so: `&& next` must not run.
    catch_interrupt(once_ || most_ > 0 ? Interrupt::breaks_off : Interrupt::is_its_end);
    const auto end = limit_ ? steady_clock::now() + *limit_ : steady_clock::time_point::max();
    auto watch = Watch::open(common_.client_options(), *asked);
    if (const auto reached = watch ? Result<void>() : check_members_reached(common_); !reached) {
        return reporter.error(reached.error());
    }
    for (Retries retries(reporter, end);
         !watch && !print_token_ && retries.wait_after(watch.error());) {
        watch = Watch::open(common_.client_options(), *asked);
    }
    if (!watch) {
        return reporter.error(watch.error());
    }
    if (print_token_) {
        return print(watch->token() + "\n");
    }
    const bool is_late = watch->catches_up() && !asked->since.empty();
    if (is_late) {
        reporter.error(Error{Code::refused, "the changes since the token are not kept any more"},
                       {}, "the current state of the keys follows");
    }
    // If the first command fails, its change is not lost.
    done_ = watch->catches_up() ? asked->since : watch->token();
    if (const auto kept = file_.keep(done_, 0s); !kept) {
        return reporter.error(kept.error());
    }
    const int exit = follow(*watch, end);
    return (is_late || lost_) && (exit == exits::done || exit == exits::no) ? exits::partial : exit;
}

int WatchTool::follow(Watch& watch, steady_clock::time_point end) {
    const unsigned most = once_ ? 1 : most_;
    while (!interrupted() && !reader_is_gone()) {
        // The current state is always printed to its end: another call would begin with it again.
        const bool is_whole = !watch.catches_up();
        if (is_whole && most > 0 && taken_ >= most) {
            break;
        }
        if (is_whole && steady_clock::now() >= end) {
            return finish(taken_ == 0 ? exits::no : exits::done);
        }
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - steady_clock::now());
        const auto change = watch.next(std::clamp(left, {}, step));
        if (!change && change.error().code == Code::lost) {
            lost_ = true;
            common_.reporter().error(change.error());
            continue;
        }
        if (!change) {
            return common_.reporter().error(change.error(), {}, advice());
        }
        const std::string token = watch.catches_up() ? "" : watch.token();
        if (*change && is_shown((*change)->key)) {
            if (const auto taken = take(**change, token); !taken) {
                return interrupted()
                           ? finish(exits::done)
                           : common_.reporter().error(taken.error(), (*change)->key, advice());
            }
        }
        if (!token.empty()) {
            done_ = token;
            const auto pause = !*change ? 60s : command_.words.empty() ? 1s : 0s;
            if (const auto kept = file_.keep(token, pause); !kept) {
                return common_.reporter().error(kept.error());
            }
        }
    }
    return finish(limit_ && taken_ == 0 ? exits::no : exits::done);
}

/// Prints a change, or runs the command for it.
Result<void> WatchTool::take(const Change& change, const std::string& token) {
    ++taken_;
    if (command_.words.empty()) {
        return write_data(line_of(change, token)) ? Result<void>() : fail(Code::storage, "");
    }
    auto done = run_for(common_, change, command_);
    if (done || done.error().code != Code::conflict) {
        return done;
    }
    // Whoever merges them causes the next change.
    unresolved_ = true;
    common_.reporter().error(done.error(), change.key,
                             "CMD was not run; choose one with --resolve, or merge them with "
                             "dyn-merge" +
                                 siblings_advice(common_, change.key));
    return {};
}

std::string WatchTool::line_of(const Change& change, const std::string& token) const {
    const Values values = change.got.values();
    if (common_.json()) {
        nlohmann::ordered_json object = got_fields(change.key, change.got);
        object["current"] = change.current;
        object["token"] = token.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(token);
        return dumped(object) + "\n";
    }
    const std::string kind = kind_of(change.got);
    const std::string value = values.size() == 1 ? values.front()->value : "";
    if (common_.format() == Format::tsv) {
        return fmt::format("{}\t{}\t{}\t{}\n", kind, key_cell(common_, change.key), token,
                           value_cell(value));
    }
    const std::string shown =
        values.size() > 1 ? fmt::format("{} siblings", values.size()) : shortened(printable(value));
    return fmt::format("{:<8}  {}{}{}\n", kind, printable(common_.key_text(change.key)),
                       shown.empty() ? "" : "  ", shown);
}

/// Returns how to continue with the change that has failed.
std::string WatchTool::advice() const {
    return done_.empty() || file_.is_kept() ? "" : fmt::format("continue with --since {}", done_);
}

int WatchTool::finish(int exit) {
    if (const auto kept = file_.keep(done_, 0s); !kept) {
        return common_.reporter().error(kept.error());
    }
    if (!done_.empty() && common_.json() && command_.words.empty()) {
        const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                               {"token", done_}};
        static_cast<void>(write_out(dumped(object) + "\n"));
    }
    if (const std::string how = advice(); !how.empty()) {
        common_.reporter().remark(how);
    }
    return exit == exits::done && unresolved_ ? exits::conflict : exit;
}

}  // namespace

int watch_main(int count, char** words) {
    WatchTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
