// Declares the command line of a tool once. The parser, --help, the manual page and the completions
// of the shells all read this tree.
//
//     App& where = app.verb("where", "show where a key lives");
//     where.operands({"KEY", "the key", 1, 1}, keys_);
//     where.flag({"-v", "--verbose", "say more"}, verbose_);
//
// Shape:   a tree with one or two levels; an option of the root can also follow a command
// Threads: one owner
// Errors:  a setter returns the text for the user; the caller exits with 2
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/common/args/modes.h"
#include "dynamo/error.h"
#include "libdynamo/text/units.h"

namespace dynamo::cli {

/// A candidate of a completion: a word and its meaning.
struct Candidate {
    std::string word;
    std::string meaning;
};
using Candidates = std::vector<Candidate>;

/// A word of the command line that is not an option. `literal`: it came after `--`.
struct Operand {
    std::string text;
    bool literal = false;
};

/// Names and help of an option.
struct OptionText {
    std::string letter;                     ///< "-r", or empty
    std::string name;                       ///< "--seed", or empty
    std::string help;                       ///< a sentence without capital and full stop
    std::string value = {};                 ///< "HOST:PORT"; empty for an option without a value
    std::vector<std::string> choices = {};  ///< the allowed values, if there are only a few
    std::function<Candidates()> complete =
        {};                        ///< candidates that are looked up during the completion
    std::string environment = {};  ///< variable with the default, or empty
    bool shared = false;           ///< an option of all commands; listed last
    bool repeated = false;         ///< may be repeated; all values are used
    /// A second value is refused. Of other options the last one counts, which here would leave out
    /// input in silence.
    bool single = false;
    /// Default for an option whose value may be left out. The next word is its value only if it
    /// `fits`.
    std::string implied = {};
    std::function<bool(const std::string&)> fits = {};
};

struct Option {
    OptionText text;
    /// Parses and stores the value; returns an error with the text for the user.
    std::function<Result<void>(const std::string&)> set;
    std::vector<std::string> excludes;    ///< display names of the options that it excludes
    std::function<void()> on_typed = {};  ///< called if it is on the command line
    /// Returns "--seed", or "-r" if there is no long name.
    [[nodiscard]] const std::string& display() const;
};

struct OperandText {
    std::string name;  ///< as in the synopsis: "KEY..."
    std::string help;
    std::size_t least = 0;
    std::size_t most = 0;
    /// How many of the first words are keys, which the completion looks up in the cluster.
    std::size_t keys = 0;
    std::function<Candidates()> complete = {};  ///< for the other words
    /// The command works differently without the last operand, so a `--` at the end is not ignored.
    bool last_is_optional = false;
    /// A negative number after the first operand is one too, and no option.
    bool takes_numbers = false;
};

class App {
  public:
    App(std::string name, std::string brief);

    /// An option without a value.
    Option& flag(OptionText text, bool& target);
    // Options with a value.
    Option& option(OptionText text, std::string& target);
    Option& option(OptionText text, std::optional<std::string>& target);
    Option& option(OptionText text, unsigned& target);
    Option& option(OptionText text, std::optional<unsigned>& target);
    Option& option(OptionText text, std::chrono::milliseconds& target);
    // Options that select, and so take all their values.
    Option& option(OptionText text, std::vector<std::string>& target);
    Option& option(OptionText text, std::set<unsigned>& target);
    /// A count, for example of replicas: 0 is refused. `most` is the largest value.
    Option& count(OptionText text, unsigned& target,
                  unsigned most = std::numeric_limits<unsigned>::max());
    /// An option whose value is parsed by `set`.
    Option& option(OptionText text, std::function<Result<void>(const std::string&)> set);

    /// Declares the operands, at most once per command.
    void operands(OperandText text, std::vector<Operand>& target);

    /// A subcommand. A command has verbs or operands, never both.
    App& verb(std::string name, std::string brief);

    /// Sets the function that runs the command and returns the exit code.
    void action(std::function<int()> run);

    /// Sets a function that is told the exit code. A subcommand without one uses that of the root.
    void after_run(std::function<void(int)> told) { after_run_ = std::move(told); }

    /// The rules of a subcommand may name options of the root.
    [[nodiscard]] Modes& modes() { return modes_; }
    [[nodiscard]] const Modes& modes() const { return modes_; }

    // For the code that reads the tree.
    [[nodiscard]] const std::string& name() const { return name_; }
    [[nodiscard]] const std::string& brief() const { return brief_; }
    [[nodiscard]] const std::vector<std::unique_ptr<Option>>& options() const { return options_; }
    [[nodiscard]] const std::vector<std::unique_ptr<App>>& verbs() const { return verbs_; }
    [[nodiscard]] const std::optional<OperandText>& operand_text() const { return operands_; }
    [[nodiscard]] const App* parent() const { return parent_; }
    /// Returns the command with this name, or none.
    [[nodiscard]] App* find_verb(const std::string& name) const;
    /// Returns the option with this name, of this command or its parent; none if there is none.
    [[nodiscard]] Option* find_option(const std::string& written) const;
    /// Returns "dyn-ring where".
    [[nodiscard]] std::string path() const;

    void take_operands(std::vector<Operand> operands);
    [[nodiscard]] int run() const;

  private:
    Option& add(OptionText text, std::function<Result<void>(const std::string&)> set);

    std::string name_;
    std::string brief_;
    const App* parent_ = nullptr;
    std::vector<std::unique_ptr<Option>> options_;
    std::vector<std::unique_ptr<App>> verbs_;
    std::optional<OperandText> operands_;
    std::vector<Operand>* operand_target_ = nullptr;
    std::function<int()> run_;
    std::function<void(int)> after_run_;
    Modes modes_;
};

/// The largest time limit of a wait. In milliseconds it fits the int of poll(2).
inline constexpr std::chrono::hours max_wait = std::chrono::weeks(3);

/// Parses decimal digits; the number is at most `most`.
[[nodiscard]] Result<std::uint64_t> number_from_text(const std::string& text, std::uint64_t most);

}  // namespace dynamo::cli
