// Admin::health() against the three nodes in $DYN_SEEDS.
#include <dynamo/health.h>
#include <gtest/gtest.h>

#include <thread>

namespace dynamo {
namespace {

/// Earlier tests may have left hints.
ClusterHealth health_with(Admin& admin, std::size_t reasons) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    for (;;) {
        ClusterHealth health = admin.health().value();
        if (health.reasons.size() == reasons || std::chrono::steady_clock::now() > end)
            return health;
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
}

TEST(health, names_a_fault_with_its_next_step_until_that_is_taken) {
    auto admin = Admin::open(options_from_environment().value()).value();
    const ClusterHealth before = health_with(admin, 0);
    ASSERT_EQ(before.verdict(), "healthy: 3 of 3 nodes up");
    const std::vector<Availability> partitions = before.availability();
    EXPECT_EQ(partitions.size(), before.ring.partitions);
    for (const Availability& partition : partitions) EXPECT_EQ(partition.live_copies, 3U);

    const std::string address = before.members.at(1).node.client_address;
    ASSERT_TRUE(admin.set_drained_at(address, true));
    const ClusterHealth drained = health_with(admin, 1);
    ASSERT_TRUE(admin.set_drained_at(address, false));
    EXPECT_EQ(drained.state(), "degraded");
    EXPECT_EQ(drained.members.at(1).state, "drained");
    EXPECT_EQ(drained.reasons.at(0).what, "n2 is drained");
    EXPECT_EQ(drained.reasons.at(0).next, "dyn-ring undrain n2");
    EXPECT_TRUE(drained.serves_all_keys());

    EXPECT_TRUE(health_with(admin, 0).healthy());
}

}  // namespace
}  // namespace dynamo
