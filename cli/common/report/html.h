// Parts of an HTML page: text, next steps and tables.
//
// Names, notes and addresses come from other machines, so these functions escape all text that they
// are given.
//
// Threads: any
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/common/io/output.h"

namespace dynamo::cli {

/// Escapes text for HTML content and quoted attributes. Control characters are shown as \xNN.
[[nodiscard]] std::string html_text(std::string_view text);

/// Returns a command that one click selects, and that is broken only after a space or a comma.
[[nodiscard]] std::string html_command(std::string_view command);

/// Returns the next step of a problem, with its commands marked and one line per alternative. See
/// ClusterHealth::Reason::next for how they are found.
[[nodiscard]] std::string html_step(std::string_view next);

/// A table in a frame that scrolls if the window is too narrow. The first cell of a row names it,
/// and the last one may have long text. There are at least two columns.
struct HtmlTable {
    std::string name;     ///< "Nodes": the heading of its section
    std::string caption;  ///< HTML, as all cells
    std::vector<Table::Column> columns;
    std::vector<std::vector<std::string>> rows;

    [[nodiscard]] std::string html() const;
};
/// Returns a table with the columns and rows that a tool prints.
[[nodiscard]] HtmlTable html_table(std::string name, std::string caption, const Table& table);

}  // namespace dynamo::cli
