// Rows in memory before an engine: whatever happens to the engine, they are what was committed.

#include "daemon/storage/buffer/buffer.h"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "libdynamo/base/random.h"
#include "tests/sim/disk.h"

namespace dynamo {
namespace {

/// A simulated disk that outlives the processes that use it.
class Borrowed final : public Storage {
  public:
    explicit Borrowed(sim::Disk& disk) : disk_(disk) {}
    Result<std::optional<Bytes>> get(Table table, BytesView key) override {
        ++reads;
        return disk_.get(table, key);
    }
    Result<void> put(Table table, BytesView key, BytesView value) override {
        return disk_.put(table, key, value);
    }
    Result<void> erase(Table table, BytesView key) override { return disk_.erase(table, key); }
    Result<void> scan(Table table, BytesView first, BytesView end, const Visit& visit) override {
        return disk_.scan(table, first, end, visit);
    }
    Result<void> drop(Table table) override { return disk_.drop(table); }
    Result<void> commit(Durability durability) override { return disk_.commit(durability); }
    bool has_changes() const override { return disk_.has_changes(); }
    void rollback() override { disk_.rollback(); }
    Result<Usage> usage() override { return disk_.usage(); }

    std::size_t reads = 0;

  private:
    sim::Disk& disk_;
};

constexpr std::array<std::uint16_t, 2> journals{0, 1};

using Rows = std::map<Bytes, Bytes>;
using Tables = std::map<Table, Rows>;

/// Small enough that every round ends, and every row is too much, many times in a test.
constexpr BufferOptions small{.memory_bytes = 6000, .journal_bytes = 8000, .largest_row = 64};

class buffer : public testing::Test {
  protected:
    void SetUp() override { start(); }
    void TearDown() override { buffer_.reset(); }

    void start(const BufferOptions& options = small) {
        auto engine = std::make_unique<Borrowed>(disk_);
        engine_ = engine.get();
        auto opened = Buffer::open(std::move(engine), options);
        ASSERT_TRUE(opened) << opened.error().message;
        buffer_ = std::move(*opened);
    }
    /// The process is killed, and the next one starts.
    void restart() {
        auto image = disk_.committed_image();
        disk_.break_engine();
        buffer_.reset();
        disk_.restore(std::move(image));
        start();
    }

    void put(Table table, const Bytes& key, const Bytes& value) {
        ASSERT_TRUE(buffer_->put(table, key, value));
    }
    void commit() { ASSERT_TRUE(buffer_->commit(Durability::sync)); }
    std::optional<Bytes> get(Table table, const Bytes& key) {
        const auto found = buffer_->get(table, key);
        EXPECT_TRUE(found) << found.error().message;
        return found ? *found : std::nullopt;
    }
    Rows scan(Table table, const Bytes& first = {}, std::size_t most = SIZE_MAX) {
        Rows rows;
        const auto scanned = buffer_->scan(table, first, {}, [&](BytesView key, BytesView value) {
            EXPECT_TRUE(rows.empty() || rows.rbegin()->first < key) << "rows come in order";
            rows.emplace(key, value);
            return rows.size() < most;
        });
        EXPECT_TRUE(scanned) << scanned.error().message;
        return rows;
    }

    sim::Disk disk_;
    Borrowed* engine_ = nullptr;
    std::unique_ptr<Storage> buffer_;
    const Table table_ = Table::objects(3);
};

TEST_F(buffer, a_row_that_was_written_or_read_is_not_read_from_the_engine_again) {
    put(table_, "a", "1");
    commit();
    EXPECT_EQ(get(table_, "a"), "1");
    EXPECT_EQ(engine_->reads, 0u);
    // Written back at the end, so the next process has to look for it, once.
    buffer_.reset();
    start();
    EXPECT_EQ(get(table_, "a"), "1");
    EXPECT_EQ(get(table_, "a"), "1");
    EXPECT_EQ(engine_->reads, 1u);
}

TEST_F(buffer, an_appended_row_goes_to_the_engine_and_outlives_its_earlier_erasure) {
    ASSERT_TRUE(buffer_->erase(table_, "a"));
    commit();
    ASSERT_TRUE(buffer_->append(table_, "a", "1"));
    commit();
    EXPECT_EQ(*engine_->get(table_, "a"), "1");
    restart();
    EXPECT_EQ(get(table_, "a"), "1");
}

TEST_F(buffer, what_was_read_back_is_undone_with_the_write) {
    const Bytes value(30, 'v');
    const auto key_of = [](int number) { return "row:" + std::to_string(number); };
    const Table table = Table::objects(0);
    for (int i = 0; i < 300; ++i) {
        ASSERT_TRUE(buffer_->put(table, key_of(i), value));
        ASSERT_TRUE(buffer_->commit(Durability::os));
        // Whether it goes to memory or straight to the engine depends on the room there is.
        const Bytes undone = "undone:" + std::to_string(i);
        ASSERT_TRUE(buffer_->put(table, undone, value));
        for (int read = 0; read < 40; ++read) {
            (void)buffer_->get(table, key_of(read % (i + 1)));
            ASSERT_EQ(*buffer_->get(table, undone), value);
        }
        buffer_->rollback();
        ASSERT_EQ(*buffer_->get(table, undone), std::nullopt) << i;
    }
}

TEST_F(buffer, a_clean_end_leaves_everything_in_the_tables_and_nothing_in_a_journal) {
    for (int i = 0; i < 100; ++i) {
        put(table_, "key" + std::to_string(i), std::string(40, 'x'));
        commit();
    }
    buffer_.reset();
    EXPECT_EQ(disk_.image().at(table_).size(), 100u);
    for (const std::uint16_t journal : journals) {
        const auto rows = disk_.image().find(Table::journal(journal));
        EXPECT_TRUE(rows == disk_.image().end() || rows->second.empty());
    }
    start();
}

TEST_F(buffer, a_damaged_journal_is_said_and_not_passed_over) {
    put(table_, "a", "1");
    commit();
    auto image = disk_.committed_image();
    disk_.break_engine();
    buffer_.reset();
    for (auto& [table, rows] : image)
        if (table.kind == Table::Kind::journal)
            for (auto& [key, entries] : rows) entries[entries.size() / 2] ^= 1;
    disk_.restore(std::move(image));
    const auto opened = Buffer::open(std::make_unique<Borrowed>(disk_), small);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Code::corrupt);
}

TEST_F(buffer, journals_stay_within_their_limit_however_much_is_written) {
    for (int i = 0; i < 5000; ++i) {
        put(table_, "key" + std::to_string(i % 500), std::string(40, 'x'));
        commit();
        std::size_t bytes = 0;
        for (const std::uint16_t journal : journals)
            if (const auto rows = disk_.image().find(Table::journal(journal));
                rows != disk_.image().end())
                for (const auto& [key, entries] : rows->second) bytes += entries.size();
        ASSERT_LE(bytes, small.journal_bytes * 5 / 4) << "after commit " << i;
    }
}

TEST_F(buffer, writes_to_other_tables_end_a_journal_also_across_kills) {
    put(table_, "a", "1");
    commit();
    const Bytes first_row = disk_.image().at(Table::journal(0)).begin()->first;
    const Bytes note(500, 'x');
    for (std::size_t written = 0; written < small.journal_bytes; written += note.size()) {
        put(Table::notes(), "note", note);
        put(table_, "b", "2");
        commit();
        restart();
    }
    EXPECT_EQ(disk_.get(Table::journal(0), first_row).value(), std::nullopt);
    EXPECT_EQ(disk_.get(table_, "a").value(), "1");
}

TEST_F(buffer, large_rows_end_a_journal_also_across_kills) {
    for (int i = 0; i < 30; ++i) put(table_, "key" + std::to_string(i), "1");
    commit();
    const Bytes first_row = disk_.image().at(Table::journal(0)).begin()->first;
    const Bytes large(500, 'x');
    for (std::size_t written = 0; written < small.journal_bytes / 2; written += large.size()) {
        put(table_, "large", large);
        commit();
        // Until the round begins: after a kill it would start again at its first row.
        if (written < small.journal_bytes / 4 - large.size()) restart();
    }
    EXPECT_EQ(disk_.get(Table::journal(0), first_row).value(), std::nullopt);
    EXPECT_EQ(disk_.get(table_, "key9").value(), "1");
    EXPECT_EQ(get(table_, "large"), large);
}

TEST_F(buffer, large_rows_that_are_erased_or_shrunk_end_a_journal) {
    const Bytes large(500, 'x');
    const std::size_t count = small.journal_bytes / 2 / large.size();
    for (const bool erases : {true, false}) {
        for (std::size_t i = 0; i < count; ++i) put(table_, std::to_string(i), large);
        commit();
        buffer_.reset();
        start();
        put(table_, "a", "1");
        commit();
        const Bytes first_row = disk_.image().at(Table::journal(0)).begin()->first;
        for (std::size_t i = 0; i < count; ++i) {
            const Bytes key = std::to_string(i);
            ASSERT_EQ(get(table_, key), large);
            ASSERT_TRUE(erases ? buffer_->erase(table_, key) : buffer_->put(table_, key, "small"));
            commit();
        }
        EXPECT_EQ(disk_.get(Table::journal(0), first_row).value(), std::nullopt) << erases;
    }
}

TEST_F(buffer, hints_that_are_handed_off_end_a_journal_while_no_object_is_written) {
    const Bytes hint(500, 'x');
    const std::size_t count = small.journal_bytes / 2 / hint.size();
    for (std::size_t i = 0; i < count; ++i) put(Table::hints(), std::to_string(i), hint);
    put(table_, "a", "1");
    commit();
    ASSERT_TRUE(buffer_->tidy({}));
    ASSERT_EQ(disk_.get(table_, "a").value(), std::nullopt);
    for (std::size_t i = 0; i < count; ++i) {
        ASSERT_EQ(get(Table::hints(), std::to_string(i)), hint);
        ASSERT_TRUE(buffer_->erase(Table::hints(), std::to_string(i)));
        commit();
        ASSERT_TRUE(buffer_->tidy({}));
    }
    EXPECT_EQ(disk_.get(table_, "a").value(), "1");
    for (const std::uint16_t journal : journals) EXPECT_EQ(scan(Table::journal(journal)), Rows{});
}

TEST_F(buffer, a_round_writes_at_an_even_pace_however_many_unchanged_rows_are_held) {
    const auto key_of = [](int number) { return std::to_string(10'000'000 + number); };
    buffer_.reset();
    for (int i = 0; i < 10'000; ++i) ASSERT_TRUE(disk_.put(table_, key_of(i), "old"));
    ASSERT_TRUE(disk_.commit(Durability::sync));
    start({.memory_bytes = 4u << 20, .journal_bytes = 8000});
    for (int i = 0; i < 10'000; ++i) ASSERT_EQ(get(table_, key_of(i)), "old");
    std::uint64_t merged = 0;
    for (int i = 0; i < 1000; ++i) {
        put(table_, key_of(i * 6181 % 10'000), "new");
        commit();
        const std::uint64_t before = std::exchange(merged, buffer_->usage()->merged_rows);
        ASSERT_LE(merged - before, 4u) << "in commit " << i;
    }
    EXPECT_GT(merged, 700u);
}

/// Writes of all kinds, commits that fail, kills and power losses, against a plain map.
class Trial : public buffer {
  public:
    void run(std::uint64_t seed) {
        random_ = Random(seed);
        start();
        for (int step = 0; step < 600 && !HasFatalFailure(); ++step) act();
        compare();
        buffer_.reset();
    }
    void TestBody() override {}

  private:
    Table table() {
        const std::array tables{Table::objects(0), Table::objects(7), Table::objects(8),
                                Table::hints()};
        return tables[random_.below(tables.size())];
    }
    /// Some of them begin alike.
    Bytes key() {
        const auto number = random_.below(40);
        return std::to_string(number * 7 % 30) + "position" + std::to_string(number);
    }

    void act() {
        const auto what = random_.below(100);
        if (what < 55) {
            const Table in = table();
            const Bytes at = key();
            const Bytes value(random_.below(10) == 0 ? 100 : random_.below(64),
                              static_cast<char>('a' + random_.below(26)));
            const bool appends = what < 20 && !present_[in].contains(at);
            ASSERT_TRUE(appends ? buffer_->append(in, at, value) : buffer_->put(in, at, value));
            present_[in][at] = value;
        } else if (what < 65) {
            const Table in = table();
            const Bytes at = key();
            ASSERT_TRUE(buffer_->erase(in, at));
            present_[in].erase(at);
        } else if (what < 66) {
            const Table in = table();
            ASSERT_TRUE(buffer_->drop(in));
            present_[in].clear();
        } else if (what < 75) {
            const Table in = table();
            const Bytes at = key();
            const auto expected = present_[in].find(at);
            EXPECT_EQ(get(in, at), expected == present_[in].end()
                                       ? std::nullopt
                                       : std::optional(expected->second));
        } else if (what < 78) {
            const Table in = table();
            const Bytes first = key();
            const auto most = 1 + random_.below(30);
            Rows expected;
            for (auto row = present_[in].lower_bound(first);
                 row != present_[in].end() && expected.size() < most; ++row)
                expected.insert(*row);
            EXPECT_EQ(scan(in, first, most), expected);
        } else if (what < 92) {
            end_transaction(random_.below(3) == 0 ? Durability::sync : Durability::os);
        } else if (what < 95) {
            buffer_->rollback();
            present_ = states_.back();
        } else if (what < 97) {
            disk_.fill(sim::Disk::Full::at_commit);
            if (buffer_->has_changes()) {
                EXPECT_FALSE(buffer_->commit(Durability::os));
            }
            disk_.fill(sim::Disk::Full::no);
            present_ = states_.back();
        } else {
            crash();
        }
    }

    void end_transaction(Durability durability) {
        const bool changes = buffer_->has_changes();
        ASSERT_TRUE(buffer_->commit(durability));
        EXPECT_FALSE(buffer_->has_changes());
        // A simulated disk notes no commit of nothing.
        if (changes) states_.push_back(present_);
        if (disk_.unsynced() == 0) states_ = {states_.back()};
    }

    void crash() {
        if (random_.below(2) == 0) {
            const auto kept = random_.below(disk_.unsynced() + 1);
            disk_.lose_power(kept);
            states_.resize(kept + 1);
        }
        restart();
        states_ = {states_.back()};
        present_ = states_.back();
        compare();
    }

    void compare() {
        for (const auto& [in, rows] : present_) EXPECT_EQ(scan(in), rows);
    }

    Random random_{0};
    Tables present_;
    std::vector<Tables> states_{{}};  ///< after each commit, the first being synced
};

TEST(buffer_trials, hold_what_a_map_would_through_failed_commits_kills_and_power_losses) {
    for (std::uint64_t seed = 1; seed <= 400 && !testing::Test::HasFailure(); ++seed) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        Trial().run(seed);
    }
}

}  // namespace
}  // namespace dynamo
