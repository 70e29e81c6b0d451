#include "cli/common/report/report.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/cluster/print.h"
#include "cli/common/io/output.h"
#include "cli/common/report/html.h"
#include "cli/common/report/svg.h"

namespace dynamo::cli {
namespace {

/// Returns "2024-05-01 12:00:00 UTC".
std::string clock_text(std::int64_t wall_ms) {
    std::string text = time_text(wall_ms).substr(0, std::string_view("2024-05-01T12:00:00").size());
    std::ranges::replace(text, 'T', ' ');
    return text + " UTC";
}

std::string verdict_text(const ClusterHealth& health) {
    return health.healthy() ? health.verdict()
           : health.state() == "changing"
               ? "changing, as planned"
               : "degraded: " + count_text(static_cast<std::size_t>(std::ranges::count(
                                               health.reasons, ClusterHealth::Cause::fault,
                                               &ClusterHealth::Reason::cause)),
                                           "problem");
}

/// The title begins with the verdict, because a tab shows its first words only.
std::string head(const ClusterHealth& health) {
    std::string colours = ring_colours(health.ring, "var(--page)");
    for (std::size_t node = 0; node < health.members.size(); ++node) {
        if (!health.members[node].lives()) {
            colours += fmt::format(".n{}{{fill-opacity:.3}}", node);
        }
    }
    return fmt::format(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
        "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; "
        "style-src 'unsafe-inline'; img-src data:\">\n"
        "<meta name=\"viewport\" content=\"width=device-width\">\n"
        "<meta name=\"color-scheme\" content=\"light dark\">\n<link rel=\"icon\" href=\"data:,\">\n"
        "<title>{} – {}</title>\n<style>\n{}{}\n</style>\n</head>\n",
        verdict_text(health), html_text(health.ring.cluster), report_style(), colours);
}

std::string header(const Report& report) {
    const RingView& ring = report.health.ring;
    std::vector<std::string> facts = {
        fmt::format("ring v{}", ring.number), count_text(ring.partitions, "partition"),
        fmt::format("N={} R={} W={}", ring.copies, ring.read_quorum, ring.write_quorum)};
    if (ring.last_write_wins) {
        facts.emplace_back("last write wins");
    }
    if (report.keys) {
        facts.push_back((report.keys->exact ? "" : "about ") +
                        count_text(report.keys->keys, "key"));
    }
    if (const auto age_ms = report.health.compared_age_ms()) {
        facts.push_back("compared as of " +
                        clock_text(report.wall_ms - static_cast<std::int64_t>(*age_ms)));
    }
    return fmt::format(
        "<header>\n<h1>{}</h1>\n<p><span>{}</span></p>\n<p>written at <time>{}</time></p>\n"
        "</header>\n",
        html_text(ring.cluster), fmt::join(facts, "</span> · <span>"), clock_text(report.wall_ms));
}

/// The nodes that a shell on another machine has to name before the commands work there.
std::string seeds_text(const ClusterHealth& health) {
    constexpr std::size_t enough = 3;
    std::vector<std::string> seeds;
    for (const MemberReport& member : health.members) {
        if (member.status && !member.is_stranger() && seeds.size() < enough) {
            seeds.push_back(member.node.client_address);
        }
    }
    return seeds.empty()
               ? ""
               : fmt::format(
                     "<p>On a machine without DYN_SEEDS, first: {}</p>\n",
                     html_command(fmt::format("export DYN_SEEDS={}", fmt::join(seeds, ","))));
}

std::string problems(const ClusterHealth& health) {
    if (health.healthy()) {
        return fmt::format("<section class=\"verdict good\">\n<h2>{}</h2>\n</section>\n",
                           html_text(verdict_text(health)));
    }
    std::string out = fmt::format("<section class=\"verdict {}\">\n<h2>{}</h2>\n",
                                  health.state() == "changing" ? "planned" : "bad",
                                  html_text(verdict_text(health)));
    for (const std::string& text : {health.effect, health.progress_text()}) {
        out += text.empty() ? "" : "<p>" + html_text(text) + "</p>\n";
    }
    out += "<ol>\n";
    for (const ClusterHealth::Reason& reason : health.reasons) {
        out += fmt::format("<li><strong>{}</strong><br>\nnext: {}</li>\n", html_text(reason.what),
                           html_step(reason.next));
    }
    return out + "</ol>\n" + seeds_text(health) + "</section>\n";
}

std::string staged(const RingView& ring) {
    if (ring.staged.empty()) {
        return {};
    }
    std::string out = "<section>\n<h2>Staged changes</h2>\n<ul>\n";
    for (const StagedChange& change : ring.staged) {
        out += fmt::format("<li>{}</li>\n", html_text(staged_text(change)));
    }
    return out + "</ul>\n<p>next: " + html_command("dyn-ring plan") + "</p>\n</section>\n";
}

std::string section(const HtmlTable& table) {
    return fmt::format("<section>\n<h2>{}</h2>\n{}</section>\n", html_text(table.name),
                       table.html());
}

std::string transfers(const std::vector<NodeTransfer>& rows) {
    return rows.empty() ? ""
                        : section(html_table("Data that moves",
                                             "What the last ring change still moves, in partitions",
                                             transfers_table(rows)));
}

std::string swatch_of(const std::string& look) {
    return fmt::format(
        R"(<svg class="swatch" aria-hidden="true" viewBox="0 0 9 9"><rect class="{}" width="9" height="9"/></svg>)",
        look);
}

std::vector<std::string> node_row(const MemberReport& member, const std::string& swatch,
                                  const std::string& since) {
    const auto bytes = [&](std::uint64_t NodeStatus::* count) {
        return member.status ? bytes_text((*member.status).*count) : "-";
    };
    const NodeInfo& node = member.node;
    return {swatch + html_text(node.name),
            fmt::format("<span class=\"state {0}\">{0}</span>", member.state),
            fmt::format("{:.1f}%", member.share * 100),
            bytes(&NodeStatus::stored_bytes),
            bytes(&NodeStatus::free_bytes),
            member.status ? std::to_string(member.status->hints_held) : "-",
            seen_text(member),
            node.zone.empty() ? "-" : html_text(node.zone),
            std::to_string(node.weight),
            since,
            html_text(node.client_address)};
}

std::string nodes(const ClusterHealth& health) {
    HtmlTable table{"Nodes",
                    "Share: of all copies. Bytes: stored, and free on the same disk. Hints: writes "
                    "held for other nodes.",
                    {{"NODE"},
                     {"STATE"},
                     {"SHARE", true},
                     {"BYTES", true},
                     {"FREE", true},
                     {"HINTS", true},
                     {"SEEN"},
                     {"ZONE"},
                     {"WEIGHT", true},
                     {"SINCE"},
                     {"ADDRESS"}},
                    {}};
    for (std::size_t at = 0; at < health.members.size(); ++at) {
        const MemberReport& member = health.members[at];
        table.rows.push_back(
            node_row(member, swatch_of(fmt::format("n{}", at)),
                     html_text(since_text(member_since(health.ring, member.node.id)))));
    }
    for (const MemberReport& former : health.leaving) {
        table.rows.push_back(node_row(former, "", "-"));
    }
    return section(table);
}

std::string picture(const ClusterHealth& health) {
    std::string key;
    for (const auto& [look, text] : ring_key(health)) {
        key += swatch_of(look) + html_text(text) + "<br>\n";
    }
    return fmt::format(
        "<section>\n<h2>Ring</h2>\n<figure>\n{}<figcaption>{}Each spoke is a partition, each ring "
        "one of its copies.</figcaption>\n</figure>\n</section>\n",
        ring_figure(health), key);
}

std::string history(const RingView& ring) {
    HtmlTable table = html_table("History", "Ring versions, latest first", history_table(ring));
    std::ranges::reverse(table.rows);
    return section(table);
}

}  // namespace

std::string report_html(const Report& report) {
    const ClusterHealth& health = report.health;
    return head(health) + "<body>\n" + header(report) + "<main>\n" + problems(health) +
           "<div class=\"beside\">\n<div>\n" + staged(health.ring) + transfers(report.transfers) +
           nodes(health) + history(health.ring) + "</div>\n" + picture(health) +
           "</div>\n</main>\n</body>\n</html>\n";
}

}  // namespace dynamo::cli
