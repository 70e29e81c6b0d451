#include "daemon/config/manual.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <sstream>

#include "daemon/config/options.h"

namespace dynamo {

namespace {

std::string with_bounds(std::string_view text, const Binding& binding) {
    return fmt::format(fmt::runtime(text), fmt::arg("min", binding.min_text),
                       fmt::arg("max", binding.max_text));
}

/// Appends two columns; the second is wrapped.
void append_row(std::string& out, const std::string& left, const std::string& right) {
    constexpr std::size_t indent = 29;
    constexpr std::size_t width = 79;
    out += fmt::format("  {:<{}}", left, indent - 2);
    if (left.size() + 4 > indent) out += fmt::format("\n{:{}}", "", indent);
    std::size_t column = indent;
    std::istringstream words(right);
    for (std::string word; words >> word;) {
        if (column + word.size() + 1 > width && column > indent) {
            out += fmt::format("\n{:{}}", "", indent);
            column = indent;
        }
        out += (column > indent ? " " : "") + word;
        column += word.size() + 1;
    }
    out += '\n';
}

/// Returns the macro line for a flag, a page or a literal; nothing for a plain word.
std::optional<std::string> macro_for(std::string word) {
    const bool opens = word.starts_with('(');
    if (opens) word.erase(0, 1);
    const auto section = word.find('(');
    const auto* const before = opens ? "( " : "";
    std::string macro;
    std::size_t end = 0;
    if (word.starts_with('`')) {
        end = word.rfind('`') + 1;
        macro = fmt::format(".Li {}{}", before, word.substr(1, end - 2));
    } else if (word.starts_with("--")) {
        end = std::min(word.find_first_of(".,;:)"), word.size());
        macro = fmt::format(".Fl {}{}", before, word.substr(1, end - 1));
    } else if (section != std::string::npos && word.find(')') == section + 2) {
        end = section + 3;
        macro = fmt::format(".Xr {}{} {}", before, word.substr(0, section), word[section + 1]);
    } else {
        return std::nullopt;
    }
    for (const char punctuation : word.substr(end)) macro += {' ', punctuation};
    return macro;
}

/// Begins a line for each sentence and each macro, as mdoc wants.
std::string mdoc_paragraph(const std::string& text) {
    constexpr std::size_t width = 100;
    std::string out;
    std::string line;
    const auto end_line = [&] {
        if (!line.empty()) out += line + '\n';
        line.clear();
    };
    std::istringstream words(text);
    for (std::string word; words >> word;) {
        for (std::string next; std::ranges::count(word, '`') == 1 && words >> next;)
            word += ' ' + next;
        const auto macro = macro_for(word);
        if (macro || line.size() + word.size() >= width) end_line();
        line += (line.empty() ? "" : " ") + macro.value_or(word);
        if (macro || word.ends_with('.')) end_line();
    }
    end_line();
    return out;
}

std::string mdoc_text(const std::string& text) {
    std::string out;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with(' '))
            out += fmt::format(".Dl \"{}\"\n", line.substr(line.find_first_not_of(' ')));
        else
            out += (out.empty() ? "" : ".Pp\n") + mdoc_paragraph(line);
    }
    return out;
}

std::string mdoc_options(const std::vector<OptionGroup>& groups) {
    std::string out;
    for (const auto& [title, introduction, options] : groups) {
        out += fmt::format(".Ss {}\n{}.Bl -tag -width Ds\n", title,
                           mdoc_text(std::string(introduction)));
        for (const auto& [name, value, binding, help, details] : options) {
            auto text = with_bounds(help, binding);
            if (!binding.default_text.empty()) text += ". Default: " + binding.default_text;
            text += ". " + with_bounds(details, binding);
            out += fmt::format(".It Fl -{}{}{}\n{}", name, value.empty() ? "" : " Ar ", value,
                               mdoc_text(text));
        }
        out += ".El\n";
    }
    return out;
}

std::string mdoc_keys(const std::vector<Option>& options) {
    std::map<std::string_view, std::string> keys_by_type;
    for (const auto& option : options) {
        if (!option.is_setting()) continue;
        auto& keys = keys_by_type[option.binding.type];
        keys += fmt::format("{}.Ic {}", keys.empty() ? "" : " ,\n", option.name);
    }
    std::string out = ".Bl -tag -width switch\n";
    for (const auto& [type, keys] : keys_by_type) out += fmt::format(".It {}\n{}\n", type, keys);
    return out + ".El\n";
}

}  // namespace

std::string help_text() {
    std::string out =
        "dynamod - a node of a Dynamo cluster: stores keys and values, replicates them\n"
        "to other nodes, answers clients.\n"
        "\n"
        "Usage: dynamod [OPTION]...\n"
        "\n"
        "Examples:\n"
        "  dynamod\n"
        "      A cluster of one node on this machine, clients on 127.0.0.1:7100.\n"
        "  dynamod --data-dir /tmp/n2 --listen 127.0.0.1:7110 --seeds 127.0.0.1:7101\n"
        "      A second node, which waits for 'dyn-ring join 127.0.0.1:7110'.\n";
    PartialConfig defaults;
    for (const auto& group : option_groups(defaults)) {
        out += fmt::format("\n{}:\n", group.title);
        for (const auto& [name, value, binding, help, details] : group.options) {
            auto text = with_bounds(help, binding);
            if (!binding.default_text.empty()) text += "; default " + binding.default_text;
            append_row(out, fmt::format("--{}{}{}", name, value.empty() ? "" : " ", value), text);
        }
    }
    out +=
        "\nSIZE is in bytes, or has KiB, MiB, GiB or TiB; TIME has us, ms, s, m or h.\n"
        "Exit: 0 stopped as asked, 2 usage or configuration, 6 refused by a safety rule,\n"
        "8 storage or system error. More: dynamod(8), dynamod.conf(5).\n";
    return out;
}

std::optional<std::string> manual_part(std::string_view part) {
    PartialConfig defaults;
    if (part == "options") return mdoc_options(option_groups(defaults));
    if (part == "keys") return mdoc_keys(options_of(defaults));
    return std::nullopt;
}

}  // namespace dynamo
