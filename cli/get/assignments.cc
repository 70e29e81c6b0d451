#include "cli/get/assignments.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "libdynamo/text/rule_commands.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli {
namespace {

/// Shells evaluate the values of these, as arithmetic or as a prompt, and that can run commands.
constexpr auto evaluated_variables = std::to_array<std::string_view>(
    {"BASHPID", "HISTCMD", "LINENO", "MAILCHECK", "OPTIND", "PROMPT_COMMAND", "PS0", "PS1", "PS2",
     "PS4", "RANDOM", "SECONDS", "SRANDOM"});

/// In bash, an assignment to one of these fails or is ignored.
constexpr auto read_only_variables = std::to_array<std::string_view>(
    {"BASHOPTS", "BASH_ARGC", "BASH_ARGV", "BASH_COMMAND", "BASH_LINENO", "BASH_SOURCE",
     "BASH_SUBSHELL", "BASH_VERSINFO", "DIRSTACK", "EPOCHREALTIME", "EPOCHSECONDS", "EUID",
     "FUNCNAME", "GROUPS", "PIPESTATUS", "PPID", "SHELLOPTS", "UID", "_"});

bool is_variable_name(std::string_view name) {
    constexpr std::string_view digits = "0123456789";
    const auto is_allowed = [digits](char byte) {
        return byte == '_' || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
               digits.contains(byte);
    };
    return !name.empty() && !digits.contains(name.front()) && std::ranges::all_of(name, is_allowed);
}

}  // namespace

Result<std::string> assignment_of(std::string_view name, std::string_view value) {
    if (!is_variable_name(name)) {
        return fail(Code::bad_request,
                    fmt::format("'{}' is no name of a variable, which has letters, digits and _, "
                                "and no digit first; rename the key, or end --prefix where the "
                                "names begin",
                                printable(name)));
    }
    if (std::ranges::count(evaluated_variables, name) > 0) {
        return fail(Code::bad_request,
                    fmt::format("a shell would evaluate the value of {}; rename the key", name));
    }
    if (std::ranges::count(read_only_variables, name) > 0) {
        return fail(Code::bad_request,
                    fmt::format("{} is read-only in bash; rename the key", name));
    }
    if (value.contains('\0')) {
        return fail(Code::bad_request,
                    "the value has a NUL, which no variable can hold; read it with --format json");
    }
    return fmt::format("{}={}\n", name, shell_quoted(value));
}

}  // namespace dynamo::cli
