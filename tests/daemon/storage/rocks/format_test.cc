// Files of RocksDB that are intact, but that the engine would not write, are no damage.
#include <algorithm>
#include <sstream>

#include "daemon/storage/salvage/rocks_module.h"
#include "tests/daemon/storage/rocks/library_writer.h"
#include "tests/support/source_path.h"

namespace dynamo {
namespace {

class RocksFormat : public RocksByLibrary {
  protected:
    [[nodiscard]] std::map<std::filesystem::path, Bytes> contents() const {
        std::map<std::filesystem::path, Bytes> all;
        for (const auto& entry : std::filesystem::directory_iterator(options_.directory))
            all[entry.path()] = (std::ostringstream() << std::ifstream(entry.path()).rdbuf()).str();
        return all;
    }
    [[nodiscard]] Result<Rows> salvage() const {
        const auto remains = load_rocks_module().value()->remains(options_, {});
        if (!remains) return std::unexpected(remains.error());
        const auto salvaged = remains->salvage(table);
        if (!salvaged) return std::unexpected(salvaged.error());
        return Rows(salvaged->rows.begin(), salvaged->rows.end());
    }
    void expect_no_rebuild_and_no_salvage() {
        const auto before = contents();
        const auto rebuilt =
            rebuild_storage(options_, scratch_.path() / "new", Rebuild::damaged_files);
        const auto salvaged = salvage();
        ASSERT_FALSE(rebuilt || salvaged);
        for (const Error& error : {rebuilt.error(), salvaged.error()}) {
            EXPECT_EQ(error.code, Code::refused) << error.message;
            EXPECT_TRUE(error.message.contains("is intact")) << error.message;
        }
        EXPECT_TRUE(contents() == before);
    }
    /// Only the library reads a table file of this variant.
    void expect_table_is_served(const Variant& variant) {
        Rows rows;
        auto library = open_library(variant);
        put_rows(*library, 0, 500, rows);
        ASSERT_TRUE(library->Flush({}).ok());
        library.reset();
        expect_no_rebuild_and_no_salvage();
        ASSERT_NO_FATAL_FAILURE(open());
        EXPECT_TRUE(all_rows() == rows);
        EXPECT_TRUE(scrub());
        EXPECT_FALSE(storage_->broken());
    }
};

TEST_F(RocksFormat, another_kind_of_checksum) {
    Variant variant;
    variant.tables.checksum = rocksdb::kCRC32c;
    expect_table_is_served(variant);
}

TEST_F(RocksFormat, another_table_format) {
    Variant variant;
    variant.tables.format_version = 4;
    expect_table_is_served(variant);
}

TEST_F(RocksFormat, another_kind_of_compression) {
    Variant variant;
    variant.store.compression = rocksdb::kZSTD;
    expect_table_is_served(variant);
}

TEST_F(RocksFormat, another_kind_of_index) {
    Variant variant;
    variant.tables.index_type = rocksdb::BlockBasedTableOptions::kBinarySearch;
    variant.tables.partition_filters = false;
    expect_table_is_served(variant);
}

TEST_F(RocksFormat, a_table_file_without_a_checksum_in_the_manifest_passes_the_scrub) {
    Variant variant;
    variant.store.file_checksum_gen_factory = nullptr;
    auto library = open_library(variant);
    ASSERT_TRUE(library->Put({}, library_key("key"), "value").ok() && library->Flush({}).ok());
    library.reset();
    open();
    EXPECT_TRUE(scrub());
}

TEST_F(RocksFormat, another_kind_of_update_in_the_log_and_in_a_table_file) {
    ASSERT_TRUE(open_library()->SingleDelete({}, library_key("key")).ok());
    expect_no_rebuild_and_no_salvage();
    ASSERT_TRUE(open_library()->Flush({}).ok());
    expect_no_rebuild_and_no_salvage();
}

TEST_F(RocksFormat, a_compressed_log) {
    Variant variant;
    variant.store.wal_compression = rocksdb::kZSTD;
    ASSERT_TRUE(open_library(variant)->Put({}, library_key("key"), "value").ok());
    expect_no_rebuild_and_no_salvage();
}

TEST_F(RocksFormat, a_log_that_may_be_reused) {
    Variant variant;
    variant.store.recycle_log_file_num = 1;
    variant.store.wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
    ASSERT_TRUE(open_library(variant)->Put({}, library_key("key"), "value").ok());
    expect_no_rebuild_and_no_salvage();
}

TEST_F(RocksFormat, another_field_in_the_manifest) {
    auto library = open_library();
    rocksdb::ColumnFamilyHandle* family = nullptr;
    ASSERT_TRUE(library->CreateColumnFamily({}, "other", &family).ok());
    ASSERT_TRUE(library->DestroyColumnFamilyHandle(family).ok());
    library.reset();
    expect_no_rebuild_and_no_salvage();
}

TEST_F(RocksFormat, a_flipped_bit_in_a_footer_is_damage_and_no_other_format) {
    const Rows rows = write('1');
    // The kind of checksum, the format, and the magic number.
    for (const auto& [place, bit] : {std::pair{-53, 4}, {-12, 1}, {-12, 2}, {-1, 1}}) {
        storage_.reset();
        std::fstream file(newest(".sst"), std::ios::in | std::ios::out);
        const int byte = file.seekg(place, std::ios::end).get();
        file.seekp(place, std::ios::end).put(static_cast<char>(byte ^ bit)).flush();
        ASSERT_NO_FATAL_FAILURE(rebuild());
        EXPECT_TRUE(all_rows() == rows && storage_->salvaged().empty());
    }
}

TEST_F(RocksFormat, a_log_in_the_place_of_the_manifest_is_damage) {
    const Rows rows = write('1');
    ASSERT_TRUE(storage_->put(Table::hints(), "key", "value") && storage_->commit(Durability::os));
    crash();
    std::filesystem::copy_file(newest(".log"), newest("MANIFEST"),
                               std::filesystem::copy_options::overwrite_existing);
    ASSERT_NO_FATAL_FAILURE(rebuild());
    EXPECT_TRUE(all_rows() == rows);
}

/// RocksDB 9.10 wrote the files in format6/ with the options of release 0.14.0. The older table
/// file has 1,000 rows. The newer one drops the first 100 of them.
class RocksFormat6 : public RocksFormat {
  protected:
    void SetUp() override {
        open();
        storage_.reset();
        for (const char* name : {"MANIFEST", "manifest-copy", "CURRENT", ".log"})
            std::filesystem::remove(newest(name));
        std::filesystem::copy(source_path("tests/daemon/storage/rocks/format6"),
                              options_.directory);
    }
    static Rows written_rows() {
        Rows rows;
        for (int number = 100; number < 1000; ++number)
            rows[numbered_key(number)] = "value of " + numbered_key(number);
        return rows;
    }
};

TEST_F(RocksFormat6, is_served_or_refused_with_no_file_changed) {
    const auto before = contents();
    auto opened = open_storage(options_);
    if (std::pair(ROCKSDB_MAJOR, ROCKSDB_MINOR) >= std::pair(8, 6)) {
        ASSERT_TRUE(opened) << opened.error().message;
        storage_ = std::move(*opened);
        EXPECT_TRUE(all_rows() == written_rows() && scrub());
        while (newest(".keys").stem() != newest(".sst").stem()) std::this_thread::yield();
        return;
    }
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Code::refused) << opened.error().message;
    EXPECT_FALSE(rebuild_storage(options_, scratch_.path() / "new", Rebuild::all_files));
    EXPECT_TRUE(contents() == before);
}

TEST_F(RocksFormat6, is_salvaged_with_any_library) {
    EXPECT_TRUE(salvage().value() == written_rows());
    damage(options_.directory / "000009.sst", 40);
    const Rows left = salvage().value();
    EXPECT_TRUE(std::ranges::includes(written_rows(), left));
    EXPECT_TRUE(left.size() > 600 && left.size() < 900) << left.size();
}

}  // namespace
}  // namespace dynamo
