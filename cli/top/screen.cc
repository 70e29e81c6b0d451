#include "cli/top/screen.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <sstream>

#include "cli/common/io/output.h"
#include "libdynamo/text/words.h"

namespace dynamo::cli {
namespace {

std::string rate_text(const std::optional<double>& rate) {
    return rate ? fmt::format("{:.0f}", *rate) : "-";
}

std::string latency_text(const std::optional<double>& microseconds) {
    return microseconds && *microseconds > 0 ? fmt::format("{:.1f}", *microseconds / 1000) : "-";
}

/// Returns the cells that tables for people and for scripts begin with.
std::vector<std::string> top_cells(const TopRow& row, bool for_scripts) {
    const auto known = [&row](const std::string& text) { return row.answers ? text : "-"; };
    const auto size = [&](std::uint64_t bytes) {
        return known(for_scripts ? std::to_string(bytes) : bytes_text(bytes));
    };
    return {row.node,
            row.state,
            rate_text(row.puts),
            rate_text(row.gets),
            latency_text(row.put_p99),
            latency_text(row.get_p99),
            known(std::to_string(row.hints)),
            size(row.stored),
            size(row.free)};
}

/// Latencies are those of the slowest node.
TopRow total_of(const std::string& name, const std::vector<TopRow>& rows) {
    TopRow total;
    total.node = name;
    total.state =
        fmt::format("{}/{}", std::ranges::count(rows, true, &TopRow::answers), rows.size());
    for (const TopRow& row : rows) {
        total.answers = total.answers || row.answers;
        for (const auto rate : {&TopRow::puts, &TopRow::gets, &TopRow::failed}) {
            if (const auto& value = row.*rate) {
                total.*rate = (total.*rate).value_or(0) + *value;
            }
        }
        total.put_p99 = std::max(total.put_p99, row.put_p99);
        total.get_p99 = std::max(total.get_p99, row.get_p99);
        total.hints += row.hints;
        total.stored += row.stored;
        total.free += row.free;
    }
    return total;
}

/// Returns at most `room` rows, unless the totals alone are more. Nodes that are not up come before
/// the others when there is too little room.
std::vector<TopRow> grouped_rows(const std::vector<TopRow>& rows, std::size_t room) {
    std::map<std::string, std::vector<TopRow>, decltype(&is_named_before)> zones(is_named_before);
    for (const TopRow& row : rows) {
        zones[row.zone].push_back(row);
    }
    const bool has_zones = zones.size() > 1 && zones.size() < rows.size();
    if (!has_zones) {
        zones.clear();
        zones[""] = rows;
    }
    const std::size_t totals = 1 + (has_zones ? zones.size() : 0);
    const auto faulty = static_cast<std::size_t>(
        std::ranges::count_if(rows, [](const TopRow& row) { return row.state != "up"; }));
    std::size_t for_faulty = room - std::min(room, totals);
    std::size_t for_others = for_faulty - std::min(for_faulty, faulty);
    std::vector<TopRow> shown;
    for (const auto& [zone, members] : zones) {
        if (has_zones) {
            shown.push_back(total_of("zone " + (zone.empty() ? "-" : printable(zone)), members));
        }
        for (const TopRow& row : members) {
            if (std::size_t& left = row.state == "up" ? for_others : for_faulty; left > 0) {
                --left;
                shown.push_back(row);
                shown.back().node.insert(0, has_zones ? " " : "");
            }
        }
    }
    shown.push_back(total_of("total", rows));
    return shown;
}

std::string top_table(const std::vector<TopRow>& rows, std::size_t columns) {
    std::vector<Table::Column> titles = {{"NODE"},
                                         {"STATE"},
                                         {"PUT/S", true},
                                         {"GET/S", true},
                                         {"PUT P99 MS", true},
                                         {"GET P99 MS", true},
                                         {"HINTS", true},
                                         {"BYTES", true},
                                         {"FREE", true},
                                         {"FAILED/S", true},
                                         {"WORK"}};
    std::vector<std::vector<std::string>> cells;
    for (const TopRow& row : rows) {
        cells.push_back(top_cells(row, false));
        cells.back().push_back(rate_text(row.failed));
        cells.back().push_back(row.work.empty() ? "-" : row.work);
    }
    constexpr std::array<std::ptrdiff_t, 4> dispensable = {8, 7, 5, 4};
    for (const auto* next = dispensable.begin();; ++next) {
        Table table(titles);
        for (const auto& row : cells) {
            table.add(row);
        }
        std::string text = table.text();
        if (columns == 0 || text.find('\n') <= columns || next == dispensable.end()) {
            return text;
        }
        titles.erase(titles.begin() + *next);
        for (auto& row : cells) {
            row.erase(row.begin() + *next);
        }
    }
}

/// Breaks at spaces; further lines are indented.
std::string wrapped(std::string line, std::size_t columns) {
    const std::string indent = "  ";
    std::string text;
    while (columns > 0 && line.size() > columns) {
        const std::size_t space = line.rfind(' ', columns);
        if (space == std::string::npos || space <= indent.size()) {
            break;
        }
        text += line.substr(0, space) + "\n";
        line.replace(0, space + 1, indent);
    }
    return text + line + "\n";
}

}  // namespace

std::string top_screen(const ClusterHealth& health, std::int64_t wall_ms,
                       const std::vector<TopRow>& rows, TerminalSize size) {
    std::string text =
        fmt::format("{}  ring v{}  {}  {}\n", printable(health.ring.cluster), health.newest_ring,
                    time_text(wall_ms), health.healthy() ? health.verdict() : health.state());
    // Beside the rows: this line, the titles, a remark or the effect, and the cursor.
    constexpr std::size_t other_lines = 4;
    const std::size_t room =
        size.rows == 0 ? SIZE_MAX : size.rows - std::min(size.rows, other_lines);
    const std::vector<TopRow> shown = grouped_rows(rows, room);
    text += top_table(shown, size.columns);
    if (const std::size_t all = grouped_rows(rows, SIZE_MAX).size(); all > shown.size()) {
        text += fmt::format("{} more nodes; dyn-top --once prints all\n", all - shown.size());
    }
    text += health.effect.empty() ? "" : wrapped(health.effect, size.columns);
    if (const std::string progress = health.progress_text(); !progress.empty()) {
        text += wrapped(progress, size.columns);
    }
    for (const ClusterHealth::Reason& reason : health.reasons) {
        text +=
            wrapped("! " + reason.what, size.columns) + wrapped("  " + reason.next, size.columns);
    }
    return fitted(text, size);
}

std::string top_tsv(const std::vector<TopRow>& rows) {
    std::string text;
    for (const TopRow& row : rows) {
        text += fmt::format("{}\t{}\t{}\t{}\n", fmt::join(top_cells(row, true), "\t"),
                            row.work.empty() ? "-" : row.work, rate_text(row.failed),
                            row.zone.empty() ? "-" : printable(row.zone));
    }
    return text;
}

std::string fitted(const std::string& text, TerminalSize size) {
    std::istringstream lines(text);
    std::string out;
    std::size_t count = 0;
    for (std::string line; std::getline(lines, line) && ++count != size.rows;) {
        while (size.columns > 0 && width_of(line) > size.columns) {
            do {
                line.pop_back();
            } while (!is_utf8(line));
        }
        out += line + "\n";
    }
    return out;
}

}  // namespace dynamo::cli
