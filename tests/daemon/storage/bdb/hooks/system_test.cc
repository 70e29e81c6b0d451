// What Berkeley DB asks of the system: what fails in passing, what fails for good, and how often
// the disk is waited for.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <string>
#include <thread>

#include "daemon/fs/durable.h"
#include "daemon/storage/bdb/hooks/process.h"
#include "tests/daemon/storage/bdb/fixture.h"
#include "tests/daemon/storage/bdb/hooks/system_faults.h"

namespace dynamo {
namespace {

bool is_table(int descriptor) { return name_of(descriptor).ends_with(".db"); }
bool is_log(int descriptor) { return name_of(descriptor).starts_with("log."); }

/// Waits until another thread has made `condition` true.
bool happens(const auto& condition) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (!condition() && std::chrono::steady_clock::now() < deadline)
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    return condition();
}

bool rises(const std::atomic<int>& count) {
    return happens([&] { return count > 0; });
}

// Leaves so few descriptors that `spare` more can be opened.
void leave_descriptors(int spare) {
    const int next = ::open("/dev/null", O_RDONLY);
    const rlimit limit{static_cast<rlim_t>(next + spare), static_cast<rlim_t>(next + spare)};
    if (next < 0 || ::setrlimit(RLIMIT_NOFILE, &limit) != 0) ::_exit(2);
    // The lowest free number need not be the last one.
    while (::open("/dev/null", O_RDONLY) >= 0) {
    }
    for (int closed = 0; closed < spare; ++closed) (void)::close(next + closed);
}

class bdb_system : public BdbTest {
  protected:
    void put_to_each(std::uint16_t partitions, BytesView value) {
        for (std::uint16_t partition = 0; partition < partitions; ++partition)
            put(Table::objects(partition), "key", value);
        commit();
    }

    /// A new store checks at once whether a checkpoint is due, and one that early takes no steps.
    /// Opening a table may wait for a checkpoint's sync. Either would race with a test.
    void open_with_tables(std::uint16_t partitions) {
        open();
        put_to_each(partitions, "value");
        reopen();
        put_to_each(partitions, "again");
    }
};

TEST_F(bdb_system, writes_no_page_past_the_guard_after_one_that_failed) {
    open();
    put_to_each(8, "value");
    std::atomic<int> refused = 0;
    std::atomic<int> past = 0;
    {
        const SystemFaults faults([&](std::string_view call, int descriptor) {
            if (call == "pwrite" && is_table(descriptor)) return ++refused, ENOSPC;
            if (call == "write" && is_table(descriptor)) ++past;
            return 0;
        });
        close();
    }
    EXPECT_GT(refused, 0);
    EXPECT_EQ(past, 0);
    EXPECT_NE(notices_.find("No space left on device"), std::string::npos) << notices_;
    open();
    for (std::uint16_t partition = 0; partition < 8; ++partition)
        EXPECT_EQ(get(Table::objects(partition), "key"), "value");
}

TEST_F(bdb_system, tries_again_what_fails_in_passing) {
    open();
    std::atomic<int> calls = 0;
    const SystemFaults faults([&](std::string_view call, int descriptor) {
        if (call != "pwrite" || (!is_table(descriptor) && !is_log(descriptor))) return 0;
        const int number = ++calls % 3;
        return number == 1 ? EINTR : number == 2 ? EAGAIN : 0;
    });
    put_to_each(8, "value");
    reopen();
    EXPECT_EQ(get(Table::objects(3), "key"), "value");
    EXPECT_GT(calls, 0);
}

TEST_F(bdb_system, opens_more_tables_than_there_are_descriptors) {
    constexpr std::uint16_t partitions = 60;
    options_.partitions = partitions;
    const pid_t child = ::fork();
    if (child == 0) {
        leave_descriptors(30);
        options_.log = nullptr;
        auto storage = open_storage(options_);
        bool good = storage.has_value();
        for (int round = 0; good && round < 3; ++round)
            for (std::uint16_t partition = 0; good && partition < partitions; ++partition)
                good = (*storage)->put(Table::objects(partition), "key", std::to_string(round)) &&
                       (*storage)->commit(Durability::os) &&
                       (*storage)->get(Table::objects(partition), "key").value_or(std::nullopt) ==
                           std::to_string(round);
        ::_exit(good ? 0 : 1);
    }
    int status = 0;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
    open();
    for (std::uint16_t partition = 0; partition < partitions; ++partition)
        EXPECT_EQ(get(Table::objects(partition), "key"), "2");
}

TEST_F(bdb_system, syncs_many_tables_at_once_and_none_twice) {
    constexpr std::uint16_t partitions = 60;
    options_.partitions = partitions;
    options_.cache_bytes = 16u << 20;
    open();
    const Descriptor directory(::open(options_.directory.c_str(), O_RDONLY | O_DIRECTORY));
    if (!tells_failed_writes(directory.get())) GTEST_SKIP() << "not on this file system";
    put_to_each(partitions, "value");
    std::atomic<int> each = 0;
    std::atomic<int> at_once = 0;
    const SystemFaults faults([&](std::string_view call, int descriptor) {
        if (call == "fdatasync" && is_table(descriptor)) ++each;
        if (call == "syncfs") ++at_once;
        return 0;
    });
    close();
    EXPECT_LT(each, 10);
    EXPECT_EQ(at_once, 1);
}

TEST_F(bdb_system, ends_the_process_when_one_of_many_tables_was_not_taken) {
    options_.partitions = 60;
    options_.cache_bytes = 16u << 20;
    open();
    const Descriptor directory(::open(options_.directory.c_str(), O_RDONLY | O_DIRECTORY));
    if (!tells_failed_writes(directory.get())) GTEST_SKIP() << "not on this file system";
    close();
    const auto write_and_close = [this] {
        options_.log = nullptr;
        open();
        put_to_each(60, "value");
        const SystemFaults faults([&](std::string_view call, int descriptor) {
            return call == "sync_file_range" && name_of(descriptor) == "objects-0041.db" ? EIO : 0;
        });
        close();
    };
    EXPECT_EXIT(write_and_close(), testing::ExitedWithCode(disk_failed_exit),
                "the disk did not take .*/objects-0041.db: Input/output error; the device is ");
}

TEST_F(bdb_system, commits_while_another_thread_syncs_the_log) {
    open();
    put_to_each(2, "first");
    std::atomic<int> syncing = 0;
    std::atomic<int> committed = 0;
    const SystemFaults faults([&](std::string_view call, int descriptor) {
        if (call != "fdatasync" || !is_log(descriptor)) return 0;
        ++syncing;
        EXPECT_TRUE(rises(committed));
        return 0;
    });
    put_to_each(2, "second");
    EXPECT_TRUE(rises(syncing));
    put_to_each(2, "third");
    ++committed;
    close();
}

TEST_F(bdb_system, ends_the_process_when_a_step_of_a_checkpoint_was_not_taken) {
    options_.checkpoint_bytes = 100'000;
    const Descriptor directory(::open(scratch_.path().c_str(), O_RDONLY | O_DIRECTORY));
    if (!tells_failed_writes(directory.get())) GTEST_SKIP() << "not on this file system";
    const auto write_and_wait = [this] {
        options_.log = nullptr;
        open_with_tables(1);
        // The kernel reports a failure once, so the sync that follows would succeed.
        std::atomic<int> synced = 0;
        const SystemFaults faults([&](std::string_view call, int descriptor) {
            if (name_of(descriptor) != "objects-0000.db") return 0;
            if (call == "fdatasync") ++synced;
            return call == "sync_file_range" ? EIO : 0;
        });
        put_to_each(1, Bytes(200'000, 'v'));
        (void)rises(synced);
    };
    EXPECT_EXIT(write_and_wait(), testing::ExitedWithCode(disk_failed_exit),
                "the disk did not take .*/objects-0000.db: Input/output error");
}

TEST_F(bdb_system, what_is_written_during_a_checkpoint_still_counts_after_it) {
    options_.checkpoint_bytes = 100'000;
    open_with_tables(2);
    std::atomic<int> begun = 0;
    std::atomic<int> written = 0;
    const SystemFaults faults([&](std::string_view call, int descriptor) {
        if (call == "fdatasync" && is_table(descriptor) && begun++ == 0) (void)rises(written);
        return 0;
    });
    put(Table::objects(0), "k", Bytes(200'000, 'v'));
    commit();
    ASSERT_TRUE(rises(begun));
    put(Table::objects(1), "k", Bytes(200'000, 'v'));
    commit();
    const std::uint64_t checkpoints = storage_->usage()->checkpoints;
    ++written;
    EXPECT_TRUE(happens([&] { return storage_->usage()->checkpoints > checkpoints; }));
    close();
}

TEST_F(bdb_system, goes_on_while_a_directory_cannot_be_read) {
    open();
    put_to_each(2, "value");
    std::atomic<int> asked = 0;
    const SystemFaults faults(
        [&](std::string_view call, int) { return call == "readdir" ? ++asked, EIO : 0; });
    ASSERT_TRUE(rises(asked));
    put_to_each(2, "another");
    EXPECT_EQ(get(Table::objects(1), "key"), "another");
    close();
    const Error error = open_error();
    EXPECT_EQ(error.code, Code::storage);
    EXPECT_TRUE(mentions(error, "cannot list")) << error.message;
}

TEST_F(bdb_system, takes_what_the_disk_did_not_take_since_for_damage) {
    open();
    put_to_each(8, "value");
    close();
    // What the kernel says once, of the file system and of a file.
    std::atomic<bool> told = false;
    const auto tell = [&](std::string_view call, int descriptor) {
        const bool asks = call == "sync_file_range" || call == "fdatasync";
        return asks && name_of(descriptor) == "objects-0003.db" && !told.exchange(true) ? EIO : 0;
    };
    {
        const SystemFaults faults(tell);
        const Error error = open_error();
        EXPECT_EQ(error.code, Code::corrupt);
        EXPECT_TRUE(mentions(error, "did not take all that was written to ")) << error.message;
        EXPECT_TRUE(mentions(error, "objects-0003.db: Input/output error")) << error.message;
        EXPECT_TRUE(mentions(error, device_of(options_.directory))) << error.message;
    }
    open();
    EXPECT_EQ(get(Table::objects(3), "key"), "value") << "from the disk";
}

TEST_F(bdb_system, does_not_mind_what_other_programs_lost) {
    open();
    put_to_each(8, "value");
    close();
    std::atomic<bool> told = false;
    const SystemFaults faults([&](std::string_view call, int descriptor) {
        // Nor what it lost of a file that it writes anew at each start.
        if (call == "fdatasync" && name_of(descriptor) == "pages-in-flight") return EIO;
        return call == "syncfs" && !told.exchange(true) ? EIO : 0;
    });
    open();
    EXPECT_EQ(get(Table::objects(3), "key"), "value");
    EXPECT_NE(notices_.find("nothing of " + options_.directory.string() + " was lost"),
              std::string::npos)
        << notices_;
}

class bdb_log_switch : public TmpfsTest {};

TEST_F(bdb_log_switch, needs_no_free_descriptor) {
    const pid_t child = ::fork();
    if (child == 0) {
        options_.log = nullptr;
        auto storage = open_storage(options_);
        bool good = storage && (*storage)->put(Table::objects(1), "key", "value") &&
                    (*storage)->commit(Durability::sync);
        leave_descriptors(0);
        // Log files of 1 MiB, on so small a disk.
        for (int row = 0; good && row < 300; ++row)
            good = (*storage)->put(Table::objects(1), "key", Bytes(20000, 'v')) &&
                   (*storage)->commit(Durability::sync);
        good = good && std::filesystem::exists(file("log.0000000003"));
        ::_exit(good ? 0 : 1);
    }
    int status = 0;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
    open();
    EXPECT_EQ(get(Table::objects(1), "key"), Bytes(20000, 'v'));
}

}  // namespace
}  // namespace dynamo
