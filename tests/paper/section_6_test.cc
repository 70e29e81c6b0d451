#include <gtest/gtest.h>

#include <string>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using test::TestCluster;

// The high-performance read engine: R=1 and W=N.
TEST(section_6, reads_the_latest_write_from_any_one_node_when_w_is_n) {
    TestCluster rig({.cluster = {.partitions = 8, .read_quorum = 1, .write_quorum = 3}});
    (void)rig.put(0, "k", "old");
    (void)rig.put(0, "k", "new");
    for (std::size_t node = 0; node < 3; ++node) rig.isolate(node);
    for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(rig.get(node, "k"), "new") << node;

    // The price: one node that is down stops all writes.
    rig.heal();
    rig.stop(2);
    rig.pass(std::chrono::seconds(5));
    const auto reply = rig.call(0, wire::PutRequest{.key = "k", .value = "newer"});
    EXPECT_TRUE(std::holds_alternative<wire::ErrorReply>(reply));
}

TEST(section_6, has_the_common_configuration_by_default) {
    const ClusterSettings defaults;
    EXPECT_EQ(defaults.copies, 3);
    EXPECT_EQ(defaults.read_quorum, 2);
    EXPECT_EQ(defaults.write_quorum, 2);
}

TEST(section_6_3, counts_gets_by_the_number_of_versions_that_they_return) {
    TestCluster rig;
    for (int versions = 1; versions <= 4; ++versions) {
        (void)rig.put(0, "k", std::to_string(versions), PutMode::blind);
        (void)rig.get(0, "k");
    }
    EXPECT_EQ(rig.stat(0, "get.siblings"), 3);
    for (int versions = 1; versions <= 4; ++versions)
        EXPECT_EQ(rig.stat(0, "get.values.le_" + std::to_string(versions)), versions);
}

// The paper lets any node coordinate a write where timestamps decide. Here an owner does.
TEST(section_6_4, coordinates_reads_at_any_node_and_writes_at_an_owner) {
    for (const bool last_write_wins : {false, true}) {
        TestCluster rig({.nodes = 5});
        if (last_write_wins) rig.set_rule({.prefix = "k", .last_write_wins = true});
        const std::size_t outsider = rig.stranger("k");
        // Its first forward also asks for the owner's clock.
        (void)rig.put(outsider, "k", "v");
        int forwards = 0;
        rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
            forwards += std::holds_alternative<wire::ForwardRequest>(message) ? 1 : 0;
            return true;
        };
        (void)rig.put(outsider, "k", "v");
        EXPECT_EQ(forwards, 1);
        EXPECT_EQ(rig.get(outsider, "k"), "v");
        EXPECT_EQ(forwards, 1);
        EXPECT_EQ(rig.stat(outsider, "get.count"), 1);
    }
}

}  // namespace
}  // namespace dynamo
