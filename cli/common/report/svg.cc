#include "cli/common/report/svg.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <map>
#include <numbers>
#include <ranges>
#include <tuple>
#include <vector>

#include "cli/common/io/output.h"
#include "libdynamo/text/words.h"

namespace dynamo::cli {
namespace {

constexpr double centre = 330;     // centre of the ring, in both directions
constexpr double outer = 270;      // radius of the outermost ring of copies
constexpr double inner = 125;      // radius that is left for the text in the middle
constexpr double legend_x = 680;   // where the legend begins
constexpr double row_height = 26;  // of the legend
constexpr double width = 1120;
constexpr double least_height = 660;

/// With more partitions, neighbours that look the same are drawn as one arc.
constexpr std::size_t most_single_arcs = 512;

/// Colours after Okabe and Ito, which colour-blind people can distinguish, without the reds.
constexpr std::array group_colours = {"#0072b2", "#56b4e9", "#009e73",
                                      "#6a51a3", "#8c959f", "#cc79a7"};

/// The nodes that share a colour: a zone, or without zones one node; all, if those would be many.
struct Groups {
    std::vector<std::string> names;
    std::vector<std::size_t> of_node;
    bool are_zones = false;
};

Groups groups_of(const RingView& ring) {
    Groups groups;
    groups.are_zones = std::ranges::any_of(
        ring.nodes, [&](const NodeInfo& node) { return node.zone != ring.nodes.front().zone; });
    const auto name_of = [&](const NodeInfo& node) {
        return groups.are_zones                   ? "zone " + (node.zone.empty() ? "–" : node.zone)
               : ring.nodes.size() <= ring.copies ? node.name
                                                  : "nodes";
    };
    std::ranges::transform(ring.nodes, std::back_inserter(groups.names), name_of);
    std::ranges::sort(groups.names, is_named_before);
    groups.names.erase(std::ranges::unique(groups.names).begin(), groups.names.end());
    for (const NodeInfo& node : ring.nodes) {
        groups.of_node.push_back(static_cast<std::size_t>(
            std::ranges::find(groups.names, name_of(node)) - groups.names.begin()));
    }
    return groups;
}

bool has_colours(const Groups& groups) { return groups.names.size() <= group_colours.size(); }

/// One partition.
struct Spoke {
    struct Copy {
        std::string look;  ///< its CSS classes
        std::size_t rank = 0;
    };
    unsigned partition = 0;
    unsigned live = 0;
    bool is_lost = false;
    bool moves = false;
    std::vector<Copy> copies;  ///< from the outside
    std::string order;
};

/// Returns them clockwise.
std::vector<Spoke> spokes_of(const ClusterHealth& health) {
    const RingView& ring = health.ring;
    const Groups groups = groups_of(ring);
    const auto available = health.availability();
    std::vector<Spoke> spokes;
    for (unsigned partition = 0; partition < ring.owners.size(); ++partition) {
        const auto moving =
            std::ranges::lower_bound(ring.moving, partition, {}, &MovingPartition::partition);
        Spoke spoke{partition,
                    available[partition].live_copies,
                    health.lost_partitions.contains(partition),
                    moving != ring.moving.end() && moving->partition == partition,
                    {},
                    {}};
        for (std::size_t rank = 0; rank < ring.owners[partition].size(); ++rank) {
            const unsigned owner = ring.owners[partition][rank];
            const std::string& name = ring.nodes[owner].name;
            const bool arrives = spoke.moves && std::ranges::count(moving->waiting, name) > 0 &&
                                 std::ranges::count(moving->from, name) == 0;
            const bool down = !health.is_up(health.members[owner]);
            spoke.copies.push_back(
                {fmt::format("g{}{}", has_colours(groups) ? groups.of_node[owner] : 0,
                             down            ? " away"
                             : spoke.is_lost ? " none"
                             : arrives       ? " arrives"
                                             : ""),
                 rank});
        }
        std::ranges::stable_sort(spoke.copies, {}, &Spoke::Copy::look);
        for (const Spoke::Copy& copy : spoke.copies) {
            spoke.order += copy.look + ",";
        }
        spokes.push_back(std::move(spoke));
    }
    std::ranges::stable_sort(spokes, {}, [](const Spoke& spoke) {
        return std::tuple(!spoke.is_lost, spoke.live, !spoke.moves, std::string_view(spoke.order));
    });
    return spokes;
}

/// Returns the CSS class for a partition with so many copies that are up.
std::string risk_of(std::size_t live, std::size_t copies) {
    return live == copies ? "whole" : live == 0 ? "none" : live > copies / 2 ? "fewer" : "few";
}

struct Ring {
    double from = 0;  ///< radius
    double to = 0;
};

struct Point {
    double x = 0;
    double y = 0;
};

Point at(double radius, double turn) {
    const double angle = turn * 2 * std::numbers::pi;
    return {centre + radius * std::sin(angle), centre - radius * std::cos(angle)};
}

std::string arc(const Ring& ring, double begin, double end) {
    // An arc cannot describe a full circle, because both ends are the same point.
    end = std::min(end, begin + 0.99999);
    const int large = end - begin > 0.5 ? 1 : 0;
    const Point a = at(ring.to, begin);
    const Point b = at(ring.to, end);
    const Point c = at(ring.from, end);
    const Point d = at(ring.from, begin);
    return fmt::format(
        "M{:.2f} {:.2f}A{:.2f} {:.2f} 0 {} 1 {:.2f} {:.2f}L{:.2f} {:.2f}A{:.2f} {:.2f} 0 {} 0 "
        "{:.2f} {:.2f}Z",
        a.x, a.y, ring.to, ring.to, large, b.x, b.y, c.x, c.y, ring.from, ring.from, large, d.x,
        d.y);
}

std::string copy_ring(const RingView& ring, const std::vector<Spoke>& spokes, std::size_t layer,
                      const Ring& place) {
    const auto count = static_cast<double>(spokes.size());
    std::map<unsigned, std::string> arcs;
    for (std::size_t first = 0; first < spokes.size();) {
        const Spoke& spoke = spokes[first];
        const Spoke::Copy& copy = spoke.copies.at(layer);
        std::size_t end = first + 1;
        while (spokes.size() > most_single_arcs && end < spokes.size() &&
               spokes[end].copies.at(layer).look == copy.look) {
            ++end;
        }
        const std::string title =
            end - first > 1
                ? count_text(end - first, "partition")
                : fmt::format(
                      "partition {}, rank {}: {}", spoke.partition, copy.rank + 1,
                      xml_escaped(ring.nodes[ring.owners[spoke.partition][copy.rank]].name));
        arcs[spoke.partition] = fmt::format(
            "<path class=\"{}\" d=\"{}\"><title>{}</title></path>\n", copy.look,
            arc(place, static_cast<double>(first) / count, static_cast<double>(end) / count),
            title);
        first = end;
    }
    return fmt::format("<g aria-label=\"copy {}\">\n{}</g>\n", layer + 1,
                       fmt::join(std::views::values(arcs), ""));
}

/// Marks runs of spokes for which `look` returns the same class, unless that is empty.
std::string band(const std::vector<Spoke>& spokes, double radius,
                 const std::function<std::string(const Spoke&)>& look) {
    std::string out;
    for (std::size_t first = 0, end = 0; first < spokes.size(); first = end) {
        const std::string name = look(spokes[first]);
        while (end < spokes.size() && look(spokes[end]) == name) {
            ++end;
        }
        if (!name.empty()) {
            // In true lengths, because librsvg ignores pathLength.
            const double around = 2 * std::numbers::pi * radius;
            const double each = around / static_cast<double>(spokes.size());
            out += fmt::format(
                "<circle class=\"band {0}\" cx=\"{1}\" cy=\"{1}\" r=\"{2}\" "
                "stroke-dasharray=\"0 {4:.2f} {5:.2f} {3:.2f}\" transform=\"rotate(-90 {1} "
                "{1})\"/>\n",
                name, centre, radius, around, each * static_cast<double>(first),
                each * static_cast<double>(end - first));
        }
    }
    return out;
}

std::string rings(const ClusterHealth& health) {
    const RingView& ring = health.ring;
    const std::vector<Spoke> spokes = spokes_of(health);
    const std::size_t layers = spokes.empty() ? 0 : spokes.front().copies.size();
    std::string out;
    for (std::size_t layer = 0; layer < layers; ++layer) {
        const double thick = (outer - inner) / static_cast<double>(layers);
        const double to = outer - thick * static_cast<double>(layer);
        out += copy_ring(ring, spokes, layer, {to - thick + 4, to});
    }
    return out +
           band(spokes, outer + 14,
                [&](const Spoke& spoke) {
                    return spoke.is_lost ? "none" : risk_of(spoke.live, layers);
                }) +
           band(spokes, outer + 32, [](const Spoke& spoke) { return spoke.moves ? "moves" : ""; });
}

std::string words_in_the_middle(const RingView& ring) {
    return fmt::format(
        "<text class=\"head mid\" x=\"{0}\" y=\"{1}\">{2}</text>\n"
        "<text class=\"mid\" x=\"{0}\" y=\"{3}\">ring v{4}</text>\n"
        "<text class=\"small mid\" x=\"{0}\" y=\"{5}\">Q={6}  N={7}  R={8}  W={9}</text>\n",
        centre, centre - 14, xml_escaped(ring.cluster), centre + 12, ring.number, centre + 36,
        ring.partitions, ring.copies, ring.read_quorum, ring.write_quorum);
}

/// Returns the names of a group's nodes below `y`, and moves that past them.
std::string node_names(const ClusterHealth& health, const Groups& groups, std::size_t which,
                       double& y) {
    const RingView& ring = health.ring;
    constexpr double letter = 8.5;
    constexpr double left = legend_x + 30;
    std::string out;
    double x = width;
    for (std::size_t node = 0; node < ring.nodes.size(); ++node) {
        const std::string& name = ring.nodes[node].name;
        if (groups.of_node[node] != which || name == groups.names[which]) {
            continue;
        }
        const double room = letter * static_cast<double>(width_of(name) + 1);
        if (x + room > width - letter) {
            x = left;
            y += row_height * 0.8;
        }
        out += fmt::format("<text class=\"small{}\" x=\"{:.0f}\" y=\"{:.0f}\">{}</text>\n",
                           !health.is_up(health.members[node]) ? " gone" : "", x, y,
                           xml_escaped(name));
        x += room;
    }
    return out;
}

/// `y`: where it ends.
std::string legend(const ClusterHealth& health, double& y) {
    const RingView& ring = health.ring;
    const Groups groups = groups_of(ring);
    const auto rows = ring_key(health);
    const std::size_t first_group = rows.size() - groups.names.size();
    std::string out;
    for (std::size_t at = 0; at < rows.size(); ++at) {
        y += row_height * (at < first_group ? 1 : at == first_group ? 2 : 1.25);
        out += fmt::format(
            "<rect class=\"{}\" x=\"{}\" y=\"{:.0f}\" width=\"18\" height=\"18\" rx=\"4\"/><text "
            "x=\"{}\" y=\"{:.0f}\">{}</text>\n",
            rows[at].first, legend_x, y - 14, legend_x + 30, y, xml_escaped(rows[at].second));
        out += at < first_group ? "" : node_names(health, groups, at - first_group, y);
    }
    y += 2 * row_height;
    return out + fmt::format(
                     "<text class=\"small\" x=\"{0}\" y=\"{1:.0f}\">Each spoke is a partition, "
                     "each ring one of its copies.</text>\n"
                     "<text class=\"small\" x=\"{0}\" y=\"{2:.0f}\">Those with the fewest copies "
                     "up begin at the top.</text>\n",
                     legend_x, y, y + 18);
}

std::string style(const RingView& ring) {
    return "<style>text{font:15px system-ui,-apple-system,'Segoe UI','DejaVu Sans',sans-serif;"
           "fill:#1b1f24}.head{font-size:22px;font-weight:600}.small{font-size:12.5px;fill:#57606a}"
           ".mid{text-anchor:middle}.gone{fill:#a40e26;text-decoration:line-through}" +
           ring_colours(ring, "#fff") + "</style>\n";
}

std::string description(const ClusterHealth& health) {
    const RingView& ring = health.ring;
    const auto rows = ring_key(health);
    return xml_escaped(fmt::format("Version {} of the ring. {}.", ring.number,
                                   fmt::join(std::views::values(rows), ". ")));
}

}  // namespace

std::string xml_escaped(std::string_view text) {
    std::string out;
    for (const char c : as_utf8(text)) {
        const auto byte = static_cast<unsigned char>(c);
        if (c == '&') {
            out += "&amp;";
        } else if (c == '<') {
            out += "&lt;";
        } else if (c == '>') {
            out += "&gt;";
        } else if (c == '"') {
            out += "&quot;";
        } else {
            out += byte < 0x20 && c != '\t' && c != '\n' ? ' ' : c;
        }
    }
    return out;
}

std::vector<std::pair<std::string, std::string>> ring_key(const ClusterHealth& health) {
    const RingView& ring = health.ring;
    const std::size_t copies = ring.owners.empty() ? 0 : ring.owners.front().size();
    std::vector<unsigned> live;
    for (const Spoke& spoke : spokes_of(health)) {
        if (!spoke.is_lost) {
            live.push_back(spoke.live);
        }
    }
    std::vector<std::pair<std::string, std::string>> rows;
    if (health.lost > 0) {
        rows.emplace_back("none",
                          count_text(health.lost, "partition") + ": lost, keys may be missing");
    }
    for (unsigned up = 0; up <= copies; ++up) {
        if (const auto count = static_cast<std::size_t>(std::ranges::count(live, up)); count > 0) {
            rows.emplace_back(
                risk_of(up, copies),
                fmt::format("{}: {} of {} copies up", count_text(count, "partition"), up, copies));
        }
    }
    if (health.moving > 0) {
        rows.emplace_back("moves", count_text(health.moving, "partition") + ": moving");
        rows.emplace_back("g0 arrives", "a copy that is on its way");
    }
    if (!std::ranges::all_of(health.members, std::bind_front(&ClusterHealth::is_up, &health))) {
        rows.emplace_back("away", "a copy on a node that is down");
    }
    const Groups groups = groups_of(ring);
    for (std::size_t which = 0; which < groups.names.size(); ++which) {
        std::size_t nodes = 0;
        std::size_t up = 0;
        double share = 0;
        for (std::size_t node = 0; node < ring.nodes.size(); ++node) {
            if (groups.of_node[node] == which) {
                ++nodes;
                up += health.is_up(health.members[node]) ? 1 : 0;
                share += health.members[node].share;
            }
        }
        rows.emplace_back(fmt::format("g{}", has_colours(groups) ? which : 0),
                          fmt::format("{}: {} of {} up, {:.0f}% of the copies", groups.names[which],
                                      up, nodes, share * 100));
    }
    return rows;
}

std::string ring_colours(const RingView& ring, std::string_view background) {
    std::string out;
    const Groups groups = groups_of(ring);
    for (std::size_t which = 0; which < std::min(groups.names.size(), group_colours.size());
         ++which) {
        out += fmt::format(".g{0}{{fill:{1};stroke:{1}}}", which, group_colours.at(which));
    }
    for (std::size_t node = 0; node < ring.nodes.size(); ++node) {
        out += fmt::format(".n{}{{fill:{}}}", node,
                           group_colours.at(has_colours(groups) ? groups.of_node[node] : 0));
    }
    for (const auto& [name, colour] : {std::pair{"whole", "#2da44e"},
                                       {"fewer", "#e69f00"},
                                       {"few", "#d55e00"},
                                       {"none", "#a40e26"},
                                       {"moves", "#8250df"}}) {
        out += fmt::format(".{0}{{fill:{1};stroke:{1}}}", name, colour);
    }
    // Without a gap, the spokes of one colour look like one ring.
    if (ring.partitions <= most_single_arcs) {
        out += fmt::format("[aria-label^=copy] path:not(.away){{stroke:{};stroke-width:{:.2f}}}",
                           background, std::min(1.5, 160.0 / ring.partitions));
    }
    return out + fmt::format(
                     ".arrives{{fill-opacity:.3;stroke:none}}.away{{fill:{};stroke:#d55e00;stroke-"
                     "width:.6}}.band{{fill:none;stroke-width:14}}",
                     background);
}

std::string ring_figure(const ClusterHealth& health) {
    const RingView& ring = health.ring;
    constexpr double room = outer + 45;  // for the bands
    return fmt::format(
               "<svg viewBox=\"{0} {0} {1} {1}\" role=\"img\" aria-labelledby=\"ring-title\">\n"
               "<title id=\"ring-title\">{2}</title>\n",
               centre - room, 2 * room, description(health)) +
           rings(health) + words_in_the_middle(ring) + "</svg>\n";
}

std::string ring_svg(const ClusterHealth& health) {
    const RingView& ring = health.ring;
    double bottom = row_height;
    const std::string key = legend(health, bottom);
    const double height = std::ceil(std::max(least_height, bottom + 2 * row_height));
    std::string out = fmt::format(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {0} {1}\" width=\"{0}\" "
        "height=\"{1}\" role=\"img\" aria-labelledby=\"title desc\">\n"
        "<title id=\"title\">The ring of cluster {2}</title>\n<desc id=\"desc\">{3}</desc>\n",
        width, height, xml_escaped(ring.cluster), description(health));
    out += style(ring);
    out += fmt::format("<rect width=\"{}\" height=\"{}\" fill=\"#fff\"/>\n", width, height);
    return out + rings(health) + words_in_the_middle(ring) + key + "</svg>\n";
}

}  // namespace dynamo::cli
