// A store on RocksDB, and what tests do to it.
#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <thread>

#include "daemon/storage/open.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/base/random.h"
#include "tests/daemon/storage/opaque_rows.h"
#include "tests/daemon/storage/scratch.h"

namespace dynamo {

/// Returns bytes that cannot be compressed.
inline Bytes noise(Random& random, std::size_t bytes) {
    Bytes value;
    while (value.size() < bytes) append_number(value, random.bits());
    return value;
}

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
    /// Copies the files of one moment. The library's threads make, extend and delete files while
    /// the store is open, so a copy during which that has happened is made again.
    void copy_open_store(const std::filesystem::path& copy) const {
        const auto sizes = [this] {
            std::map<std::filesystem::path, std::uintmax_t> found;
            std::error_code gone;
            for (const auto& entry : std::filesystem::directory_iterator(options_.directory))
                found[entry.path()] = entry.file_size(gone);
            return found;
        };
        for (int attempts = 0; attempts < 1000; ++attempts) {
            const auto before = sizes();
            std::error_code failed;
            std::filesystem::copy(options_.directory, copy, failed);
            if (!failed && sizes() == before) return;
            std::filesystem::remove_all(copy);
        }
        FAIL() << "the store cannot be copied";
    }
    /// Leaves the files as a kill would.
    void crash() {
        const std::filesystem::path copy = scratch_.path() / "copy";
        copy_open_store(copy);
        storage_.reset();
        std::filesystem::remove_all(options_.directory);
        std::filesystem::rename(copy, options_.directory);
    }
    [[nodiscard]] std::filesystem::path newest(std::string_view part) const {
        std::filesystem::path found;
        for (const auto& entry : std::filesystem::directory_iterator(options_.directory))
            if (entry.path().filename().string().contains(part))
                found = std::max(found, entry.path());
        return found;
    }
    static void damage(const std::filesystem::path& file, unsigned percent) {
        std::fstream stream(file, std::ios::in | std::ios::out | std::ios::binary);
        stream.seekp(static_cast<std::streamoff>(std::filesystem::file_size(file) * percent / 100));
        stream << "garbage!";
    }
    Rows all_rows(Table of = table) {
        Rows rows;
        EXPECT_TRUE(storage_->scan(of, {}, {}, [&](BytesView key, BytesView value) {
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
        rebuild_closed(Rebuild::damaged_files);
    }
    void rebuild_closed(Rebuild how) {
        const std::filesystem::path target = options_.directory.string() + "+";
        const auto rebuilt = rebuild_storage(options_, target, how);
        ASSERT_TRUE(rebuilt) << rebuilt.error().message;
        rebuilt_ = *rebuilt;
        options_.directory = target;
        open();
    }
    bool scrub() {
        for (Result<Scrubbed> read = storage_->scrub({}); read; read = storage_->scrub(read->next))
            if (read->next.empty()) return read->damaged_files == 0;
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
    Rebuilt rebuilt_;
    // NOLINTEND(*-non-private-member-variables-in-classes)
};

}  // namespace dynamo
