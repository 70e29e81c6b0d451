#include "daemon/node/runtime/losses.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>

#include "daemon/node/local/notes.h"
#include "daemon/node/shards/shard_parts.h"
#include "libdynamo/base/hash.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;

constexpr WallMs day_ms = WallMs{24} * 3'600'000;
constexpr WallMs today = 1000 * day_ms;

void merge(Losses& into, const Losses& other) {
    for (const wire::Loss& loss : other.table().losses) into.merge(loss);
}

TEST(losses, members_agree_in_any_order_of_merging) {
    std::array<Losses, 4> members;
    members[0].lose(1, today);
    members[0].lose_hints(2, today, 0);
    members[1].lose_hints(2, today + 1000, 1);
    members[2].accept({1, today}, today);
    members[3].merge({.partition = 3, .copy_ms = today});
    std::array<std::size_t, 4> order = {0, 1, 2, 3};
    std::set<std::uint64_t> fingerprints;
    do {
        Losses all;
        for (const std::size_t member : order) merge(all, members[member]);
        fingerprints.insert(all.fingerprint());
        for (const Losses& member : members) merge(all, member);
        fingerprints.insert(all.fingerprint());
        ASSERT_EQ(all.lost().size(), 1u);
        EXPECT_EQ(all.lost()[0].partition, 2);
    } while (std::ranges::next_permutation(order).found);
    EXPECT_EQ(fingerprints.size(), 1u);
}

TEST(losses, a_removed_member_needs_healing_but_makes_no_loss) {
    Losses losses;
    losses.lose_hints(1, today, 0);
    losses.lose_member({1, 2}, today + day_ms);
    EXPECT_EQ(losses.unhealed(), 2U);
    EXPECT_TRUE(losses.lost().empty());
    losses.merge({.partition = 2, .healed_ms = losses.unhealed_since(2)});
    losses.lose_member({1, 2}, today + day_ms);
    EXPECT_EQ(losses.unhealed(), 1U) << "the next ring names the same removal";
    losses.lose_copy(2, today);
    EXPECT_EQ(losses.unhealed(), 2U) << "a clock that is behind";
}

TEST(losses, accepting_a_loss_accepts_no_later_one) {
    Losses losses;
    EXPECT_TRUE(losses.lose(1, today));
    const auto listed = losses.lost();
    EXPECT_FALSE(losses.lose(1, today));
    losses.accept(listed[0], today + 1000);
    EXPECT_TRUE(losses.is_lost(1));
    losses.accept(losses.lost()[0], today + 1000);
    EXPECT_FALSE(losses.is_lost(1));
    EXPECT_FALSE(losses.is_lost(1, today)) << "a member that has missed the accept";
    EXPECT_TRUE(losses.lose(1, today - day_ms)) << "a clock that is behind";
    EXPECT_TRUE(losses.is_lost(1));
}

TEST(losses, no_loss_is_accepted_in_advance) {
    Losses losses;
    losses.accept({1, INT64_MAX}, today);
    losses.merge({1, today + 1});
    EXPECT_TRUE(losses.is_lost(1));
}

TEST(losses, hints_count_once_for_each_fallback) {
    Losses losses;
    losses.lose_hints(1, today, 3);
    losses.lose_hints(1, today + 5000, 3);
    EXPECT_FALSE(losses.is_lost(1));
    losses.lose_hints(1, today + 5000, 4);
    EXPECT_TRUE(losses.is_lost(1));
}

TEST(losses, of_one_disk_are_a_few_groups_and_healing_is_no_fault) {
    Losses losses;
    for (std::uint16_t partition = 0; partition < 1024; ++partition)
        losses.lose_hints(partition, today, 0);
    const std::uint64_t without_copy = losses.faults_fingerprint();
    losses.lose_copy(7, today);
    const std::uint64_t faults = losses.faults_fingerprint();
    EXPECT_NE(faults, without_copy);
    const std::uint64_t unhealed = losses.fingerprint();
    for (std::uint16_t partition = 512; partition < 1024; ++partition)
        losses.merge({.partition = partition, .healed_ms = losses.unhealed_since(partition)});
    EXPECT_EQ(losses.unhealed(), 512u);
    EXPECT_EQ(losses.groups(1024).groups.size(), 3u);
    EXPECT_EQ(losses.faults_fingerprint(), faults);
    EXPECT_NE(losses.fingerprint(), unhealed);
}

TEST(losses, hints_and_a_copy_are_a_loss_unless_the_partition_was_healed_in_between) {
    Losses losses;
    losses.lose_hints(1, today, 0);
    losses.lose_hints(2, today, 0);
    losses.merge({.partition = 2, .healed_ms = losses.unhealed_since(2)});
    EXPECT_EQ(losses.unhealed(), 1u);
    losses.lose_copy(1, today + 2 * day_ms);
    losses.lose_copy(2, today - day_ms);
    EXPECT_TRUE(losses.is_lost(1));
    EXPECT_FALSE(losses.is_lost(2));
    losses.lose_hints(2, today - day_ms, 1);
    EXPECT_TRUE(losses.is_lost(2)) << "clocks that are behind";
}

TEST(losses, keep_restored_copies_until_they_are_healed_or_accepted) {
    Losses losses;
    const wire::RestoredCopy first{1, "a", losses.lose_copy(1, today)};
    losses.add_restored(first);
    losses.add_restored({1, "b", losses.lose_copy(1, today)});
    losses.add_restored({1, "b", losses.lose_copy(1, today)});
    EXPECT_EQ(losses.restored(1).size(), 2U);
    losses.merge({.partition = 1, .healed_ms = first.copy_ms});
    losses.add_restored(first);
    ASSERT_EQ(losses.restored(1).size(), 1U) << "a member that has missed the healing";
    losses.merge({.partition = 1, .accepted_ms = today + day_ms});
    EXPECT_TRUE(losses.with_restored().empty());
    losses.add_restored({1, "a", losses.lose_copy(1, today)});
    EXPECT_EQ(losses.restored(1).size(), 1U) << "a clock that is behind";
}

TEST(losses, store_and_gossip_restored_copies) {
    MemoryStorage storage;
    Losses losses;
    const WallMs copy_ms = losses.lose_copy(1, today);
    const std::uint64_t without = losses.fingerprint();
    losses.add_restored({1, "a", copy_ms});
    EXPECT_NE(losses.fingerprint(), without);
    EXPECT_EQ(losses.groups(4).restored.size(), 1U);
    ASSERT_TRUE(losses.store(storage, 1));
    Losses restarted;
    ASSERT_TRUE(restarted.read(storage));
    EXPECT_EQ(restarted.fingerprint(), losses.fingerprint());
}

TEST(losses, have_the_fingerprint_that_older_releases_find) {
    Losses losses;
    losses.lose(1, 2);
    // One field, with one entry of six numbers.
    EXPECT_EQ(losses.fingerprint(), checksum(Bytes("\x91\x91\x96\x01\x02\0\0\0\0", 9)));
}

TEST(losses, are_stored_again_only_if_their_own_commit_fails) {
    MemoryStorage storage;
    Losses losses;
    losses.lose(1, today);
    ASSERT_TRUE(losses.store(storage, 7));
    EXPECT_FALSE(losses.is_committed(7));
    losses.rolled_back(8);
    EXPECT_TRUE(losses.is_committed(8));
    losses.rolled_back(7);
    EXPECT_TRUE(losses.is_changed());
}

TEST(losses, a_table_that_was_not_read_is_not_overwritten) {
    MemoryStorage storage;
    for (const int partition : {1, 2}) {
        Losses losses;
        losses.lose(static_cast<std::uint16_t>(partition), today);
        ASSERT_TRUE(losses.store(storage, 0));
    }
    Losses losses;
    ASSERT_TRUE(losses.read(storage));
    EXPECT_EQ(losses.lost().size(), 2u);
}

/// What a node leaves when it has salvaged its notes: no registers, and a note of that.
void lose_registers(TestCluster& rig, std::size_t node, const Bytes& key) {
    const std::uint16_t partition = rig.routes().partition_of(position_of(key));
    rig.stop(node);
    ASSERT_TRUE(erase_notes(rig.storage(node), register_prefix));
    ASSERT_TRUE(
        rig.storage(node).put(Table::notes(), partition_note("register-lost/", partition), "1"));
}

TEST(lost_registers, of_one_voter_are_no_loss) {
    TestCluster rig;
    (void)rig.put(0, ".lock/job", "ann");
    lose_registers(rig, 0, ".lock/job");
    rig.restart(0);
    rig.pass(3s);
    EXPECT_EQ(rig.get(0, ".lock/job"), "ann");
    EXPECT_EQ(rig.stat(0, "partitions.lost"), 0);
}

TEST(lost_registers, count_as_rebuilding_after_the_records_are_back) {
    TestCluster rig;
    (void)rig.put(0, ".lock/job", "ann");
    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !std::holds_alternative<wire::RegisterRowsReply>(message);
    };
    rig.wipe(0);
    rig.pass(1min);
    ASSERT_TRUE(rig.node(0).shard(0).runtime.rebuilding.empty());
    EXPECT_EQ(rig.stat(0, "partitions.rebuilding"), 8);
    rig.filter = nullptr;
    rig.pass(3s);
    EXPECT_EQ(rig.stat(0, "partitions.rebuilding"), 0);
}

TEST(lost_registers, bring_no_new_loss_once_no_node_is_rebuilding) {
    TestCluster rig;
    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !std::holds_alternative<wire::RegisterRowsReply>(message);
    };
    for (std::size_t node = 0; node < 3; ++node) rig.stop(node);
    for (std::size_t node = 0; node < 3; ++node) rig.wipe(node);
    rig.pass(1min);
    rig.filter = nullptr;
    for (std::size_t node = 0; node < 3; ++node)
        if (rig.stat(node, "partitions.rebuilding") > 0) rig.pass(3s);
    const auto lost = rig.node(0).shard(0).runtime.losses.lost();
    ASSERT_EQ(lost.size(), 8u);
    (void)rig.call(0, wire::AcceptLossRequest{lost});
    ASSERT_EQ(rig.stat(0, "partitions.lost"), 0);
    rig.pass(1min);
    EXPECT_EQ(rig.stat(0, "partitions.lost"), 0);
}

TEST(lost_registers, of_all_voters_are_restored_from_the_records) {
    TestCluster rig;
    const Bytes context = rig.put(0, ".lock/job", "ann");
    for (std::size_t node = 0; node < 3; ++node) lose_registers(rig, node, ".lock/job");
    for (std::size_t node = 0; node < 3; ++node) rig.restart(node);
    rig.pass(3s);
    EXPECT_EQ(rig.get(1, ".lock/job"), "ann");
    EXPECT_EQ(rig.stat(1, "partitions.lost"), 1);
    (void)rig.put(2, ".lock/job", "bob", PutMode::context, context);
    EXPECT_EQ(rig.get(1, ".lock/job"), "bob");
}

}  // namespace
}  // namespace dynamo::test
