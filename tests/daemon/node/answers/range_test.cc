#include <gtest/gtest.h>

#include "daemon/node/shards/shard_parts.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

wire::RangeReply range_at(test::TestCluster& rig, const wire::RangeRequest& request) {
    return std::get<wire::RangeReply>(rig.call(0, request));
}

std::string keys_in(const wire::RangeReply& reply) {
    std::string text;
    for (const wire::KeyRow& row : reply.rows) text += row.row.substr(position_bytes) + " ";
    return text;
}

/// Stores records without asking anybody.
void plant(test::TestCluster& rig, int count) {
    Record record;
    add_version(record.object, {}, {{{rig.id(0), 7}, 1}, false, 1, "v"});
    for (int i = 0; i < count; ++i) {
        const auto slot = RecordLocation::of(rig.routes(), "old" + std::to_string(i));
        ASSERT_TRUE(rig.storage(0).put(slot.table(), slot.row, encode_record(slot.row, record)));
    }
}

TEST(range, has_pages_within_its_bounds) {
    test::TestCluster rig({.formed = true});
    for (const char* key : {"b3", "a", "b1", "c", "b4", "b2"}) (void)rig.put(0, key, "v");
    const auto page = range_at(rig, {.prefix = "b", .sorted = true, .limit = 2});
    EXPECT_EQ(keys_in(page), "b1 b2 ");
    EXPECT_EQ(page.partitions.size(), rig.routes().partitions());
    const auto rest =
        range_at(rig, {.prefix = "b", .sorted = true, .first = page.next, .last = "b4"});
    EXPECT_EQ(keys_in(rest), "b3 ");
    EXPECT_EQ(rest.next, "");
}

TEST(range, has_keys_that_come_while_the_index_is_built_and_after) {
    test::TestCluster rig({.formed = true});
    plant(rig, 5000);
    const auto early = range_at(rig, {.prefix = "new", .sorted = true});
    EXPECT_TRUE(early.building);
    EXPECT_TRUE(early.partitions.empty());
    for (const char* key : {"new1", "new2", "new3"}) (void)rig.put(1, key, "v");
    rig.pass(std::chrono::seconds(1));
    (void)rig.put(2, "new4", "v");
    EXPECT_EQ(keys_in(range_at(rig, {.prefix = "new", .sorted = true})), "new1 new2 new3 new4 ");
    EXPECT_EQ(range_at(rig, {.prefix = "old499"}).rows.size(), 11U);
}

TEST(range, vouches_for_nothing_if_the_index_is_too_large) {
    test::TestCluster rig({.formed = true});
    rig.node(0).shard(0).runtime.options.max_index_bytes = 1000;
    plant(rig, 1000);
    const auto reply = range_at(rig, {.sorted = true});
    EXPECT_FALSE(reply.building);
    EXPECT_TRUE(reply.partitions.empty());
}

TEST(range, does_not_vouch_for_a_copy_that_is_being_rebuilt) {
    test::TestCluster rig;
    (void)rig.put(0, "k", "v");
    rig.isolate(0);
    rig.wipe(0);
    EXPECT_TRUE(range_at(rig, {.sorted = true}).partitions.empty());
    rig.heal();
    rig.pass(std::chrono::seconds(10));
    EXPECT_EQ(keys_in(range_at(rig, {.sorted = true})), "k ");
}

}  // namespace
}  // namespace dynamo
