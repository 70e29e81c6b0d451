// What the engine on RocksDB does about crashes and damage. The contract test has the rest.
#include <utility>
#include <vector>

#include "tests/daemon/storage/rocks/fixture.h"

namespace dynamo {
namespace {

namespace fs = std::filesystem;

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
    EXPECT_TRUE(storage_->is_incomplete(Table::hints())) << "all hints may have been in the gap";
}

TEST_F(Rocks, a_hole_in_the_log_spares_later_commits) {
    write('1');
    crash();
    damage(newest(".log"), 30);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_EQ(all_rows().size(), 1900U);
    EXPECT_TRUE(storage_->is_incomplete(table));
}

TEST_F(Rocks, commits_that_a_recovery_has_discarded_stay_away) {
    // A power loss: the mark is older than the log, and the log has a hole.
    const fs::path mark = scratch_.path() / "mark";
    fs::copy_file(newest("high-water"), mark);
    write('1');
    write('2');
    crash();
    fs::rename(mark, newest("high-water"));
    damage(newest(".log"), 10);
    open();
    const Rows rows = write('3');
    crash();
    ASSERT_NO_FATAL_FAILURE(rebuild_closed(Rebuild::damaged_files));
    EXPECT_TRUE(all_rows() == rows);
    EXPECT_TRUE(storage_->salvaged().empty());
}

TEST_F(Rocks, bad_blocks_cost_their_rows_and_bring_no_older_ones_back) {
    write('1');
    flush();
    const Rows rows = write('2');
    ASSERT_TRUE(storage_->put(Table::objects(3), "key", "value") &&
                storage_->commit(Durability::os));
    // Without upkeep, which would merge the two files.
    storage_.reset();
    open();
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

/// Two listed files, and a third that a kill has kept out of the manifest.
class RocksKilledInFlush : public Rocks {
  protected:
    void SetUp() override {
        for (const char version : {'1', '2'}) {
            open();
            write(version);
            storage_.reset();
        }
        listed_ = newest(".sst");
        open();
        for (const char* key : {"a", "b", "c"})
            ASSERT_TRUE(storage_->put(Table::objects(3), key, "logged") &&
                        storage_->commit(Durability::os));
        log_ = newest(".log");
        const fs::path killed = scratch_.path() / "killed";
        copy_open_store(killed);
        storage_.reset();
        for (const char* suffix : {".sst", ".keys", ".log"}) fs::copy(newest(suffix), killed);
        fs::remove_all(options_.directory);
        fs::rename(killed, options_.directory);
    }
    void expect_no_older_rows() {
        ASSERT_NO_FATAL_FAILURE(rebuild());
        EXPECT_FALSE(rebuilt_.is_outdated);
        EXPECT_TRUE(storage_->is_incomplete(table));
        EXPECT_EQ(all_rows(Table::objects(3)).size(), 3U);
        for (const auto& [key, value] : all_rows()) ASSERT_FALSE(value.starts_with('1'));
    }
    [[nodiscard]] const fs::path& listed_file() const { return listed_; }
    [[nodiscard]] const fs::path& flushed_log() const { return log_; }

  private:
    fs::path listed_;
    fs::path log_;
};

TEST_F(RocksKilledInFlush, a_hole_in_the_log_brings_no_older_rows_back) {
    damage(flushed_log(), 50);
    damage(listed_file(), 50);
    expect_no_older_rows();
}

TEST_F(RocksKilledInFlush, a_missing_file_brings_no_older_rows_back) {
    fs::remove(listed_file());
    expect_no_older_rows();
}

TEST_F(RocksKilledInFlush, without_its_log_the_manifest_counts_as_old) {
    fs::remove(flushed_log());
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_TRUE(rebuilt_.is_outdated);
    EXPECT_EQ(all_rows(Table::objects(3)).size(), 3U);
}

/// Two listed files, and one with the rows of the older that is not listed yet, or not any more.
class RocksKilledInCompaction : public Rocks {
  protected:
    void SetUp() override {
        open();
        write('1');
        storage_.reset();
        older_ = newest(".sst");
        open();
        ASSERT_TRUE(storage_->put(Table::objects(3), "newer", "row") &&
                    storage_->commit(Durability::os));
        storage_.reset();
        newer_ = newest(".sst");
        fs::copy(older_, options_.directory / "000900.sst");
    }
    [[nodiscard]] fs::path older_file() const { return older_; }
    [[nodiscard]] fs::path newer_file() const { return newer_; }

  private:
    fs::path older_;
    fs::path newer_;
};

TEST_F(RocksKilledInCompaction, a_missing_file_costs_only_its_own_rows) {
    fs::remove(newer_file());
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_FALSE(rebuilt_.is_outdated);
    EXPECT_TRUE(storage_->is_incomplete(Table::objects(3)));
    EXPECT_FALSE(storage_->is_incomplete(table));
    EXPECT_EQ(all_rows().size(), 2000U);
}

TEST_F(RocksKilledInCompaction, an_old_manifest_does_not_hide_the_output) {
    fs::remove(older_file());
    fs::remove(older_file().replace_extension(".keys"));
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_TRUE(rebuilt_.is_outdated);
    EXPECT_EQ(all_rows().size(), 2000U);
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
    const std::string file = newest(".sst");
    fs::remove(file);
    EXPECT_TRUE(open_storage(options_).error().message.contains(file));
    const auto log = std::make_shared<std::string>();
    options_.log = [log](StorageNotice, const std::string& line) { *log += line; };
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_TRUE(log->contains(file));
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
    EXPECT_TRUE(storage_->salvaged().empty());
}

TEST_F(Rocks, the_name_of_the_manifest_costs_nothing) {
    const Rows rows = write('1');
    storage_.reset();
    damage(newest("CURRENT"), 0);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_EQ(all_rows(), rows);
    EXPECT_FALSE(storage_->is_incomplete(table));
}

TEST_F(Rocks, damage_behind_the_data_of_a_file_costs_nothing) {
    Rows rows = write('1');
    flush();
    const fs::path intact = newest(".sst");
    ASSERT_TRUE(storage_->erase(table, rows.begin()->first) && storage_->commit(Durability::os));
    rows.erase(rows.begin());
    storage_.reset();
    // Always from these two files: with more, a compaction would put all rows into the newest.
    const fs::path original = options_.directory;
    for (unsigned percent = 20; percent < 100; percent += 6) {
        const fs::path copy = scratch_.path() / std::to_string(percent);
        fs::copy(original, copy);
        options_.directory = copy;
        damage(newest(".sst"), percent);
        ASSERT_NO_FATAL_FAILURE(rebuild_closed(Rebuild::damaged_files));
        ASSERT_TRUE(all_rows() == rows) << percent;
        ASSERT_TRUE(storage_->salvaged().empty()) << percent;
        EXPECT_TRUE(
            fs::equivalent(copy / intact.filename(), options_.directory / intact.filename()));
    }
}

TEST_F(Rocks, no_garbage_in_the_metadata_aborts_the_process) {
    write('1');
    storage_.reset();
    const fs::path file = newest(".sst");
    const fs::path intact = scratch_.path() / "intact";
    fs::copy_file(file, intact);
    // From the end of the properties up to the footer.
    for (std::streamoff place = -200; place < -55; ++place) {
        fs::copy_file(intact, file, fs::copy_options::overwrite_existing);
        std::fstream(file, std::ios::in | std::ios::out).seekp(place, std::ios::end)
            << Bytes(8, '\xff');
        const auto refused = open_storage(options_);
        ASSERT_FALSE(refused) << place;
        EXPECT_EQ(refused.error().code, Code::corrupt) << refused.error().message;
    }
}

TEST_F(Rocks, a_missing_small_file_costs_only_its_own_keys) {
    Rows rows = write('1');
    ASSERT_TRUE(storage_->put(Table::objects(2), "kept", "value"));
    ASSERT_TRUE(storage_->put(Table::objects(3), "dropped", "value") &&
                storage_->commit(Durability::os));
    flush();
    ASSERT_TRUE(storage_->erase(table, rows.begin()->first) && storage_->drop(Table::objects(3)));
    ASSERT_TRUE(storage_->put(Table::notes(), "vital", "note") && storage_->commit(Durability::os));
    storage_.reset();
    fs::remove(newest(".sst"));
    ASSERT_NO_FATAL_FAILURE(rebuild());
    rows.begin()->second = damaged_value;
    EXPECT_EQ(all_rows(), rows);
    EXPECT_EQ(all_rows(Table::objects(2)).size(), 1U);
    EXPECT_EQ(all_rows(Table::objects(3)).size(), 0U);
    EXPECT_EQ(all_rows(Table::notes())["vital"], "note");
    EXPECT_EQ(storage_->salvaged(), (std::map<Table, Salvage>{{table, Salvage::incomplete}}));
    EXPECT_FALSE(rebuilt_.is_outdated);
}

TEST_F(Rocks, without_a_key_list_older_rows_stay_and_the_store_is_outdated) {
    write('1');
    flush();
    const Rows rows = write('2');
    storage_.reset();
    damage(newest(".sst"), 50);
    fs::remove(newest(".keys"));
    ASSERT_NO_FATAL_FAILURE(rebuild_closed(Rebuild::damaged_files));
    Rows left = all_rows();
    ASSERT_EQ(left.size(), rows.size());
    const auto older = std::erase_if(left, [](const auto& row) { return row.second[0] == '1'; });
    EXPECT_TRUE(older > 0 && older < 80) << older;
    EXPECT_TRUE(std::ranges::includes(rows, left));
    EXPECT_TRUE(rebuilt_.is_outdated && storage_->is_incomplete(table));
    EXPECT_FALSE(storage_->is_incomplete(Table::objects(3)));
}

TEST_F(Rocks, blocks_are_found_without_an_index_and_a_key_list) {
    Rows rows = write('1');
    // Plain and compressed blocks, of many rows and of one.
    for (int row = 0; row < 900; ++row) {
        const std::size_t bytes = random_.below(row % 50 == 0 ? 70'000 : 300);
        const Bytes key = std::to_string(row);
        rows[key] = noise(random_, bytes) + Bytes(row < 500 ? bytes : 0, '\0');
        ASSERT_TRUE(storage_->put(table, key, rows[key]));
    }
    ASSERT_TRUE(storage_->commit(Durability::os));
    for (const bool has_bad_block : {false, true}) {
        storage_.reset();
        const fs::path file = newest(".sst");
        fs::resize_file(file, fs::file_size(file) - 100);
        fs::remove(fs::path(file).replace_extension(".keys"));
        if (has_bad_block) damage(file, 1);
        ASSERT_NO_FATAL_FAILURE(rebuild());
        const Rows left = all_rows();
        ASSERT_TRUE(std::ranges::includes(rows, left));
        EXPECT_LE(rows.size() - left.size(), has_bad_block ? 80U : 0U);
        EXPECT_TRUE(rebuilt_.is_outdated && storage_->is_incomplete(table));
    }
}

TEST_F(Rocks, key_lists_are_made_again) {
    write('1');
    storage_.reset();
    const fs::path list = newest(".keys");
    const auto bytes = fs::file_size(list);
    fs::remove(list);
    open();
    while (!fs::exists(list)) std::this_thread::yield();
    fs::resize_file(list, bytes / 2);
    while (fs::file_size(list) != bytes) ASSERT_TRUE(scrub());
}

TEST_F(Rocks, a_file_that_cannot_be_read_stops_a_rebuild) {
    write('1');
    storage_.reset();
    const fs::path file = newest(".sst");
    fs::remove(file);
    fs::create_symlink(file, file);
    const auto rebuilt = rebuild_storage(options_, scratch_.path() / "new", Rebuild::damaged_files);
    ASSERT_FALSE(rebuilt);
    EXPECT_EQ(rebuilt.error().code, Code::storage) << rebuilt.error().message;
}

/// A store with several levels, erased rows and drops, beside a map that has the same.
class RocksModel : public Rocks {
  protected:
    static constexpr std::uint16_t partitions = 8;

    void SetUp() override {
        options_.cache_bytes = 3U << 20;
        options_.partitions = partitions;
        open();
        change(600);
    }
    void change(int commits) {
        for (; commits > 0; --commits) {
            const Table one = Table::objects(static_cast<std::uint16_t>(random_.below(partitions)));
            if (random_.chance(0.01)) {
                ASSERT_TRUE(storage_->drop(one));
                model_[one].clear();
            }
            for (int row = 0; row < 50; ++row) change_row(one, std::to_string(random_.below(3000)));
            ASSERT_TRUE(storage_->commit(Durability::sync));
        }
    }
    void change_row(Table one, const Bytes& key) {
        if (random_.chance(0.2)) {
            ASSERT_TRUE(storage_->erase(one, key));
            model_[one].erase(key);
            return;
        }
        model_[one][key] = noise(random_, random_.below(2000)) + Bytes(random_.below(400), 'x');
        ASSERT_TRUE(storage_->put(one, key, model_[one][key]));
    }
    [[nodiscard]] fs::path any_table_file() {
        std::vector<fs::path> files;
        for (const auto& entry : fs::directory_iterator(options_.directory))
            if (entry.path().extension() == ".keys") files.push_back(entry.path());
        return files[random_.below(files.size())].replace_extension(".sst");
    }
    /// No row may be an older one, and none may be lost in silence. The model accepts the losses.
    std::size_t count_lost_rows() {
        std::size_t lost = 0;
        for (auto& [one, expected] : model_) {
            Rows found = all_rows(one);
            EXPECT_TRUE(storage_->is_incomplete(one) || found == expected);
            const Rows before = std::exchange(expected, found);
            std::erase_if(found, [&](const auto& row) {
                return row.second == damaged_value &&
                       !(before.contains(row.first) && before.at(row.first) == damaged_value);
            });
            EXPECT_TRUE(std::ranges::includes(before, found));
            lost += before.size() - found.size();
            EXPECT_TRUE(storage_->erase(Table::notes(), salvaged_key(one)));
        }
        return lost;
    }

  private:
    std::map<Table, Rows> model_;
};

TEST_F(RocksModel, each_damage_costs_its_rows_and_no_others) {
    for (int round = 0; round < 12; ++round) {
        change(40);
        storage_.reset();
        const fs::path file = any_table_file();
        const bool is_cut = round % 3 == 0;
        if (is_cut)
            fs::resize_file(file, random_.below(fs::file_size(file)));
        else
            damage(file, static_cast<unsigned>(random_.below(100)));
        ASSERT_NO_FATAL_FAILURE(rebuild_closed(Rebuild::damaged_files));
        EXPECT_FALSE(rebuilt_.is_outdated);
        const std::size_t lost = count_lost_rows();
        EXPECT_TRUE(is_cut || lost < 30) << lost;
    }
}

TEST_F(RocksModel, all_files_are_written_anew_with_the_same_rows) {
    storage_.reset();
    const fs::path file = any_table_file();
    ASSERT_NO_FATAL_FAILURE(rebuild_closed(Rebuild::all_files));
    EXPECT_EQ(fs::hard_link_count(file), 1U);
    EXPECT_EQ(rebuilt_.incomplete_tables, 0U);
    EXPECT_EQ(count_lost_rows(), 0U);
}

TEST_F(RocksModel, the_rows_outlive_both_manifests) {
    storage_.reset();
    fs::remove(newest("MANIFEST"));
    fs::remove(newest("manifest-copy"));
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_TRUE(rebuilt_.is_outdated && storage_->is_incomplete(table));
    EXPECT_EQ(count_lost_rows(), 0U);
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

}  // namespace
}  // namespace dynamo
