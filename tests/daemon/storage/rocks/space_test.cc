// How the engine on RocksDB gives space back, and what it does without any.
#include <chrono>

#include "tests/daemon/storage/bdb/fixture.h"
#include "tests/daemon/storage/rocks/fixture.h"

namespace dynamo {
namespace {

/// Puts every `step`th of so many rows.
void put_noise(Storage& storage, int rows, int step, std::size_t bytes) {
    Random random(bytes);
    for (int row = 0; row < rows; row += step) {
        ASSERT_TRUE(storage.put(Table::objects(1), std::to_string(row), noise(random, bytes)));
        ASSERT_TRUE(storage.commit(Durability::sync));
    }
}

void tidy_until(Storage& storage, const Upkeep& upkeep,
                const std::function<bool(const Usage&)>& is_done) {
    while (!is_done(*storage.usage())) {
        ASSERT_TRUE(storage.tidy(upkeep));
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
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

TEST_F(Rocks, small_rows_in_the_place_of_large_ones_free_space_also_after_a_restart) {
    put_noise(*storage_, 300, 1, 50'000);
    flush();
    put_noise(*storage_, 300, 2, 8);
    storage_.reset();
    open();
    tidy_until(*storage_, {}, [](const Usage& usage) { return usage.stored_bytes < 9'000'000; });
    EXPECT_EQ(all_rows().size(), 300U);
}

TEST_F(Rocks, small_flushes_do_not_rewrite_the_store) {
    put_noise(*storage_, 100, 1, 50'000);
    flush();
    const auto large = newest(".sst");
    const auto count_files = [this] {
        return std::ranges::count_if(
            std::filesystem::directory_iterator(options_.directory),
            [](const auto& file) { return file.path().extension() == ".sst"; });
    };
    for (int round = 0; round < 20; ++round) {
        ASSERT_TRUE(storage_->put(table, "5-" + std::to_string(round), "x"));
        ASSERT_TRUE(storage_->erase(table, "5-" + std::to_string(round - 1)));
        ASSERT_TRUE(storage_->commit(Durability::os));
        flush();
        tidy_until(*storage_, {}, [&](const Usage&) { return count_files() <= 2; });
    }
    EXPECT_TRUE(std::filesystem::exists(large));
    EXPECT_EQ(all_rows().size(), 101U);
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
    EXPECT_TRUE(storage_->usage()->is_stopped);
    EXPECT_TRUE(storage_->usage()->trouble.contains("No space left"));
    EXPECT_TRUE(notices().contains("RocksDB: ")) << notices();

    make_room();
    while (storage_->usage()->is_stopped)
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    put(Table::objects(1), "small", "v");
    commit();
}

TEST_F(RocksOnSmallDisk, a_log_of_several_memtables_is_recovered_without_room_for_a_flush) {
    options_.engine = "rocksdb";
    ASSERT_NO_FATAL_FAILURE(open());
    Random random(1);
    const Bytes value = noise(random, 500'000);
    for (const char* key : {"a", "b", "c", "d", "e"}) put(Table::objects(1), key, value);
    commit();
    fill(value.size() / 2);
    close();
    ASSERT_NO_FATAL_FAILURE(open());
    EXPECT_TRUE(get(Table::objects(1), "e") == value);
    make_room();
    put(Table::objects(1), "f", value);
    commit();
    reopen();
    EXPECT_EQ(count(Table::objects(1)), 6U);
}

TEST_F(RocksOnSmallDisk, a_compaction_without_room_is_trouble_and_stops_no_delete) {
    options_.engine = "rocksdb";
    ASSERT_NO_FATAL_FAILURE(open());
    put_noise(*storage_, 70, 1, 50'000);
    // A late flush would merge the memtables, and leave no dead rows to compact.
    reopen();
    put_noise(*storage_, 70, 2, 8);
    close();
    ASSERT_NO_FATAL_FAILURE(open());
    fill(1U << 20);
    const Upkeep full{.is_short = true};
    // Deletes wait for the first attempt, which ends a moment after its error.
    tidy_until(*storage_, full, [](const Usage& usage) {
        return usage.trouble.contains("cannot compact") && !usage.is_stopped;
    });
    put_noise(*storage_, 70, 1, 16);
    tidy_until(*storage_, full, [](const Usage& usage) { return usage.stored_bytes < 1'500'000; });
    EXPECT_FALSE(storage_->broken());
}

}  // namespace
}  // namespace dynamo
