#include "daemon/node/answers/status.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo::test {
namespace {

TEST(stats, add_up_what_the_transport_and_the_core_count_under_one_name) {
    TestCluster rig;
    wire::WriteRequest write;
    write.key = "k";
    write.object = "no object";
    rig.deliver(1, 0, write);
    ASSERT_EQ(rig.stat(0, "peers.malformed"), 1);

    LoadSample sample;
    sample.gauges = {{"peers.malformed", 2}};
    rig.node(0).on_load(sample);
    const auto stats = std::get<wire::StatsReply>(rig.call(0, wire::StatsRequest{})).stats;
    EXPECT_EQ(std::ranges::count(stats, "peers.malformed", &wire::Stat::name), 1);
    EXPECT_EQ(rig.stat(0, "peers.malformed"), 3);
}

}  // namespace
}  // namespace dynamo::test
