// dyn-get: prints the value of a key, byte for byte.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/bulk/batch.h"
#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/each_key.h"
#include "cli/common/bulk/key_pages.h"
#include "cli/common/io/files.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_io.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/kv/pair_line.h"
#include "cli/common/kv/siblings_advice.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/get/assignments.h"
#include "cli/get/dropped_fields.h"
#include "cli/get/look.h"
#include "cli/get/show.h"
#include "cli/get/to_directory.h"
#include "cli/get/wait.h"

namespace dynamo::cli {
namespace {

std::size_t size_of(const Got& got) {
    std::size_t bytes = 0;
    for (const Version& version : got.versions) {
        bytes += version.value.size();
    }
    return bytes;
}

class GetTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_choices(App& app);
    void build_looks(App& app);
    void build_batch(App& app);
    int run();
    int run_batch();
    int run_prefix();
    int print_assignments(Client& client, KeyPager& pager);
    [[nodiscard]] Result<bool> print_page(Client& client, const KeyPage& page);
    int get_keys(const std::vector<std::string>& keys);
    int take(const std::string& key, const Got& got);
    int wait_for(const std::string& key);
    [[nodiscard]] Result<void> prepare_context();
    [[nodiscard]] Result<void> check_options() const;
    [[nodiscard]] Outcome outcome_of(const std::string& key, const Got& got);
    [[nodiscard]] Outcome failure_of(const Line& line, const std::string& key,
                                     const Error& error) const;

    CommonOptions common_{"dyn-get"};
    std::vector<Operand> operands_;
    unsigned r_ = 0;
    std::optional<std::string> context_file_;
    ShowSettings show_;
    bool replicas_ = false;
    bool where_ = false;
    WaitFor wait_;
    std::optional<std::string> batch_;
    std::vector<std::string> prefixes_;
    std::string to_directory_;
    TableColumns columns_;
    DroppedFields dropped_;
    unsigned in_flight_ = default_in_flight;
};

Spec GetTool::spec() {
    return {
        .name = "dyn-get",
        .brief = "print the value of a key, exactly as it was stored",
        .about =
            "Several KEYs are printed one after the other, as cat(1) does. For a key with several "
            "differing siblings dyn-get prints nothing and exits 3: list them with --all, choose "
            "one with --resolve, or merge them with dyn-merge(1).",
        .build = [this](App& app) { build(app); },
        .common = {"-r", "--batch", "--prefix", "--context", "--all", "--resolve", "--ttl"},
        .examples = {{"dyn-get cart:7", "Print a value."},
                     {"dyn-get -C cart.ctx cart:7 | sed s/milk/tea/ | dyn-put -C cart.ctx "
                      "--keep-ttl cart:7 -",
                      "Change a value and keep its expiry; if any step fails, nothing is written."},
                     {"dyn-get --all cart:7", "Print every sibling, one per line."},
                     {"dyn-get --resolve newest cart:7", "Print the newest sibling."},
                     {"printf 'cart:7\\ncart:8\\n' | dyn-get --batch -",
                      "Read many keys, one JSON object per line."},
                     {"dyn-get --prefix cart: --format tsv", "Read every key with a prefix."},
                     {"dyn-get --prefix site/ --to-dir site",
                      "Write each value to a file below a directory."},
                     {"dyn-get --replicas cart:7", "Show what each replica holds."},
                     {"dyn-get --wait-until present --wait-for 10s cart:7",
                      "Wait for a value and print it."}},
        .exits = with_failures(
            {{exits::done, "the value was printed"},
             {exits::no,
              "the key has no value, --format env has found no key, or --wait-for has expired"},
             {exits::conflict, "the key has several siblings; nothing was printed"},
             {exits::partial,
              "some keys of a batch or a prefix could not be read or may be lost, or "
              "some nodes did not answer --replicas"}}),
    };
}

void GetTool::build(App& app) {
    app.operands({.name = "KEY...",
                  .help = "the keys to read",
                  .least = 0,
                  .most = 1'000'000,
                  .keys = 1'000'000},
                 operands_);
    app.count({.letter = "-r",
               .name = "",
               .help = "replicas that must answer; default: the cluster's R",
               .value = "N"},
              r_);
    app.option(
        {.letter = "-C",
         .name = "--context",
         .help = "write the context to this file, for the put that follows. The file is removed "
                 "first, and written when the read has succeeded, for an absent key as well",
         .value = "FILE"},
        context_file_);
    build_choices(app);
    build_looks(app);
    build_batch(app);
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv", "csv", "env"},
                          .keys = true,
                          .lists = true,
                          .bom = true});
    app.modes().define("KEY", [this] { return !batch_ && prefixes_.empty(); });
    app.modes().define("JSON output", [this] {
        return (!batch_ && common_.json()) ||
               (!prefixes_.empty() && !common_.in_cells() && common_.format() != Format::env);
    });
    app.modes().only_with({"KEY"}, Elsewhere::refused,
                          {"--context", "--all", "--sibling-dir", "--resolve", "--stat", "--ttl",
                           "--replicas", "--where", "--trace", "--wait-until"});
    app.modes().only_with({"--wait-until"}, Elsewhere::refused, {"--wait-for"});
    app.modes().only_with({"--prefix"}, Elsewhere::refused, {"--to-dir", "--format env"});
    app.modes().not_with({"--to-dir"}, Elsewhere::refused, {"--format env"});
    app.modes().not_with({"--stat", "--replicas", "--where", "--to-dir"}, Elsewhere::refused,
                         {"--format csv"});
    app.modes().not_with({"--to-dir"}, Elsewhere::warned, {"--format tsv"});
    app.modes().not_with({"--stat"}, Elsewhere::warned, {"--all"});
    app.modes().not_with({"--replicas", "--where", "--wait-until"}, Elsewhere::warned,
                         {"--in-flight"});
    app.modes().not_with(
        {"--stat", "--replicas", "--where", "--to-dir", "--format env", "JSON output"},
        Elsewhere::warned, {"-0"});
    explain_only_seed(app, common_, [this] { return !prefixes_.empty() || replicas_; });
    app.action([this] {
        const int exit = run();
        dropped_.warn(common_.reporter());
        return exit;
    });
}

/// Declares the options that select what is printed.
void GetTool::build_choices(App& app) {
    app.flag({.letter = "", .name = "--all", .help = "print every sibling, one per line"},
             show_.all);
    app.option({.letter = "",
                .name = "--sibling-dir",
                .help = "write the siblings to DIR/1, DIR/2 and so on, and print the file names",
                .value = "DIR"},
               show_.sibling_directory)
        .excludes = {"--all"};
    app.option({.letter = "",
                .name = "--resolve",
                .help = "of several siblings print the newest, or the output of CMD, which gets "
                        "their files as arguments; nothing is written back",
                .value = "newest|cmd:CMD"},
               show_.resolve)
        .excludes = {"--all", "--sibling-dir"};
    app.flag({.letter = "",
              .name = "--stat",
              .help = "print node, size and time of each version instead of the value"},
             show_.stat)
        .excludes = {"--sibling-dir", "--resolve"};
    app.flag({.letter = "",
              .name = "--ttl",
              .help = "print the seconds until the value expires instead; -1 if it never does"},
             show_.ttl)
        .excludes = {"--all", "--sibling-dir", "--resolve", "--stat", "--replicas", "--where"};
}

/// Declares the options for replicas, traces and waiting.
void GetTool::build_looks(App& app) {
    app.flag({.letter = "",
              .name = "--replicas",
              .help = "ask the nodes one by one, and print the copy that each of them holds"},
             replicas_)
        .excludes = {"--all", "--sibling-dir", "--resolve", "--stat", "--context", "--trace", "-r"};
    app.flag(
           {.letter = "",
            .name = "--where",
            .help = "print which nodes hold the key and which one would coordinate; reads nothing"},
           where_)
        .excludes = {"--all",     "--sibling-dir", "--resolve", "--stat",
                     "--context", "--replicas",    "--trace",   "-r"};
    declare_trace(app, show_.trace);
    app.option({.letter = "",
                .name = "--wait-until",
                .help = "read the key repeatedly until it is in this state. changed compares with "
                        "the context in --context FILE, or else with the first read",
                .value = "WHAT",
                .choices = {"present", "absent", "changed"}},
               wait_.what)
        .excludes = {"--replicas", "--where"};
    app.option(
        {.letter = "",
         .name = "--wait-for",
         .help = "time limit of --wait-until, after which the exit status is 1; default: no limit",
         .value = "TIME"},
        [this](const std::string& text) -> Result<void> {
            const auto limit = duration_from_text(text, max_wait);
            if (!limit) {
                return std::unexpected(limit.error());
            }
            wait_.limit = *limit;
            return {};
        });
}

void GetTool::build_batch(App& app) {
    app.option({.letter = "",
                .name = "--batch",
                .help = "read a list of keys from stdin (-) or a file, and print one JSON object "
                        "per line, in the same order; with --format tsv or csv, print key and "
                        "value of each key with one value",
                .value = "-|@FILE",
                .single = true},
               batch_);
    declare_columns(app, ListKind::keys, columns_);
    app.option({.letter = "",
                .name = "--prefix",
                .help = "read every key with this prefix, and print them as --batch does",
                .value = "P"},
               prefixes_)
        .excludes = {"--batch"};
    app.option({.letter = "",
                .name = "--to-dir",
                .help = "write each value to a file below this directory, whose "
                        "name is the rest of the key. dyn-load --from-dir is the way back",
                .value = "DIR"},
               to_directory_);
    declare_in_flight(app, in_flight_);
}

int GetTool::run() {
    const Reporter reporter = common_.reporter();
    if (const auto good = check_options(); !good) {
        return reporter.usage(good.error());
    }
    if (common_.format() == Format::csv && !write_data(common_.csv_titles({"key", "value"}))) {
        return exits::server;
    }
    if (batch_) {
        return run_batch();
    }
    if (!prefixes_.empty()) {
        return run_prefix();
    }
    std::vector<std::string> keys;
    for (const Operand& operand : operands_) {
        auto key = common_.key_from_text(operand.text);
        if (!key) {
            return reporter.error(key.error());
        }
        keys.push_back(std::move(*key));
    }
    if (replicas_ || where_) {
        return replicas_ ? print_replicas(common_, keys) : print_places(common_, keys);
    }
    if (const auto prepared = prepare_context(); !prepared) {
        return reporter.error(prepared.error());
    }
    return wait_.what.empty() ? get_keys(keys) : wait_for(keys.front());
}

Result<void> GetTool::check_options() const {
    if (batch_) {
        return operands_.empty()
                   ? Result<void>{}
                   : fail(Code::bad_request, "a batch takes its keys from the list only");
    }
    if (!prefixes_.empty()) {
        return operands_.empty() ? Result<void>{}
                                 : fail(Code::bad_request, "--prefix takes no KEY");
    }
    if (operands_.empty()) {
        return fail(Code::bad_request, "KEY is missing");
    }
    const bool several = operands_.size() > 1;
    if (several && (context_file_ || show_.sibling_directory)) {
        return fail(Code::bad_request, "--context and --sibling-dir go with one KEY");
    }
    if (several && !wait_.what.empty()) {
        return fail(Code::bad_request, "--wait-until goes with one KEY");
    }
    const auto& resolve = show_.resolve;
    if (resolve && *resolve != "newest" && !resolve->starts_with("cmd:")) {
        return fail(Code::bad_request,
                    fmt::format("--resolve: write newest or cmd:CMD, not '{}'", *resolve));
    }
    return {};
}

/// Reads the context of an earlier read, and removes its file.
Result<void> GetTool::prepare_context() {
    if (!context_file_) {
        return {};
    }
    std::error_code ignored;
    if (wait_.what == "changed" && std::filesystem::exists(*context_file_, ignored)) {
        const auto before = read_context(*context_file_);
        if (!before) {
            return std::unexpected(before.error());
        }
        wait_.since = before->token;
        const auto written = std::chrono::file_clock::to_sys(
            std::filesystem::last_write_time(*context_file_, ignored));
        wait_.since_ms =
            std::chrono::floor<std::chrono::milliseconds>(written).time_since_epoch().count();
    }
    // If this read fails, no old context may remain.
    return remove_file(*context_file_);
}

int GetTool::get_keys(const std::vector<std::string>& keys) {
    auto client = common_.open_client(in_flight_);
    if (!client) {
        return common_.reporter().error(client.error());
    }
    // Return the most important exit status: a failure, then a conflict, then an absent key.
    const auto weight = [](int exit) {
        return exit > exits::conflict || exit == exits::usage ? 4 + exit : exit;
    };
    int worst = exits::done;
    const auto say = [&](const std::string& key, const Result<Got>& got) {
        const int exit = got ? take(key, *got) : common_.reporter().error(got.error(), key);
        worst = weight(worst) < weight(exit) ? exit : worst;
    };
    for_each_key(*client, keys, [&](const std::string& key, const KeyDone& done) {
        client->get_async(key, {.r = r_, .trace = show_.trace}, [&, done](Result<Got> got) {
            const std::size_t size = got ? size_of(*got) : 0;
            done({[&say, &key, got = std::move(got)] { say(key, got); }, size});
        });
    });
    return worst;
}

int GetTool::take(const std::string& key, const Got& got) {
    if (show_.trace && !common_.json()) {
        write_error(trace_text(named_trace(common_, got.trace)));
    }
    const bool chosen = got.values().size() <= 1 || show_.all || show_.sibling_directory ||
                        show_.resolve || show_.stat;
    // Write the context before the value, so that a program that has read the value finds it. Do
    // not write it for a conflict that was not printed: the next put would replace siblings that
    // the user has never seen.
    if (context_file_ && chosen) {
        if (const auto written = write_context(*context_file_, got.context); !written) {
            return common_.reporter().error(written.error());
        }
    }
    if (common_.in_cells() && !show_.stat && !show_.ttl) {
        dropped_.count(got);
    }
    return Show(common_, show_).key(key, got);
}

int GetTool::wait_for(const std::string& key) {
    const Reporter reporter = common_.reporter();
    wait_.r = r_;
    wait_.trace = show_.trace;
    const auto got = wait_for_key(common_, key, wait_);
    if (!got) {
        return reporter.error(got.error(), key);
    }
    if (!*got && interrupted()) {
        return exits::no;
    }
    if (!*got) {
        return reporter.no(fmt::format("{}: not {} within that time", printable(key), wait_.what));
    }
    const int taken = take(key, **got);
    // The wait has succeeded, although there is no value to print.
    return taken == exits::no ? exits::done : taken;
}

int GetTool::run_batch() {
    Batch batch(common_, {.source = *batch_,
                          .in_flight = in_flight_,
                          .verb = "read",
                          .columns = columns_,
                          .omits_absent = common_.in_cells(),
                          .is_read_only = true,
                          .quorums = {.r = r_}});
    return batch.run([this](Client& client, const Line& line, const Batch::Finish& finish) {
        const auto key = key_of(common_, line);
        if (!key) {
            finish(failure_of(line, "", key.error()));
            return;
        }
        client.get_async(*key, {.r = r_}, [this, line, key = *key, finish](const Result<Got>& got) {
            finish(got ? outcome_of(key, *got) : failure_of(line, key, got.error()));
        });
    });
}

/// Returns whether all were read; an error if standard output cannot be written.
Result<bool> GetTool::print_page(Client& client, const KeyPage& page) {
    std::string out;
    bool is_whole = true;
    const auto take = [&](const Outcome& outcome) {
        is_whole = is_whole && !outcome.failed;
        if (outcome.complaint) {
            outcome.complaint();
        }
        // A key that was deleted since it was listed is left out.
        if (outcome.line && !outcome.absent) {
            out += *outcome.line + (outcome.is_whole ? "" : "\n");
        }
    };
    for_each_key(client, live_keys(page), [&](const std::string& key, const KeyDone& done) {
        client.get_async(key, {.r = r_}, [&, done](const Result<Got>& got) {
            const auto outcome = got ? outcome_of(key, *got) : failure_of({}, key, got.error());
            done({[&take, outcome] { take(outcome); }, outcome.bytes()});
        });
    });
    if (!out.empty() && !write_data(out)) {
        return fail(Code::storage, "");
    }
    return is_whole;
}

int GetTool::run_prefix() {
    const Reporter reporter = common_.reporter();
    const auto scope = KeyScope::from(common_, prefixes_);
    if (!scope) {
        return reporter.error(scope.error());
    }
    if (!to_directory_.empty() && prefixes_.size() > 1) {
        return reporter.usage(
            Error{Code::bad_request, "--to-dir takes one --prefix, which it cuts off the names"});
    }
    const bool is_env = common_.format() == Format::env;
    if (is_env && prefixes_.size() > 1) {
        return reporter.usage(Error{
            Code::bad_request, "--format env takes one --prefix, which it cuts off the names"});
    }
    if (!to_directory_.empty()) {
        return copy_to_directory(common_, {to_directory_, scope->common_prefix(), r_, in_flight_});
    }
    auto client = open_bulk_client(common_, in_flight_);
    if (!client) {
        return reporter.error(client.error());
    }
    catch_interrupt();
    warn_if_limited(reporter, *client, *scope);
    KeyPager pager({.prefix = scope->common_prefix(), .allow_lost = true, .r = r_});
    if (is_env) {
        return print_assignments(*client, pager);
    }
    bool is_whole = true;
    while (!pager.at_end() && !interrupted()) {
        auto page = pager.next(*client);
        if (!page) {
            return reporter.error(page.error());
        }
        scope->filter(*page);
        const auto printed = print_page(*client, *page);
        if (!printed) {
            return exits::server;
        }
        is_whole = is_whole && *printed;
    }
    return conclude_listing(pager, reporter,
                            is_whole && pager.at_end() ? exits::done : exits::partial);
}

/// Prints all or nothing, because `eval "$(...)"` does not see the exit status.
int GetTool::print_assignments(Client& client, KeyPager& pager) {
    const Reporter reporter = common_.reporter();
    const std::size_t prefix_bytes = pager.query().prefix.size();
    std::map<std::string, std::string> lines;
    int exit = exits::done;
    const auto add = [&](const std::string& key, const Result<Got>& got) {
        const Values values = got ? got->values() : Values();
        Result<std::string> line = got ? Result<std::string>() : std::unexpected(got.error());
        if (values.size() == 1) {
            line = assignment_of(key.substr(prefix_bytes), values.front()->value);
        } else if (values.size() > 1) {
            line = fail(Code::conflict,
                        fmt::format("{} siblings; merge them with dyn-merge", values.size()));
        }
        if (!line) {
            exit = std::max(exit, reporter.error(line.error(), key));
        }
        lines[key] = line.value_or("");
    };
    while (!pager.at_end() && !interrupted()) {
        const auto page = pager.next(client);
        if (!page) {
            return reporter.error(page.error());
        }
        for_each_key(client, live_keys(*page), [&](const std::string& key, const KeyDone& done) {
            client.get_async(key, {.r = r_}, [&, done](Result<Got> got) {
                done({[&add, &key, got = std::move(got)] { add(key, got); }});
            });
        });
    }
    if (exit != exits::done || !pager.at_end()) {
        return exit != exits::done ? exit : exits::partial;
    }
    std::string out;
    for (const auto& [key, line] : lines) {
        out += line;
    }
    exit = out.empty() ? reporter.no(fmt::format("no key has the prefix '{}'",
                                                 printable(common_.key_text(pager.query().prefix))))
                       : print(out);
    return conclude_listing(pager, reporter, exit);
}

Outcome GetTool::outcome_of(const std::string& key, const Got& got) {
    const auto values = got.values();
    const bool conflict = values.size() > 1;
    if (!common_.in_cells()) {
        return {
            .line = dumped(got_fields(key, got)), .absent = values.empty(), .conflict = conflict};
    }
    // A line has one value; reading it back would lose the other siblings.
    if (conflict) {
        return failure_of(
            {}, key,
            Error{Code::conflict,
                  fmt::format(
                      "{} siblings; merge them with dyn-merge, or read them with --format json",
                      values.size()) +
                      siblings_advice(common_, key)});
    }
    if (values.empty()) {
        return {.absent = true};
    }
    dropped_.count(got);
    const auto line = pair_line(common_, key, values.front()->value);
    return line ? Outcome{.line = *line, .is_whole = true} : failure_of({}, key, line.error());
}

/// Reports errors on standard error, because TSV and CSV have no place for them.
Outcome GetTool::failure_of(const Line& line, const std::string& key, const Error& error) const {
    if (!common_.in_cells()) {
        return failed_item(line, key, error);
    }
    const std::string about = key.empty() ? fmt::format("line {}", line.number) : key;
    return {.failed = true,
            .complaint = [this, about, error] { common_.reporter().error(error, about); }};
}

}  // namespace

int get_main(int count, char** words) {
    GetTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
