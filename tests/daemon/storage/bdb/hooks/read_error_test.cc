// A read that fails is no proof of damage: when the disk reads again, nothing is lost or salvaged.
// Only a bad block is damage, and heals like any other.
#include <gmock/gmock.h>

#include <atomic>
#include <chrono>
#include <list>
#include <thread>

#include "daemon/fs/bad_blocks.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/salvage/survey.h"
#include "tests/daemon/storage/bdb/fixture.h"
#include "tests/daemon/storage/bdb/hooks/system_faults.h"
#include "tests/daemon/storage/checked_rows.h"

namespace dynamo {
namespace {

/// On a small disk, because its log files are short.
class BdbReadError : public TmpfsTest {
  protected:
    static constexpr Table table{Table::Kind::objects, 0};
    static constexpr unsigned rows = 60;

    static Bytes key_of(unsigned row) { return CheckedRows::key(0, row); }
    static Bytes value_of(unsigned row) {
        return CheckedRows::value(key_of(row), Bytes(1500, 'v'));
    }
    static bool write_rows(Storage& storage, unsigned first, unsigned end) {
        for (unsigned row = first; row < end; ++row)
            if (!storage.put(table, key_of(row), value_of(row)) || !storage.commit(Durability::os))
                return false;
        return true;
    }
    static bool is_read(std::string_view call) { return call == "pread" || call == "read"; }
    /// A failed read is repeated with such reads, which would hide a short outage.
    static bool is_direct(int descriptor) { return (::fcntl(descriptor, F_GETFL) & O_DIRECT) != 0; }
    static Fault reads_fail_in(const std::string& prefix) {
        return [prefix](std::string_view call, int descriptor) {
            if (!is_read(call)) return 0;
            return is_direct(descriptor) || name_of(descriptor).starts_with(prefix) ? EIO : 0;
        };
    }

    /// Leaves half of the rows in the table, and the others only in the log.
    void SetUp() override {
        TmpfsTest::SetUp();
        if (IsSkipped()) return;
        options_.partitions = 1;
        options_.rules = &rules_;
        open();
        ASSERT_TRUE(storage_->lock_out_older_releases(format_with_registers));
        ASSERT_TRUE(write_rows(*storage_, 0, rows / 2));
        close();
        run_and_crash([](Storage& storage) { return write_rows(storage, rows / 2, rows); });
    }
    void expect_all_rows() {
        for (unsigned row = 0; row < rows; ++row)
            ASSERT_TRUE(get(table, key_of(row)) == value_of(row)) << row << "\n" << notices();
        ASSERT_FALSE(storage_->is_incomplete(table));
    }
    bool trouble_ends() {
        for (int looks = 0; looks < 3000 && !storage_->usage()->trouble.empty(); ++looks)
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
        return storage_->usage()->trouble.empty();
    }

    /// Runs `work` on the present files once for each of its reads, with an outage of `length`
    /// reads from that one on, and then `verify` without a fault.
    void for_each_outage(int length, const std::function<Result<void>()>& work,
                         const std::function<void()>& verify) {
        const auto saved = scratch_.path() / ("saved-" + std::to_string(length));
        std::filesystem::copy(options_.directory, saved);
        std::atomic<int> reads = 0;
        for (int first = 0; first <= reads && !HasFailure(); ++first) {
            SCOPED_TRACE("from read " + std::to_string(first) + " on");
            reads = 0;
            {
                const SystemFaults faults([&](std::string_view call, int descriptor) {
                    if (is_read(call) && is_direct(descriptor)) return EIO;
                    // Of the many blocks of a small file only the first one counts.
                    if (!is_read(call) || name_of(descriptor) == "boot_id" ||
                        (call == "read" && ::lseek(descriptor, 0, SEEK_CUR) != 0))
                        return 0;
                    const int number = reads++;
                    return number >= first && number - first < length ? EIO : 0;
                });
                const auto done = work();
                EXPECT_TRUE(done || done.error().code == Code::storage) << done.error().message;
            }
            verify();
            close();
            std::filesystem::remove_all(options_.directory);
            std::filesystem::copy(saved, options_.directory);
        }
    }
    Result<void> open_and_rewrite() {
        const auto storage = open_storage(options_);
        if (!storage) return std::unexpected(storage.error());
        if (auto locked = (*storage)->lock_out_older_releases(format_with_ends); !locked)
            return locked;
        (void)write_rows(**storage, 0, 2);
        (void)(*storage)->erase(table, key_of(0));
        (*storage)->rollback();
        if (const auto broken = (*storage)->broken()) return std::unexpected(*broken);
        return {};
    }

    CheckedRows rules_;
};

TEST_F(BdbReadError, at_any_moment_from_start_to_stop_costs_nothing) {
    const auto verify = [&] {
        EXPECT_EQ(format_of(options_.directory), format_with_registers);
        EXPECT_TRUE(CheckpointNote::load(options_.directory).value_or(std::nullopt));
        ASSERT_NO_FATAL_FAILURE(open());
        expect_all_rows();
        EXPECT_TRUE(storage_->salvaged().empty()) << notices();
    };
    for (const int length : {1, INT_MAX})
        for_each_outage(length, [&] { return open_and_rewrite(); }, verify);
}

TEST_F(BdbReadError, during_the_salvage_of_a_table_costs_nothing) {
    flip_bit(file("objects-0000.db"), 20);
    const auto verify = [&] {
        ASSERT_NO_FATAL_FAILURE(open());
        expect_all_rows();
    };
    for_each_outage(1, [&] { return open_and_rewrite(); }, verify);
}

TEST_F(BdbReadError, during_a_rebuild_fails_it_or_costs_nothing) {
    const auto target = disk_ / "rebuilt";
    const auto rebuild = [&]() -> Result<void> {
        const auto rebuilt = rebuild_storage(options_, target, Rebuild::all_files);
        if (!rebuilt) return std::unexpected(rebuilt.error());
        EXPECT_EQ(rebuilt->incomplete_tables + rebuilt->damaged_rows, 0U);
        return {};
    };
    for_each_outage(1, rebuild, [&] { std::filesystem::remove_all(target); });
}

TEST_F(BdbReadError, keeps_a_store_from_opening_whichever_file_it_hits) {
    for (const char* const name : {"format", "checkpoint", "high-water", "page-versions",
                                   "pages-in-flight", "catalog.db", "objects-0000.db", "log."}) {
        const SystemFaults faults(reads_fail_in(name));
        const Error error = open_error();
        EXPECT_EQ(error.code, Code::storage) << name;
        EXPECT_THAT(error.message, testing::HasSubstr(name));
    }
}

TEST_F(BdbReadError, is_trouble_until_the_disk_reads_again) {
    open();
    for (const bool is_table_open : {false, true}) {
        reopen();
        if (is_table_open) (void)get(table, key_of(rows - 1));
        {
            const SystemFaults faults(reads_fail_in("objects-"));
            const auto found = storage_->get(table, key_of(0));
            ASSERT_FALSE(found);
            EXPECT_EQ(found.error().code, Code::storage);
            EXPECT_THAT(storage_->usage()->trouble, testing::StartsWith("cannot read "));
            EXPECT_FALSE(storage_->broken());
        }
        EXPECT_TRUE(trouble_ends());
        EXPECT_TRUE(storage_->tidy({}));
        expect_all_rows();
        EXPECT_TRUE(storage_->salvaged().empty());
    }
}

TEST_F(BdbReadError, fails_a_scrub_and_is_trouble) {
    open();
    const SystemFaults faults([](std::string_view call, int descriptor) {
        return is_read(call) && name_of(descriptor).starts_with("objects-") ? EIO : 0;
    });
    auto step = storage_->scrub({});
    while (step && !step->next.empty()) step = storage_->scrub(step->next);
    EXPECT_FALSE(step);
    EXPECT_THAT(storage_->usage()->trouble, testing::HasSubstr("objects-0000.db"));
    EXPECT_TRUE(storage_->salvaged().empty());
}

TEST_F(BdbReadError, is_skipped_and_told_by_an_offline_salvage) {
    const SystemFaults faults(reads_fail_in("objects-"));
    std::string told;
    const auto survey =
        Survey::open(options_.directory, rules_, [&](const Error& error) { told = error.message; });
    const auto saved = survey.value().salvage(table).value();
    EXPECT_FALSE(saved.is_complete);
    EXPECT_GE(saved.rows.size(), rows / 2) << "those of the log";
    EXPECT_THAT(told, testing::HasSubstr("objects-0000.db: Input/output error"));
}

class BdbBadBlock : public BdbReadError {
  protected:
    /// With the mark, so that the proof is quick.
    void spoil(const std::filesystem::path& path, std::uint64_t offset) {
        blocks_.emplace_back(path, offset);
        mark_bad_block(path);
    }
    /// Opens the store as the daemon does.
    void open_or_rebuild() {
        auto opened = open_storage(options_);
        if (opened) return void(storage_ = std::move(*opened));
        ASSERT_EQ(opened.error().code, Code::corrupt) << opened.error().message;
        const auto target = disk_ / "rebuilt";
        const auto rebuilt = rebuild_storage(options_, target, Rebuild::damaged_files);
        ASSERT_TRUE(rebuilt) << rebuilt.error().message;
        std::filesystem::remove_all(options_.directory);
        std::filesystem::rename(target, options_.directory);
        open();
    }
    /// Returns the number of damaged files.
    std::uint64_t scrub() {
        std::uint64_t damaged = 0;
        Bytes next;
        do {
            const auto step = storage_->scrub(next);
            EXPECT_TRUE(step && storage_->commit(Durability::sync)) << notices();
            damaged += step ? step->damaged_files : 0;
            next = step ? step->next : Bytes{};
        } while (!next.empty());
        return damaged;
    }
    /// Returns how many rows are missing, none of them silently.
    unsigned missing_rows() {
        unsigned missing = 0;
        for (unsigned row = 0; row < rows; ++row) {
            const auto found = get(table, key_of(row));
            if (found == value_of(row)) continue;
            ++missing;
            EXPECT_TRUE(found ? *found == damaged_value : storage_->is_incomplete(table)) << row;
        }
        return missing;
    }
    void expect_healed() {
        EXPECT_EQ(scrub(), 0U) << notices();
        EXPECT_TRUE(write_rows(*storage_, 0, rows));
        EXPECT_EQ(storage_->usage()->trouble, "");
        close();
        const auto checked = check();
        EXPECT_TRUE(checked) << checked.error().message;
        blocks_.clear();
    }

    /// Runs `work` for the first two blocks, a middle one and the last one of each file.
    void for_each_block(const std::function<void(const std::string&, std::uint64_t)>& work) {
        const auto saved = scratch_.path() / "saved";
        std::filesystem::copy(options_.directory, saved);
        for (const auto& entry : std::filesystem::directory_iterator(saved)) {
            const std::string name = entry.path().filename();
            if (name.ends_with(".db") && name != "catalog.db" && name != "objects-0000.db")
                continue;
            const std::uint64_t last = (entry.file_size() - 1) / disk_block_bytes;
            for (const std::uint64_t block : std::set<std::uint64_t>{0, 1, last / 2, last}) {
                if (block > last || HasFailure()) continue;
                SCOPED_TRACE(name + ", block " + std::to_string(block));
                work(name, block * disk_block_bytes);
                close();
                std::filesystem::remove_all(options_.directory);
                std::filesystem::copy(saved, options_.directory);
            }
        }
    }

    std::list<BadBlock> blocks_;
};

TEST_F(BdbBadBlock, heals_in_any_file_after_a_kill) {
    for_each_block([&](const std::string& name, std::uint64_t offset) {
        spoil(file(name), offset);
        ASSERT_NO_FATAL_FAILURE(open_or_rebuild());
        (void)scrub();
        // A block has parts of four rows at most.
        const bool has_rows = name.starts_with("objects-") || name.starts_with("log.");
        EXPECT_LE(missing_rows(), has_rows ? 4U : 0U) << notices();
        expect_healed();
    });
}

TEST_F(BdbBadBlock, heals_in_any_file_of_an_open_store) {
    for_each_block([&](const std::string& name, std::uint64_t offset) {
        // It is read only by a start.
        if (name == "pages-in-flight") return;
        open();
        reopen();
        spoil(file(name), offset);
        EXPECT_EQ(scrub(), 1U);
        if (storage_->broken()) {
            close();
            ASSERT_NO_FATAL_FAILURE(open_or_rebuild());
        }
        EXPECT_LE(missing_rows(), name.starts_with("objects-") ? 4U : 0U) << notices();
        expect_healed();
    });
}

TEST_F(BdbBadBlock, is_salvaged_by_the_read_that_meets_it) {
    open();
    reopen();
    spoil(file("objects-0000.db"), 5 * disk_block_bytes);
    EXPECT_LE(missing_rows(), 4U);
    EXPECT_THAT(notices(), testing::HasSubstr("is damaged (page 2 has a bad block)"));
    expect_healed();
}

}  // namespace
}  // namespace dynamo
