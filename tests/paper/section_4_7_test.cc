#include <gtest/gtest.h>

#include <map>

#include "daemon/node/local/local_store.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using test::TestCluster;

// "There are scenarios under which hinted replicas become unavailable before they can be returned
// to the original replica node. To handle this and other threats to durability, Dynamo implements
// an anti-entropy (replica synchronization) protocol to keep the replicas synchronized."
TEST(section_4_7, synchronizes_replicas_though_no_hint_ever_arrives) {
    TestCluster rig({.nodes = 3, .cluster = {.partitions = 2}});
    // Writes of any kind never reach node 3; what anti-entropy sends does.
    rig.filter = [](std::size_t, std::size_t to, const wire::PeerMessage& message) {
        return to != 2 || !test::is_write(message);
    };
    for (int i = 0; i < 5; ++i) (void)rig.put(0, "key " + std::to_string(i), "v");
    EXPECT_TRUE(rig.stored(2, "key 0").siblings.empty());
    rig.pass(std::chrono::seconds(60));
    for (int i = 0; i < 5; ++i) {
        const Bytes key = "key " + std::to_string(i);
        EXPECT_EQ(rig.stored(2, key), rig.stored(0, key)) << key;
        EXPECT_EQ(rig.stored(2, key), rig.stored(1, key)) << key;
    }
}

/// Returns the root of a partition's tree; empty while the node builds the tree.
Bytes root_of(TestCluster& rig, std::size_t node, std::uint16_t partition) {
    const auto reply = rig.call(node, wire::TreeRequest{partition, 0, {0}, 0});
    const auto& nodes = std::get<wire::TreeNodesReply>(reply);
    return nodes.complete ? nodes.sums : Bytes{};
}

// Each partition has its own tree. Partitions are fixed, so a ring change recomputes no tree of a
// partition that stays (section 6.2).
TEST(section_4_7, keeps_a_tree_for_each_partition_through_a_ring_change) {
    TestCluster rig({.nodes = 4});
    const auto owners = rig.owners("k");
    const std::size_t node = owners[0];
    const std::uint16_t partition = rig.routes().partition_of(position_of("k"));
    const auto roots = [&] {
        const Routes routes = rig.routes();
        std::map<std::uint16_t, Bytes> all;
        for (const std::uint16_t p : routes.owned_by(rig.id(node))) (void)root_of(rig, node, p);
        rig.pass(std::chrono::seconds(1));
        for (const std::uint16_t p : routes.owned_by(rig.id(node))) all[p] = root_of(rig, node, p);
        return all;
    };
    const auto empty = roots();
    (void)rig.put(node, "k", "v");
    const auto before = roots();
    ASSERT_GT(before.size(), 1U);
    for (const auto& [p, root] : before) EXPECT_EQ(root != empty.at(p), p == partition) << p;

    // Only a tree that is computed again can notice that the record is gone. No comparison may
    // bring the record back.
    const RecordLocation record = RecordLocation::of(rig.routes(), "k");
    ASSERT_TRUE(rig.storage(node).erase(record.table(), record.storage_key()).has_value());
    rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
        const auto* offer = std::get_if<wire::ExchangeOffer>(&message);
        return offer == nullptr || offer->partition != partition;
    };
    const std::uint64_t ring = rig.routes().number();
    rig.leave(rig.stranger("k"));
    rig.pass(std::chrono::seconds(10));
    ASSERT_GT(rig.node(node).ring()->head().number, ring);
    ASSERT_TRUE(rig.stored(node, "k").empty());
    EXPECT_EQ(roots().at(partition), before.at(partition));

    (void)rig.call(node, wire::TreeRequest{partition, 0, {0}, 0, true});
    EXPECT_EQ(roots().at(partition), empty.at(partition)) << "the control: computed again";
}

}  // namespace
}  // namespace dynamo
