#include "cli/ring/view/show.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "cli/common/cluster/print.h"
#include "cli/common/report/svg.h"

namespace dynamo::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

RingView ring_of(unsigned nodes, unsigned partitions, unsigned copies = 3) {
    RingView ring;
    ring.cluster = "dynamo";
    ring.digest = "0123456789abcdef";
    ring.number = 2;
    ring.copies = copies;
    ring.partitions = partitions;
    for (unsigned node = 0; node < nodes; ++node) {
        const std::string name = "n" + std::to_string(node + 1);
        ring.nodes.push_back({name, name, "z1", 100, "127.0.0.1:7100", "127.0.0.1:7101"});
    }
    for (unsigned partition = 0; partition < partitions; ++partition) {
        std::vector<unsigned> list;
        for (unsigned rank = 0; rank < std::min(copies, nodes); ++rank) {
            list.push_back((partition + rank) % nodes);
        }
        ring.owners.push_back(std::move(list));
    }
    return ring;
}

/// Of the map; the table below it is as wide as its names.
std::size_t widest(const std::string& text) {
    std::istringstream lines(text.substr(0, text.find("MAP")));
    std::size_t width = 0;
    for (std::string line; std::getline(lines, line);) {
        width = std::max(width, line.size());
    }
    return width;
}

TEST(ring_map, reads_down_as_a_preference_list) {
    const std::string text = map_text(ring_of(4, 16), 80, false);
    EXPECT_THAT(text, HasSubstr("    0  1 abcdabcd abcdabcd\n       2 bcdabcda bcdabcda\n"));
    EXPECT_THAT(text, Not(HasSubstr("\x1b")));
}

TEST(ring_map, keeps_to_the_width_that_there_is) {
    for (const std::size_t width : std::vector<std::size_t>{40, 80, 100, 160, 320}) {
        EXPECT_LE(widest(map_text(ring_of(4, 256), width, false)), width) << width;
    }
    EXPECT_EQ(widest(map_text(ring_of(4, 256), 80, false)), 80u) << "64 partitions a line";
}

TEST(ring_map, shows_what_is_missing_on_a_ring_with_fewer_nodes_than_copies) {
    const std::string text = map_text(ring_of(2, 8), 80, false);
    EXPECT_THAT(text, HasSubstr("    0  1 abababab\n       2 babababa\n"));
    EXPECT_THAT(text, HasSubstr("50.0%"));
}

TEST(ring_map, gives_every_node_of_a_large_ring_its_own_letter) {
    std::string marks;
    for (unsigned node = 0; node < 52; ++node) {
        EXPECT_EQ(marks.find(mark_of(node)), std::string::npos);
        marks += mark_of(node);
    }
    EXPECT_EQ(mark_of(52), '?');
}

TEST(ring_map, colours_letters_when_it_may) {
    EXPECT_THAT(map_text(ring_of(2, 8), 80, true), HasSubstr("\x1b[34ma\x1b[0m"));
}

TEST(ring_map, cuts_the_positions_into_equal_spans) {
    EXPECT_EQ(span_of(0, 1).first, std::string(32, '0'));
    EXPECT_EQ(span_of(0, 1).last, std::string(32, 'f'));
    EXPECT_EQ(span_of(5, 64).first, "14" + std::string(30, '0'));
    EXPECT_EQ(span_of(5, 64).last, "17" + std::string(30, 'f'));
    EXPECT_EQ(span_of(16383, 16384).first, "fffc" + std::string(28, '0'));
    EXPECT_EQ(span_of(16383, 16384).last, std::string(32, 'f'));
}

TEST(ring_map, joins_neighbours_into_ranges) {
    EXPECT_EQ(ranges_text({0, 1, 2, 5, 7, 8}), "0-2,5,7-8");
    EXPECT_EQ(ranges_text({}), "");
}

TEST(ring_map, names_a_node_that_is_not_there) {
    EXPECT_EQ(*node_by_name(ring_of(3, 8), "n2"), 1u);
    EXPECT_EQ(node_by_name(ring_of(3, 8), "n9").error().code, Code::bad_request);
}

std::string svg_of(const RingView& ring, int down = 0) {
    std::vector<Result<NodeStatus>> reports(ring.nodes.size());
    std::fill_n(reports.begin(), down, fail(Code::unreachable, "down"));
    return ring_svg(assess_health(ring, reports));
}

TEST(ring_picture, escapes_what_names_hold) {
    EXPECT_EQ(xml_escaped("a<b>&\"c\x01\xff"), "a&lt;b&gt;&amp;&quot;c \xEF\xBF\xBD");
    RingView ring = ring_of(1, 1);
    ring.nodes[0].name = "<script>";
    EXPECT_THAT(svg_of(ring), Not(HasSubstr("<script>")));
}

TEST(ring_picture, draws_an_arc_for_every_copy_and_joins_those_nobody_could_tell_apart) {
    const auto arcs = [](const std::string& svg) {
        std::size_t count = 0;
        for (auto at = svg.find("<path"); at != std::string::npos; at = svg.find("<path", at + 1)) {
            ++count;
        }
        return count;
    };
    EXPECT_EQ(arcs(svg_of(ring_of(5, 64))), 3u * 64);
    EXPECT_EQ(arcs(svg_of(ring_of(1, 4096))), 1u);
    EXPECT_EQ(svg_of(ring_of(5, 64)).find("nan"), std::string::npos);
}

TEST(ring_picture, counts_partitions_by_the_copies_that_are_up) {
    const std::string svg = svg_of(ring_of(4, 8), 2);
    EXPECT_THAT(svg, HasSubstr(">4 partitions: 1 of 3 copies up<"));
    EXPECT_THAT(svg, HasSubstr(">4 partitions: 2 of 3 copies up<"));
}

TEST(ring_history, dates_a_member_from_the_ring_that_added_it) {
    RingView ring = ring_of(2, 8);
    ring.history = {{1, "d1", 1000, "n1", 1, 0, {{"add", ring.nodes[0], 1000, "first"}}},
                    {2, "d2", 2000, "n1", 2, 8, {{"add", ring.nodes[1], 2000, ""}}}};
    EXPECT_EQ(since_text(member_since(ring, "n1")), "v1");
    EXPECT_EQ(since_text(member_since(ring, "n2")), "v2");
    EXPECT_EQ(since_text(member_since(ring, "n3")), "-");
    EXPECT_THAT(history_table(ring).text(), HasSubstr("add n1 (first)"));
    // Ring 1 is forgotten, and what it changed stands with ring 2.
    ring.history[1].changes.push_back(ring.history[0].changes[0]);
    ring.history.erase(ring.history.begin());
    EXPECT_EQ(since_text(member_since(ring, "n1")), "<=v2");
}

}  // namespace
}  // namespace dynamo::cli
