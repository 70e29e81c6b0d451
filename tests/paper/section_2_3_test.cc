#include <gtest/gtest.h>

#include <string>

#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using test::TestCluster;

/// Returns "ok", or the name of the error.
std::string outcome_of(TestCluster& rig, const wire::PutRequest& put) {
    const auto reply = rig.call(0, put);
    const auto* error = std::get_if<wire::ErrorReply>(&reply);
    return error != nullptr ? error->name : "ok";
}

// The paper's store never refuses a write because of concurrent ones. Here that holds for a put
// that overwrites, and up to the sibling limit for blind puts and stale contexts.
TEST(section_2_3, keeps_a_key_with_siblings_writeable) {
    TestCluster rig;
    const Bytes stale = rig.put(0, "k", "base");
    (void)rig.put(0, "k", "newer");
    EXPECT_EQ(
        outcome_of(rig, {.key = "k", .value = "stale", .mode = PutMode::context, .context = stale}),
        "ok");
    EXPECT_EQ(rig.get(1, "k"), "newer,stale");
    EXPECT_EQ(outcome_of(rig, {.key = "k", .value = "default"}), "conflict");

    for (int siblings = 2; siblings < 64; ++siblings)
        (void)rig.put(0, "k", std::to_string(siblings), PutMode::blind);
    EXPECT_EQ(outcome_of(rig, {.key = "k", .value = "v", .mode = PutMode::blind}), "object_full");
    EXPECT_EQ(
        outcome_of(rig, {.key = "k", .value = "v", .mode = PutMode::context, .context = stale}),
        "object_full");

    EXPECT_EQ(outcome_of(rig, {.key = "k", .value = "last", .overwrite = true}), "ok");
    EXPECT_EQ(rig.get(1, "k"), "last");
}

// Symmetry. Node 0 has created the cluster, and is the seed of all others.
TEST(section_2_3, serves_every_key_without_any_one_node) {
    for (std::size_t down = 0; down < 4; ++down) {
        TestCluster rig({.nodes = 4});
        rig.stop(down);
        rig.pass(std::chrono::seconds(5));
        // Through a node that does not own the key, a first put may be forwarded to the dead one.
        for (int number = 0; number < 16; ++number) {
            const Bytes key = "key " + std::to_string(number);
            const auto owners = rig.owners(key);
            (void)rig.put(owners[0] == down ? owners[1] : owners[0], key, "v");
            for (std::size_t node = 0; node < 4; ++node)
                if (node != down) {
                    EXPECT_EQ(rig.get(node, key), "v") << down << " " << node;
                }
        }
    }
}

// Decentralization: a ring change needs neither the founder nor the seed.
TEST(section_2_3, changes_the_ring_without_its_founder_and_seed) {
    TestCluster rig({.nodes = 5});
    rig.stop(0);
    (void)rig.call(1, wire::StageRequest{.kind = 2, .node_id = Bytes(rig.id(4).bytes())});
    rig.pass(std::chrono::seconds(5));
    const auto planned = rig.call(2, wire::PlanRequest{});
    ASSERT_TRUE(std::holds_alternative<wire::PlanReply>(planned));
    (void)rig.call(2, wire::CommitRequest{std::get<wire::PlanReply>(planned).plan});
    rig.pass(std::chrono::seconds(5));
    for (const std::size_t node : {1U, 2U, 3U})
        EXPECT_EQ(rig.node(node).ring()->head().members.size(), 4U) << node;
}

}  // namespace
}  // namespace dynamo
