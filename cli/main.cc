// dyn: all tools in one program. The name by which it is run, or its first argument, chooses the
// tool.
#include <sys/auxv.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/common/args/parse.h"
#include "cli/common/io/exit.h"
#include "cli/common/io/output.h"
#include "libdynamo/text/release.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {

using Main = int(int argc, char** argv);
Main cluster_main, copy_main, del_main, dump_main, get_main, incr_main, keygen_main, keys_main,
    load_main, lock_main, merge_main, merkle_diff_main, put_main, repair_main, ring_main,
    stats_main, top_main, update_main, watch_main;

namespace {

struct Tool {
    std::string_view group;
    std::string_view name;
    Main* main;  ///< null: a program of its own, beside this one
};

constexpr std::string_view key_tools = "Tools to read and write keys";
constexpr std::string_view operator_tools = "Tools to operate a cluster";
constexpr std::string_view gateways = "Tools to serve other protocols";
constexpr std::string_view trial_tools = "Tools to try and measure";

/// In the order of the help: by group, and the most used first.
constexpr std::array tools = {
    Tool{key_tools, "dyn-get", get_main},
    Tool{key_tools, "dyn-put", put_main},
    Tool{key_tools, "dyn-del", del_main},
    Tool{key_tools, "dyn-keys", keys_main},
    Tool{key_tools, "dyn-copy", copy_main},
    Tool{key_tools, "dyn-update", update_main},
    Tool{key_tools, "dyn-incr", incr_main},
    Tool{key_tools, "dyn-merge", merge_main},
    Tool{key_tools, "dyn-lock", lock_main},
    Tool{key_tools, "dyn-watch", watch_main},
    Tool{operator_tools, "dyn-ring", ring_main},
    Tool{operator_tools, "dyn-merkle-diff", merkle_diff_main},
    Tool{operator_tools, "dyn-repair", repair_main},
    Tool{operator_tools, "dyn-dump", dump_main},
    Tool{operator_tools, "dyn-load", load_main},
    Tool{operator_tools, "dyn-top", top_main},
    Tool{operator_tools, "dyn-stats", stats_main},
    Tool{operator_tools, "dyn-keygen", keygen_main},
    Tool{gateways, "dyn-http", nullptr},
    Tool{gateways, "dyn-redis", nullptr},
    Tool{trial_tools, "dyn-cluster", cluster_main},
    Tool{trial_tools, "dyn-bench", nullptr},
};

/// Follows symbolic links, so that a link of any name to a tool runs that tool.
const Tool* tool_at(std::filesystem::path path) {
    std::error_code no_link;
    while (!no_link) {
        const auto* const tool = std::ranges::find(tools, path.filename().native(), &Tool::name);
        if (tool != tools.end() && tool->main != nullptr) return tool;
        path = path.parent_path() / std::filesystem::read_symlink(path, no_link);
    }
    return nullptr;
}

int start(const Tool& tool, std::span<char*> words) {
    if (tool.main != nullptr) return tool.main(static_cast<int>(words.size()), words.data());
    std::error_code unknown;
    std::string program =
        std::filesystem::read_symlink("/proc/self/exe", unknown).replace_filename(tool.name);
    words.front() = program.data();
    ::execv(program.c_str(), words.data());
    write_error("dyn: cannot run " + program + ": " + std::strerror(errno) + "\n");
    return exits::not_found;
}

constexpr std::string_view help_head =
    "dyn: run one of the tools of a Dynamo cluster\n\n"
    "  dyn put cart:7 milk\n  dyn get cart:7\n\n"
    "Usage: dyn TOOL [ARGUMENT]...\n"
    "   or: dyn-TOOL [ARGUMENT]...\n";

/// Each tool describes itself. No blank line parts the groups: scripts read the list up to one.
int print_help(std::span<char*> words) {
    print(std::string(help_head) + "\n");
    ::setenv("DYN_DOC", "brief", 1);
    std::string_view group;
    for (const Tool& tool : tools) {
        if (std::exchange(group, tool.group) != tool.group) print(std::string(group) + ":\n");
        const pid_t child = ::fork();
        if (child == 0) ::_exit(start(tool, words));
        ::waitpid(child, nullptr, 0);
    }
    return print("\nMore: dyn TOOL -h, man dyn, man dynamo-operations\n");
}

/// Only the names, so that it fits a screen.
int print_short_help() {
    std::string text(help_head);
    std::string_view group;
    for (const Tool& tool : tools) {
        if (std::exchange(group, tool.group) != tool.group)
            text += "\n" + std::string(group) + ":\n";
        text += "  " + std::string(tool.name.substr(4));
    }
    return print(text + "\n\nMore: dyn TOOL -h; what each tool does: dyn --help\n");
}

/// A word of the shell or of another store, and ours for it.
struct ForeignWord {
    std::string_view word;
    std::string_view command;
    std::string_view option = {};  ///< takes the first argument, unless that is an option
    bool has_prefix = false;       ///< --prefix stands for its -r
};

constexpr std::array foreign_words = {
    ForeignWord{"set", "put"},
    ForeignWord{"ls", "keys", "--prefix", true},
    ForeignWord{"rm", "del", "", true},
    ForeignWord{"delete", "del", "", true},
    ForeignWord{"cp", "copy", "", true},
    ForeignWord{"mv", "copy --move", "", true},
    ForeignWord{"rename", "copy --move", "", true},
    ForeignWord{"backup", "dump", "-o"},
    ForeignWord{"restore", "load"},
    ForeignWord{"status", "ring status"},
};

/// Removes the -r of rm(1) and cp(1), and returns whether it was there. Ours has a number after it.
bool take_recursive(std::vector<std::string>& words) {
    constexpr auto flags =
        std::to_array<std::string_view>({"-r", "-R", "-rf", "-fr", "--recursive"});
    const auto end = std::ranges::find(words, "--");
    const auto flag = std::find_first_of(words.begin(), end, flags.begin(), flags.end());
    if (flag == end) return false;
    if (*flag == "-r" && flag + 1 != end &&
        flag[1].find_first_not_of("0123456789") == std::string::npos)
        return false;
    words.erase(flag);
    return true;
}

/// Returns the command line in our words, or else the nearest tool. Foreign words go by their
/// meaning: by spelling, "set" would lead to "get".
std::string meant_by(std::span<char*> arguments, const std::vector<std::string>& names) {
    std::vector<std::string> words(arguments.begin(), arguments.end());
    const auto json = std::find(words.begin(), std::ranges::find(words, "--"), "--json");
    const bool wants_json = json != words.end() && *json == "--json";
    if (wants_json) words.erase(json);
    if (words.empty()) return wants_json ? "dyn TOOL --format json" : "";
    const auto* const foreign = std::ranges::find(foreign_words, words[0], &ForeignWord::word);
    const bool is_foreign = foreign != foreign_words.end();
    if (!is_foreign && std::ranges::count(names, words[0]) == 0) return nearest(words[0], names);
    std::string line = "dyn " + (is_foreign ? std::string(foreign->command) : words[0]);
    if (wants_json) line += " --format json";
    if (is_foreign && foreign->has_prefix && take_recursive(words))
        line += " --prefix";
    else if (is_foreign && !foreign->option.empty() && words.size() > 1 &&
             !words[1].starts_with('-'))
        line += " " + std::string(foreign->option);
    for (const std::string& word : std::span(words).subspan(1))
        line += " " + shell_word(word, "ARGUMENT");
    return line;
}

int run_subcommand(std::span<char*> words) {
    const bool completes = std::getenv("DYN_COMPLETE") != nullptr;
    std::string help = "--help";
    if (!completes && words.size() > 2 && words[1] == std::string_view("help")) {
        std::shift_left(words.begin() + 1, words.end(), 1);
        words.back() = help.data();
    }
    const std::string name = words.size() > 1 ? words[1] : "";
    std::vector<std::string> names(tools.size());
    std::ranges::transform(tools, names.begin(),
                           [](const Tool& tool) { return tool.name.substr(4); });
    if (completes && words.size() <= 2) {
        for (const std::string& one : names)
            if (one.starts_with(name)) print(one + "\t\n");
        return exits::done;
    }
    if (const auto* const tool = std::ranges::find(tools, "dyn-" + name, &Tool::name);
        tool != tools.end())
        return start(*tool, words.subspan(1));
    if (!completes && name == "-h") return print_short_help();
    if (!completes && (name == "--help" || name == "help")) return print_help(words);
    if (name == "--version") return print(std::string("dyn ") + release_text() + "\n");
    const std::string near = meant_by(words.subspan(words.empty() ? 0 : 1), names);
    return Reporter("dyn", false)
        .usage({Code::bad_request, name.empty() || name.starts_with('-')
                                       ? "name a tool first, as in dyn get KEY"
                                       : "unknown tool '" + name + "'"},
               near.empty() ? "" : "did you mean " + near + "?");
}

int run_named_tool(int argc, char** argv) {
    // The path that was executed: unlike argv[0], it leads to the file.
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    const auto* const executed = reinterpret_cast<const char*>(::getauxval(AT_EXECFN));
    const Tool* tool = executed == nullptr ? nullptr : tool_at(executed);
    if (tool == nullptr && argc > 0) tool = tool_at(*argv);
    if (tool != nullptr) return tool->main(argc, argv);
    return run_subcommand({argv, static_cast<std::size_t>(argc)});
}

}  // namespace
}  // namespace dynamo::cli

int main(int argc, char** argv) { return dynamo::cli::run_named_tool(argc, argv); }
