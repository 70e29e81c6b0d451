#include "libdynamo/plan/down_receivers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/cli/ring/ring_of_three.h"

namespace dynamo::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

/// n1 leaves, n2 and n3 receive partitions, and n4 joins.
Plan one_for_another() {
    Plan plan;
    plan.after = three_nodes();
    plan.after.nodes = {node("n2"), node("n3"), node("n4")};
    plan.rows = {{node("n1"), 4, 0, 0, 4},
                 {node("n2"), 3, 4, 1, 0},
                 {node("n3"), 3, 4, 1, 0},
                 {node("n4"), 0, 2, 2, 0}};
    return plan;
}

RingView with_n4_staged() {
    RingView ring = three_nodes();
    ring.staged = {{"leave", node("n1"), 0, ""}, {"add", node("n4"), 0, ""}};
    return ring;
}

const Result<NodeStatus> no_answer = fail(Code::unreachable, "refused");

TEST(down_receivers, are_none_while_all_answer) {
    const auto down =
        find_down_receivers(with_n4_staged(), one_for_another(),
                            {status_of("n1"), status_of("n2"), status_of("n3"), status_of("n4")});
    EXPECT_TRUE(down.names().empty());
    EXPECT_EQ(down.text(), "");
}

TEST(down_receivers, keep_others_from_leaving) {
    const auto down =
        find_down_receivers(with_n4_staged(), one_for_another(),
                            {status_of("n1"), no_answer, status_of("n3"), status_of("n4")});
    EXPECT_THAT(down.names(), ElementsAre("n2"));
    EXPECT_EQ(down.text(),
              "n2 is down and receives 1 partition copy only when it is back. Until then "
              "fewer owners serve these partitions, former owners keep their copies, and n1 cannot "
              "leave. Start n2, or, if it does not come back, run dyn-ring remove n2\n");
}

TEST(down_receivers, that_join_are_told_from_members) {
    const auto down = find_down_receivers(with_n4_staged(), one_for_another(),
                                          {no_answer, no_answer, no_answer, no_answer});
    EXPECT_THAT(down.names(), ElementsAre("n2", "n3", "n4")) << "n1 receives nothing";
    EXPECT_THAT(down.text(), HasSubstr("n2, n3 are down and receive 2 partition copies"));
    EXPECT_THAT(down.text(), HasSubstr("and former owners keep their copies. Start them"));
    EXPECT_THAT(down.text(), HasSubstr("run dyn-ring remove n2 n3\nn4 is to join, but does not"));
}

}  // namespace
}  // namespace dynamo::cli
