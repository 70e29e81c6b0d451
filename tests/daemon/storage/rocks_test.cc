// What the engine on RocksDB does about crashes and damage. The contract test has the rest.
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <thread>

#include "daemon/storage/open.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/base/random.h"
#include "tests/daemon/storage/bdb/fixture.h"
#include "tests/daemon/storage/opaque_rows.h"
#include "tests/daemon/storage/scratch.h"

namespace dynamo {
namespace {

namespace fs = std::filesystem;

class Rocks : public testing::Test {
  protected:
    using Rows = std::map<Bytes, Bytes>;
    static constexpr Table table{Table::Kind::objects, 1};

    void SetUp() override { open(); }
    void open() {
        auto opened = open_storage(options_);
        ASSERT_TRUE(opened) << opened.error().message;
        storage_ = std::move(*opened);
    }
    /// Puts 2,000 rows in 20 commits; they have the same keys each time.
    Rows write(char version) {
        Random keys(1);
        Rows rows;
        while (rows.size() < 2000) {
            Bytes key;
            append_big_endian(key, keys.bits());
            Bytes value(1, version);
            while (value.size() < 100) append_number(value, random_.bits());
            EXPECT_TRUE(storage_->put(table, key, value));
            rows[key] = value;
            if (rows.size() % 100 == 0) {
                EXPECT_TRUE(storage_->commit(Durability::os));
            }
        }
        return rows;
    }
    void flush() {
        storage_->flush();
        while (storage_->is_flushing()) {
            ASSERT_TRUE(storage_->tidy({}));
            std::this_thread::yield();
        }
    }
    /// Leaves the files as a kill would.
    void crash() {
        const fs::path copy = scratch_.path() / "copy";
        fs::copy(options_.directory, copy);
        storage_.reset();
        fs::remove_all(options_.directory);
        fs::rename(copy, options_.directory);
    }
    [[nodiscard]] fs::path newest(std::string_view part) const {
        fs::path found;
        for (const auto& entry : fs::directory_iterator(options_.directory))
            if (entry.path().filename().string().contains(part))
                found = std::max(found, entry.path());
        return found;
    }
    static void damage(const fs::path& file, unsigned percent) {
        std::fstream stream(file, std::ios::in | std::ios::out | std::ios::binary);
        stream.seekp(static_cast<std::streamoff>(fs::file_size(file) * percent / 100));
        stream << "garbage!";
    }
    Rows all_rows() {
        Rows rows;
        EXPECT_TRUE(storage_->scan(table, {}, {}, [&](BytesView key, BytesView value) {
            return rows.emplace(key, value).second;
        }));
        return rows;
    }
    /// The store has to refuse to open. Opens what a rebuild makes of it.
    void rebuild() {
        storage_.reset();
        const auto refused = open_storage(options_);
        ASSERT_FALSE(refused);
        ASSERT_EQ(refused.error().code, Code::corrupt) << refused.error().message;
        const fs::path target = scratch_.path() / "rebuilt";
        const auto rebuilt = rebuild_storage(options_, target, Rebuild::damaged_files);
        ASSERT_TRUE(rebuilt) << rebuilt.error().message;
        options_.directory = target;
        open();
    }
    bool scrub() {
        for (Result<Scrubbed> read = storage_->scrub({}); read; read = storage_->scrub(read->next))
            if (read->next.empty()) return true;
        return false;
    }

    // NOLINTBEGIN(*-non-private-member-variables-in-classes): a fixture
    Scratch scratch_;
    StorageOptions options_{.engine = "rocksdb",
                            .directory = scratch_.path() / "store",
                            .partitions = 4,
                            .ballast_bytes = 0,
                            .rules = &opaque_rows};
    std::unique_ptr<Storage> storage_;
    Random random_{2};
    // NOLINTEND(*-non-private-member-variables-in-classes)
};

TEST_F(Rocks, keeps_commits_and_nothing_else_through_a_crash) {
    const Rows rows = write('1');
    ASSERT_TRUE(storage_->drop(table));
    crash();
    open();
    EXPECT_EQ(all_rows(), rows);
    EXPECT_TRUE(storage_->salvaged().empty());
}

TEST_F(Rocks, a_log_that_ends_early_makes_all_tables_incomplete) {
    write('1');
    crash();
    fs::resize_file(newest(".log"), fs::file_size(newest(".log")) / 2);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_GE(all_rows().size(), 900U);
    EXPECT_TRUE(storage_->is_incomplete(table) && storage_->is_incomplete(Table::objects(3)));
}

TEST_F(Rocks, a_hole_in_the_log_spares_later_commits) {
    write('1');
    crash();
    damage(newest(".log"), 30);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_GE(all_rows().size(), 1500U);
    EXPECT_TRUE(storage_->is_incomplete(table));
}

TEST_F(Rocks, bad_blocks_cost_their_rows_and_bring_no_older_ones_back) {
    write('1');
    flush();
    const Rows rows = write('2');
    ASSERT_TRUE(storage_->put(Table::objects(3), "key", "value") &&
                storage_->commit(Durability::os));
    flush();
    ASSERT_TRUE(scrub());
    const fs::path file = newest(".sst");
    for (const unsigned percent : {20U, 50U, 70U}) damage(file, percent);
    ASSERT_FALSE(scrub());
    EXPECT_TRUE(storage_->broken());
    ASSERT_NO_FATAL_FAILURE(rebuild());
    Rows left = all_rows();
    ASSERT_EQ(left.size(), rows.size());
    const std::size_t damaged =
        std::erase_if(left, [](const auto& row) { return row.second == damaged_value; });
    EXPECT_TRUE(damaged > 0 && damaged < 150) << damaged;
    EXPECT_TRUE(std::ranges::includes(rows, left));
    EXPECT_TRUE(storage_->is_incomplete(table));
    EXPECT_FALSE(storage_->is_incomplete(Table::objects(3)));
}

TEST_F(Rocks, rows_between_bad_blocks_are_found) {
    write('1');
    storage_.reset();
    for (const unsigned percent : {10U, 40U, 80U}) damage(newest(".sst"), percent);
    open();
    EXPECT_FALSE(storage_->scan(table, {}, {}, [](BytesView, BytesView) { return true; }));
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_GT(all_rows().size(), 1850U);
}

TEST_F(Rocks, a_missing_file_is_noticed) {
    write('1');
    flush();
    write('2');
    storage_.reset();
    fs::remove(newest(".sst"));
    ASSERT_NO_FATAL_FAILURE(rebuild());
    for (const auto& [key, value] : all_rows()) ASSERT_EQ(value, damaged_value);
    EXPECT_TRUE(storage_->is_incomplete(table));
}

TEST_F(Rocks, the_rows_outlive_the_manifest) {
    write('1');
    flush();
    const Rows rows = write('2');
    storage_.reset();
    fs::remove(newest("MANIFEST"));
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_EQ(all_rows(), rows);
}

TEST_F(Rocks, the_name_of_the_manifest_costs_nothing) {
    const Rows rows = write('1');
    storage_.reset();
    damage(newest("CURRENT"), 0);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_EQ(all_rows(), rows);
    EXPECT_FALSE(storage_->is_incomplete(table));
}

TEST_F(Rocks, a_dropped_table_gives_its_space_back) {
    for (std::uint16_t partition = 0; partition < 2; ++partition)
        for (int row = 0; row < 2000; ++row) {
            Bytes value;
            while (value.size() < 1000) append_number(value, random_.bits());
            ASSERT_TRUE(storage_->put(Table::objects(partition), std::to_string(row), value));
        }
    ASSERT_TRUE(storage_->commit(Durability::os));
    flush();
    const std::uint64_t before = storage_->usage()->stored_bytes;
    ASSERT_TRUE(storage_->drop(table) && storage_->commit(Durability::os));
    while (storage_->usage()->stored_bytes > before * 2 / 3) ASSERT_TRUE(storage_->tidy({}));
}

TEST_F(Rocks, each_engine_refuses_the_files_of_the_other_untouched) {
    const auto times = [this] {
        std::map<fs::path, fs::file_time_type> all;
        for (const auto& entry : fs::directory_iterator(options_.directory))
            all[entry.path()] = entry.last_write_time();
        return all;
    };
    for (const auto& [own, other] :
         {std::pair{"rocksdb", "bdb"}, std::pair{"bdb", "rocksdb"}, std::pair{"bdb", "memory"}}) {
        storage_.reset();
        options_.directory = scratch_.path() / own;
        options_.engine = own;
        ASSERT_TRUE(open_storage(options_));
        const auto before = times();
        options_.engine = other;
        const auto refused = open_storage(options_);
        ASSERT_FALSE(refused);
        EXPECT_EQ(refused.error().code, Code::refused);
        EXPECT_TRUE(refused.error().message.contains(std::string("--engine ") + own));
        EXPECT_FALSE(rebuild_storage(options_, scratch_.path() / "new", Rebuild::all_files));
        EXPECT_EQ(times(), before);
    }
}

using RocksOnSmallDisk = TmpfsTest;

TEST_F(RocksOnSmallDisk, a_write_after_a_failed_flush_names_the_cause_and_the_next_step) {
    options_.engine = "rocksdb";
    options_.cache_bytes = 64U << 20;
    ASSERT_NO_FATAL_FAILURE(open());
    Random random(1);
    Bytes value;
    while (value.size() < 500'000) append_number(value, random.bits());
    put(Table::objects(1), "large", value);
    commit();
    // Enough for the log, too little for a table.
    fill(value.size() / 2);
    storage_->flush();
    while (!notices().contains("No space left")) {
        (void)storage_->tidy({});
        std::this_thread::yield();
    }
    Result<void> written;
    while (written) {
        // The library tells its listeners before it stops writes.
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
        put(Table::objects(1), "small", "v");
        written = storage_->commit(Durability::os);
    }
    EXPECT_EQ(written.error().code, Code::storage_full);
    EXPECT_TRUE(mentions(written.error(), "free space on that disk, which is full"))
        << written.error().message;
    EXPECT_TRUE(get(Table::objects(1), "large") == value);
}

}  // namespace
}  // namespace dynamo
