// Which wipes the rule of loss allows (libdynamo/stop/wipe.h).
#include "libdynamo/stop/wipe.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/cli/ring/ring_of_three.h"

namespace dynamo::cli {
namespace {

/// All nodes are up. The first three own the only partition, and the others own nothing.
ClusterHealth one_partition_among(unsigned nodes) {
    RingView ring = three_nodes();
    ring.partitions = 1;
    ring.owners = {{0, 1, 2}};
    std::vector<Result<NodeStatus>> reports = all_well();
    for (unsigned number = 4; number <= nodes; ++number) {
        ring.nodes.push_back(node("n" + std::to_string(number)));
        reports.emplace_back(status_of(ring.nodes.back().name));
    }
    return assess_health(ring, reports);
}

QuorumList list_of(const std::vector<std::string>& names, unsigned write_quorum = 2) {
    QuorumList list{.quorums = {.copies = 3, .read_quorum = 2, .write_quorum = write_quorum}};
    for (const std::string& name : names) list.owners.push_back(node(name).id);
    return list;
}

TEST(wipe, of_any_one_node_of_a_healthy_ring_loses_nothing) {
    for (unsigned nodes = 3; nodes <= 6; ++nodes)
        for (unsigned wiped = 0; wiped < nodes; ++wiped)
            EXPECT_EQ(partitions_lost_by_wipe(one_partition_among(nodes), {wiped}), 0U);
}

TEST(wipe, of_any_two_nodes_is_a_loss_although_they_share_no_partition) {
    for (unsigned first = 0; first < 5; ++first)
        for (unsigned second = 0; second < first; ++second)
            EXPECT_EQ(partitions_lost_by_wipe(one_partition_among(5), {first, second}), 1U);
}

TEST(wipe, of_two_nodes_loses_nothing_if_all_five_are_owners) {
    ClusterHealth survey = one_partition_among(5);
    survey.ring.owners = {{0, 1, 2, 3, 4}};
    survey.ring.copies = 5;
    survey.ring.write_quorum = 3;
    EXPECT_EQ(partitions_lost_by_wipe(survey, {0, 1}), 0U);
    survey.ring.write_quorum = 5;
    EXPECT_EQ(partitions_lost_by_wipe(survey, {0, 1, 2}), 1U) << "of strongly consistent keys";
}

TEST(wipe, counts_a_fallback_that_is_down_and_an_owner_that_rebuilds) {
    ClusterHealth survey = one_partition_among(5);
    survey.members[4].status = fail(Code::unreachable, "refused");
    EXPECT_EQ(partitions_lost_by_wipe(survey, {0}), 1U);
    EXPECT_EQ(partitions_lost_by_wipe(survey, {4}), 0U);
    survey = one_partition_among(5);
    survey.members[0].work.rebuilding = 1;
    EXPECT_EQ(partitions_lost_by_wipe(survey, {4}), 1U);
}

TEST(wipe, counts_a_leaving_node_only_while_it_is_down) {
    ClusterHealth survey = one_partition_among(3);
    survey.leaving.push_back({.node = node("n4"), .status = status_of("n4")});
    EXPECT_EQ(partitions_lost_by_wipe(survey, {0}), 0U);
    survey.leaving[0].status = fail(Code::unreachable, "refused");
    EXPECT_EQ(partitions_lost_by_wipe(survey, {0}), 1U);
}

TEST(wipe, goes_by_every_list_in_force) {
    ClusterHealth survey = one_partition_among(7);
    survey.lists[0] = {list_of({"n4", "n5", "n6"}), list_of({"n4", "n5", "n1"}),
                       list_of({"n4", "n2", "n1"}), list_of({"n3", "n2", "n1"})};
    for (unsigned wiped = 0; wiped < 7; ++wiped)
        EXPECT_EQ(partitions_lost_by_wipe(survey, {wiped}), 0U);
    survey.lists[0][1] = list_of({"n4", "n5", "n1"}, 1);
    EXPECT_EQ(partitions_lost_by_wipe(survey, {6}), 1U) << "a hint may be the only copy";
    survey.lists[0][1] = list_of({"n4", "n9", "n1"});
    EXPECT_EQ(partitions_lost_by_wipe(survey, {}), 0U);
    EXPECT_EQ(partitions_lost_by_wipe(survey, {3}), 1U) << "n9 was removed as lost";
}

}  // namespace
}  // namespace dynamo::cli
