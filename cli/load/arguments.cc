#include "cli/load/arguments.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "cli/common/args/time_option.h"
#include "cli/common/dumps/chain_files.h"
#include "cli/common/dumps/folder.h"

namespace dynamo::cli {

void LoadArguments::declare(App& app) {
    app.operands({.name = "FILE...",
                  .help = "a dump that dyn-dump wrote, and the incremental ones that follow it, in "
                          "any order; or a folder of dumps; default: -, standard input",
                  .least = 0,
                  .most = 1000},
                 operands);
    app.count({.letter = "-w",
               .name = "",
               .help = "replicas that must store each record durably; default: the cluster's W",
               .value = "N"},
              w);
    app.flag({.letter = "",
              .name = "--dry-run",
              .help = "print the keys that would change, and load nothing"},
             dry_run)
        .excludes = {"-w", "--resume"};
    app.flag({.letter = "",
              .name = "--verify",
              .help = "check the dump without contacting a cluster, and print its time, cluster "
                      "and rules; of a folder, check and list all dumps"},
             verify)
        .excludes = {"-w", "--resume", "--dry-run", "--max-rate"};
    app.option({.letter = "",
                .name = "--resume",
                .help = "save the progress in this file and continue from there; the file is "
                        "removed when everything is loaded",
                .value = "FILE"},
               resume);
    app.option({.letter = "",
                .name = "--max-rate",
                .help = "most records to load per second",
                .value = "N"},
               max_rate);
    app.option({.letter = "",
                .name = "--from-dir",
                .help = "store the files below this directory instead of a dump: each under the "
                        "key PREFIX and its path in DIR. dyn-get --to-dir is the way back",
                .value = "DIR",
                .single = true},
               from_directory)
        .excludes = {"--verify", "--resume"};
    app.flag({.letter = "",
              .name = "--delete",
              .help = "also delete the keys with the prefix whose files are gone"},
             deletes);
    app.modes().only_with({"--from-dir"}, Elsewhere::refused, {"--delete"});
    app.option({.letter = "",
                .name = "--at",
                .help = "of a folder, take the last dump that had ended at this time, such as "
                        "'2026-12-28 14:30'; default: the latest",
                .value = "DATE"},
               [this](const std::string& text) -> Result<void> {
                   const auto time = time_from_text(text);
                   at_ms = time.value_or(0);
                   return time ? Result<void>() : std::unexpected(time.error());
               })
        .excludes = {"--from-dir"};
    app.option({.letter = "",
                .name = "--max-age",
                .help = "exit 7 if the latest dump began longer ago than this, such as 26h",
                .value = "TIME"},
               [this](const std::string& text) -> Result<void> {
                   const auto age = duration_from_text(text, std::chrono::days(3650));
                   max_age = age.value_or(std::chrono::milliseconds(0));
                   return age ? Result<void>() : std::unexpected(age.error());
               })
        .excludes = {"--at"};
    app.modes().only_with({"--verify"}, Elsewhere::refused, {"--max-age"});
    declare_selection(app);
}

void LoadArguments::declare_selection(App& app) {
    app.option({.letter = "",
                .name = "--restore",
                .help = "write the values of the dump as new versions: of keys that have no value "
                        "now (deleted), or also of those that have other values (all)",
                .value = "WHICH",
                .choices = {"deleted", "all"}},
               [this](const std::string& text) -> Result<void> {
                   restore = text == "all" ? Restore::all : Restore::deleted;
                   return {};
               })
        .excludes = {"--verify", "--from-dir"};
    app.option({.letter = "",
                .name = "--prefix",
                .help = "only keys with this prefix; with --from-dir, the beginning of the keys, "
                        "such as site/",
                .value = "PREFIX"},
               selected.prefixes)
        .excludes = {"--verify", "--resume"};
    app.option({.letter = "",
                .name = "--keys-from",
                .help = "only the keys of a list: - for standard input, or @FILE",
                .value = "SOURCE"},
               selected.keys_from)
        .excludes = {"--verify", "--from-dir", "--resume"};
    app.option({.letter = "",
                .name = "--to-prefix",
                .help = "put this in the place of --prefix, or before each key. A key that has "
                        "another value is left alone and reported, unless --restore is given",
                .value = "PREFIX"},
               selected.to_prefix)
        .excludes = {"--verify", "--from-dir", "--resume"};
    app.option({.letter = "",
                .name = "--rules",
                .help = "commit the dump's rules for prefixes first (apply), or do without them "
                        "(skip); default: apply them to a cluster without keys, and otherwise "
                        "warn, or refuse if consistent keys would become ordinary",
                .value = "WHAT",
                .choices = {"apply", "skip"}},
               [this](const std::string& text) -> Result<void> {
                   rules = text == "apply" ? RuleChoice::apply : RuleChoice::skip;
                   return {};
               })
        .excludes = {"--verify", "--from-dir", "--dry-run"};
}

std::vector<std::string> LoadArguments::sources() const {
    std::vector<std::string> names(operands.size());
    std::ranges::transform(operands, names.begin(), &Operand::text);
    return names.empty() ? std::vector<std::string>{"-"} : names;
}

Result<void> LoadArguments::check() const {
    const auto names = sources();
    if (!names_folder() && (at_ms || std::ranges::any_of(names, is_folder))) {
        return fail(Code::bad_request, at_ms ? "--at goes with one folder of dumps"
                                             : "a folder can only be named alone");
    }
    const bool reads_stdin = std::ranges::count(names, "-") > 0;
    if (reads_stdin && ::isatty(STDIN_FILENO) == 1) {
        return fail(Code::bad_request, "name a dump, or pipe one to standard input");
    }
    if (reads_stdin && (names.size() > 1 || std::ranges::count(selected.keys_from, "-") > 0)) {
        return fail(Code::bad_request,
                    "standard input can only be read alone; name the dump's file");
    }
    return {};
}

bool LoadArguments::names_folder() const {
    return operands.size() == 1 && is_folder(operands.front().text);
}

Result<std::vector<std::string>> LoadArguments::files(const Reporter& reporter) const {
    if (!names_folder()) {
        return sources();
    }
    const auto folder = DumpFolder::read(operands.front().text);
    const auto chain = folder ? folder->state_at(at_ms) : std::unexpected(folder.error());
    if (!chain) {
        return std::unexpected(chain.error());
    }
    const std::int64_t state_ms = chain->back().head.wall_ms;
    reporter.remark(fmt::format("the state of {}, from {}", time_text(state_ms),
                                count_text(chain->size(), "dump")));
    for (const Error& error : folder->unreadable) {
        reporter.warn(error.message);
    }
    for (const FoundDump& dump : folder->dumps) {
        if (dump.head.wall_ms <= state_ms || dump.head.wall_ms > at_ms.value_or(INT64_MAX)) {
            continue;
        }
        reporter.warn(
            dump.is_backup()
                ? fmt::format("{} is left out: it was still running at that time, and may "
                              "have later changes; --at {} takes it",
                              dump.path, time_text(dump.head.wall_ms))
                : dump.path + " is later, but has only some keys; name it to load it too");
    }
    if (at_ms && *at_ms != state_ms) {
        if (const auto end = read_end(chain->back().path); end && end->wall_ms == 0) {
            reporter.warn(chain->back().path +
                          " is of an older release, and does not tell whether it had ended at that "
                          "time");
        }
    }
    return paths_of(*chain);
}

}  // namespace dynamo::cli
