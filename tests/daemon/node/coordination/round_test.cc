// What a round holds back while the disk syncs, and when it waits instead.
#include <gtest/gtest.h>

#include "daemon/storage/memory.h"
#include "tests/daemon/node/take_round.h"

namespace dynamo {
namespace {

/// Syncs when a commit waits for that, or the test says so.
class LateDisk final : public Storage {
  public:
    Result<std::optional<Bytes>> get(Table table, BytesView key) override {
        return rows_.get(table, key);
    }
    Result<void> put(Table table, BytesView key, BytesView value) override {
        return rows_.put(table, key, value);
    }
    Result<void> erase(Table table, BytesView key) override { return rows_.erase(table, key); }
    Result<void> scan(Table table, BytesView first, BytesView end, const Visit& visit) override {
        return rows_.scan(table, first, end, visit);
    }
    Result<void> drop(Table table) override { return rows_.drop(table); }
    Result<void> commit(Durability durability) override {
        commits += has_changes() ? 1 : 0;
        if (durability == Durability::sync) on_disk = commits;
        return rows_.commit(durability);
    }
    std::uint64_t begin_sync() override { return commits; }
    [[nodiscard]] std::uint64_t synced() const override { return on_disk; }
    [[nodiscard]] bool has_changes() const override { return rows_.has_changes(); }
    void rollback() override { rows_.rollback(); }
    Result<Usage> usage() override { return rows_.usage(); }

    std::uint64_t commits = 0;
    std::uint64_t on_disk = 0;

  private:
    MemoryStorage rows_;
};

/// A cluster of one node.
class LateSync : public testing::Test {
  protected:
    using Ids = std::vector<std::uint64_t>;

    LateSync() {
        Random random(1);
        NodeOptions options;
        options.self = {NodeId::random(random), "n1", "", 100, "n1:7100", "n1:7101"};
        options.founding = {.copies = 1, .partitions = 4, .read_quorum = 1, .write_quorum = 1};
        node_.emplace(options, std::nullopt, std::vector<Storage*>{&disk_}, random, now_);
        (void)answered();
        node_->tick(now_);
        (void)answered();
        disk_.on_disk = disk_.commits;
    }

    /// Returns the requests that a round answers.
    Ids answered(const std::optional<Error>& failure = {}) {
        Ids ids;
        for (const auto& to : test::take_round(*node_, disk_, failure).clients)
            ids.push_back(to.reply.id);
        std::ranges::sort(ids);
        return ids;
    }
    Ids ask(std::uint64_t id, wire::ClientRequest request,
            const std::optional<Error>& failure = {}) {
        node_->on_client(id, {id, Duration(0), {}, std::move(request)}, now_);
        return answered(failure);
    }

    LateDisk disk_;
    Now now_{Instant(std::chrono::seconds(1000)), 1'700'000'000'000};
    std::optional<Node> node_;
};

TEST_F(LateSync, answers_each_write_with_the_sync_that_covers_it) {
    EXPECT_EQ(ask(1, wire::PutRequest{.key = "a", .value = "v"}), Ids{});
    const std::uint64_t first = disk_.commits;
    EXPECT_EQ(ask(2, wire::PutRequest{.key = "b", .value = "v"}), Ids{});
    EXPECT_EQ(ask(3, wire::GetRequest{.key = "c"}), Ids{3});
    EXPECT_EQ(ask(4, wire::GetRequest{.key = "b"}), Ids{});
    disk_.on_disk = first;
    EXPECT_EQ(answered(), Ids{1});
    EXPECT_EQ(ask(5, wire::GetRequest{.key = "a"}), Ids{5});
    disk_.on_disk = disk_.commits;
    EXPECT_EQ(answered(), (Ids{2, 4}));
}

TEST_F(LateSync, is_waited_for_when_too_much_is_held) {
    EXPECT_EQ(ask(1, wire::PutRequest{.key = "a", .value = Bytes(1U << 20, 'v')}), Ids{});
    std::uint64_t last = 1;
    Ids ids;
    while (ids.empty() && last < 100) ids = ask(++last, wire::GetRequest{.key = "a"});
    EXPECT_LT(last, 20U) << "16 MiB";
    EXPECT_EQ(ids.size(), last);
    EXPECT_EQ(disk_.on_disk, disk_.commits);
}

TEST_F(LateSync, is_waited_for_after_a_failed_commit_so_that_all_are_answered) {
    EXPECT_EQ(ask(1, wire::PutRequest{.key = "a", .value = "v"}), Ids{});
    EXPECT_EQ(ask(2, wire::PutRequest{.key = "b", .value = "v"}, Error{Code::storage, "no"}),
              (Ids{1, 2}));
    EXPECT_EQ(disk_.on_disk, disk_.commits);
}

}  // namespace
}  // namespace dynamo
