// The journals of a buffer in Berkeley DB's log: what was committed is there after a kill, in
// order, and nothing else.

#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "tests/daemon/storage/bdb/fixture.h"

namespace dynamo {
namespace {

using Rows = std::vector<std::pair<Bytes, Bytes>>;

class bdb_journal : public BdbTest {
  protected:
    Rows rows(std::uint16_t journal, BytesView first = {}, std::size_t most = SIZE_MAX) {
        Rows rows;
        const auto scanned =
            storage_->scan(Table::journal(journal), first, {}, [&](BytesView key, BytesView value) {
                rows.emplace_back(key, value);
                return rows.size() < most;
            });
        EXPECT_TRUE(scanned) << scanned.error().message;
        return rows;
    }
    Bytes format() {
        std::ifstream stream(file("format"));
        std::string word;
        while (word != "bdb") stream >> word;
        stream >> word;
        return word;
    }
    static bool put(Storage& storage, std::uint16_t journal, BytesView key, BytesView value) {
        return storage.put(Table::journal(journal), key, value).has_value();
    }
    static bool commit(Storage& storage) { return storage.commit(Durability::os).has_value(); }
};

TEST_F(bdb_journal, has_after_a_kill_what_was_committed) {
    run_and_crash([](Storage& storage) {
        bool good = put(storage, 0, "1", "one") && put(storage, 1, "2", "two") && commit(storage);
        good = good && put(storage, 0, "3", "three") && put(storage, 0, "4", Bytes(200'000, 'x'));
        return good && commit(storage) && put(storage, 0, "5", "not committed");
    });
    open();
    EXPECT_EQ(rows(0), (Rows{{"1", "one"}, {"3", "three"}, {"4", Bytes(200'000, 'x')}}));
    EXPECT_EQ(rows(1), (Rows{{"2", "two"}}));
    EXPECT_EQ(rows(0, "3", 1), (Rows{{"3", "three"}}));
    // The number of the unfinished commit is used again, by one without a row in a journal.
    BdbTest::put(Table::objects(1), "a", "1");
    BdbTest::commit();
    reopen();
    EXPECT_EQ(rows(0).size(), 3u);
}

TEST_F(bdb_journal, has_nothing_of_what_was_undone) {
    run_and_crash([](Storage& storage) {
        bool good = put(storage, 0, "1", "undone") && put(storage, 1, "2", "undone");
        storage.rollback();
        good = good && put(storage, 0, "1", "kept") && commit(storage);
        good = good && put(storage, 0, "3", "undone");
        storage.rollback();
        return good && storage.put(Table::objects(1), "a", "1") && commit(storage);
    });
    open();
    EXPECT_EQ(rows(0), (Rows{{"1", "kept"}}));
    EXPECT_EQ(rows(1), Rows{});
}

TEST_F(bdb_journal, leaves_the_format_alone_that_locks_older_releases_out) {
    open();
    ASSERT_TRUE(storage_->lock_out_older_releases(format_with_ends));
    ASSERT_TRUE(put(*storage_, 0, "1", "a") && commit(*storage_));
    EXPECT_EQ(format(), "3");
    ASSERT_TRUE(storage_->drop(Table::journal(0)) && commit(*storage_));
    for (int run = 0; run < 2; ++run) {
        close();
        EXPECT_EQ(format(), "3");
        open();
    }
}

TEST_F(bdb_journal, is_empty_after_a_drop_and_begins_again) {
    run_and_crash([](Storage& storage) {
        return put(storage, 0, "1", "a") && commit(storage) && storage.drop(Table::journal(0)) &&
               put(storage, 1, "2", "b") && commit(storage) && put(storage, 0, "3", "c") &&
               commit(storage) && storage.drop(Table::journal(1));
    });
    open();
    EXPECT_EQ(rows(0), (Rows{{"3", "c"}}));
    EXPECT_EQ(rows(1), (Rows{{"2", "b"}})) << "its drop was not committed";
}

TEST_F(bdb_journal, keeps_its_log_files_until_it_is_dropped) {
    options_.checkpoint_bytes = 1;
    run_and_crash([](Storage& storage) {
        bool good = put(storage, 0, "1", "first") && commit(storage);
        // Two log files and more.
        for (int i = 0; good && i < 80; ++i)
            good = storage.put(Table::objects(1), "a", Bytes(1u << 20, 'v')) && commit(storage);
        return good;
    });
    for (int i = 0; i < 2; ++i) {  // each open and each end take a checkpoint
        reopen();
        EXPECT_EQ(rows(0), (Rows{{"1", "first"}}));
    }
    EXPECT_TRUE(std::filesystem::exists(file("log.0000000001")));
    ASSERT_TRUE(storage_->drop(Table::journal(0)));
    BdbTest::commit();
    reopen();
    EXPECT_FALSE(std::filesystem::exists(file("log.0000000001")));
    EXPECT_EQ(rows(0), Rows{});
}

TEST_F(bdb_journal, is_refused_by_older_releases_unless_it_is_empty) {
    open();
    EXPECT_EQ(format(), "1");
    EXPECT_TRUE(put(*storage_, 0, "1", "a") && commit(*storage_));
    EXPECT_EQ(format(), "2");
    reopen();
    EXPECT_EQ(format(), "2");
    ASSERT_TRUE(storage_->drop(Table::journal(0)));
    BdbTest::commit();
    close();
    EXPECT_EQ(format(), "1");
}

TEST_F(bdb_journal, says_when_the_log_is_damaged_or_missing) {
    options_.checkpoint_bytes = 1;
    const auto write = [](Storage& storage) {
        bool good = true;
        for (int i = 0; good && i < 50; ++i)
            good = put(storage, 0, std::to_string(i), Bytes(20'000, 'v')) && commit(storage);
        return good;
    };
    open();
    ASSERT_TRUE(write(*storage_));
    close();  // with a checkpoint, so that recovery does not read these records
    const auto saved = scratch_.path() / "saved";
    std::filesystem::copy(options_.directory, saved, std::filesystem::copy_options::recursive);
    flip_bit(file("log.0000000001"), 500'000);
    const auto checked = check();
    ASSERT_FALSE(checked);
    EXPECT_EQ(checked.error().code, Code::corrupt) << checked.error().message;
    options_.buffer_bytes = 1u << 20;
    EXPECT_EQ(open_error().code, Code::corrupt);
}

class bdb_journal_on_small_disk : public TmpfsTest {};

TEST_F(bdb_journal_on_small_disk, a_hint_that_is_larger_than_a_log_file_survives_a_crash) {
    const Bytes large(2u << 20, 'v');
    run_and_crash([&](Storage& storage) {
        return storage.put(Table::hints(), "key", large) && storage.commit(Durability::os);
    });
    open();
    EXPECT_TRUE(get(Table::hints(), "key") == large);
}

}  // namespace
}  // namespace dynamo
