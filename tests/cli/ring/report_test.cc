#include "cli/common/report/report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/common/report/html.h"
#include "tests/cli/ring/ring_of_three.h"

namespace dynamo::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

/// Returns what a reader of the page sees.
std::string shown(std::string_view html) {
    std::string text;
    bool in_tag = false;
    for (const char c : html) {
        if (c == '<' || c == '>') {
            in_tag = c == '<';
        } else if (!in_tag) {
            text += c;
        }
    }
    return text;
}

std::string commands_of(const std::string& step) {
    std::string commands;
    const std::string html = html_step(step);
    for (std::size_t at = html.find("<code>"); at != std::string::npos;
         at = html.find("<code>", at + 1)) {
        commands += shown(html.substr(at, html.find("</code>", at) - at)) + "\n";
    }
    return commands;
}

TEST(report, begins_with_the_verdict) {
    const Report well{.health = assess_health(three_nodes(), all_well())};
    EXPECT_THAT(report_html(well), HasSubstr("<title>healthy: 3 of 3 nodes up – dynamo</title>"));
    auto reports = all_well();
    reports[2] = fail(Code::unreachable, "refused");
    const std::string page = report_html({.health = assess_health(three_nodes(), reports)});
    EXPECT_THAT(page, HasSubstr("<title>degraded: 1 problem – dynamo</title>"));
    EXPECT_LT(page.find("n3 at 127.0.0.1:7103 does not answer"), page.find("<h2>Nodes</h2>"));
}

TEST(report, marks_the_commands_in_every_next_step) {
    auto reports = all_well();
    reports[2] = fail(Code::unreachable, "refused");
    reports[0]->peers[1].suspected = reports[1]->peers[1].suspected = true;
    const ClusterHealth silent = assess_health(three_nodes(), reports);
    EXPECT_EQ(commands_of(silent.reasons.at(0).next),
              "dyn-ring replace n3 127.0.0.1:7103 --lost\ndyn-ring commit\n"
              "dyn-ring remove n3 --lost\ndyn-ring commit\n");

    reports = all_well();
    reports[0]->drained = true;
    reports[0]->peers[0].suspected = true;
    const ClusterHealth drained = assess_health(three_nodes(), reports);
    EXPECT_EQ(commands_of(drained.reasons.at(0).next), "dyn-ring undrain n1\n");
    EXPECT_EQ(commands_of(drained.reasons.at(1).next), "dyn-ring rtt\n");

    EXPECT_EQ(commands_of("look at my-dyn-1, the dyn-ring, or none"), "dyn-ring\n");
    EXPECT_EQ(shown(html_step("a & b; c")), "a &amp; b;\nc");
}

TEST(report, shows_text_of_others_as_text) {
    const std::string hostile = "<script>alert(1)</script>\"'&\x1b";
    RingView ring = three_nodes();
    ring.cluster = hostile;
    ring.staged.push_back({"add", node("n4"), 0, hostile});
    for (NodeInfo* node : {&ring.nodes[1], &ring.staged[0].node}) {
        node->name = node->zone = node->client_address = hostile;
    }
    ring.leaving = {ring.nodes[1]};
    ring.moving = {{0, {hostile}, {hostile}, {}, 1}};
    ring.history.push_back({1, hostile, 0, hostile, 3, 0, ring.staged});
    auto reports = all_well();
    reports[0]->warnings = {{hostile, "dyn-ring " + hostile}};
    reports[1] = fail(Code::unreachable, "refused");
    reports.push_back(reports[1]);
    Report report{.health = assess_health(ring, reports)};
    report.transfers = transfers_of(report.health);
    const std::string page = report_html(report);
    EXPECT_THAT(page, Not(HasSubstr("<script")));
    EXPECT_THAT(page, Not(HasSubstr("\x1b")));
    EXPECT_THAT(page, HasSubstr("&lt;script&gt;alert(1)&lt;/script&gt;&quot;"));
}

TEST(report, draws_a_band_without_what_only_browsers_know) {
    const std::string page = report_html({.health = assess_health(three_nodes(), all_well())});
    EXPECT_THAT(page, HasSubstr("<circle class=\"band "));
    EXPECT_THAT(page, Not(HasSubstr("pathLength")));
}

TEST(report, counts_the_keys_if_that_is_known) {
    Report report{.health = assess_health(three_nodes(), all_well())};
    EXPECT_THAT(report_html(report), Not(HasSubstr("keys</span>")));
    report.keys = KeyCount{.keys = 1200, .exact = false};
    EXPECT_THAT(report_html(report), HasSubstr("about 1200 keys</span>"));
}

}  // namespace
}  // namespace dynamo::cli
