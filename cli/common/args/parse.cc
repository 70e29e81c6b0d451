#include "cli/common/args/parse.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <functional>
#include <list>
#include <map>
#include <utility>

#include "cli/common/args/tool_profile.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/text/words.h"

namespace dynamo::cli {
namespace {

std::vector<std::string> names_of_options(const App& app) {
    std::vector<std::string> names;
    for (const App* at = &app; at; at = at->parent()) {
        for (const auto& option : at->options()) {
            names.push_back(option->display());
        }
    }
    return names;
}

std::unexpected<Error> unknown_option(const App& app, const std::string& written) {
    // Other programs have --json for our --format json.
    const Option* const format = app.find_option("--format");
    const bool is_format = format != nullptr && written.starts_with("--") &&
                           std::ranges::count(format->text.choices, written.substr(2)) > 0;
    const std::string near =
        is_format ? "--format " + written.substr(2) : nearest(written, names_of_options(app));
    if (near.empty()) {
        // A key or value can begin with a dash, for example a negative number.
        const std::string hint =
            app.operand_text() ? "; if it is not an option, write -- before it" : "";
        return fail(Code::bad_request, fmt::format("unknown option {}{}", written, hint));
    }
    return fail(Code::bad_request,
                fmt::format("unknown option {}; did you mean {}?", written, near));
}

std::unexpected<Error> unwanted_operand(const App& app, const std::string& word) {
    std::string message = fmt::format("one word too many: '{}'", word);
    if (std::ranges::count(names_of_options(app), "--prefix") > 0) {
        message += "; if it is a prefix of keys, write --prefix " + shell_word(word, "PREFIX");
    }
    return fail(Code::bad_request, message);
}

std::vector<std::string> names_of_verbs(const App& app) {
    std::vector<std::string> names;
    for (const auto& verb : app.verbs()) {
        names.push_back(verb->name());
    }
    return names;
}

/// The options and operands of a command line.
struct Given {
    /// One for the root, and one for the chosen command.
    std::list<CLI::App> commands;
    std::map<const Option*, CLI::Option*> options;
    std::vector<Operand> operands;
    bool ends_with_dashes = false;  ///< nothing follows `--`

    void declare(const App& app) {
        CLI::App& command = commands.emplace_back();
        command.set_help_flag();
        for (const auto& option : app.options()) {
            options[option.get()] = command.add_option(option->display())->take_all();
        }
        for (const auto& option : app.options()) {
            for (const std::string& other : option->excludes) {
                options.at(option.get())->excludes(other);
            }
        }
    }

    /// A switch has an empty value for each time that it was given.
    [[nodiscard]] const std::vector<std::string>& values_of(const Option& option) const {
        return options.at(&option)->results();
    }
};

/// The one pass over the words; `next_` is the first unread one.
class Scanner {
  public:
    Scanner(const std::vector<std::string>& words, Parsed& out, Given& given)
        : words_(words), out_(out), given_(given) {}

    Result<void> run() {
        given_.declare(*out_.command);
        bool is_literal = false;
        while (next_ < words_.size()) {
            const std::string& word = words_[next_++];
            Result<void> taken;
            if (is_literal) {
                given_.operands.push_back({word, true});
            } else if (word == "--") {
                is_literal = true;
                given_.ends_with_dashes = next_ == words_.size();
            } else if (word.starts_with("--")) {
                taken = take_long(word);
            } else if (word.size() > 1 && word.starts_with("-") && !is_number(word)) {
                taken = take_letters(word);
            } else {
                taken = take_operand(word);
            }
            if (!taken) {
                return taken;
            }
        }
        return {};
    }

  private:
    [[nodiscard]] bool is_number(const std::string& word) const {
        const auto& operand = out_.command->operand_text();
        return !given_.operands.empty() && operand->takes_numbers && word != "-0" &&
               word.find_first_not_of("0123456789.,", 1) == std::string::npos;
    }

    Result<void> take_long(const std::string& word) {
        const auto equals = word.find('=');
        const std::string name = word.substr(0, equals);
        const Option* option = out_.command->find_option(name);
        if (!option) {
            return unknown_option(*out_.command, name);
        }
        if (equals == std::string::npos) {
            return take_option(*option);
        }
        if (option->text.value.empty()) {
            return fail(Code::bad_request, fmt::format("{} takes no value", name));
        }
        if (equals + 1 == word.size()) {
            return fail(Code::bad_request,
                        fmt::format("{0} has no value; write {0}={1}", name, option->text.value));
        }
        take_value(*option, word.substr(equals + 1));
        return {};
    }

    Result<void> take_letters(const std::string& word) {
        for (std::size_t at = 1; at < word.size(); ++at) {
            const std::string letter = {'-', word[at]};
            const Option* option = out_.command->find_option(letter);
            if (!option) {
                return unknown_option(*out_.command,
                                      at == 1 ? word : fmt::format("{} in {}", letter, word));
            }
            if (option->text.value.empty()) {
                out_.is_help_short = out_.is_help_short || option->display() == "--help";
                take_value(*option, "");
                continue;
            }
            const std::string value = word.substr(at + 1);
            if (value.empty()) {
                return take_option(*option);
            }
            if (value.front() == '=') {
                return fail(Code::bad_request,
                            fmt::format("write {0} {1}, without '='", letter,
                                        shell_word(value.substr(1), option->text.value)));
            }
            take_value(*option, value);
            return {};
        }
        return {};
    }

    Result<void> take_operand(const std::string& word) {
        if (out_.command->verbs().empty()) {
            if (!out_.command->operand_text()) {
                return unwanted_operand(*out_.command, word);
            }
            given_.operands.push_back({word});
            return {};
        }
        App* verb = out_.command->find_verb(word);
        if (!verb) {
            const std::string near = nearest(word, names_of_verbs(*out_.command));
            return fail(Code::bad_request,
                        near.empty()
                            ? fmt::format("unknown command '{}'; there are {}", word,
                                          fmt::join(names_of_verbs(*out_.command), ", "))
                            : fmt::format("unknown command '{}'; did you mean {}?", word, near));
        }
        out_.command = verb;
        given_.declare(*verb);
        return {};
    }

    /// Takes an option whose value, if it has one, is the next word.
    Result<void> take_option(const Option& option) {
        if (option.text.value.empty() ||
            (!option.text.implied.empty() &&
             (next_ == words_.size() || !option.text.fits(words_[next_])))) {
            take_value(option, option.text.implied);
            return {};
        }
        if (next_ == words_.size()) {
            return fail(Code::bad_request, fmt::format("{0} needs a value: {0} {1}",
                                                       option.display(), option.text.value));
        }
        take_value(option, words_[next_++]);
        return {};
    }

    void take_value(const Option& option, const std::string& value) {
        out_.help = out_.help || option.display() == "--help";
        out_.version = out_.version || option.display() == "--version";
        given_.options.at(&option)->add_result(value);
    }

    const std::vector<std::string>& words_;
    std::size_t next_ = 0;
    Parsed& out_;
    Given& given_;
};

/// Refuses options that exclude each other, and words after `--` for a command without operands.
Result<void> check_given(const App& chosen, Given& given) {
    try {
        for (CLI::App& command : given.commands) {
            command.parse(std::vector<std::string>());  // it has all values already
        }
    } catch (const CLI::ParseError& error) {
        return fail(Code::bad_request, error.what());
    }
    if (chosen.operand_text() || given.operands.empty()) {
        return {};
    }
    std::vector<std::string> extras;
    std::ranges::transform(given.operands, std::back_inserter(extras), &Operand::text);
    return fail(Code::bad_request, CLI::ExtrasError(extras).what());
}

/// Errors name `source`: the option, or the variable that replaces it.
Result<void> set_option(const Option& option, const std::string& value, const std::string& source) {
    // An empty prefix stands for all keys, an empty cursor for the start, and so on.
    constexpr std::array<std::string_view, 5> may_be_empty = {"--after", "--prefix", "--cursor",
                                                              "--note", "--zone"};
    if (value.empty() && !option.text.value.empty() &&
        std::ranges::find(may_be_empty, option.display()) == may_be_empty.end()) {
        return fail(
            Code::bad_request,
            fmt::format(
                "{0}: the value is empty, perhaps from a variable that is not set; write {0} {1}",
                source, option.text.value));
    }
    const auto& choices = option.text.choices;
    if (!choices.empty() && std::ranges::find(choices, value) == choices.end()) {
        return fail(Code::bad_request, fmt::format("{}: '{}' is not one of {}", source, value,
                                                   fmt::join(choices, ", ")));
    }
    if (const auto set = option.set(value); !set) {
        return fail(set.error().code, fmt::format("{}: {}", source, set.error().message));
    }
    return {};
}

Result<void> set_from_environment(const Option& option) {
    const std::string& variable = option.text.environment;
    const std::string value = variable.empty() ? "" : tool_profile().setting(variable);
    return value.empty() ? Result<void>()
                         : set_option(option, value, tool_profile().source_of(variable));
}

/// The root comes first.
std::vector<const Option*> options_in_order(const App& command) {
    auto options =
        command.parent() ? options_in_order(*command.parent()) : std::vector<const Option*>();
    for (const auto& option : command.options()) {
        options.push_back(option.get());
    }
    return options;
}

Result<void> check_single(const Option& option, const std::vector<std::string>& values) {
    const auto other = std::ranges::adjacent_find(values, std::not_equal_to<>());
    if (!option.text.single || other == values.end()) {
        return {};
    }
    return fail(Code::bad_request,
                fmt::format("{} takes one value, not '{}' and '{}'; run the command once for each",
                            option.display(), *other, *std::next(other)));
}

Result<void> set_options(const App& command, const Given& given) {
    for (const Option* option : options_in_order(command)) {
        const auto& values = given.values_of(*option);
        Result<void> set =
            values.empty() ? set_from_environment(*option) : check_single(*option, values);
        if (!values.empty() && option->on_typed) {
            option->on_typed();
        }
        for (const std::string& value : values) {
            if (set && (option->text.repeated || &value == &values.back())) {
                set = set_option(*option, value, option->display());
            }
        }
        if (!set) {
            return set;
        }
    }
    return {};
}

Result<void> set_operands(App& command, Given& given) {
    const OperandText text = command.operand_text().value_or(OperandText());
    if (given.operands.size() < text.least) {
        // The name has a word for each operand; those that were given are not missing.
        std::string_view name = text.name;
        for (std::size_t left = given.operands.size(); left > 0; --left) {
            name.remove_prefix(name.find(' ') + 1);
        }
        return fail(Code::bad_request, fmt::format("{} is missing", name));
    }
    if (given.operands.size() > text.most) {
        return fail(Code::bad_request,
                    fmt::format("one word too many: '{}'", given.operands[text.most].text));
    }
    if (given.ends_with_dashes && text.last_is_optional && !given.operands.empty()) {
        return fail(Code::bad_request,
                    "nothing follows --; write -- before words that begin with -");
    }
    command.take_operands(std::move(given.operands));
    return {};
}

/// Only what was typed counts: the environment and profiles are meant for all commands.
Result<void> check_modes(const Given& given, Parsed& parsed) {
    std::set<std::string> modes = {parsed.command->name()};
    for (const auto& [option, typed] : given.options) {
        if (typed->count() > 0) {
            modes.insert({option->display(), option->display() + " " + typed->results().back()});
        }
    }
    for (const App* app : {parsed.command->parent(), &std::as_const(*parsed.command)}) {
        if (app == nullptr) {
            continue;
        }
        app->modes().add_selected(modes);
        if (auto checked = app->modes().check(modes, parsed.warnings); !checked) {
            return checked;
        }
    }
    return {};
}

}  // namespace

std::string nearest(const std::string& word, const std::vector<std::string>& among) {
    // All single letters are similar, so there is nothing to suggest.
    if (word.size() < 3) {
        return {};
    }
    std::string best;
    std::size_t best_distance = std::max<std::size_t>(1, word.size() / 3) + 1;
    for (const std::string& candidate : among) {
        const bool begins = word.size() > 3 && candidate.starts_with(word);
        const std::size_t away = begins ? 1 : edits_between(word, candidate);
        if (away < best_distance) {
            best_distance = away;
            best = candidate;
        }
    }
    return best;
}

Result<Parsed> parse(App& root, const std::vector<std::string>& words) {
    Parsed parsed{&root};
    Given given;
    Result<void> done = Scanner(words, parsed, given).run();
    if (done && (parsed.help || parsed.version)) {
        return parsed;
    }
    if (done && !parsed.command->verbs().empty()) {
        return fail(Code::bad_request, fmt::format("a command is missing; there are {}",
                                                   fmt::join(names_of_verbs(root), ", ")));
    }
    if (done) done = check_given(*parsed.command, given);
    if (done) done = set_options(*parsed.command, given);
    if (done) done = set_operands(*parsed.command, given);
    if (done) done = check_modes(given, parsed);
    return done ? Result<Parsed>(parsed) : std::unexpected(done.error());
}

}  // namespace dynamo::cli
