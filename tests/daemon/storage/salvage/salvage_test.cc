// What the engine saves from damaged files, and that it says when that is not everything.
#include <gmock/gmock.h>

#include <map>
#include <ranges>
#include <set>

#include "daemon/storage/format/checksum.h"
#include "daemon/storage/salvage/log_reader.h"
#include "daemon/storage/salvage/page.h"
#include "daemon/storage/salvage/survey.h"
#include "libdynamo/base/random.h"
#include "tests/daemon/storage/bdb/fixture.h"
#include "tests/daemon/storage/checked_rows.h"

namespace dynamo {
namespace {

using testing::HasSubstr;
using Rows = std::map<Bytes, Bytes>;

constexpr std::size_t page_bytes = 1024;
constexpr unsigned row_count = 200;
constexpr Table table{Table::Kind::objects, 1};
constexpr Table other{Table::Kind::objects, 2};

/// Every 40th row is on overflow pages. A later version is greater.
Rows version_of(Table of, char version, unsigned step = 1) {
    Rows rows;
    for (unsigned number = 0; number < row_count; number += step) {
        const Bytes key = CheckedRows::key(of.partition, number);
        rows[key] = CheckedRows::value(key, Bytes(number % 40 != 0 ? 50
                                                  : number == 80   ? 30000
                                                                   : 3000,
                                                  version));
    }
    return rows;
}

bool write(Storage& storage, Table to, const Rows& rows) {
    return std::ranges::all_of(rows, [&](const auto& row) {
        return storage.put(to, row.first, row.second) && storage.commit(Durability::os);
    });
}

Bytes content_of(const std::filesystem::path& path) {
    return InputFile::open(path).value().read(0, std::filesystem::file_size(path)).value();
}

void overwrite(const std::filesystem::path& path, std::size_t offset, BytesView bytes) {
    std::fstream stream(path, std::ios::in | std::ios::out | std::ios::binary);
    ASSERT_TRUE(stream.seekp(static_cast<std::streamoff>(offset)) << bytes << std::flush);
}

class SalvageTest : public BdbTest {
  protected:
    SalvageTest() {
        options_.partitions = 3;
        options_.page_bytes = page_bytes;
        options_.ballast_bytes = 0;
        options_.rules = &rules_;
    }
    void SetUp() override {
        open();
        ASSERT_TRUE(write(*storage_, table, model_));
        ASSERT_TRUE(write(*storage_, other, version_of(other, '1')));
        close();
    }
    void TearDown() override { close(); }

    [[nodiscard]] std::filesystem::path table_file() const {
        return files_with("objects-0001").front();
    }
    /// Returns the offset of the leaf that has the key, and the keys of that leaf.
    [[nodiscard]] std::pair<std::size_t, std::set<Bytes>> leaf_with(unsigned number) const {
        const Bytes content = content_of(table_file());
        for (std::size_t at = 0; at < content.size(); at += page_bytes) {
            const Page page(BytesView(content).substr(at, page_bytes));
            std::set<Bytes> keys;
            for (std::size_t index = 0; page.type() == Page::Type::leaf && index < page.entries();
                 index += 2)
                keys.emplace(page.item(index).value_or(Page::Item{}).bytes);
            if (keys.contains(CheckedRows::key(1, number))) return {at, keys};
        }
        ADD_FAILURE() << "no leaf has row " << number;
        return {};
    }
    /// Leaves the tables alone with their rows, as they are once the log has moved on.
    void forget_log() {
        for (const auto& path : files_with("log.")) std::filesystem::remove(path);
        ASSERT_EQ(rebuild().incomplete_tables, 0u);
        close();
    }
    Rebuilt rebuild() {
        const auto target = scratch_.path() / "rebuilt";
        const auto rebuilt = rebuild_storage(options_, target, Rebuild::damaged_files);
        EXPECT_TRUE(rebuilt) << rebuilt.error().message;
        std::filesystem::remove_all(options_.directory);
        std::filesystem::rename(target, options_.directory);
        open();
        return rebuilt.value_or(Rebuilt{});
    }
    /// Returns the number of damaged files.
    std::uint64_t scrub() {
        std::uint64_t damaged = 0;
        Bytes next;
        do {
            const auto read = storage_->scrub(next);
            EXPECT_TRUE(read) << read.error().message;
            damaged += read ? read->damaged_files : 0;
            next = read ? read->next : Bytes{};
            commit();
        } while (!next.empty());
        return damaged;
    }
    /// Gets each row of the model: the first get that meets damage has to succeed too.
    Rows found(Table in = table) {
        Rows rows;
        for (const auto& [key, unused] : version_of(in, '1'))
            if (auto value = get(in, key)) rows[key] = std::move(*value);
        commit();
        EXPECT_EQ(count(in), rows.size());
        return rows;
    }
    /// The rows in `lost` are missing or marked as damaged, and all others are right.
    void expect_all_but(const std::set<Bytes>& lost) {
        open();
        Rows rows = found();
        for (const Bytes& key : lost) {
            EXPECT_TRUE(!rows.contains(key) || rows[key] == damaged_value) << key;
            rows.erase(key);
            model_.erase(key);
        }
        EXPECT_TRUE(rows == model_) << rows.size() << " of " << model_.size() << "\n" << notices_;
        reopen();
        EXPECT_EQ(storage_->is_incomplete(table), !lost.empty()) << notices_;
        EXPECT_FALSE(storage_->is_incomplete(other));
        EXPECT_TRUE(found(other) == version_of(other, '1'));
        EXPECT_EQ(scrub(), 0u) << notices_;
    }

    CheckedRows rules_;
    Rows model_ = version_of(table, '1');
};

TEST(corrections, include_the_text_whatever_byte_is_wrong) {
    const Bytes text = CheckedRows::value("key", Bytes(500, 'x'));
    Random random(1);
    for (std::size_t at = 0; at < text.size(); ++at) {
        Bytes wrong = text;
        wrong[at] = static_cast<char>(wrong[at] + 1 + random.below(255));
        EXPECT_THAT(corrections(wrong, bdb_checksum(text)), testing::Contains(text)) << at;
    }
    EXPECT_THAT(corrections(text, bdb_checksum(text) ^ 0x400), testing::Contains(text));
}

TEST_F(SalvageTest, one_wrong_byte_anywhere_in_a_table_costs_nothing) {
    forget_log();
    const auto saved = scratch_.path() / "saved";
    std::filesystem::copy(options_.directory, saved);
    const std::size_t leaf = leaf_with(100).first;
    std::vector<std::size_t> places{leaf,      leaf + 8,  leaf + 12, leaf + 16,
                                    leaf + 20, leaf + 22, leaf + 25, leaf + 28,
                                    leaf + 32, 20,        32};
    Random random(2);
    for (std::size_t at = page_bytes; at < std::filesystem::file_size(table_file());
         at += page_bytes)
        places.push_back(at + random.below(page_bytes));
    for (const std::size_t place : places) {
        SCOPED_TRACE(place);
        flip_bit(table_file(), place);
        open();
        if (place % 2 == 0) {
            EXPECT_EQ(count(table), row_count) << "a scan goes on in the new file";
        }
        EXPECT_TRUE(found() == model_) << notices_;
        EXPECT_FALSE(storage_->is_incomplete(table));
        close();
        std::filesystem::remove_all(options_.directory);
        std::filesystem::copy(saved, options_.directory);
    }
}

TEST_F(SalvageTest, a_page_of_zeros_costs_only_its_rows) {
    forget_log();
    const auto [at, keys] = leaf_with(100);
    overwrite(table_file(), at, Bytes(page_bytes, '\0'));
    expect_all_but(keys);
    EXPECT_THAT(notices_, HasSubstr("is zeros"));
}

TEST_F(SalvageTest, a_page_in_the_wrong_place_is_not_believed) {
    forget_log();
    const auto [at, keys] = leaf_with(100);
    overwrite(table_file(), at, content_of(table_file()).substr(leaf_with(150).first, page_bytes));
    expect_all_but(keys);
    EXPECT_THAT(notices_, HasSubstr("is in the wrong place"));
}

TEST_F(SalvageTest, two_pages_that_changed_places_cost_nothing) {
    forget_log();
    const Bytes content = content_of(table_file());
    const std::size_t one = leaf_with(100).first;
    const std::size_t two = leaf_with(150).first;
    overwrite(table_file(), one, content.substr(two, page_bytes));
    overwrite(table_file(), two, content.substr(one, page_bytes));
    expect_all_but({});
}

TEST_F(SalvageTest, a_page_of_another_file_is_not_believed) {
    forget_log();
    const auto [at, keys] = leaf_with(100);
    overwrite(table_file(), at, content_of(file("objects-0002.db")).substr(at, page_bytes));
    expect_all_but(keys);
    EXPECT_THAT(notices_, HasSubstr("is of another file"));
}

TEST_F(SalvageTest, an_old_version_of_a_page_brings_no_old_value_back) {
    const auto [at, keys] = leaf_with(100);
    const Bytes old = content_of(table_file()).substr(at, page_bytes);
    open();
    ASSERT_TRUE(write(*storage_, table, model_ = version_of(table, '2')));
    close();
    forget_log();
    overwrite(table_file(), at, old);
    expect_all_but(keys);
    EXPECT_THAT(notices_, HasSubstr("is an old version"));
}

TEST_F(SalvageTest, an_old_version_of_the_log_brings_no_old_value_back) {
    options_.buffer_bytes = 1u << 20;
    open();
    ASSERT_TRUE(write(*storage_, table, version_of(table, '2')));
    close();
    const Bytes old_log = content_of(file("log.0000000001"));
    const Bytes old_table = content_of(table_file());
    open();
    ASSERT_TRUE(write(*storage_, table, model_ = version_of(table, '3')));
    reopen();
    overwrite(file("log.0000000001"), 0, old_log);
    overwrite(table_file(), page_bytes, old_table.substr(page_bytes));
    for (const auto& [key, value] : model_)
        EXPECT_THAT(get(table, key).value_or(value), testing::AnyOf(value, Bytes(damaged_value)))
            << key;
    EXPECT_TRUE(storage_->is_incomplete(table));
}

TEST_F(SalvageTest, an_old_version_of_the_log_brings_no_erased_row_back_after_a_crash) {
    options_.buffer_bytes = 1u << 20;
    const Bytes key = CheckedRows::key(1, 101);
    open();
    ASSERT_TRUE(write(*storage_, table, version_of(table, '2')));
    reopen();
    const Bytes old_log = content_of(file("log.0000000001"));
    ASSERT_TRUE(storage_->erase(table, key));
    commit();
    close();
    run_and_crash([](Storage& storage) { return write(storage, other, version_of(other, '2')); });
    overwrite(file("log.0000000001"), 0, old_log);
    EXPECT_GT(rebuild().incomplete_tables, 0u);
    EXPECT_FALSE(get(table, key));
}

TEST_F(SalvageTest, a_copy_whose_table_is_newer_than_all_other_files_is_rebuilt) {
    const auto copy = scratch_.path() / "copy";
    std::filesystem::copy(options_.directory, copy);
    open();
    ASSERT_TRUE(write(*storage_, table, version_of(table, '2')));
    close();
    std::filesystem::rename(table_file(), copy / table_file().filename());
    options_.directory = copy;
    const auto refused = open_storage(options_);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, Code::corrupt);
    EXPECT_THAT(refused.error().message, HasSubstr("newer than the log"));
    rebuild();
    EXPECT_TRUE(storage_->is_incomplete(table) && storage_->is_incomplete(other));
    EXPECT_TRUE(found() == version_of(table, '2'));
    EXPECT_TRUE(found(other) == version_of(other, '1'));
}

TEST_F(SalvageTest, only_the_first_start_of_a_copy_reads_all_tables) {
    const auto copy = scratch_.path() / "copy";
    std::filesystem::copy(options_.directory, copy);
    options_.directory = copy;
    open();
    close();
    EXPECT_THAT(std::exchange(notices_, {}), HasSubstr("was copied"));
    expect_all_but({});
    EXPECT_THAT(notices_, testing::Not(HasSubstr("was copied")));
}

TEST_F(SalvageTest, garbage_in_one_value_costs_only_that_value_and_its_key_is_known) {
    forget_log();
    const Bytes key = CheckedRows::key(1, 101);
    const std::size_t at = content_of(table_file()).find(model_[key], leaf_with(101).first);
    overwrite(table_file(), at + 5, "some garbage");
    open();
    model_[key] = damaged_value;
    EXPECT_TRUE(found() == model_) << notices_;
    EXPECT_TRUE(storage_->salvaged().contains(table));
    EXPECT_FALSE(storage_->is_incomplete(table));
}

TEST_F(SalvageTest, free_pages_and_free_space_bring_nothing_back) {
    open();
    for (unsigned number = 0; number < row_count; ++number) {
        const Bytes key = CheckedRows::key(1, number);
        if (number >= 90 && number % 3 != 0) continue;
        ASSERT_TRUE(storage_->erase(table, key));
        model_.erase(key);
    }
    commit();
    close();
    forget_log();
    const Bytes content = content_of(table_file());
    ASSERT_TRUE(std::ranges::any_of(version_of(table, '1'), [&](const auto& row) {
        return !model_.contains(row.first) && content.contains(row.second);
    }));
    overwrite(table_file(), 0, Bytes(2 * page_bytes, '\0'));
    expect_all_but({});
}

TEST_F(SalvageTest, a_file_that_is_cut_keeps_its_beginning) {
    forget_log();
    std::filesystem::resize_file(table_file(), leaf_with(100).first + 100);
    open();
    const Rows rows = found();
    EXPECT_GT(rows.size(), row_count / 3);
    EXPECT_TRUE(std::ranges::includes(model_, rows));
    EXPECT_TRUE(storage_->is_incomplete(table));
}

TEST_F(SalvageTest, a_file_that_is_missing_is_not_taken_for_empty) {
    forget_log();
    std::filesystem::remove(table_file());
    const auto keys = model_ | std::views::keys;
    expect_all_but({keys.begin(), keys.end()});
}

TEST_F(SalvageTest, the_log_has_what_a_lost_page_had) {
    options_.buffer_bytes = 1u << 20;
    const Rows later = version_of(table, '2');
    run_and_crash([&](Storage& storage) { return write(storage, table, later); });
    overwrite(table_file(), leaf_with(100).first, Bytes(page_bytes, '\0'));
    open();
    EXPECT_EQ(scrub(), 1u);
    EXPECT_TRUE(found() == later) << notices_;
}

TEST_F(SalvageTest, the_log_has_the_last_value_of_a_hint_that_is_too_large_to_be_repeated) {
    const Bytes key = CheckedRows::key(1, 1);
    const Bytes last = CheckedRows::value(key, Bytes(2u << 20, '2'));
    run_and_crash([&](Storage& storage) {
        return write(storage, Table::hints(),
                     {{key, CheckedRows::value(key, Bytes(2u << 20, '1'))}}) &&
               write(storage, Table::hints(), {{key, last}});
    });
    for (const auto& path : files_with("hints")) std::filesystem::remove(path);
    EXPECT_EQ(rebuild().damaged_rows, 0u);
    EXPECT_TRUE(get(Table::hints(), key) == last) << notices_;
}

TEST_F(SalvageTest, a_cache_is_emptied_and_no_table_suffers) {
    open();
    put(Table::trees(), "tree", "digests");
    commit();
    close();
    overwrite(file("trees.db"), page_bytes, "some garbage");
    open();
    EXPECT_FALSE(get(Table::trees(), "tree"));
    commit();
    close();
    expect_all_but({});
}

TEST_F(SalvageTest, the_log_is_not_needed_after_a_clean_stop) {
    overwrite(files_with("log.").front(), 4096, Bytes(8192, '\0'));
    if (!open_storage(options_)) {
        EXPECT_EQ(rebuild().incomplete_tables, 0u);
    }
    close();
    open();
    EXPECT_TRUE(found() == model_);
    EXPECT_FALSE(storage_->is_incomplete(table));
}

class SalvageAfterCrash : public SalvageTest {
  protected:
    /// Returns where the log has the new version of a row in the middle.
    std::size_t crash() {
        options_.buffer_bytes = 1u << 20;
        model_ = version_of(table, '2');
        run_and_crash([&](Storage& storage) { return write(storage, table, model_); });
        return content_of(files_with("log.").front()).find(model_[CheckedRows::key(1, 101)]);
    }
};

TEST_F(SalvageAfterCrash, one_wrong_byte_in_the_log_costs_nothing) {
    const std::size_t at = crash();
    flip_bit(files_with("log.").front(), at);
    EXPECT_EQ(open_error().code, Code::corrupt);
    EXPECT_EQ(rebuild().incomplete_tables, 0u);
    close();
    expect_all_but({});
}

TEST_F(SalvageTest, the_file_of_a_dropped_table_that_outlived_a_crash_brings_no_row_back) {
    options_.buffer_bytes = 1u << 20;
    const auto dropped = table_file();
    const Bytes content = content_of(dropped);
    model_ = version_of(table, '2', 7);
    run_and_crash([&](Storage& storage) {
        return storage.drop(table) && storage.commit(Durability::os) &&
               write(storage, table, model_);
    });
    std::ofstream(dropped, std::ios::binary) << content;
    const auto log = files_with("log.").front();
    flip_bit(log, content_of(log).find(model_[CheckedRows::key(1, 7)]));
    EXPECT_EQ(open_error().code, Code::corrupt);
    EXPECT_EQ(rebuild().incomplete_tables, 0u);
    close();
    expect_all_but({});
}

// The library would take the damage for the end of the log, and cut it there.
TEST_F(SalvageTest, a_wrong_byte_in_the_first_commit_after_a_start_is_noticed) {
    options_.buffer_bytes = 1u << 20;
    const Bytes key = CheckedRows::key(1, 101);
    model_[key] = version_of(table, '2')[key];
    run_and_crash([&](Storage& storage) {
        return storage.get(other, "c") && storage.get(table, "b") &&
               write(storage, table, {{key, model_[key]}});
    });
    const auto log = files_with("log.").front();
    flip_bit(log, content_of(log).find(model_[key]));
    EXPECT_EQ(open_error().code, Code::corrupt);
    EXPECT_EQ(rebuild().incomplete_tables, 0u);
    close();
    expect_all_but({});
}

// The new value begins on the overflow page of the old one, and the file still has the old one
// there.
TEST_F(SalvageTest, a_new_leaf_brings_no_old_overflow_page_back) {
    constexpr Table third{Table::Kind::objects, 0};
    const Bytes key = CheckedRows::key(0, 0);
    const Bytes large = CheckedRows::value(key, Bytes(30000, '2'));
    open();
    ASSERT_TRUE(write(*storage_, third, {{key, CheckedRows::value(key, Bytes(600, '1'))}}));
    // Otherwise the library would cut the free page off the file.
    const Bytes last = CheckedRows::key(0, 1);
    ASSERT_TRUE(write(*storage_, third, {{last, CheckedRows::value(last, Bytes(600, '1'))}}));
    close();
    options_.buffer_bytes = 1u << 20;
    run_and_crash([&](Storage& storage) {
        // The others split the leaf, which puts it into the log.
        Rows rows{{key, large}};
        for (unsigned number = 2; number < 50; ++number) {
            const Bytes next = CheckedRows::key(0, number);
            rows[next] = CheckedRows::value(next, Bytes(17000, '2'));
        }
        return write(storage, third, rows);
    });
    const Rebuilt rebuilt = rebuild();
    EXPECT_EQ(rebuilt.incomplete_tables + rebuilt.damaged_rows, 0U);
    EXPECT_TRUE(get(third, key) == large);
}

// The last leaf is copied into the root, and freed. Any one of these pages may reach the file
// first.
TEST_F(SalvageTest, a_tree_that_loses_a_level_keeps_its_rows) {
    constexpr Table third{Table::Kind::objects, 0};
    Rows erased;
    Rows kept;
    for (unsigned number = 0; number < 50; ++number) {
        const Bytes key = CheckedRows::key(0, number);
        (number < 47 ? erased : kept)[key] = CheckedRows::value(key, Bytes(17000, '1'));
    }
    open();
    ASSERT_TRUE(write(*storage_, third, erased) && write(*storage_, third, kept));
    close();
    options_.buffer_bytes = 1u << 20;
    run_and_crash([&](Storage& storage) {
        return std::ranges::all_of(erased, [&](const auto& row) {
            return storage.get(third, row.first) && storage.erase(third, row.first) &&
                   storage.commit(Durability::os);
        });
    });
    const auto file = files_with("objects-0000").front();
    const auto crashed = scratch_.path() / "crashed";
    std::filesystem::copy(options_.directory, crashed);
    const Bytes before = content_of(file);
    open();
    close();
    const Bytes after = content_of(file);
    ASSERT_EQ(after.size(), before.size());
    for (std::size_t at = 0; at < before.size(); at += page_bytes) {
        const BytesView page = BytesView(before).substr(at, page_bytes);
        if (Page(page).type() == Page::Type::overflow) continue;
        overwrite(crashed / file.filename(), at, after.substr(at, page_bytes));
        const auto saved = Survey::open(crashed, rules_).value().salvage(third).value();
        EXPECT_TRUE(saved.is_complete && std::ranges::equal(saved.rows, kept))
            << saved.rows.size() << " rows with page " << at / page_bytes;
        overwrite(crashed / file.filename(), at, page);
    }
}

/// Transactions whose pages reach the file before they end.
class SalvageOfTransaction : public SalvageTest {
  protected:
    SalvageOfTransaction() { options_.cache_bytes = least_cache_bytes; }

    /// Drives all pages out of the cache.
    static bool evict(Storage& storage) {
        return storage.put(Table::trees(), "filler", Bytes(4 * least_cache_bytes, 'f')).has_value();
    }
    static bool erase(Storage& storage, const std::set<Bytes>& keys) {
        return std::ranges::all_of(keys, [&](const Bytes& key) {
            return storage.get(table, key) && storage.erase(table, key);
        });
    }
    [[nodiscard]] SalvagedTable salvage() const {
        return Survey::open(options_.directory, rules_).value().salvage(table).value();
    }
};

TEST_F(SalvageOfTransaction, undoes_an_erase_that_was_not_committed) {
    run_and_crash([](Storage& storage) {
        return erase(storage, {CheckedRows::key(1, 150)}) && storage.commit(Durability::os) &&
               erase(storage, {CheckedRows::key(1, 80), CheckedRows::key(1, 101)}) &&
               evict(storage);
    });
    model_.erase(CheckedRows::key(1, 150));
    const SalvagedTable saved = salvage();
    EXPECT_TRUE(saved.is_complete);
    EXPECT_TRUE(std::ranges::equal(saved.rows, model_)) << saved.rows.size();
}

// The library marks a row first, and a checkpoint may write the leaf before the row is removed.
TEST_F(SalvageOfTransaction, undoes_an_erase_that_has_only_marked_its_row) {
    constexpr std::size_t sum_at = 28;
    const std::size_t at = leaf_with(101).first;
    Bytes page = content_of(table_file()).substr(at, page_bytes);
    page[page.rfind(model_[CheckedRows::key(1, 101)]) - 1] |= '\x80';
    const std::uint32_t sum = bdb_checksum(page.replace(sum_at, 4, 4, '\0'));
    std::memcpy(&page[sum_at], &sum, sizeof sum);
    overwrite(table_file(), at, page);
    EXPECT_TRUE(std::ranges::equal(salvage().rows, model_));
}

TEST_F(SalvageOfTransaction, misses_a_lost_leaf_that_was_freed_before_a_rollback) {
    const auto leaf = leaf_with(100);
    run_and_crash([&](Storage& storage) {
        if (!erase(storage, leaf.second)) return false;
        storage.rollback();
        return write(storage, other, version_of(other, '2', 50));
    });
    overwrite(table_file(), leaf.first, Bytes(page_bytes, '\0'));
    EXPECT_FALSE(salvage().is_complete);
}

TEST_F(SalvageOfTransaction, keeps_the_unbuffered_changes_of_the_open_one) {
    options_.buffer_bytes = 1U << 20;
    const Bytes key = CheckedRows::key(1, 1);
    overwrite(table_file(), leaf_with(190).first + page_bytes - 30, "some garbage");
    open();
    ASSERT_TRUE(write(*storage_, table, {{key, CheckedRows::value(key, Bytes(17000, '2'))}}));
    ASSERT_TRUE(erase(*storage_, {key}));
    (void)get(table, CheckedRows::key(1, 190));
    ASSERT_TRUE(storage_->salvaged().contains(table));
    commit();
    EXPECT_FALSE(get(table, key).has_value());
}

TEST_F(SalvageOfTransaction, keeps_no_change_of_the_one_that_was_just_rolled_back) {
    options_.buffer_bytes = 1U << 20;
    const Bytes key = CheckedRows::key(1, 101);
    overwrite(table_file(), content_of(table_file()).find(model_[key], leaf_with(101).first),
              "some garbage");
    open();
    ASSERT_TRUE(storage_->erase(table, key));
    // So much that the journal gets it before the commit.
    for (unsigned number = 0; number < 20; ++number)
        put(other, CheckedRows::key(2, number), Bytes(16000, 'v'));
    storage_->rollback();
    EXPECT_EQ(get(table, key), damaged_value);
}

TEST_F(SalvageTest, a_file_that_recovery_has_passed_over_needs_all_of_the_log) {
    const Bytes key = CheckedRows::key(1, row_count);
    const Bytes value = CheckedRows::value(key, "only in the log");
    run_and_crash([&](Storage& storage) {
        return write(storage, Table::notes(), {{"note", "value"}}) &&
               write(storage, table, {{key, value}});
    });
    flip_bit(file("notes.db"), 20);
    flip_bit(table_file(), 20);
    const auto log = file("log.0000000001");
    const std::size_t at = content_of(log).find(value);
    // The notes are salvaged after recovery, and before the table.
    options_.log = [log, at](StorageNotice, const std::string& text) {
        if (text.contains("notes.db is damaged")) overwrite(log, at, "some garbage");
    };
    open();
    EXPECT_FALSE(get(table, key));
    EXPECT_TRUE(storage_->is_incomplete(table));
}

TEST_F(SalvageTest, the_loss_of_a_long_key_is_noticed_in_the_notes) {
    const Bytes key(600, 'k');
    open();
    ASSERT_TRUE(write(*storage_, Table::notes(), {{key, "value"}}));
    close();
    forget_log();
    const auto file = files_with("notes").front();
    overwrite(file, content_of(file).find(key) / page_bytes * page_bytes, Bytes(page_bytes, '\0'));
    const auto saved =
        Survey::open(options_.directory, rules_).value().salvage(Table::notes()).value();
    EXPECT_FALSE(saved.is_complete);
    EXPECT_FALSE(saved.rows.contains(""));
}

TEST_F(SalvageAfterCrash, a_gap_in_the_log_is_reported_and_later_commits_are_kept) {
    const std::size_t at = crash();
    overwrite(files_with("log.").front(), at, Bytes(40, '\0'));
    EXPECT_EQ(open_error().code, Code::corrupt);
    EXPECT_GT(rebuild().incomplete_tables, 0u);
    const Bytes key = CheckedRows::key(1, 101);
    model_[key] = version_of(table, '1')[key];
    EXPECT_TRUE(found() == model_);
    EXPECT_TRUE(storage_->is_incomplete(table));
    EXPECT_TRUE(storage_->is_incomplete(Table::hints())) << "all hints may have been in the gap";
}

TEST_F(SalvageTest, a_scrub_reads_the_disk_and_repairs_from_the_cache) {
    forget_log();
    open();
    ASSERT_TRUE(found() == model_);
    overwrite(table_file(), leaf_with(100).first, Bytes(page_bytes, '\0'));
    EXPECT_EQ(scrub(), 1u);
    close();
    expect_all_but({});
}

// The library tells files apart by an id in their first page.
TEST_F(SalvageTest, the_first_page_of_another_file_costs_that_file_nothing) {
    const Bytes foreign = content_of(table_file()).substr(0, page_bytes);
    for (const bool is_running : {true, false}) {
        model_ = version_of(table, is_running ? '2' : '3');
        options_.buffer_bytes = is_running ? 0 : 1u << 20;
        const auto path = files_with("objects-0002").front();
        run_and_crash([&](Storage& storage) {
            if (!write(storage, table, model_) || !write(storage, other, version_of(other, '1')))
                return false;
            overwrite(path, 0, foreign);
            for (Bytes next; is_running;) {
                const auto read = storage.scrub(next);
                if (!read || !storage.commit(Durability::sync)) return false;
                next = read->next;
                if (next.empty()) break;
            }
            return true;
        });
        std::filesystem::remove(file("page-versions"));
        expect_all_but({});
        close();
    }
}

TEST_F(SalvageTest, files_that_vanish_under_changed_pages_fail_no_checkpoint) {
    open();
    ASSERT_TRUE(write(*storage_, table, model_ = version_of(table, '2')));
    ASSERT_TRUE(write(*storage_, other, version_of(other, '1')));
    std::filesystem::remove(table_file());
    overwrite(file("objects-0002.db"), 0, Bytes(page_bytes, '\0'));
    EXPECT_EQ(scrub(), 2u);
    close();
    EXPECT_THAT(notices_, testing::Not(HasSubstr("cannot")));
    expect_all_but({});
}

TEST_F(SalvageTest, a_file_that_the_library_has_made_shorter_is_not_damaged) {
    const Bytes key = CheckedRows::key(1, row_count);
    open();
    ASSERT_TRUE(write(*storage_, table, {{key, CheckedRows::value(key, Bytes(900, 'v'))}}));
    close();
    const auto before = std::filesystem::file_size(table_file());
    run_and_crash([&](Storage& storage) {
        return storage.erase(table, key) && storage.commit(Durability::os);
    });
    ASSERT_EQ(std::filesystem::file_size(table_file()), before)
        << "it is cut before its log is synced";
    // As the next checkpoint does it.
    std::filesystem::resize_file(table_file(), before - page_bytes);
    expect_all_but({});
    EXPECT_THAT(notices_, testing::Not(HasSubstr("damaged")));
}

TEST_F(SalvageTest, a_scrub_ends_when_each_other_file_is_replaced) {
    for (const char* const name :
         {"format", "high-water", "checkpoint", "page-versions", "log.0000000001"}) {
        SCOPED_TRACE(name);
        open();
        overwrite(file(name), 0,
                  Bytes(std::min<std::size_t>(std::filesystem::file_size(file(name)), 1000), '?'));
        EXPECT_EQ(scrub(), 1u);
        EXPECT_EQ(scrub(), 0u);
        close();
    }
    expect_all_but({});
}

TEST_F(SalvageTest, a_scrub_replaces_a_log_that_was_deleted_while_it_is_written) {
    const Rows later = version_of(table, '2');
    run_and_crash([&](Storage& storage) {
        if (!write(storage, table, later)) return false;
        std::filesystem::remove(file("log.0000000001"));
        Bytes next;
        do {
            const auto read = storage.scrub(next);
            if (!read || !storage.commit(Durability::sync)) return false;
            next = read->next;
        } while (!next.empty());
        return true;
    });
    model_ = later;
    expect_all_but({});
}

TEST_F(SalvageTest, is_repeated_if_the_process_dies_before_its_commit) {
    forget_log();
    const auto [at, keys] = leaf_with(100);
    overwrite(table_file(), at, Bytes(page_bytes, '\0'));
    run_and_crash(
        [](Storage& storage) { return storage.get(table, CheckedRows::key(1, 100)).has_value(); });
    expect_all_but(keys);
}

TEST_F(SalvageTest, is_repeated_after_a_rollback) {
    forget_log();
    const auto [at, keys] = leaf_with(100);
    overwrite(table_file(), at, Bytes(page_bytes, '\0'));
    open();
    EXPECT_FALSE(get(table, CheckedRows::key(1, 100)));
    storage_->rollback();
    EXPECT_FALSE(storage_->is_incomplete(table));
    EXPECT_FALSE(get(table, CheckedRows::key(1, 100)));
    commit();
    close();
    expect_all_but(keys);
}

}  // namespace
}  // namespace dynamo
