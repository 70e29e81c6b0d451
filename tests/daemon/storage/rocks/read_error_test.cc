// What the engine on RocksDB does about reads that fail: in a scan, and at a bad block.
#include <algorithm>
#include <cerrno>
#include <ranges>

#include "daemon/fs/bad_blocks.h"
#include "tests/daemon/storage/rocks/failing_calls.h"
#include "tests/daemon/storage/rocks/library_writer.h"

namespace dynamo {
namespace {

namespace fs = std::filesystem;

/// Two levels of many files, more than the library opens at its start, and a file above them. The
/// upper ones replace, erase and drop rows of the lower ones.
class RocksScan : public RocksByLibrary, public testing::WithParamInterface<bool> {
  protected:
    void SetUp() override {
        open();
        Variant variant;
        variant.store.target_file_size_base = 6000;
        const auto library = open_library(variant);
        put_rows(*library, 0, 600, rows_);
        move_to_level(*library, 6);
        put_rows(*library, 100, 200, rows_);
        drop_rows(*library, 250, 300);
        for (int number = 300; number < 400; number += 3) {
            ASSERT_TRUE(library->Delete({}, library_key(numbered_key(number))).ok());
            rows_.erase(numbered_key(number));
        }
        move_to_level(*library, 5);
        drop_rows(*library, 150, 170);
        put_rows(*library, 450, 490, rows_);
        ASSERT_TRUE(library->Flush({}).ok());
    }

    /// Scans once for each file call that a scan makes, with a fault at that call. An error lasts
    /// until the next row. Returns how many scans have failed.
    int count_failed_scans(int fault, Code expected) {
        int failed = 0;
        for (int place = 1; !HasFailure(); ++place) {
            SCOPED_TRACE(place);
            storage_.reset();
            fs::remove(options_.directory / "damaged");
            open();
            int calls = 0;
            const auto scanned = scan_with_fault(fault, place, calls);
            if (calls < place) break;
            if (scanned) continue;
            ++failed;
            EXPECT_EQ(scanned.error().code, expected) << scanned.error().message;
            EXPECT_EQ(storage_->broken().has_value(), expected == Code::corrupt);
        }
        return failed;
    }

  private:
    static void move_to_level(rocksdb::DB& library, int level) {
        ASSERT_TRUE(library.Flush({}).ok());
        rocksdb::ColumnFamilyMetaData store;
        library.GetColumnFamilyMetaData(&store);
        rocksdb::CompactionOptions how;
        how.compression = rocksdb::kLZ4Compression;
        how.output_file_size_limit = 6000;
        ASSERT_TRUE(library.CompactFiles(how, {store.levels[0].files.at(0).name}, level).ok());
    }
    void drop_rows(rocksdb::DB& library, int first, int end) {
        ASSERT_TRUE(library
                        .DeleteRange({}, library.DefaultColumnFamily(),
                                     library_key(numbered_key(first)),
                                     library_key(numbered_key(end)))
                        .ok());
        rows_.erase(rows_.lower_bound(numbered_key(first)), rows_.lower_bound(numbered_key(end)));
    }
    Result<void> scan_with_fault(int fault, int place, int& calls) {
        const bool is_reversed = GetParam();
        std::vector<std::pair<Bytes, Bytes>> all(rows_.begin(), rows_.end());
        if (is_reversed) std::ranges::reverse(all);
        bool is_failing = false;
        const auto scanner = std::this_thread::get_id();
        const FailingCalls failing(options_.directory, [&](const FileCall& call) {
            if (std::this_thread::get_id() != scanner) return 0;
            if (fault == wrong_byte) return call.name == "read" && ++calls == place ? fault : 0;
            is_failing = ++calls == place || is_failing;
            return is_failing ? fault : 0;
        });
        std::size_t visited = 0;
        const auto visit = [&](BytesView key, BytesView value) {
            is_failing = false;
            const bool is_next =
                visited < all.size() && all[visited].first == key && all[visited].second == value;
            EXPECT_TRUE(is_next) << "row " << visited << " is " << key;
            ++visited;
            return is_next;
        };
        auto scanned = is_reversed ? storage_->scan_reverse(table, {}, "9", visit)
                                   : storage_->scan(table, {}, {}, visit);
        EXPECT_TRUE(!scanned || visited == all.size()) << visited << " of " << all.size();
        return scanned;
    }

    Rows rows_;
};

TEST_P(RocksScan, an_outage_at_any_call_fails_the_scan_and_is_no_damage) {
    EXPECT_GT(count_failed_scans(EIO, Code::storage), 30);
}

TEST_P(RocksScan, a_wrong_byte_in_any_read_fails_the_scan) {
    EXPECT_GT(count_failed_scans(wrong_byte, Code::corrupt), 30);
}

INSTANTIATE_TEST_SUITE_P(forwards_and_backwards, RocksScan, testing::Bool());

/// Two table files and a log, as a kill leaves them.
class RocksBadBlock : public Rocks {
  protected:
    void SetUp() override {
        for (const char version : {'1', '2'}) {
            open();
            rows_ = write(version);
            storage_.reset();
        }
        open();
        for (int row = 0; row < 100; ++row) {
            const Bytes key = std::to_string(row);
            rows_[key] = noise(random_, 500);
            ASSERT_TRUE(storage_->put(table, key, rows_[key]) && storage_->commit(Durability::os));
        }
        crash();
    }
    /// The block stays bad under each name of the file, until the test ends.
    void spoil(const fs::path& file, unsigned percent) {
        const fs::path kept = scratch_.path() / "spoiled";
        fs::create_hard_link(file, kept);
        const std::uint64_t first =
            (fs::file_size(file) - 1) * percent / 100 / disk_block_bytes * disk_block_bytes;
        mark_bad_block(file);
        failing_.emplace(scratch_.path(), [=](const FileCall& call) {
            std::error_code unknown;
            const bool is_hit = call.name == "read" && call.offset < first + disk_block_bytes &&
                                call.offset + call.size > first &&
                                fs::equivalent(call.path, kept, unknown);
            return is_hit ? EIO : 0;
        });
    }
    /// No row may be an older one, or be lost in silence.
    std::size_t count_lost_rows() {
        for (const auto& entry : fs::directory_iterator(options_.directory))
            EXPECT_FALSE(entry.path().extension() != ".keys" && has_bad_block(entry)) << entry;
        Rows left = all_rows();
        std::erase_if(left, [](const auto& row) { return row.second == damaged_value; });
        EXPECT_TRUE(std::ranges::includes(rows_, left));
        EXPECT_EQ(storage_->is_incomplete(table), left.size() < rows_.size());
        return rows_.size() - left.size();
    }
    void expect_small_loss() {
        ASSERT_TRUE(storage_->broken());
        ASSERT_NO_FATAL_FAILURE(rebuild());
        const std::size_t lost = count_lost_rows();
        EXPECT_TRUE(lost > 0 && lost < 120) << lost;
    }
    [[nodiscard]] const Rows& rows() const { return rows_; }

  private:
    Rows rows_;
    std::optional<FailingCalls> failing_;
};

TEST_F(RocksBadBlock, a_get_finds_it) {
    spoil(newest(".sst"), 50);
    open();
    EXPECT_FALSE(std::ranges::all_of(
        rows(), [&](const auto& row) { return storage_->get(table, row.first).has_value(); }));
    expect_small_loss();
}

TEST_F(RocksBadBlock, a_scan_finds_it) {
    spoil(newest(".sst"), 50);
    open();
    EXPECT_FALSE(storage_->scan(table, {}, {}, [](BytesView, BytesView) { return true; }));
    expect_small_loss();
}

TEST_F(RocksBadBlock, a_compaction_finds_it) {
    spoil(newest(".sst"), 50);
    open();
    while (!storage_->broken()) ASSERT_TRUE(storage_->tidy({}));
    expect_small_loss();
}

TEST_F(RocksBadBlock, the_scrub_finds_it) {
    spoil(newest(".sst"), 50);
    open();
    EXPECT_FALSE(scrub());
    expect_small_loss();
}

TEST_F(RocksBadBlock, a_file_that_is_deleted_after_a_failed_read_of_the_scrub_is_no_damage) {
    open();
    const auto scrubber = std::this_thread::get_id();
    bool has_failed = false;
    const FailingCalls failing(options_.directory, [&](const FileCall& call) {
        if (std::this_thread::get_id() != scrubber || call.path.extension() != ".sst") return 0;
        if (has_failed) return ENOENT;
        has_failed = call.name == "read";
        return has_failed ? EIO : 0;
    });
    Result<Scrubbed> read = storage_->scrub({});
    while (read && !has_failed && !read->next.empty()) read = storage_->scrub(read->next);
    ASSERT_FALSE(read);
    EXPECT_EQ(read.error().code, Code::storage) << read.error().message;
    EXPECT_FALSE(storage_->broken());
}

TEST_F(RocksBadBlock, in_the_metadata_of_a_table_file_it_costs_nothing) {
    spoil(newest(".sst"), 100);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_EQ(count_lost_rows(), 0U);
}

TEST_F(RocksBadBlock, in_the_log_it_spares_later_commits) {
    spoil(newest(".log"), 30);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    const std::size_t lost = count_lost_rows();
    EXPECT_TRUE(lost > 0 && lost < 12) << lost;
}

TEST_F(RocksBadBlock, in_the_manifest_it_costs_nothing) {
    spoil(newest("MANIFEST"), 0);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_EQ(count_lost_rows(), 0U);
}

TEST_F(RocksBadBlock, in_the_name_of_the_manifest_it_costs_nothing) {
    spoil(newest("CURRENT"), 0);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_EQ(count_lost_rows(), 0U);
}

TEST_F(RocksBadBlock, a_key_list_is_made_again) {
    const fs::path list = newest(".keys");
    spoil(list, 50);
    open();
    while (has_bad_block(list)) ASSERT_TRUE(scrub());
    EXPECT_EQ(count_lost_rows(), 0U);
}

TEST_F(RocksBadBlock, a_file_that_reads_again_is_replaced_all_the_same) {
    mark_bad_block(newest(".sst"));
    ASSERT_NO_FATAL_FAILURE(rebuild_closed(Rebuild::damaged_files));
    EXPECT_EQ(count_lost_rows(), 0U);
}

}  // namespace
}  // namespace dynamo
