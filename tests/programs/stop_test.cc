// ok_to_stop() and drain_nodes() against the three nodes in $DYN_SEEDS.
#include <dynamo/stop.h>
#include <gtest/gtest.h>

namespace dynamo {
namespace {

using NodeNames = std::vector<std::string>;

TEST(stopping, is_refused_for_a_second_node_until_the_first_is_undrained) {
    auto admin = Admin::open(options_from_environment().value()).value();
    const auto drained =
        drain_nodes(admin, {"n2", "n2"}, {.idle_timeout = std::chrono::milliseconds::max()});
    ASSERT_TRUE(drained) << drained.error().cause.message;
    const auto verdict = ok_to_stop(admin, {"n1"});
    const auto second = drain_nodes(admin, {"n1"});
    EXPECT_EQ(undrain_nodes(admin, {"n2"}).value(), NodeNames{"n2"});

    EXPECT_EQ(drained->names, NodeNames{"n2"});
    EXPECT_EQ(drained->copies_left, 2U);
    EXPECT_EQ(drained->copies, 3U);
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().cause.code, Code::refused);
    EXPECT_NE(second.error().next, "");
    EXPECT_EQ(verdict.value().reasons, NodeNames{second.error().cause.message});
    EXPECT_TRUE(ok_to_stop(admin, {"n1"}).value().ok());
}

TEST(stopping, needs_the_names_of_members) {
    auto admin = Admin::open(options_from_environment().value()).value();
    for (const NodeNames& names : {NodeNames{}, NodeNames{"n1", "n9"}}) {
        const auto verdict = ok_to_stop(admin, names);
        const auto drained = drain_nodes(admin, names);
        ASSERT_FALSE(verdict || drained);
        EXPECT_EQ(verdict.error().code, Code::bad_request);
        EXPECT_EQ(drained.error().cause.code, Code::bad_request);
    }
}

}  // namespace
}  // namespace dynamo
