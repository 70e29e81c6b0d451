#include <gtest/gtest.h>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo::test {
namespace {

using std::chrono::seconds;

class Announcement : public ::testing::Test {
  protected:
    /// Stages at the first node that another one leaves.
    void stage(std::size_t node) {
        const auto reply =
            rig.call(0, wire::StageRequest{.kind = 2, .node_id = Bytes(rig.id(node).bytes())});
        ASSERT_TRUE(std::holds_alternative<wire::StageReply>(reply));
        rig.settle();
    }
    bool goes_on() {
        return std::get<wire::StatusReply>(rig.call(0, wire::StatusRequest{})).announcing;
    }
    std::size_t known_at(std::size_t node) { return staged(*rig.node(node).ring()).size(); }

    TestCluster rig;
};

TEST_F(Announcement, EndsAfterOneRoundTrip) {
    stage(1);
    EXPECT_FALSE(goes_on());
    EXPECT_EQ(known_at(2), 1U);
}

TEST_F(Announcement, GoesOnWhileAMemberAnswersWithoutTheChange) {
    rig.filter = [](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != 2 || !std::holds_alternative<wire::GossipState>(message);
    };
    stage(1);
    rig.pass(seconds(2));
    EXPECT_TRUE(goes_on());

    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !std::holds_alternative<wire::GossipDigest>(message);
    };
    rig.pass(seconds(1));
    EXPECT_FALSE(goes_on());
    EXPECT_EQ(known_at(2), 1U) << "without regular gossip";
}

TEST_F(Announcement, WaitsForASilentMemberOnlyOnce) {
    rig.isolate(2);
    stage(1);
    EXPECT_TRUE(goes_on());
    rig.pass(wire::longest_announcement + seconds(1));
    EXPECT_FALSE(goes_on());
    stage(2);
    EXPECT_FALSE(goes_on());
}

TEST_F(Announcement, TakesAnyAnswerOfAnOlderRelease) {
    rig.isolate(2);
    stage(1);
    rig.deliver(2, 0, wire::Pong{1});
    EXPECT_FALSE(goes_on());
}

}  // namespace
}  // namespace dynamo::test
