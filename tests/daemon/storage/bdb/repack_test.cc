// Space of erased rows goes back to the disk, and no row is lost on the way.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <thread>

#include "libdynamo/base/numbers.h"
#include "libdynamo/base/random.h"
#include "tests/daemon/storage/bdb/fixture.h"

namespace dynamo {
namespace {

using Model = std::map<Bytes, Bytes>;

const Table table = Table::objects(1);

/// As keys of objects are: a position first, and positions are spread evenly.
Bytes key_of(std::uint64_t number) {
    Bytes key;
    append_big_endian(key, Random(number).bits());
    return key + std::to_string(number);
}

class bdb_repack : public BdbTest {
  protected:
    void fill(std::uint64_t rows, std::size_t bytes) {
        for (std::uint64_t number = 0; number < rows; ++number) {
            const Bytes key = key_of(number);
            model_[key] = Bytes(bytes, static_cast<char>('a' + number % 26));
            put(table, key, model_[key]);
            if (number % 1000 == 999) commit();
        }
        commit();
    }
    /// Leaves every tenth row. Returns the size of the file with all of them.
    std::uint64_t fill_and_erase(std::uint64_t rows, std::size_t bytes) {
        fill(rows, bytes);
        reopen();  // a close writes every page
        const std::uint64_t full = file_bytes();
        erase_if([](std::uint64_t number) { return number % 10 != 0; });
        return full;
    }
    void erase_if(const auto& is_chosen) {
        for (std::uint64_t number = 0; number < model_.size() * 20; ++number) {
            if (!is_chosen(number) || !model_.contains(key_of(number))) continue;
            ASSERT_TRUE(storage_->erase(table, key_of(number)));
            model_.erase(key_of(number));
        }
        commit();
    }
    /// Returns after a look at each table that found nothing more to do, and when the worker has
    /// deleted what a copy has replaced.
    void tidy(bool is_short = false) {
        for (int idle = 0; idle < 20;) {
            const auto more = storage_->tidy({is_short});
            ASSERT_TRUE(more) << more.error().message;
            idle = *more ? 0 : idle + 1;
        }
        ASSERT_TRUE(is_soon_true([this] { return files_with("objects-0001").size() <= 1; }));
    }
    Model stored() {
        Model rows;
        const auto scanned = storage_->scan(table, {}, {}, [&](BytesView key, BytesView value) {
            rows.emplace(key, value);
            return true;
        });
        EXPECT_TRUE(scanned) << scanned.error().message;
        return rows;
    }
    /// All files of the table together.
    std::uint64_t file_bytes() {
        std::uint64_t bytes = 0;
        for (const auto& path : files_with("objects-0001"))
            bytes += std::filesystem::file_size(path);
        return bytes;
    }

    Model model_;
};

TEST_F(bdb_repack, gives_back_what_erased_rows_have_left) {
    open();
    const std::uint64_t full = fill_and_erase(20000, 100);
    tidy();
    reopen();
    EXPECT_LT(file_bytes(), full / 5);
    EXPECT_EQ(files_with("objects-0001").size(), 1u);
    EXPECT_EQ(stored(), model_);
    close();
    const auto checked = check();
    EXPECT_TRUE(checked) << checked.error().message;
}

TEST_F(bdb_repack, reads_one_page_or_row_in_each_step_if_reads_are_slow) {
    options_.slow_read = {};
    open();
    const std::uint64_t full = fill_and_erase(20000, 100);
    for (int page = 1; page < 64; ++page) ASSERT_TRUE(storage_->tidy({}).value());
    EXPECT_EQ(files_with("objects-0001").size(), 1u) << "the estimate needs one more page";
    std::size_t steps = 0;
    while (storage_->tidy({}).value()) ++steps;
    EXPECT_GT(steps, model_.size());
    tidy();
    reopen();
    EXPECT_LT(file_bytes(), full / 5);
    EXPECT_EQ(stored(), model_);
}

TEST_F(bdb_repack, gives_back_the_pages_of_large_values) {
    open();
    const std::uint64_t full = fill_and_erase(900, 20000);
    tidy();
    reopen();
    EXPECT_LT(file_bytes(), full / 5);
    EXPECT_EQ(stored(), model_);
}

TEST_F(bdb_repack, leaves_a_file_alone_that_is_half_full) {
    open();
    fill(20000, 100);
    erase_if([](std::uint64_t number) { return number % 3 == 0; });
    reopen();
    tidy();
    EXPECT_TRUE(std::filesystem::exists(file("objects-0001.db")));
    // But not when every byte counts.
    tidy(true);
    EXPECT_FALSE(std::filesystem::exists(file("objects-0001.db")));
    EXPECT_EQ(stored(), model_);
}

TEST_F(bdb_repack, leaves_no_gaps_in_a_table_at_rest) {
    options_.at_rest_after = std::chrono::seconds(0);
    open();
    fill(20000, 100);  // in any order, so a third of each page is empty
    reopen();
    const std::uint64_t loose = file_bytes();
    tidy();
    reopen();
    EXPECT_LT(file_bytes(), loose / 5 * 4);
    EXPECT_EQ(stored(), model_);
}

TEST_F(bdb_repack, copies_a_table_once_if_its_rows_leave_gaps_in_any_file) {
    options_.at_rest_after = std::chrono::seconds(0);
    open();
    for (std::uint64_t number = 0; number < 2000; ++number)
        put(table, key_of(number) + Bytes(1000, 'k'), Bytes(1800, 'v'));
    commit();
    reopen();
    tidy();
    const auto files = files_with("objects-0001");
    for (int step = 0; step < 100; ++step) ASSERT_TRUE(storage_->tidy({true}));
    EXPECT_EQ(files_with("objects-0001"), files);
}

TEST_F(bdb_repack, leaves_a_file_alone_that_is_full_of_rows_of_any_size) {
    // The shortest values that get a page of their own, and a few that are larger than all others.
    for (const bool is_even : {true, false}) {
        open();
        ASSERT_TRUE(storage_->drop(table));
        fill(3000, is_even ? 2040 : 100);
        for (std::uint64_t number = 0; number < 10 && !is_even; ++number)
            put(table, Bytes(1, '\xff') + std::to_string(number), Bytes(500000, 'v'));
        commit();
        reopen();
        const auto files = files_with("objects-0001");
        for (int step = 0; step < 100; ++step) ASSERT_TRUE(storage_->tidy({}));
        EXPECT_EQ(files_with("objects-0001"), files);
        close();
    }
}

TEST_F(bdb_repack, goes_on_while_other_rows_are_erased_all_the_time) {
    options_.buffer_bytes = 32u << 20;
    open();
    const std::uint64_t full = fill_and_erase(20000, 100);
    std::uint64_t number = 0;
    ASSERT_TRUE(is_soon_true([&] {
        EXPECT_TRUE(storage_->erase(Table::objects(2), key_of(number++)));
        commit();
        EXPECT_TRUE(storage_->tidy({true}));
        return !std::filesystem::exists(file("objects-0001.db"));
    }));
    close();
    EXPECT_LT(file_bytes(), full / 5);
}

TEST_F(bdb_repack, writes_erased_rows_of_a_buffer_to_their_table_first) {
    options_.buffer_bytes = 32u << 20;
    open();
    const std::uint64_t full = fill_and_erase(20000, 100);
    tidy(true);
    close();
    EXPECT_LT(file_bytes(), full / 5);
    reopen();
    EXPECT_EQ(stored(), model_);
}

TEST_F(bdb_repack, sees_every_change_that_is_made_meanwhile) {
    for (std::uint64_t seed = 1; seed <= 12 && !HasFailure(); ++seed) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        Random random(seed);
        open();
        ASSERT_TRUE(storage_->drop(table));
        model_.clear();
        fill(24000, 100);
        reopen();
        erase_if([](std::uint64_t number) { return number % 8 != 0; });
        Model committed = model_;
        for (int step = 0; step < 400; ++step) {
            const auto dice = random.below(100);
            const Bytes key = key_of(random.below(24000));
            if (dice < 40) {
                model_[key] = Bytes(random.below(random.chance(0.05) ? 20000 : 200), 'n');
                put(table, key, model_[key]);
            } else if (dice < 70) {
                ASSERT_TRUE(storage_->erase(table, key));
                model_.erase(key);
            } else if (dice < 75) {
                storage_->rollback();
                model_ = committed;
            } else if (dice < 76 && seed % 3 == 0) {
                ASSERT_TRUE(storage_->drop(table));
                model_.clear();
            } else {
                commit();
                committed = model_;
                ASSERT_TRUE(storage_->tidy({}));
            }
        }
        commit();
        EXPECT_TRUE(stored() == model_);
        reopen();
        EXPECT_TRUE(stored() == model_);
        EXPECT_LE(files_with("objects-0001").size(), 1u) << notices_;
        close();
        const auto checked = check();
        EXPECT_TRUE(checked) << checked.error().message << "\n" << notices_;
    }
}

TEST_F(bdb_repack, loses_nothing_when_killed) {
    constexpr std::uint64_t rows = 4000;
    const auto survives = [](std::uint64_t number) { return number % 8 == 0; };
    Random random(7);
    for (int kill = 0; kill < 20 && !HasFailure(); ++kill) {
        SCOPED_TRACE("kill " + std::to_string(kill));
        // A round writes all rows, erases most of them, or does one step of the upkeep.
        run_until_killed(random.below(120), [&](Storage& storage, std::uint64_t round) {
            if (round % 40 > 1) return storage.tidy({true}).has_value();
            for (std::uint64_t number = 0; number < rows; ++number) {
                const Bytes value = std::to_string(round) + Bytes(100, 'v');
                if (round % 40 == 0 ? !storage.put(table, key_of(number), value)
                                    : !survives(number) && !storage.erase(table, key_of(number)))
                    return false;
            }
            return storage.commit(Durability::os).has_value();
        });
        ASSERT_NO_FATAL_FAILURE(open());
        const Model found = stored();
        const auto value = get(table, key_of(0));
        EXPECT_TRUE(found.empty() || found.size() == rows || found.size() == rows / 8)
            << found.size();
        EXPECT_TRUE(std::ranges::all_of(
            found, [&](const auto& row) { return value && row.second == *value; }));
        EXPECT_LE(files_with("objects-0001").size(), 1u) << notices_;
        close();
        const auto checked = check();
        ASSERT_TRUE(checked) << checked.error().message << "\n" << notices_;
    }
}

class full_disk_repack : public TmpfsTest {
  protected:
    void SetUp() override {
        TmpfsTest::SetUp();
        options_.buffer_bytes = 24u << 20;
    }
    const char* size() const override { return "size=512m"; }
};

// The library logs a value once more when it is replaced.
TEST_F(full_disk_repack, keeps_room_for_the_log_when_large_values_are_erased) {
    constexpr std::uint64_t least_free = 12u << 20;
    open();
    for (std::uint64_t number = 0; number < 60; ++number) {
        put(table, key_of(number), Bytes(1u << 20, 'v'));
        commit();
    }
    close();
    fill(2 * least_free);
    run_and_crash([&](Storage& storage) {
        for (std::uint64_t number = 0; number < 60; ++number) {
            const auto free = [&] { return storage.usage()->free_bytes; };
            while (free() < least_free)
                if (!storage.tidy({true, least_free})) return false;
            if (!storage.get(table, key_of(number)) ||
                !storage.put(table, key_of(number), "erased") || !storage.commit(Durability::os))
                return false;
        }
        for (int step = 0; step < 100; ++step)
            if (!storage.tidy({true, least_free})) return false;
        return true;
    });
    make_room();
    open();
    EXPECT_EQ(get(table, key_of(59)), "erased");
}

// As the daemon: puts end at the reserve and --min-free, and deletes at half of --min-free.
TEST_F(full_disk_repack, takes_all_deletes_and_as_much_again_after_it_was_full) {
    constexpr std::uint64_t min_free = 64U << 20;
    open();
    const auto is_full = [&] {
        const Usage usage = storage_->usage().value();
        return usage.free_bytes < usage.reserved_bytes + min_free;
    };
    std::uint64_t end = 0;
    const auto fill_up = [&] {
        for (std::uint64_t before = UINT64_MAX; std::exchange(before, end) != end;) {
            for (int step = 0; step < 1000; ++step)
                ASSERT_TRUE(storage_->tidy({true, min_free / 2}));
            reopen();  // takes a checkpoint, and measures the files
            for (; !is_full(); ++end) {
                put(table, key_of(end), Bytes(100'000, 'v'));
                commit();
            }
        }
    };
    fill_up();
    const std::uint64_t rows = end;
    for (std::uint64_t number = 0; number < rows / 2; ++number) {
        ASSERT_GE(storage_->usage()->free_bytes, min_free / 2) << number << " of " << rows;
        ASSERT_TRUE(get(table, key_of(number)) && storage_->erase(table, key_of(number)));
        commit();
        ASSERT_TRUE(storage_->tidy({true, min_free / 2}));
    }
    fill_up();
    EXPECT_GE(end - rows, rows * 2 / 5);
}

TEST_F(full_disk_repack, deletes_the_log_that_a_journal_has_kept_without_further_writes) {
    open();
    for (std::uint64_t number = 0; number < 40; ++number) {
        put(table, key_of(number), Bytes(1U << 20, 'v'));
        commit();
    }
    // A checkpoint comes when writes pause.
    for (int step = 0; step < 1000 && storage_->usage()->pending_bytes > 1U << 19; ++step)
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    for (int step = 0; step < 2000 && files_with("log.0").size() > 1; ++step) {
        ASSERT_TRUE(storage_->tidy({true}));
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    EXPECT_EQ(files_with("log.0").size(), 1U);
}

TEST_F(full_disk_repack, ends_well_with_more_in_its_journal_than_the_disk_has_room_for) {
    open();
    // So that the log needs another file at the end.
    for (std::uint64_t number = 0; number < 18000; ++number)
        put(Table::hints(), key_of(number), Bytes(1000, 'v'));
    for (std::uint64_t number = 0; number < 7000; ++number)
        put(table, key_of(number), Bytes(1000, 'v'));
    commit();
    fill(2u << 20);
    close();
    make_room();
    open();
    EXPECT_EQ(count(table), 7000u);
}

TEST_F(full_disk_repack, keeps_room_for_the_log_when_the_journal_is_long) {
    run_and_crash([&](Storage& storage) {
        for (std::uint64_t number = 0; number < 7000; ++number)
            if (!storage.put(table, key_of(number), Bytes(1000, 'v'))) return false;
        if (!storage.commit(Durability::os)) return false;
        fill(6u << 20);
        for (int step = 0; step < 100; ++step)
            if (!storage.tidy({true, 4u << 20})) return false;
        return true;
    });
    make_room();
    open();
    EXPECT_EQ(count(table), 7000u);
}

}  // namespace
}  // namespace dynamo
