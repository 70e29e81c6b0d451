// Runs commands whose output becomes a value, with or without a shell.
//
// A command is stopped if it prints more than `most` bytes, if the tool is interrupted, or if it
// has ended but left a process that keeps its output open, because that process could still print.
// All that it has started is stopped with it.
// A command need not read its input, and it shares the stderr of the tool.
//
// Threads: any, one at a time
// Errors:  bad_request if the command cannot be run, fails, is stopped, or is ended by a signal
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"

namespace dynamo::cli {

/// Eight times the largest value that a cluster can accept.
constexpr std::size_t most_value_bytes = 64u << 20;

/// Runs `words` without a shell, with `input` on its stdin, and returns its stdout.
[[nodiscard]] Result<std::string> run_filter(const std::vector<std::string>& words,
                                             std::string_view input);

/// The same, but it prints to the stdout of this process, and its output becomes no value.
[[nodiscard]] Result<void> run_handler(const std::vector<std::string>& words,
                                       std::string_view input);

/// The stdin of a command.
enum class CommandInput : std::uint8_t { ours, nothing };
/// Runs COMMAND with the shell, with `arguments` as its "$@", and returns its stdout. It reads the
/// stdin of this process, unless that is a list for the tool.
[[nodiscard]] Result<std::string> run_command(const std::string& command,
                                              const std::vector<std::string>& arguments,
                                              CommandInput input = CommandInput::ours,
                                              std::size_t most = most_value_bytes);
/// The same on values: each is in a temporary file, whose name is one of the arguments.
[[nodiscard]] Result<std::string> run_on_values(const std::string& command,
                                                const std::vector<std::string_view>& values,
                                                CommandInput input = CommandInput::ours,
                                                std::size_t most = most_value_bytes);

}  // namespace dynamo::cli
