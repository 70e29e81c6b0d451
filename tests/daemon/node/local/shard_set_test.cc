#include "daemon/node/local/shard_set.h"

#include <gtest/gtest.h>

#include <deque>
#include <map>

#include "daemon/node/local/local_store.h"
#include "daemon/node/local/partition_key.h"
#include "daemon/storage/memory.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::uint16_t partitions = 8;
using Rows = std::map<std::pair<Table, Bytes>, Bytes>;

/// Loses what was not synced when the power goes, which is after so many commits of all disks.
class Disk final : public Storage {
  public:
    explicit Disk(int& commits_left) : commits_left_(commits_left) {}

    Result<std::optional<Bytes>> get(Table table, BytesView key) override {
        return memory_.get(table, key);
    }
    Result<void> put(Table table, BytesView key, BytesView value) override {
        return memory_.put(table, key, value);
    }
    Result<void> erase(Table table, BytesView key) override { return memory_.erase(table, key); }
    Result<void> scan(Table table, BytesView first, BytesView end, const Visit& visit) override {
        return memory_.scan(table, first, end, visit);
    }
    Result<void> drop(Table table) override { return memory_.drop(table); }
    Result<void> commit(Durability durability) override {
        if (!has_changes() || durability == Durability::os) return {};
        if (commits_left_-- <= 0) return fail(Code::storage, "no power");
        return memory_.commit(durability);
    }
    std::uint64_t begin_sync() override { return ++syncs_begun_; }
    void end_sync() { syncs_ended_ = syncs_begun_; }
    [[nodiscard]] std::uint64_t synced() const override { return syncs_ended_; }
    [[nodiscard]] bool has_changes() const override { return memory_.has_changes(); }
    void rollback() override { memory_.rollback(); }
    Result<Usage> usage() override {
        return Usage{.stored_bytes = 30, .free_bytes = 990, .pending_bytes = 10};
    }
    Result<void> lock_out_older_releases(unsigned its_format) override {
        format = its_format;
        return {};
    }

    Result<bool> tidy(const Upkeep& /*upkeep*/) override {
        if (steps_left == 0) return false;
        --steps_left;
        return true;
    }

    unsigned format = 1;
    int steps_left = 0;  ///< of upkeep

  private:
    MemoryStorage memory_;
    std::uint64_t syncs_begun_ = 0;
    std::uint64_t syncs_ended_ = 0;
    int& commits_left_;
};

/// A row of every kind for each partition, and a note of the node.
Rows sample(std::size_t value_bytes) {
    Rows rows{{{Table::notes(), "fence"}, "7"}};
    for (std::uint16_t at = 0; at < partitions; ++at) {
        Bytes row;
        append_big_endian(row, std::uint64_t{at} << 61U);
        for (const char* key : {"a", "b", "c"})
            rows[{Table::objects(at), row + key}] = Bytes(value_bytes, *key);
        rows[{Table::hints(), Bytes(16, 'o') + row + "a"}] = Bytes(value_bytes, 'h');
        rows[{Table::reducible(), partition_key(at) + row}] = "reducible";
        rows[{Table::trees(), partition_key(at)}] = "tree";
        rows[{Table::notes(), register_key(at, row)}] = "register";
        rows[{Table::notes(), "register-lost/" + partition_key(at)}] = "1";
    }
    return rows;
}

class Machine {
  public:
    explicit Machine(const Rows& rows = sample(1)) {
        for (const auto& [place, value] : rows)
            EXPECT_TRUE(disk(0).put(place.first, place.second, value));
        EXPECT_TRUE(disk(0).commit(Durability::sync));
    }

    Disk& disk(unsigned number) {
        while (disks_.size() <= number) disks_.emplace_back(commits_left);
        return disks_[number];
    }
    ShardSet set_of(const std::vector<unsigned>& numbers) {
        std::vector<Storage*> storages;
        storages.reserve(numbers.size());
        for (const unsigned number : numbers) storages.push_back(&disk(number));
        return ShardSet(storages);
    }
    /// As a daemon starts.
    Result<void> start(unsigned count) {
        disk(count - 1);
        std::vector<Storage*> storages;
        storages.reserve(disks_.size());
        for (Disk& one : disks_) storages.push_back(&one);
        ShardSet set(storages);
        auto done = set.open(partitions);
        if (done && !set.is_divided_into(count)) done = set.divide_into(count, partitions);
        for (Disk& one : disks_) one.rollback();
        while (done && disks_.size() > count) disks_.pop_back();
        return done;
    }
    /// Returns all rows but the shards' own notes. Each must be in the shard of its partition.
    Rows rows() {
        Rows rows;
        const auto count = static_cast<unsigned>(disks_.size());
        std::set<Table> tables;
        for (const auto& [place, value] : sample(0)) tables.insert(place.first);
        for (unsigned shard = 0; shard < count; ++shard)
            for (const Table table : tables)
                EXPECT_TRUE(disk(shard).scan(table, {}, {}, [&](BytesView key, BytesView value) {
                    EXPECT_EQ(home_of(table, key, partitions, count), shard);
                    if (!key.starts_with(shard_note_prefix)) rows[{table, Bytes(key)}] = value;
                    return true;
                }));
        return rows;
    }

    int commits_left = 1'000'000;

  private:
    std::deque<Disk> disks_;
};

TEST(shard_set, keeps_all_rows_about_a_partition_together) {
    std::map<unsigned, std::size_t> held;
    for (const auto& [place, value] : sample(1))
        ++held[home_of(place.first, place.second, partitions, 4)];
    EXPECT_EQ(held, (std::map<unsigned, std::size_t>{{0, 17}, {1, 16}, {2, 16}, {3, 16}}));
}

TEST(shard_set, moves_every_row_when_the_number_of_shards_changes) {
    const Rows rows = sample(2u << 20);  // several commits for one table
    Machine machine(rows);
    for (const unsigned count : {3u, 2u, 12u, 1u}) {
        ASSERT_TRUE(machine.start(count));
        EXPECT_TRUE(machine.rows() == rows) << count;
    }
}

TEST(shard_set, goes_on_to_any_number_after_a_power_failure_at_any_commit) {
    for (const unsigned after : {1u, 2u, 3u, 4u}) {
        for (const auto& [from, to] : {std::pair(1u, 3u), {3u, 2u}, {2u, 1u}}) {
            bool was_cut = true;
            for (int commits = 0; was_cut; ++commits) {
                Machine machine;
                ASSERT_TRUE(machine.start(from));
                machine.commits_left = commits;
                was_cut = !machine.start(to);
                machine.commits_left = 1'000'000;
                const auto started = machine.start(after);
                ASSERT_TRUE(started) << started.error().message;
                ASSERT_EQ(machine.rows(), sample(1)) << from << to << after << " " << commits;
            }
        }
    }
}

TEST(shard_set, locks_older_releases_out_only_with_several_shards) {
    Machine machine;
    ASSERT_TRUE(machine.start(1));
    EXPECT_EQ(machine.disk(0).format, 1u);
    ASSERT_TRUE(machine.start(2));
    EXPECT_EQ(machine.disk(0).format, format_with_shards);
}

TEST(shard_set, refuses_shards_that_are_missing_or_exchanged) {
    Machine machine;
    ASSERT_TRUE(machine.start(3));
    for (const std::vector<unsigned>& numbers :
         {std::vector{0u, 1u}, {0u, 2u, 1u}, {0u, 1u, 3u}, {3u, 1u, 2u}})
        EXPECT_EQ(machine.set_of(numbers).open(partitions).error().code, Code::corrupt);
}

TEST(shard_set, refuses_a_shard_from_an_earlier_backup) {
    Machine machine;
    ASSERT_TRUE(machine.start(2));
    const Bytes key = Bytes(shard_note_prefix) + '\1';
    const Bytes earlier = **machine.disk(1).get(Table::notes(), key);
    ShardSet set = machine.set_of({0, 1});
    ASSERT_TRUE(set.open(partitions));
    ASSERT_TRUE(set.commit(Durability::os, Seal::now));
    ASSERT_TRUE(machine.disk(1).put(Table::notes(), key, earlier));
    EXPECT_EQ(machine.start(2).error().message, "shard 1 and shard 0 are from different times");
}

TEST(shard_set, seals_beside_the_loop_with_the_first_shard_last) {
    Machine machine;
    ASSERT_TRUE(machine.start(2));
    ShardSet set = machine.set_of({0, 1});
    ASSERT_TRUE(set.open(partitions));
    const auto seal_of = [&](unsigned shard) {
        return (*ShardSet::read_note(machine.disk(shard), shard))->seal;
    };
    const std::uint64_t before = seal_of(0);
    const int syncs_left = machine.commits_left;
    const auto commit_and_expect = [&](Seal seal, unsigned first, unsigned second) {
        ASSERT_TRUE(set.commit(Durability::os, seal));
        EXPECT_EQ(seal_of(0) - before, first);
        EXPECT_EQ(seal_of(1) - before, second);
    };
    commit_and_expect(Seal::soon, 0, 1);
    commit_and_expect(Seal::soon, 0, 1);
    machine.disk(0).end_sync();
    commit_and_expect(Seal::none, 0, 1);
    machine.disk(1).end_sync();
    commit_and_expect(Seal::none, 1, 1);
    // The second request waits too, or a crash could leave the shards two apart.
    commit_and_expect(Seal::none, 1, 1);
    for (const unsigned shard : {0u, 1u}) machine.disk(shard).end_sync();
    commit_and_expect(Seal::none, 1, 2);
    EXPECT_EQ(machine.commits_left, syncs_left) << "no commit has waited for the disk";
}

TEST(shard_set, lets_one_shard_finish_its_upkeep_before_the_next_begins) {
    Machine machine;
    ShardSet set = machine.set_of({0, 1});
    machine.disk(1).steps_left = 2;
    ASSERT_TRUE(*set.tidy({}));
    machine.disk(0).steps_left = 1;
    ASSERT_TRUE(*set.tidy({}));
    EXPECT_EQ(machine.disk(0).steps_left, 1);
    ASSERT_TRUE(*set.tidy({}));
    EXPECT_EQ(machine.disk(0).steps_left, 0);
    EXPECT_FALSE(*set.tidy({}));
}

TEST(shard_set, counts_the_one_disk_once) {
    Machine machine;
    const auto usage = machine.set_of({0, 1, 2}).usage();
    EXPECT_EQ(usage->stored_bytes, 90u);
    EXPECT_EQ(usage->free_bytes, 970u);
}

}  // namespace
}  // namespace dynamo
