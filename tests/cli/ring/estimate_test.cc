#include "libdynamo/plan/estimate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "cli/ring/plan_output.h"
#include "libdynamo/plan/stuck.h"
#include "tests/cli/ring/ring_of_three.h"

namespace dynamo::cli {
namespace {

using testing::HasSubstr;

Plan two_more() {
    Plan plan;
    plan.id = "p-91c2d07a";
    plan.from = 1;
    plan.to = 2;
    plan.after = three_nodes();
    plan.rows = {{node("n1"), 4, 4, 0, 8}, {node("n2"), 0, 4, 4, 0}, {node("n3"), 0, 4, 4, 0}};
    plan.moves = 8;
    plan.moves_minimum = 8;
    plan.replicas = 12;
    plan.zones_distinct = true;
    return plan;
}

NodeStatus with_disk(const std::string& name, std::uint64_t stored, std::uint64_t free) {
    NodeStatus status = status_of(name);
    status.stored_bytes = stored;
    status.free_bytes = free;
    return status;
}

TEST(plan, says_when_partitions_are_too_few_for_the_nodes) {
    Plan plan = two_more();
    EXPECT_THAT(estimate_simulated_plan(plan).notes, testing::IsEmpty());
    plan.after.nodes.push_back(node("n4"));
    plan.after.owners[0] = {0, 1, 3};
    EXPECT_THAT(plan_text(plan, estimate_simulated_plan(plan)),
                HasSubstr("NOTE 4 partitions are too few to balance 4 nodes: a node holds from 1 "
                          "to 4; a new cluster can have --partitions 256"));
    plan.after.partitions = 16;
    EXPECT_THAT(estimate_simulated_plan(plan).notes, testing::IsEmpty());
}

TEST(plan, takes_the_rate_of_the_receivers_of_the_last_move) {
    const auto told = [](double ring, double rate) {
        return Admin::Stats{{"moves.last.ring", ring}, {"moves.last.rate", rate}};
    };
    EXPECT_EQ(last_move_rate({told(3, 9000), told(5, 100), told(5, 300), told(0, 0), {}}), 200U);
    EXPECT_EQ(last_move_rate({told(0, 0), {}}), 0U);
}

TEST(plan, is_not_checked_with_the_estimate_of_another_plan) {
    Plan plan = two_more();
    const PlanEstimate costs = estimate_simulated_plan(plan);
    EXPECT_TRUE(check_plan(plan, costs));
    plan.rows.push_back({node("n4"), 0, 4, 4, 0});
    const auto checked = check_plan(plan, costs);
    ASSERT_FALSE(checked);
    EXPECT_EQ(checked.error().code, Code::bad_request);
}

TEST(plan, counts_the_partitions_that_a_node_gains_by_their_own_sizes) {
    const PlanEstimate costs = estimate_costs(
        two_more(),
        {with_disk("n1", 4096, 4096), with_disk("n2", 0, 9000), with_disk("n3", 0, 9000)}, 1024,
        PartitionSize{10, 1024}, {0, 7, 0.5});
    EXPECT_EQ(costs.nodes[1].receives, 7168U);
    EXPECT_EQ(costs.nodes[2].receives, 512U);
    EXPECT_EQ(costs.nodes[0].sends, 7680U);
    EXPECT_EQ(costs.record_bytes, 7680U);
}

TEST(plan, has_the_fields_that_scripts_lean_on) {
    const Plan plan = two_more();
    const PlanEstimate costs = estimate_costs(
        plan, {with_disk("n1", 4096, 4096), with_disk("n2", 0, 4096), with_disk("n3", 0, 8192)},
        1024);
    const auto json = plan_json(plan, costs);
    EXPECT_EQ(json["schema"], "dyn.ring/1");
    EXPECT_EQ(json["plan"], "p-91c2d07a");
    EXPECT_EQ(json["moves"], 8);
    EXPECT_EQ(json["moves_minimum"], 8);
    EXPECT_EQ(json["bytes"], 8192);
    EXPECT_EQ(json["eta_s"], 8) << "one node sends it all";
    EXPECT_EQ(json["nodes"][1]["owns_after"], 4);
    EXPECT_EQ(json["nodes"][0]["sends"], 8192);
    EXPECT_EQ(json["nodes"][1]["receives"], 4096);
    EXPECT_EQ(json["nodes"][1]["peak_disk"], 1.0);
    EXPECT_EQ(json["nodes"][2]["peak_disk"], 0.5);
    EXPECT_EQ(json["next"], "dyn-ring discard") << "a disk would be too full";
    EXPECT_EQ(json["next_if_meant"], "dyn-ring commit --plan p-91c2d07a --wait");
    EXPECT_THAT(plan_text(plan, costs),
                HasSubstr("PLAN p-91c2d07a  ring v1->v2  Q=4 N=3\n"
                          "moves 8/12 replicas (minimum 8)  8.0 KiB  ETA "));
    EXPECT_THAT(plan_text(plan, costs), HasSubstr("copies ok  disk n2 too full\n"));
}

TEST(plan, is_estimated_by_those_who_answer) {
    const Plan plan = two_more();
    const Result<NodeStatus> silent = fail(Code::unreachable, "nobody there");
    const PlanEstimate costs =
        estimate_costs(plan, {with_disk("n1", 4096, 4096), silent, silent}, 0);
    EXPECT_EQ(costs.bytes, 8192);
    EXPECT_FALSE(costs.nodes[1].peak);
    EXPECT_EQ(costs.seconds, 1u) << "at the usual pace";
    EXPECT_THAT(plan_text(plan, costs), HasSubstr("copies ok  disk unknown for n2, n3\n"));
    const PlanEstimate unknown = estimate_costs(plan, {silent, silent, silent}, 1024);
    EXPECT_FALSE(unknown.known);
    EXPECT_TRUE(plan_json(plan, unknown)["bytes"].is_null());
    EXPECT_THAT(plan_text(plan, unknown), HasSubstr("(minimum 8)\n"));
}

TEST(plan, of_a_saved_ring_asks_nobody_and_cannot_be_committed) {
    const Plan plan = two_more();
    const PlanEstimate costs = estimate_simulated_plan(plan);
    EXPECT_THAT(plan_text(plan, costs), HasSubstr("copies ok  disk not asked\n"));
    EXPECT_FALSE(plan_json(plan, costs).contains("next"));
    EXPECT_TRUE(plan_json(plan, costs)["bytes"].is_null());
}

TEST(plan, has_a_row_a_node_for_programs) {
    const Plan plan = two_more();
    const PlanEstimate costs = estimate_costs(
        plan, {with_disk("n1", 4096, 4096), with_disk("n2", 0, 4096), with_disk("n3", 0, 8192)}, 0);
    EXPECT_EQ(plan_tsv(plan, costs),
              "n1\tz1\t100\t4->4\t50%\t8192\t0\t127.0.0.1:7101\n"
              "n2\tz1\t100\t0->4\t100%\t0\t4096\t127.0.0.1:7102\n"
              "n3\tz1\t100\t0->4\t50%\t0\t4096\t127.0.0.1:7103\n");
}

TEST(plan, names_the_partitions_that_it_leaves_too_few_copies) {
    Plan plan = two_more();
    plan.short_partitions = {0, 1, 3};
    PlanEstimate costs = estimate_costs(plan, all_well(), 0);
    EXPECT_THAT(plan_text(plan, costs), HasSubstr("copies fewer than W=2 of 3 partitions  disk"));
    EXPECT_TRUE(plan_json(plan, costs)["short_keys"].is_null());
    costs.short_keys = {300, true, 0};
    EXPECT_THAT(plan_text(plan, costs), HasSubstr("of 3 partitions with 300 keys  disk"));
    costs.short_keys = {5000, false, 2};
    EXPECT_THAT(
        plan_text(plan, costs),
        HasSubstr("with about 5000 keys, not counting 2 partitions that no reachable node"));
    EXPECT_EQ(plan_json(plan, costs)["short_keys"]["unheld_partitions"], 2);
    EXPECT_EQ(commit_command(plan, costs),
              "dyn-ring commit --plan p-91c2d07a --wait --accept-loss=3");
    EXPECT_EQ(plan_json(plan, costs)["next"], "dyn-ring discard");
}

TEST(plan, says_what_cannot_move_while_nodes_are_away) {
    // Of three owners two are away, and one comes in the place of the third.
    auto reports = all_well();
    for (const std::size_t away : {1u, 2u}) reports[away] = fail(Code::unreachable, "refused");
    for (PeerView& peer : reports[0]->peers) peer.suspected = true;
    Plan plan;
    plan.after = three_nodes();
    plan.after.write_quorum = 2;
    plan.after.nodes.push_back(node("n4"));
    plan.after.owners[0] = {3, 1, 2};
    PlanEstimate costs;
    find_stuck(assess_health(three_nodes(), reports), plan, costs);
    EXPECT_EQ(costs.stuck, 1u);
    EXPECT_THAT(costs.stuck_text(), HasSubstr("1 partition cannot move while n2, n3 are down"));
    EXPECT_TRUE(is_doubtful(plan, costs));

    // This machine alone does not reach the second.
    reports[0]->peers[0] = {node("n2").id, false, 900, 0};
    PlanEstimate fine;
    find_stuck(assess_health(three_nodes(), reports), plan, fine);
    EXPECT_EQ(fine.stuck, 0u);
    EXPECT_EQ(fine.stuck_text(), "");

    // Nobody waits for who is lost.
    reports[0]->peers[0].suspected = true;
    RingView ring = three_nodes();
    ring.staged = {{"lost", node("n2"), 0, ""}, {"lost", node("n3"), 0, ""}};
    plan.after.owners[0] = {0, 3};
    PlanEstimate lost;
    find_stuck(assess_health(ring, reports), plan, lost);
    EXPECT_EQ(lost.stuck, 0u);
}

TEST(plan, needs_a_majority_of_each_list_whatever_the_quorums_are) {
    auto reports = all_well();
    reports[2] = fail(Code::unreachable, "refused");
    RingView ring = three_nodes();
    for (const std::size_t up : {0u, 1u})
        for (PeerView& peer : reports[up]->peers) peer.suspected = peer.id == ring.nodes[2].id;
    ring.copies = ring.read_quorum = ring.write_quorum = 2;
    for (auto& owners : ring.owners) owners = {0, 2};
    Plan plan;
    plan.after = ring;
    plan.after.owners[0] = {0, 1};
    PlanEstimate costs;
    find_stuck(assess_health(ring, reports), plan, costs);
    EXPECT_THAT(costs.stuck_text(), HasSubstr("1 partition cannot move while n3 is down"));
}

}  // namespace
}  // namespace dynamo::cli
