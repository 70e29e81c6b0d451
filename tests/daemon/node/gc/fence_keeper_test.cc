#include "daemon/node/gc/fence_keeper.h"

#include <gtest/gtest.h>

#include "daemon/storage/memory.h"
#include "tests/daemon/node/forwarding_storage.h"
#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {
namespace {

struct CountedScans final : ForwardingStorage {
    using ForwardingStorage::ForwardingStorage;
    Result<void> scan(Table table, BytesView first, BytesView end, const Visit& visit) override {
        ++count;
        return ForwardingStorage::scan(table, first, end, visit);
    }
    int count = 0;
};

// Each message of a member that is ahead asks for the next number, for as long as a join takes.
TEST(FenceKeeper, ReadsOnePartitionWhileAnotherOwnersRecordsHoldItBack) {
    MemoryStorage rows;
    CountedScans scans(rows);
    NodeRuntime runtime(options_of(0), scans, Random(1), {});
    const RingState ring = ring_of(6, {.partitions = 64});
    runtime.follow(ring, wire::digest_of(ring.head()));
    LocalStore store(runtime);
    LocalStores stores(runtime, {&store});
    FenceKeeper keeper(runtime, stores);
    ASSERT_TRUE(store.count_hints());
    ASSERT_TRUE(keeper.start());
    std::vector<Table> strays;
    for (std::uint16_t partition = 0; partition < 64; ++partition)
        if (!runtime.routes.is_owner(runtime.self(), partition))
            strays.push_back(Table::objects(partition));

    // The second stray lies before the first, where the search has to wrap around.
    for (const Table stray : {strays.back(), strays[1]}) {
        ASSERT_TRUE(rows.put(stray, "row", "record"));
        keeper.raise(1);
        scans.count = 0;
        keeper.raise(1);
        EXPECT_EQ(scans.count, 1);
        EXPECT_EQ(runtime.fence.highest(), 0U);
        EXPECT_EQ(keeper.strays(), 1U);
        ASSERT_TRUE(rows.drop(stray));
    }
    keeper.raise(1);
    EXPECT_EQ(runtime.fence.highest(), 1U);
}

}  // namespace
}  // namespace dynamo::test
