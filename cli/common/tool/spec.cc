#include "cli/common/tool/spec.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "cli/common/args/parse.h"
#include "cli/common/args/tool_profile.h"
#include "cli/common/io/exit.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"
#include "libdynamo/text/release.h"

namespace dynamo::cli {
namespace {

void add_own_options(App& app, bool& help, bool& version) {
    app.option({.letter = "-q",
                .name = "--quiet",
                .help = "print only data, errors, and warnings that a result is incomplete or data "
                        "is at risk: "
                        "no progress, summary or advice, and no message for exit status 1",
                .shared = true},
               [](const std::string&) -> Result<void> {
                   silence_notes();
                   return {};
               });
    app.flag({.letter = "-h",
              .name = "--help",
              .help = "print the common options (-h), or all (--help)",
              .shared = true},
             help);
    app.flag({.letter = "", .name = "--version", .help = "print the version", .shared = true},
             version);
}

/// Looks for --format before the words are parsed, so that a usage error has the wanted format too.
bool wants_json(const std::vector<std::string>& words) {
    for (std::size_t at = 0; at < words.size() && words[at] != "--"; ++at) {
        std::string format;
        if (words[at].starts_with("--format=")) {
            format = words[at].substr(9);
        } else if (words[at] == "--format" && at + 1 < words.size()) {
            format = words[at + 1];
        }
        if (format == "json" || format == "ndjson") {
            return true;
        }
    }
    return false;
}

int print_candidates(App& app, const std::vector<std::string>& words) {
    std::string text;
    for (const Candidate& candidate : complete(app, words)) {
        text += candidate.word + "\t" + candidate.meaning + "\n";
    }
    return print(text);
}

/// Opens standard descriptors that the caller has closed. Otherwise a socket or file would get
/// their numbers and receive our output.
void occupy_standard_descriptors() {
    for (const int number : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
        if (::fcntl(number, F_GETFD) < 0 && errno == EBADF) {
            // open() returns the lowest free number, which is this one. Using it still fails.
            static_cast<void>(
                ::open("/dev/null", number == STDIN_FILENO ? O_WRONLY : O_RDONLY | O_NOCTTY));
        }
    }
}

/// Ends a tool. A network file system may report a full disk only when a file is closed.
int end_tool(const Reporter& reporter, int exit) {
    if (has_omitted_items() && exit <= exits::no) {
        exit = exits::partial;
    }
    if (const int copy = ::dup(STDOUT_FILENO); copy >= 0 && ::close(copy) != 0) {
        note_lost_output(errno);
    }
    if (const int reason = lost_output(); reason != 0) {
        exit = exits::server;
        if (reason != EPIPE) {
            exit = reporter.error(
                Error{Code::storage,
                      fmt::format("cannot write to standard output: {}; the output is incomplete",
                                  strerror(reason))});
        }
    }
    end_by_signal();
    return exit;
}

/// Checks the profile, and what the environment says of keys, for a tool that connects.
Result<void> check_keys(const App& command, const Result<void>& profile) {
    if (command.find_option("--seed") == nullptr) {
        return {};
    }
    if (!profile && !tool_profile().is_chosen()) {
        return profile;
    }
    const auto keys = tool_profile().keys();
    return keys ? Result<void>{} : std::unexpected(keys.error());
}

int run_words(const Spec& spec, const std::vector<std::string>& arguments,
              const Reporter& reporter) {
    // It has the defaults of the options.
    const auto profile = tool_profile().load();
    App app(spec.name, spec.brief);
    spec.build(app);
    bool help = false;
    bool version = false;
    add_own_options(app, help, version);

    if (std::getenv("DYN_COMPLETE")) {
        return print_candidates(app, arguments);
    }
    if (const char* part = std::getenv("DYN_DOC")) {
        return print(manual_of(spec, app, part));
    }
    const auto parsed = parse(app, arguments);
    if (!parsed) {
        return reporter.usage(parsed.error(), fmt::format("see {} --help", spec.name));
    }
    if (parsed->help) {
        return print(parsed->is_help_short ? short_help_of(spec, *parsed->command)
                                           : help_of(spec, *parsed->command));
    }
    if (parsed->version) {
        return print(fmt::format("{} {}\n", spec.name, release_text()));
    }
    for (const auto& [option, warning] : parsed->warnings) {
        reporter.advise(warning);
    }
    if (const auto ready = check_keys(*parsed->command, profile); !ready) {
        return reporter.error(ready.error());
    }
    return parsed->command->run();
}

}  // namespace

std::vector<ExitRow> with_failures(std::vector<ExitRow> own) {
    const std::vector<ExitRow> failures = {
        {exits::usage, "usage error, or input outside the limits"},
        {exits::maybe_applied, "too few nodes answered in time; a write may have been applied"},
        {exits::not_applied,
         "nothing was applied: no node was reachable, or the node is busy, has not joined a "
         "cluster, or sees too few healthy nodes"},
        {exits::refused, "refused by a safety rule; the message names it"},
        {exits::server,
         "storage or a checksum failed at a node, the key may be lost (dyn-repair lost), or the "
         "output cannot be written"},
    };
    for (const ExitRow& row : failures) {
        if (std::ranges::find(own, row.code, &ExitRow::code) == own.end()) {
            own.push_back(row);
        }
    }
    std::ranges::sort(own, {}, &ExitRow::code);
    return own;
}

int run_tool(const Spec& spec, int count, char** words) {
    note_inherited_signals();
    obey_signals_as_init();
    // If the reader of a pipe is gone, end quietly, whatever the caller did with the signal.
    std::signal(SIGPIPE, SIG_DFL);
    occupy_standard_descriptors();
    const std::vector<std::string> arguments(words + (count > 0 ? 1 : 0), words + count);
    const Reporter reporter(spec.name, wants_json(arguments));
    return end_tool(reporter, run_words(spec, arguments, reporter));
}

}  // namespace dynamo::cli
