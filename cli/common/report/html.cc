#include "cli/common/report/html.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/report/svg.h"

namespace dynamo::cli {
namespace {

/// Returns where the next command begins; npos if there is none.
std::size_t command_in(std::string_view text, std::size_t from) {
    constexpr std::string_view tool = "dyn-";
    std::size_t at = text.find(tool, from);
    // Not within a word, such as a node named my-dyn-1.
    while (at != std::string_view::npos && at > 0 && text[at - 1] != ' ') {
        at = text.find(tool, at + 1);
    }
    return at;
}

/// Returns prose with a line break after each semicolon.
std::string lines_of(std::string_view prose) {
    std::string out;
    for (std::size_t end = prose.find("; "); end != std::string_view::npos;
         end = prose.find("; ")) {
        out += html_text(prose.substr(0, end)) + ";<br>\n";
        prose.remove_prefix(end + 2);
    }
    return out + html_text(prose);
}

}  // namespace

std::string html_text(std::string_view text) { return xml_escaped(printable(text)); }

std::string html_command(std::string_view command) {
    std::string out = "<code><span>";
    for (const char c : html_text(command)) {
        out += c == ' ' ? "</span> <span>" : c == ',' ? ",</span><span>" : std::string(1, c);
    }
    return out + "</span></code>";
}

std::string html_step(std::string_view next) {
    std::string out;
    std::size_t done = 0;
    for (std::size_t at = command_in(next, 0); at != std::string_view::npos;
         at = command_in(next, done)) {
        const std::size_t end = std::min(next.find_first_of(",;", at), next.size());
        out += lines_of(next.substr(done, at - done)) + html_command(next.substr(at, end - at));
        done = end;
    }
    return out + lines_of(next.substr(done));
}

std::string HtmlTable::html() const {
    // A keyboard scrolls only what has the focus, so the frame needs a tab stop and a name.
    std::string out = fmt::format(
        "<div class=\"frame\" role=\"region\" aria-label=\"{}\" tabindex=\"0\"><table>\n"
        "<caption><span>{}</span></caption>\n<thead><tr>",
        html_text(name), caption);
    const auto side = [&](std::size_t column) {
        return columns[column].right ? " class=\"right\"" : "";
    };
    for (std::size_t column = 0; column < columns.size(); ++column) {
        out += fmt::format("<th scope=\"col\"{}>{}</th>", side(column),
                           html_text(columns[column].title));
    }
    out += "</tr></thead>\n<tbody>\n";
    for (const auto& row : rows) {
        out += fmt::format("<tr><th scope=\"row\">{}</th>", row.front());
        for (std::size_t column = 1; column + 1 < row.size(); ++column) {
            out += fmt::format("<td{}>{}</td>", side(column), row[column]);
        }
        // Only the last cell may be long; its block has a width at which it wraps.
        out += fmt::format("<td><div>{}</div></td></tr>\n", row.back());
    }
    return out + "</tbody>\n</table></div>\n";
}

HtmlTable html_table(std::string name, std::string caption, const Table& table) {
    HtmlTable html{std::move(name), std::move(caption), table.columns(), {}};
    for (const auto& row : table.rows()) {
        std::ranges::transform(row, std::back_inserter(html.rows.emplace_back()), html_text);
    }
    return html;
}

}  // namespace dynamo::cli
