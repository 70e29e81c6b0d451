// Parses a command line into an App. Only this file uses CLI11.
//
// CLI11 splits `[a,b]`, takes `--node= k` as `--node k`, gives `-r=3` the value `=3`, and finds
// commands among keys. So the words are first resolved against the tree, and each operand and value
// is marked with one leading byte that CLI11 ignores. Then CLI11 counts, checks exclusions, and
// distributes the values.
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
    bool version = false;
    std::map<std::string, std::string> warnings = {};  ///< by option
};

[[nodiscard]] Result<Parsed> parse(App& root, const std::vector<std::string>& words);

/// Returns the candidate most similar to `word`, or nothing if none is similar.
[[nodiscard]] std::string nearest(const std::string& word, const std::vector<std::string>& among);

}  // namespace dynamo::cli
