// Describes a tool, and has the main() of all tools.
//
// -h, --help, --version, the generated parts of the manual pages
// (DYN_DOC=options|exits|examples|common) and the candidates of a completion (DYN_COMPLETE=1 tool
// words...) all come from one Spec.
//
// Threads: one owner
// Errors:  all errors end as an exit code
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/common/args/app.h"

namespace dynamo::cli {

struct Example {
    std::string command;
    std::string what;
};

struct ExitRow {
    int code = 0;
    std::string meaning;
};

struct Spec {
    std::string name;   ///< "dyn-get"
    std::string brief;  ///< "print the value of a key", without capital and full stop
    std::string about;  ///< a paragraph or two for --help
    std::function<void(App&)> build;
    /// What -h shows beside --seed: options, subcommands, and their options as "run --scope". A
    /// subcommand shows all its options if none is named here.
    std::vector<std::string> common;
    std::vector<Example> examples;  ///< --help shows the first two
    std::vector<ExitRow> exits;
};

/// Returns `own` with the failures that all tools share, sorted by code; rows of `own` have
/// precedence.
[[nodiscard]] std::vector<ExitRow> with_failures(std::vector<ExitRow> own);

/// Runs the tool and returns its exit code.
[[nodiscard]] int run_tool(const Spec& spec, int count, char** words);

/// Returns the text of --help for a command.
[[nodiscard]] std::string help_of(const Spec& spec, const App& app);

/// Returns the text of -h for a command. It fits a screen of 24 lines and 80 columns.
[[nodiscard]] std::string short_help_of(const Spec& spec, const App& app);

/// Returns one generated part of the manual page in mdoc: "options", "exits", "examples" or
/// "common", the last for dyn(1). Empty for an unknown part.
[[nodiscard]] std::string manual_of(const Spec& spec, const App& app, const std::string& part);

/// Returns candidates for the last of `words`, which can be empty.
[[nodiscard]] Candidates complete(App& root, const std::vector<std::string>& words);

}  // namespace dynamo::cli
