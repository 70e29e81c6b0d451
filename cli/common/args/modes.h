// Says in which modes of a command its options count, so that none is ignored in silence.
//
// A mode is named as the user selects it: by an option ("--batch"), an option with its value
// ("--format csv"), a subcommand ("run"), or a condition that the tool defines ("KEY").
//
// Threads: one owner
// Errors:  bad_request for an option that is refused
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "dynamo/error.h"

namespace dynamo::cli {

/// What becomes of an option where it does not count.
enum class Elsewhere : std::uint8_t {
    refused,  ///< to ignore it would give a result that the user did not ask for
    warned,
};

class Modes {
  public:
    using Names = std::vector<std::string>;
    struct Rule {
        Names options;
        bool counts_inside = true;
        Names modes;  ///< any of them
        Elsewhere elsewhere = Elsewhere::refused;

        /// Returns "--batch or --prefix".
        [[nodiscard]] std::string modes_text() const;
    };

    /// `is_selected` is called after the options and operands were set.
    void define(std::string name, std::function<bool()> is_selected);
    void only_with(Names modes, Elsewhere elsewhere, Names options);
    void not_with(Names modes, Elsewhere elsewhere, Names options);
    [[nodiscard]] const std::vector<Rule>& rules() const { return rules_; }

    /// Adds the defined modes that are selected to the names of a command line.
    void add_selected(std::set<std::string>& given) const;
    /// Adds a warning for each option that has no effect.
    [[nodiscard]] Result<void> check(const std::set<std::string>& given,
                                     std::map<std::string, std::string>& warnings) const;

  private:
    std::map<std::string, std::function<bool()>> defined_;
    std::vector<Rule> rules_;
};

}  // namespace dynamo::cli
