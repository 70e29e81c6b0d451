// Parses a command line into an App. Only this file uses CLI11.
//
// One pass over the words gives each value to its option in CLI11, which collects the values and
// checks exclusions. CLI11 does not scan the words: it would split `[a,b]`, take `--node= k` as
// `--node k`, give `-r=3` the value `=3`, and find commands among keys.
//
// Threads: one owner
// Errors:  bad_request with the text for the user
#pragma once

#include <string>
#include <vector>

#include "cli/common/args/app.h"

namespace dynamo::cli {

/// Returns the chosen command, the root or one of its commands, with options and operands set.
struct Parsed {
    App* command = nullptr;
    bool help = false;
    bool is_help_short = false;  ///< it was asked for with -h
    bool version = false;
    std::map<std::string, std::string> warnings = {};  ///< by option
};

[[nodiscard]] Result<Parsed> parse(App& root, const std::vector<std::string>& words);

/// Returns the candidate most similar to `word`, or nothing if none is similar.
[[nodiscard]] std::string nearest(const std::string& word, const std::vector<std::string>& among);

}  // namespace dynamo::cli
