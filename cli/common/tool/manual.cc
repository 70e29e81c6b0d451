// Generates -h, --help and parts of the manual pages from the tree of commands.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/common/io/output.h"
#include "cli/common/tool/spec.h"

namespace dynamo::cli {
namespace {

constexpr std::size_t columns = 88;
constexpr std::size_t screen_columns = 80;   // of -h
constexpr std::size_t source_columns = 100;  // of a manual page
/// The page of a tool shows its most important examples; --help of a command shows the others.
constexpr std::size_t examples_on_a_page = 8;
/// Described in dyn(1). The pages of the tools only name them.
constexpr std::array<std::string_view, 8> common_options = {
    "--seed", "--cluster", "--timeout", "--key-encoding", "-0", "--quiet", "--help", "--version"};

enum class Group : std::uint8_t {
    own,     ///< of one command
    shared,  ///< of all commands of the tool
    common,  ///< of all tools: a part of the shared ones
};

/// Wraps `text` at spaces; every line begins with `indent` spaces.
std::string wrapped(const std::string& text, std::size_t indent, std::size_t width = columns) {
    std::string out;
    std::string line;
    const auto end_line = [&] {
        out += std::string(indent, ' ') + line + "\n";
        line.clear();
    };
    std::size_t at = 0;
    while (at < text.size()) {
        const std::size_t end = std::min(text.find_first_of(" \n", at), text.size());
        const std::string word = text.substr(at, end - at);
        if (!line.empty() && indent + width_of(line) + 1 + width_of(word) > width) {
            end_line();
        }
        line += (line.empty() ? "" : " ") + word;
        if (end < text.size() && text[end] == '\n') {
            end_line();
        }
        at = end + 1;
    }
    if (!line.empty()) {
        end_line();
    }
    return out;
}

std::string written(const Option& option) {
    const OptionText& text = option.text;
    std::string names = text.letter;
    if (!text.name.empty()) {
        names += (names.empty() ? "    " : ", ") + text.name;
    }
    return names + (text.value.empty() ? "" : " " + text.value);
}

/// Returns the modes under which an option is listed, such as "--batch"; empty if it has none.
std::string heading_of(const App& app, const Option& option) {
    for (const Modes::Rule& rule : app.modes().rules()) {
        if (rule.counts_inside && !option.text.shared &&
            std::ranges::count(rule.options, option.display()) > 0) {
            return rule.modes_text();
        }
    }
    return "";
}

/// The empty one comes first.
std::vector<std::string> headings_of(const App& app) {
    std::vector<std::string> headings = {""};
    for (const auto& option : app.options()) {
        if (std::string heading = heading_of(app, *option);
            std::ranges::count(headings, heading) == 0) {
            headings.push_back(std::move(heading));
        }
    }
    return headings;
}

/// Returns the help text with the allowed values, and the modes that `heading` does not name.
std::string meaning_of(const App& app, const Option& option, const std::string& heading) {
    const auto& choices = option.text.choices;
    std::string text = choices.empty()
                           ? option.text.help
                           : fmt::format("{}: {}", option.text.help, fmt::join(choices, ", "));
    for (const Modes::Rule& rule : app.modes().rules()) {
        if (std::ranges::count(rule.options, option.display()) > 0 &&
            rule.modes_text() != heading &&
            std::ranges::count(common_options, option.display()) == 0) {
            text += (rule.counts_inside ? "; only with " : "; not with ") + rule.modes_text();
        }
    }
    return text;
}

std::string synopsis(const App& app) {
    std::string line = app.path() + " [OPTION]...";
    if (!app.verbs().empty()) {
        return line + " COMMAND";
    }
    if (app.operand_text()) {
        const OperandText& operand = *app.operand_text();
        line += operand.least > 0 ? " " + operand.name : " [" + operand.name + "]";
    }
    return line;
}

/// Names, each with its meaning.
using Rows = std::vector<std::pair<std::string, std::string>>;

std::string rows_of(const Rows& rows, std::size_t width = columns,
                    std::size_t meaning_column = 28) {
    std::string out;
    for (const auto& [name, help] : rows) {
        const std::string text = wrapped(help, meaning_column, width);
        const std::string head = "  " + name;
        if (width_of(head) + 2 > meaning_column) {
            out += head;
            out += '\n';
            out += text;
        } else {
            out += padded(head, meaning_column);
            out += text.substr(meaning_column);
        }
    }
    return out;
}

/// An option that is declared at one verb belongs to that verb, whatever other tools do with it.
bool is_shared(const App& app, const Option& option) {
    return option.text.shared && app.parent() == nullptr;
}

std::string option_rows(const App& app, bool shared, const std::string& heading = "") {
    Rows rows;
    for (const auto& option : app.options()) {
        if (is_shared(app, *option) == shared && heading_of(app, *option) == heading) {
            rows.emplace_back(written(*option), meaning_of(app, *option, heading));
        }
    }
    return rows_of(rows);
}

/// Returns what both kinds of help begin with: the purpose, two examples and the synopsis.
std::string head_of(const Spec& spec, const App& app, const std::string& title,
                    std::size_t max_example_width) {
    std::string out = title + "\n";
    int shown = 0;
    for (const Example& example : spec.examples) {
        if (shown < 2 && width_of(example.command) <= max_example_width &&
            (app.parent() == nullptr || example.command.contains(app.path()))) {
            out += fmt::format("  {}\n", example.command);
            ++shown;
        }
    }
    return out + fmt::format("{}Usage: {}\n", shown > 0 ? "\n" : "", synopsis(app));
}

// ---------------------------------------------------------------------------------------- -h

/// Cuts a help text after its first statement. A few words before a colon are only a label, as in
/// "what to repair: all", so the text goes on after them.
std::string first_clause(const std::string& help) {
    constexpr std::size_t max_label = 24;
    return help.substr(0, std::min({help.find("; "), help.find(". "), help.find(": ", max_label)}));
}

std::pair<std::string, std::string> short_row(const Option& option) {
    const std::string clause = first_clause(option.text.help);
    const auto& choices = option.text.choices;
    return {written(option),
            choices.empty() ? clause : fmt::format("{}: {}", clause, fmt::join(choices, ", "))};
}

Rows common_option_rows(const Spec& spec, const App& app) {
    Rows rows;
    for (const App* command = &app; command != nullptr; command = command->parent()) {
        const std::string subcommand = command->parent() != nullptr ? command->name() + " " : "";
        const auto is_common = [&](const auto& option) {
            return option->display() == "--seed" ||
                   std::ranges::count(spec.common, subcommand + option->display()) > 0;
        };
        const bool shows_all =
            !subcommand.empty() && std::ranges::none_of(command->options(), is_common);
        for (const bool shared : {false, true}) {
            for (const auto& option : command->options()) {
                if (is_shared(*command, *option) == shared && (shows_all || is_common(option))) {
                    rows.push_back(short_row(*option));
                }
            }
        }
    }
    return rows;
}

// -------------------------------------------------------------------------------------- mdoc

/// Escapes text for mdoc: a leading dot or quote would be a macro, a backslash an escape.
std::string escaped(const std::string& text) {
    std::string out;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const bool line_start = at == 0 || text[at - 1] == '\n';
        if (line_start && (text[at] == '.' || text[at] == '\'')) {
            out += "\\&";
        }
        if (text[at] == '\\') {
            out += "\\e";
        } else if (text[at] == '-') {
            out += "\\-";
        } else {
            out += text[at];
        }
    }
    return out;
}

/// Puts each sentence on its own line, with a capital and a full stop.
std::string sentence(std::string text) {
    if (text.empty()) {
        return text;
    }
    if (text.front() >= 'a' && text.front() <= 'z') {
        text.front() = static_cast<char>(text.front() - 'a' + 'A');
    }
    if (text.back() != '.') {
        text += '.';
    }
    // Escapes make some lines longer.
    std::string out = wrapped(text, 0, source_columns - 6);
    for (std::size_t at = out.find(". "); at != std::string::npos; at = out.find(". ", at + 1)) {
        out[at + 1] = '\n';
    }
    return escaped(out);
}

/// Quotes a word, so that mdoc neither splits it nor takes it for a macro.
std::string argument(const std::string& word) { return "\"" + escaped(word) + "\""; }

std::string mdoc_option(const App& app, const Option& option, const std::string& heading = "") {
    const OptionText& text = option.text;
    std::string head = ".It";
    if (!text.letter.empty()) {
        head += " Fl " + text.letter.substr(1);
    }
    if (!text.name.empty()) {
        head +=
            std::string(text.letter.empty() ? "" : " ,") + " Fl " + escaped(text.name.substr(1));
    }
    if (!text.value.empty()) {
        head += " Ar " + argument(text.value);
    }
    return head + "\n" + sentence(meaning_of(app, option, heading));
}

Group group_of(const App& app, const Option& option) {
    const bool common = std::ranges::find(common_options, option.display()) != common_options.end();
    return !is_shared(app, option) ? Group::own : common ? Group::common : Group::shared;
}

std::string mdoc_options(const App& app, std::initializer_list<Group> groups,
                         const std::string& heading = "") {
    std::string items;
    for (const Group group : groups) {
        for (const auto& option : app.options()) {
            items += group_of(app, *option) == group && heading_of(app, *option) == heading
                         ? mdoc_option(app, *option, heading)
                         : "";
        }
    }
    return items.empty() ? "" : ".Bl -tag -width Ds\n" + items + ".El\n";
}

/// ".Fl \-seed , \-cluster , ...": the names only.
std::string mdoc_common_names(const App& app) {
    std::vector<std::string> names;
    for (const auto& option : app.options()) {
        if (group_of(app, *option) == Group::common) {
            names.push_back(escaped(option->display().substr(1)));
        }
    }
    return fmt::format(".Pp\n.Xr dyn 1\ndescribes the common options\n.Fl {} .\n",
                       fmt::join(names, " , "));
}

/// Items of a list, each with the verbs that have it.
using ItemsOfVerbs = std::vector<std::pair<std::string, std::vector<std::string>>>;

/// The options that several verbs have with the same text.
ItemsOfVerbs repeated_options(const App& app) {
    ItemsOfVerbs items;
    for (const auto& verb : app.verbs()) {
        for (const auto& option : verb->options()) {
            const std::string item = mdoc_option(*verb, *option);
            const auto known = std::ranges::find(items, item, &ItemsOfVerbs::value_type::first);
            auto& verbs = known == items.end()
                              ? items.emplace_back(item, std::vector<std::string>{}).second
                              : known->second;
            verbs.push_back(verb->name());
        }
    }
    std::erase_if(items, [](const auto& item) { return item.second.size() < 2; });
    return items;
}

std::string mdoc_operand(const OperandText& operand) {
    // The help of a choice names each word itself.
    return sentence(operand.name.contains('|') && operand.help.contains(": ")
                        ? operand.help
                        : operand.name + ": " + operand.help);
}

std::string mdoc_verbs(const App& app) {
    const ItemsOfVerbs repeated = repeated_options(app);
    std::vector<std::string> explained;  // operands that an earlier verb has, too
    std::string out = "Commands:\n.Bl -tag -width Ds\n";
    for (const auto& verb : app.verbs()) {
        out += ".It Cm " + verb->name();
        if (const auto& operand = verb->operand_text()) {
            out += (operand->least > 0 ? " Ar " : " Op Ar ") + argument(operand->name);
        }
        out += "\n" + sentence(verb->brief());
        if (const auto& operand = verb->operand_text();
            operand && std::ranges::find(explained, mdoc_operand(*operand)) == explained.end()) {
            out += explained.emplace_back(mdoc_operand(*operand));
        }
        std::string items;
        for (const auto& option : verb->options()) {
            const std::string item = mdoc_option(*verb, *option);
            const bool later =
                std::ranges::find(repeated, item, &ItemsOfVerbs::value_type::first) !=
                repeated.end();
            items += later ? "" : item;
        }
        out += items.empty() ? "" : ".Bl -tag -width Ds\n" + items + ".El\n";
    }
    out += ".El\n.Pp\n";
    if (!repeated.empty()) {
        out += "Options of several commands:\n.Bl -tag -width Ds\n";
        for (const auto& [item, verbs] : repeated) {
            out += fmt::format("{}For\n.Cm {} .\n", item, fmt::join(verbs, " , "));
        }
        out += ".El\n.Pp\n";
    }
    return out;
}

std::string mdoc_examples(const Spec& spec) {
    std::string out;
    const std::size_t shown = std::min(spec.examples.size(), examples_on_a_page);
    for (std::size_t at = 0; at < shown; ++at) {
        out += sentence(spec.examples[at].what) + ".Bd -literal -offset indent\n" +
               escaped(spec.examples[at].command) + "\n.Ed\n" + (at + 1 == shown ? "" : ".Pp\n");
    }
    return out;
}

/// dyn(1) has the codes that mean the same for every tool.
std::string mdoc_exits(const Spec& spec) {
    const auto is_common = [common = with_failures({})](const ExitRow& row) {
        return std::ranges::any_of(common, [&row](const ExitRow& other) {
            return other.code == row.code && other.meaning == row.meaning;
        });
    };
    std::string out = ".Bl -tag -width Ds\n";
    for (const ExitRow& row : spec.exits) {
        out += is_common(row) ? "" : fmt::format(".It {}\n{}", row.code, sentence(row.meaning));
    }
    return out + ".El\n.Pp\nFor the other codes see\n.Xr dyn 1 .\n";
}

}  // namespace

std::string help_of(const Spec& spec, const App& app) {
    std::string out =
        head_of(spec, app, fmt::format("{}: {}\n", app.path(), app.brief()), std::string::npos);
    const bool whole = app.parent() == nullptr;
    if (whole && !spec.about.empty()) {
        out += "\n" + wrapped(spec.about, 0);
    }
    if (app.operand_text()) {
        out += "\n" + rows_of({{app.operand_text()->name, app.operand_text()->help}});
    }
    Rows verbs;
    for (const auto& verb : app.verbs()) {
        verbs.emplace_back(verb->name(), verb->brief());
    }
    if (!verbs.empty()) {
        out += "\nCommands:\n" + rows_of(verbs);
    }
    for (const std::string& heading : headings_of(app)) {
        if (const std::string own = option_rows(app, false, heading); !own.empty()) {
            out += fmt::format("\n{}:\n{}", heading.empty() ? "Options" : "With " + heading, own);
        }
    }
    const App& root = whole ? app : *app.parent();
    out += fmt::format("\nOptions of every {}:\n", root.verbs().empty() ? "tool" : "command") +
           option_rows(root, true);
    out += "\nExit status:\n";
    Rows exits;
    for (const ExitRow& row : spec.exits) {
        exits.emplace_back(fmt::format("{}", row.code), row.meaning);
    }
    return out + rows_of(exits) + fmt::format("\nMore: man {}\n", spec.name);
}

std::string short_help_of(const Spec& spec, const App& app) {
    const std::string title = app.path() + ": " + first_clause(app.brief());
    Rows rows;
    for (const auto& verb : app.verbs()) {
        if (std::ranges::count(spec.common, verb->name()) > 0) {
            rows.emplace_back(verb->name(), first_clause(verb->brief()));
        }
    }
    std::string out =
        head_of(spec, app, wrapped(title, 0, screen_columns), screen_columns - 2) + "\n";
    if (!rows.empty()) {
        // Names of subcommands are short, which leaves most briefs a single line.
        constexpr std::size_t brief_column = 13;
        return out + rows_of(rows, screen_columns, brief_column) +
               fmt::format("\nMore: {0} COMMAND -h; all commands: {0} --help\n", spec.name);
    }
    return out + rows_of(common_option_rows(spec, app), screen_columns) +
           fmt::format("\nAll options: {} --help\n", app.path());
}

std::string manual_of(const Spec& spec, const App& app, const std::string& part) {
    if (part == "examples") {
        return mdoc_examples(spec);
    }
    if (part == "exits") {
        return mdoc_exits(spec);
    }
    // One example per line, for the test that runs them.
    if (part == "commands") {
        std::string out;
        for (const Example& example : spec.examples) {
            out += example.command + "\n";
        }
        return out;
    }
    // For dyn --help.
    if (part == "brief") {
        return rows_of({{spec.name.substr(spec.name.find('-') + 1), spec.brief}}, screen_columns,
                       15);
    }
    // For dyn(1).
    if (part == "common") {
        return mdoc_options(app, {Group::common});
    }
    if (part != "options") {
        return "";
    }
    std::string out;
    if (!app.verbs().empty()) {
        out += mdoc_verbs(app);
    }
    const std::string all = mdoc_options(app, {Group::own, Group::shared});
    if (!all.empty()) {
        out += app.verbs().empty() ? all : "Options of every command:\n" + all;
    }
    for (const std::string& heading : headings_of(app)) {
        if (!heading.empty()) {
            out +=
                ".Pp\nWith " + escaped(heading) + ":\n" + mdoc_options(app, {Group::own}, heading);
        }
    }
    return out + mdoc_common_names(app);
}

}  // namespace dynamo::cli
