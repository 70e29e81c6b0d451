#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "cli/common/cluster/data_nodes.h"
#include "cli/common/cluster/print.h"
#include "cli/common/cluster/transfers.h"
#include "cli/ring/view/difference.h"
#include "libdynamo/health/progress.h"
#include "libdynamo/stop/absence.h"
#include "libdynamo/stop/drain.h"
#include "libdynamo/transfers/transfers.h"
#include "libdynamo/transfers/wait.h"
#include "tests/cli/ring/ring_of_three.h"

namespace dynamo::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

std::vector<std::string> texts_of(const ClusterHealth& survey,
                                  std::string ClusterHealth::Reason::* text) {
    std::vector<std::string> texts;
    for (const auto& reason : survey.reasons) texts.push_back(reason.*text);
    return texts;
}
auto reasons_of(const ClusterHealth& survey) {
    return texts_of(survey, &ClusterHealth::Reason::what);
}
auto next_steps_of(const ClusterHealth& survey) {
    return texts_of(survey, &ClusterHealth::Reason::next);
}

TEST(survey, finds_nothing_wrong_with_a_healthy_ring) {
    const ClusterHealth survey = assess_health(three_nodes(), all_well());
    EXPECT_TRUE(survey.healthy());
    EXPECT_EQ(survey.verdict(), "healthy: 3 of 3 nodes up");
    EXPECT_DOUBLE_EQ(survey.members[0].share, 1.0 / 3);
    EXPECT_EQ(survey.members[0].partitions, 4u);
}

TEST(survey, says_which_disk_an_outage_fills_first) {
    const std::vector<DiskUse> disks{
        {"n1", 100U << 20, 1U << 20}, {"n2", 60U << 20, 2U << 20}, {"n3"}};
    auto reports = all_well();
    ClusterHealth survey = assess_health(three_nodes(), reports);
    note_growth(survey, disks);
    EXPECT_THAT(survey.notes, IsEmpty());
    reports[2] = fail(Code::unreachable, "refused");
    survey = assess_health(three_nodes(), reports);
    note_growth(survey, disks);
    EXPECT_THAT(survey.notes,
                ElementsAre("hints and tombstones stay while n3 is down: n2 grows by 2.0 MiB an "
                            "hour, and at this rate its disk is full in 30 hours"));
}

TEST(survey, names_a_node_that_does_not_answer_and_when_it_was_last_heard) {
    auto reports = all_well();
    reports[2] = fail(Code::unreachable, "refused");
    reports[0]->peers[1] = {node("n3").id, true, 9000, 5};
    reports[0]->hints_held = 5;
    reports[1]->peers[1] = {node("n3").id, true, 4000, 0};
    const ClusterHealth survey = assess_health(three_nodes(), reports);
    EXPECT_THAT(reasons_of(survey),
                ElementsAre("n3 at 127.0.0.1:7103 does not answer", "n1 holds 5 hints for n3"));
    EXPECT_EQ(survey.members[2].silent_ms, 4000);
    EXPECT_EQ(survey.members[2].state, "down");
    EXPECT_THAT(status_text(survey), HasSubstr("4s ago"));
}

TEST(survey, names_a_lost_majority_and_begins_with_what_fails) {
    RingView ring = three_nodes();
    for (const std::size_t at : {0, 2}) {
        ring.nodes[at].zone = "h1";
    }
    auto reports = all_well();
    reports[0] = reports[2] = fail(Code::unreachable, "refused");
    for (PeerView& peer : reports[1]->peers) {
        peer.suspected = true;
    }
    const ClusterHealth survey = assess_health(ring, reports);
    EXPECT_EQ(survey.verdict(),
              "degraded: reads fail without -r 1; writes fail without -w 1; locks and consistent "
              "keys fail in 4 of 4 partitions; zone h1 is down (2 nodes); no majority: 2 of 3 "
              "members are down, so the ring cannot change");
    EXPECT_THAT(
        next_steps_of(survey),
        ElementsAre("start n1, n3", HasSubstr("dyn-ring remove n1 n3 --lost --without-majority,")));
}

TEST(survey, names_a_refused_key_pair_instead_of_the_network) {
    auto reports = all_well();
    reports[0]->peers[1].suspected = reports[1]->peers[1].suspected = true;
    for (PeerView& peer : reports[2]->peers) peer.suspected = peer.refuses_key = true;
    EXPECT_THAT(reasons_of(assess_health(three_nodes(), reports)),
                ElementsAre("a key pair is refused between n3 and n1, n2"));
}

TEST(survey, takes_other_access_files_for_a_fault_and_other_releases_for_a_note) {
    auto reports = all_well();
    reports[0]->release = reports[1]->release = "0.8.0";
    EXPECT_EQ(assess_health(three_nodes(), reports).verdict(),
              "healthy: 3 of 3 nodes up; releases differ: before 0.8 on n3 and 0.8.0 on n1, n2");
    reports[0]->access = reports[1]->access = "revoked";
    reports[2]->access = "granted";
    EXPECT_THAT(reasons_of(assess_health(three_nodes(), reports)),
                ElementsAre(HasSubstr("access files differ between n1, n2 and n3")));
}

TEST(survey, shows_a_planned_change_as_no_outage) {
    RingView ring = three_nodes();
    ring.moving = {{0, {"n1", "n2", "n3"}, {"n3"}, {}, 2}};
    EXPECT_EQ(assess_health(ring, all_well()).verdict(),
              "changing: 1 partition is moving; all keys can be read and written");
}

TEST(survey, takes_a_closed_prefix_for_a_fault) {
    RingView ring = three_nodes();
    ring.rules = {{.prefix = "seat:", .consistency = PrefixRule::Consistency::closed}};
    EXPECT_THAT(next_steps_of(assess_health(ring, all_well())),
                ElementsAre(HasSubstr("dyn-ring prefix seat: --consistent")));
}

TEST(survey, lists_names_as_people_count) {
    EXPECT_EQ(names_text({"n10", "n2", "n1"}), "n1, n2, n10");
    EXPECT_EQ(names_text({"a", "b", "c", "d", "e", "f", "g", "h"}), "a, b, c, d, e, f and 2 more");
}

TEST(survey, names_nodes_that_do_not_hear_each_other) {
    auto reports = all_well();
    reports[0]->peers[0].suspected = true;
    EXPECT_THAT(reasons_of(assess_health(three_nodes(), reports)),
                ElementsAre("n1 does not hear n2"));
}

TEST(survey, names_a_node_with_an_older_ring_or_a_full_disk) {
    auto reports = all_well();
    reports[1]->ring = 1;
    reports[2]->writes_refused = true;
    const ClusterHealth survey = assess_health(three_nodes(), reports);
    EXPECT_THAT(reasons_of(survey),
                ElementsAre("n2 knows ring 1, not 2", "n3 refuses writes: its disk is full"));
    EXPECT_EQ(survey.members[1].state, "behind");
    EXPECT_EQ(survey.members[2].state, "full");
}

TEST(survey, advises_a_lower_weight_for_a_full_disk_only_if_that_can_help) {
    RingView ring = three_nodes();
    ring.copies = 2;
    ring.nodes[1].weight = 50;
    auto reports = all_well();
    reports[1]->writes_refused = true;
    const auto step = [&] { return next_steps_of(assess_health(ring, reports)).at(0); };
    EXPECT_THAT(step(), HasSubstr("dyn-ring set n2 --weight 25"));
    ring.moving = {{0, {"n1", "n2"}, {"n3"}, {"n1"}, 2}};
    EXPECT_THAT(step(), HasSubstr("already handing over partitions: dyn-ring transfers"));
    ring.moving = {{0, {"n1", "n2"}, {"n3"}, {"n2"}, 2}};
    EXPECT_THAT(step(), HasSubstr("dyn-ring set n2 --weight 25")) << "it keeps that partition";
    ring.nodes[1].weight = 1;
    EXPECT_EQ(step(), "make room there; it already has the lowest weight");
}

TEST(survey, counts_no_full_node_for_the_majority_of_a_consistent_key) {
    RingView ring = three_nodes();
    ring.read_quorum = ring.write_quorum = 1;
    auto reports = all_well();
    reports[1]->writes_refused = true;
    EXPECT_FALSE(assess_health(ring, reports).is_outage);
    reports[2] = fail(Code::unreachable, "refused");
    EXPECT_THAT(assess_health(ring, reports).effect, HasSubstr("locks and consistent keys fail"));
}

TEST(survey, knows_a_stranger_at_the_address_of_a_member) {
    auto reports = all_well();
    reports[1]->node.id = std::string(32, 'f');
    reports[1]->ring = 0;
    reports[0]->peers[0].suspected = true;
    const ClusterHealth survey = assess_health(three_nodes(), reports);
    EXPECT_THAT(reasons_of(survey), ElementsAre("another daemon answers at 127.0.0.1:7102, the "
                                                "address of n2"));
    EXPECT_EQ(survey.members[1].state, "stranger");
}

TEST(survey, names_a_node_that_rebuilds_what_it_lost) {
    EXPECT_THAT(reasons_of(assess_health(three_nodes(), all_well(), {{}, {.rebuilding = 7}})),
                ElementsAre("n2 rebuilds 7 partitions"));
}

TEST(survey, takes_numbers_that_a_node_has_not_told_for_unknown) {
    const NodeWork untold{.error = "timed out"};
    const ClusterHealth one = assess_health(three_nodes(), all_well(), {{}, untold});
    EXPECT_EQ(one.verdict(), "degraded: n2 does not tell whether data is lost: timed out");
    EXPECT_TRUE(one.serves_all_keys());
    EXPECT_FALSE(is_at_rest(one, 2));
    EXPECT_NE(absence_of(one, {0}).felt, "");
    EXPECT_FALSE(
        assess_health(three_nodes(), all_well(), {untold, untold, untold}).serves_all_keys());
}

TEST(survey, does_not_call_a_ring_healthy_that_all_members_have_left_behind) {
    auto reports = all_well();
    for (auto& report : reports) report->ring = 3;
    EXPECT_THAT(reasons_of(assess_health(three_nodes(), reports)),
                ElementsAre("ring 3 was committed meanwhile"));
}

TEST(survey, counts_hints_for_nodes_that_the_ring_has_lost) {
    auto reports = all_well();
    reports[0]->hints_held = 7;
    EXPECT_THAT(reasons_of(assess_health(three_nodes(), reports)),
                ElementsAre("n1 holds 7 hints for others"));
}

TEST(survey, tells_of_a_vote_that_is_open_until_the_ring_is_known) {
    auto reports = all_well();
    EXPECT_TRUE(status_json(assess_health(three_nodes(), reports))["open_vote"].is_null());
    reports[1]->vote_open = true;
    const ClusterHealth open = assess_health(three_nodes(), reports);
    EXPECT_THAT(reasons_of(open), ElementsAre("the vote on ring 3 is open"));
    EXPECT_EQ(status_json(open)["open_vote"], 3);
    EXPECT_THAT(
        status_text(open),
        HasSubstr("VOTE on ring v3 is open: a "
                  "majority of the 3 members has to answer before it is made or dropped\n"));
    reports[1]->ring = 1;
    EXPECT_EQ(assess_health(three_nodes(), reports).open_vote, 0u) << "ring 2 has been chosen";
}

TEST(survey, names_the_way_out_for_a_node_that_was_removed_and_is_silent) {
    RingView ring = three_nodes();
    ring.leaving = {node("n4")};
    auto reports = all_well();
    reports.push_back(fail(Code::unreachable, "nobody there"));
    EXPECT_THAT(reasons_of(assess_health(ring, reports)),
                ElementsAre("n4 was removed without handing over, and does not answer"));
    EXPECT_THAT(next_steps_of(assess_health(ring, reports)),
                ElementsAre(HasSubstr("dyn-ring remove n4 --lost")));
}

TEST(survey, shows_what_several_nodes_report_once_with_its_next_step) {
    auto reports = all_well();
    const NodeWarning moved{"n3 is at 10.0.0.9:7100", "dyn-ring set n3"};
    reports[0]->warnings = reports[1]->warnings = {moved};
    const ClusterHealth survey = assess_health(three_nodes(), reports);
    EXPECT_THAT(reasons_of(survey), ElementsAre(moved.what));
    EXPECT_THAT(next_steps_of(survey), ElementsAre(moved.next));
}

TEST(survey, finds_two_nodes_too_few_for_three_copies_but_not_one) {
    RingView ring = three_nodes();
    ring.nodes.resize(2);
    ring.owners = {{0, 1}};
    EXPECT_THAT(reasons_of(assess_health(ring, {status_of("n1"), status_of("n2")})),
                ElementsAre("2 nodes cannot hold 3 copies of a key"));
    ring.nodes.resize(1);
    ring.owners = {{0}};
    EXPECT_THAT(reasons_of(assess_health(ring, {status_of("n1")})), IsEmpty());
}

TEST(survey, does_not_take_staged_changes_for_a_fault) {
    RingView ring = three_nodes();
    ring.staged.push_back({"add", node("n4"), 0, "more room"});
    const ClusterHealth survey = assess_health(ring, all_well());
    EXPECT_TRUE(survey.healthy());
    EXPECT_THAT(status_text(survey),
                HasSubstr("STAGED add n4 127.0.0.1:7104 zone z1 weight 100  # more room\n"));
}

TEST(status, is_one_screen) {
    EXPECT_EQ(status_text(assess_health(three_nodes(), all_well())),
              "RING v2  dynamo  01234567  Q=4 N=3 R=2 W=2\n"
              "NODE  ZONE  WEIGHT  STATE  SHARE    BYTES  HINTS  SEEN  ADDRESS\n"
              "n1    z1       100  up     33.3%  2.0 KiB      0  now   127.0.0.1:7101\n"
              "n2    z1       100  up     33.3%  2.0 KiB      0  now   127.0.0.1:7102\n"
              "n3    z1       100  up     33.3%  2.0 KiB      0  now   127.0.0.1:7103\n"
              "DATA keys not counted yet, 6.0 KiB in all copies\n"
              "healthy: 3 of 3 nodes up\n");
}

TEST(status, has_the_number_of_keys_that_the_nodes_have_counted) {
    ClusterHealth survey = assess_health(three_nodes(), all_well());
    estimate_keys(survey, {2, 100});
    EXPECT_THAT(status_text(survey), HasSubstr("DATA about 200 keys, 6.0 KiB"));
    EXPECT_TRUE(status_json(survey)["keys_estimated"]);
    estimate_keys(survey, {3 * 4, 3 * 203});
    EXPECT_THAT(status_text(survey), HasSubstr("DATA 203 keys, 6.0 KiB"));
    EXPECT_EQ(status_json(survey)["keys"], 203);
    EXPECT_EQ(status_json(survey)["bytes"], 3 * 2048);
}

TEST(status, says_when_the_last_write_wins) {
    RingView ring = three_nodes();
    ring.last_write_wins = true;
    const ClusterHealth survey = assess_health(ring, all_well());
    EXPECT_THAT(status_text(survey), HasSubstr("N=3 R=2 W=2  last write wins\n"));
    EXPECT_EQ(status_json(survey)["last_write_wins"], true);
}

TEST(absence, is_felt_when_too_few_copies_are_left) {
    const ClusterHealth well = assess_health(three_nodes(), all_well());
    const Absence one = absence_of(well, {1});
    EXPECT_EQ(one.felt, "");
    EXPECT_EQ(one.partitions, 4u);
    EXPECT_EQ(one.copies, 2u);

    const Absence two = absence_of(well, {0, 1});
    EXPECT_EQ(two.felt,
              "without n1 and n2, 4 partitions have too few reachable copies for R=2 W=2");
    EXPECT_EQ(two.copies, 1u);

    auto reports = all_well();
    reports[2]->drained = true;
    const ClusterHealth drained = assess_health(three_nodes(), reports);
    EXPECT_THAT(reasons_of(drained), ElementsAre("n3 is drained"));
    EXPECT_EQ(drained.members[2].state, "drained");
    EXPECT_EQ(absence_of(drained, {1}).felt,
              "without n2, 4 partitions have too few reachable copies for R=2 W=2: n3 is "
              "drained as well");
    EXPECT_EQ(absence_of(drained, {2}).felt, "") << "that is what it is drained for";

    RingView all_needed = three_nodes();
    all_needed.write_quorum = 3;
    const ClusterHealth strict = assess_health(all_needed, all_well());
    EXPECT_THAT(absence_of(strict, {0}).felt, HasSubstr("for R=2 W=3"));
}

TEST(absence, is_felt_by_a_change_that_is_under_way) {
    RingView ring = three_nodes();
    ring.moving = {{0, {"n1", "n2"}, {"n3"}, {"n1"}, 2}};
    const ClusterHealth survey = assess_health(ring, all_well());
    EXPECT_EQ(absence_of(survey, {0}).felt, "a change of the ring is under way and may need n1");
}

TEST(drained, node_has_requests_and_hints_left_until_it_has_not) {
    auto reports = all_well();
    reports[0]->peers[1] = {node("n3").id, true, 9000, 5};
    const ClusterHealth survey = assess_health(three_nodes(), reports);
    const MemberReport& first = survey.members[0];
    EXPECT_EQ(left_at(survey, survey.members[1], {true, 0, 800, 0}), "");
    EXPECT_EQ(left_at(survey, survey.members[1], {true, 0, 20, 0}),
              "clients that still send requests");
    EXPECT_EQ(left_at(survey, first, {true, 2, 0, 7}),
              "2 requests in progress, 5 hints for n3 (it does not answer), 2 hints for others");
}

/// n3 takes partitions 0 and 1 over from n1 and n2; n4 has left.
RingView moving_ring() {
    RingView ring = three_nodes();
    ring.moving = {{0, {"n1", "n2"}, {"n3"}, {"n1"}, 2}, {1, {"n1", "n2"}, {}, {"n1", "n3"}, 2}};
    ring.leaving = {node("n4")};
    return ring;
}

TEST(transfers, have_a_row_for_each_node_that_has_something_left) {
    auto reports = all_well();
    reports.push_back(status_of("n4"));
    const ClusterHealth survey =
        assess_health(moving_ring(), reports, {{}, {}, {}, {.leaving = 5}});
    const auto rows = transfers_of(survey);
    ASSERT_EQ(rows.size(), 2u);
    EXPECT_EQ(rows[0].node, "n3");
    EXPECT_TRUE(rows[0].gains);
    EXPECT_EQ(rows[0].left, 1u);
    EXPECT_THAT(rows[0].partners, ElementsAre("n1", "n2"));
    EXPECT_EQ(rows[1].node, "n4");
    EXPECT_FALSE(rows[1].gains);
    EXPECT_EQ(rows[1].left, 5u);
    EXPECT_THAT(blockers_of(rows), IsEmpty());
    EXPECT_THAT(reasons_of(survey),
                ElementsAre("2 partitions are moving", "n4 has left and hands over what it holds"));
    EXPECT_THAT(status_text(survey), HasSubstr("n4    z1       100  leaving   0.0%"));
}

TEST(transfers, name_what_stands_in_their_way) {
    const Result<NodeStatus> silent = fail(Code::unreachable, "nobody there");
    const auto blocker = [](std::vector<Result<NodeStatus>> reports, std::size_t row) {
        return transfers_of(assess_health(moving_ring(), std::move(reports)))[row].blocker;
    };
    EXPECT_EQ(blocker({status_of("n1"), silent, status_of("n3"), status_of("n4")}, 0),
              "waits for n2");
    EXPECT_EQ(blocker({status_of("n1"), silent, status_of("n3"), status_of("n4")}, 1),
              "may wait: n2 does not answer");
    EXPECT_EQ(blocker({status_of("n1"), status_of("n2"), silent, status_of("n4")}, 0),
              "n3 does not answer");
    EXPECT_EQ(blocker({status_of("n1"), status_of("n2"), status_of("n3"), silent}, 1),
              "n4 does not answer");
    NodeStatus full = status_of("n3");
    full.writes_refused = true;
    EXPECT_EQ(blocker({status_of("n1"), status_of("n2"), full, status_of("n4")}, 0),
              "the disk of n3 is full");
}

TEST(transfers, count_as_done_what_the_last_change_gave_and_is_complete) {
    RingView before = three_nodes();
    before.owners = {{0, 1}, {0, 1}, {0, 1}, {0, 2, 1}};
    auto reports = all_well();
    reports.push_back(status_of("n4"));
    const ClusterHealth survey = assess_health(moving_ring(), reports);
    auto rows = transfers_of(survey);
    EXPECT_FALSE(rows[0].done);
    count_done(survey.ring, before, rows);
    EXPECT_EQ(rows[0].done, 2u) << "partition 2 moves no more, and 1 is complete at n3";
    EXPECT_FALSE(rows[1].done);
}

TEST(transfers, tell_a_pace_that_was_set_by_hand) {
    auto reports = all_well();
    reports.push_back(status_of("n4"));
    auto rows = transfers_of(assess_health(moving_ring(), reports));
    rows[0].pace = BackgroundPace{.rate = 1024};
    EXPECT_THAT(blockers_of(rows), IsEmpty());
    rows[0].pace->fixed = true;
    EXPECT_THAT(blockers_of(rows), ElementsAre("n3 receives data at 1.0 KiB/s by hand"));
    EXPECT_THAT(transfers_table(rows).text(), HasSubstr("moves at 1.0 KiB/s by hand\n"));
}

/// n3 takes over and n4 hands over, and each counts what it does.
ClusterHealth moving_survey(const NodeWork& taker, const NodeWork& leaver,
                            const RingView& ring = moving_ring()) {
    auto reports = all_well();
    reports.push_back(status_of("n4"));
    return assess_health(ring, reports, {{}, {}, taker, leaver});
}

TEST(headway, is_made_by_partitions_that_arrive_and_that_are_handed_over) {
    Headway headway;
    EXPECT_TRUE(headway.is_made_in(moving_survey({}, {.leaving = 9})));
    EXPECT_FALSE(headway.is_made_in(moving_survey({}, {.leaving = 9})));
    EXPECT_TRUE(headway.is_made_in(moving_survey({}, {.leaving = 8})));
    RingView ring = moving_ring();
    ring.moving.erase(ring.moving.begin());
    EXPECT_TRUE(headway.is_made_in(moving_survey({}, {.leaving = 8}, ring)));
    EXPECT_FALSE(headway.is_made_in(moving_survey({}, {.leaving = 8}, ring)));
    ring.number = 1;
    ring.moving.clear();
    EXPECT_FALSE(headway.is_made_in(moving_survey({}, {.leaving = 8}, ring))) << "an older ring";
}

TEST(headway, is_made_in_the_midst_of_a_large_partition_and_not_by_beginning_again) {
    Headway headway;
    EXPECT_TRUE(headway.is_made_in(moving_survey({.offers = 10, .comparisons = 3}, {})));
    EXPECT_TRUE(headway.is_made_in(moving_survey({.offers = 11, .comparisons = 3}, {})));
    EXPECT_FALSE(headway.is_made_in(moving_survey({.offers = 15, .comparisons = 7}, {})));
    EXPECT_FALSE(headway.is_made_in(moving_survey({}, {}))) << "it did not tell";
    EXPECT_TRUE(headway.is_made_in(moving_survey({.offers = 16, .comparisons = 7}, {})));
}

TEST(headway, is_not_made_by_a_node_that_waits_for_another) {
    auto reports = all_well();
    reports[1] = fail(Code::unreachable, "nobody there");
    reports.push_back(status_of("n4"));
    Headway headway;
    EXPECT_TRUE(headway.is_made_in(assess_health(moving_ring(), reports, {{}, {}, {.offers = 1}})));
    EXPECT_FALSE(
        headway.is_made_in(assess_health(moving_ring(), reports, {{}, {}, {.offers = 2}})));
}

TEST(waiting, ends_when_all_who_answer_know_the_ring_and_nothing_moves) {
    const ClusterHealth well = assess_health(three_nodes(), all_well());
    EXPECT_TRUE(is_at_rest(well, 2));
    EXPECT_FALSE(is_at_rest(well, 3));
    RingView ring = three_nodes();
    ring.leaving = {node("n4")};
    auto reports = all_well();
    reports.push_back(status_of("n4"));
    EXPECT_FALSE(is_at_rest(assess_health(ring, reports), 2));
    reports[3] = fail(Code::unreachable, "nobody there");
    EXPECT_TRUE(is_at_rest(assess_health(ring, reports), 2));
    reports[0]->vote_open = true;
    EXPECT_FALSE(is_at_rest(assess_health(ring, reports), 2)) << "another may be made any moment";
}

TEST(waiting, goes_on_until_every_member_has_heard_that_the_data_has_moved) {
    auto reports = all_well();
    const auto seen = [&] {
        return assess_health(three_nodes(), reports, {{}, {}, {.moving = 2}});
    };
    EXPECT_FALSE(is_at_rest(seen(), 2));
    EXPECT_THAT(obstacles_of(seen(), {}, 2),
                ElementsAre("n3 has not heard that all data has moved"));
    EXPECT_EQ(seen().state(), "changing");
    EXPECT_EQ(status_json(seen())["moving"], 2);
    EXPECT_THAT(absence_of(seen(), {0}).felt, HasSubstr("may need n1"));
    reports[2] = fail(Code::unreachable, "nobody there");
    EXPECT_TRUE(is_at_rest(seen(), 2));
}

TEST(waiting, goes_on_while_who_leaves_delivers_hints) {
    RingView ring = three_nodes();
    ring.leaving = {node("n4")};
    auto reports = all_well();
    reports.push_back(status_of("n4"));
    const auto with = [&](std::uint64_t hints) {
        return assess_health(ring, reports, {{}, {}, {}, {.hints = hints}});
    };
    Headway headway;
    (void)headway.is_made_in(with(9));
    EXPECT_TRUE(headway.is_made_in(with(8)));
    EXPECT_FALSE(headway.is_made_in(with(8)));
    EXPECT_EQ(obstacles_of(with(8), transfers_of(with(8)), 2),
              std::vector<std::string>{"n4 delivers 8 hints"});
}

TEST(waiting, names_what_holds_a_change_up_or_else_what_moves) {
    const auto obstacles = [](const ClusterHealth& survey) {
        return obstacles_of(survey, transfers_of(survey), 2);
    };
    auto reports = all_well();
    reports[1]->ring = 1;
    EXPECT_THAT(obstacles(assess_health(three_nodes(), reports)),
                ElementsAre("n2 knows ring 1, not 2"));
    EXPECT_THAT(obstacles(moving_survey({}, {.leaving = 5})),
                ElementsAre("n3 receives 1 partitions", "n4 sends 5 partitions"));
    reports = all_well();
    reports[2] = fail(Code::unreachable, "nobody there");
    reports.push_back(fail(Code::unreachable, "nobody there"));
    EXPECT_THAT(obstacles(assess_health(moving_ring(), reports)),
                ElementsAre("n3 cannot take over: n3 does not answer"));
}

TEST(data_nodes, keep_a_leaving_node_apart_from_the_member_with_its_name_or_address) {
    RingView ring = three_nodes();
    ring.leaving = {node("n4"), node("n5")};
    ring.leaving[0].name = "n1";
    ring.leaving[1].client_address = ring.nodes[1].client_address;
    EXPECT_EQ(data_nodes(ring).size(), 5U);
    EXPECT_EQ(addressable_data_nodes(ring).back().name, "n1.00000000");
}

TEST(difference, names_who_came_and_went_and_what_moved) {
    const RingView before = three_nodes();
    RingView after = three_nodes();
    after.nodes = {node("n1"), node("n2"), node("n4")};
    after.nodes[1].weight = 200;
    after.owners[3] = {0, 1, 2};
    EXPECT_TRUE(difference_of(before, before).none());
    const RingDifference difference = difference_of(before, after);
    EXPECT_EQ(difference_text(difference),
              "+ n4 127.0.0.1:7104 zone z1 weight 100\n"
              "- n3 127.0.0.1:7103 zone z1 weight 100\n"
              "! n2 127.0.0.1:7102 zone z1 weight 100 -> n2 127.0.0.1:7102 zone z1 weight 200\n"
              "0 n1,n2,n3 -> n1,n2,n4\n"
              "1 n2,n3,n1 -> n2,n4,n1\n"
              "2 n3,n1,n2 -> n4,n1,n2\n"
              "3 n1,n3,n2 -> n1,n2,n4\n");
    EXPECT_EQ(difference_json(difference)["partitions"][3]["before"][1], "n3");
}

TEST(progress, has_the_time_left_at_the_pace_so_far_unless_a_node_is_paused) {
    RingView ring = three_nodes();
    ring.owners[0] = {0, 1, 2};
    ring.moving = {{0, {"n1", "n2"}, {"n3"}, {"n1"}, 2}};
    ring.history = {{.wall_ms = 1000, .moves = 4}};
    const QuorumLists lists = {{0, {{{ring.nodes[0].id, ring.nodes[1].id}, {3, 2, 2}}}}};
    const std::vector<Result<NodeStatus>> reports(3);
    const auto made = assess_health(ring, reports, {}, lists).progress(7000);
    ASSERT_TRUE(made);
    EXPECT_EQ(std::tuple(made->done, made->total, made->left_ms), std::tuple(3U, 4U, 2000));
    EXPECT_EQ(assess_health(ring, reports, {{.fixed_rate = 1024}}, lists).progress_text(),
              "3 of 4 copies have moved (75%)");
}

TEST(progress, has_a_time_left_while_a_member_is_down_only_if_that_one_is_out) {
    RingView ring = three_nodes();
    ring.nodes.push_back(node("n4"));
    ring.owners[0] = {0, 1, 2};
    ring.moving = {{0, {"n1", "n2"}, {"n3"}, {"n1"}, 2}};
    ring.history = {{.wall_ms = 1000, .moves = 4}};
    const QuorumLists lists = {{0, {{{ring.nodes[0].id, ring.nodes[1].id}, {3, 2, 2}}}}};
    std::vector<Result<NodeStatus>> reports(4);
    reports.back() = fail(Code::unreachable, "down");
    EXPECT_EQ(assess_health(ring, reports, {}, lists).progress(7000)->left_ms, std::nullopt);
    ring.set_out({{.kind = "out", .node = ring.nodes.back()}});
    EXPECT_EQ(assess_health(ring, reports, {}, lists).progress(7000)->left_ms, 2000);
}

TEST(progress, goes_by_bytes_and_by_the_recent_rate_of_the_slowest_receiver) {
    RingView ring = three_nodes();
    ring.moving = {{0, {"n1"}, {"n2", "n3"}, {}, 1}};
    ring.history = {{.wall_ms = 1000, .moves = 2}};
    const QuorumLists lists = {{0, {{{ring.nodes[0].id}, {3, 2, 2}}}}};
    ClusterHealth survey = assess_health(ring, std::vector<Result<NodeStatus>>(3), {}, lists);
    const auto text_with = [&survey](IncomingBytes first, IncomingBytes second) {
        note_incoming_bytes(survey, {{"first", first}, {"second", second}});
        return survey.progress_text();
    };
    EXPECT_EQ(text_with({.done = 3072, .left = 1024, .rate = 128}, {.left = 4096, .rate = 1024}),
              "0 of 2 copies have moved, and 3.0 KiB of 8.0 KiB (37%), about 8s left");
    EXPECT_EQ(text_with({.done = 3072, .left = 1024, .rate = 128}, {.left = 4096}),
              "0 of 2 copies have moved, and 3.0 KiB of 8.0 KiB (37%)");
    EXPECT_EQ(text_with({.done = 4096}, {.done = 4096}),
              "0 of 2 copies have moved, and 8.0 KiB of 8.0 KiB (99%)");
}

}  // namespace
}  // namespace dynamo::cli
