// A system call that fails for a while costs no commit, and makes no file look damaged.
#include <sys/mman.h>

#include <array>
#include <atomic>
#include <climits>
#include <thread>

#include "daemon/storage/bdb/environment.h"
#include "daemon/storage/format/format.h"
#include "tests/daemon/storage/bdb/fixture.h"
#include "tests/daemon/storage/bdb/hooks/system_faults.h"
#include "tests/daemon/storage/checked_rows.h"

namespace dynamo {
namespace {

/// On a small disk, because its log files are short.
class BdbFailedCall : public TmpfsTest, public testing::WithParamInterface<const char*> {
  protected:
    static constexpr unsigned steps = 36;
    static constexpr unsigned rows_per_step = 6;
    static constexpr std::uint16_t kept_tables = 3;

    /// What a child has done.
    struct Progress {
        std::array<bool, steps> is_committed{};
        std::atomic<int> calls = 0;
    };

    void SetUp() override {
        TmpfsTest::SetUp();
        if (IsSkipped()) return;
        options_.rules = &rules_;
        open();
        ASSERT_TRUE(storage_->lock_out_older_releases(format_with_registers));
        close();
        progress_ = new (::mmap(nullptr, sizeof(Progress), PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_ANONYMOUS, -1, 0)) Progress;
    }

    static Table table_of(unsigned step) {
        return Table::objects(static_cast<std::uint16_t>(step % kept_tables));
    }
    static Bytes key_of(Table table, unsigned step, unsigned row) {
        return CheckedRows::key(table.partition, step * rows_per_step + row);
    }
    static Bytes value_of(const Bytes& key) { return CheckedRows::value(key, Bytes(10'000, 'v')); }

    static bool put_rows(Storage& storage, Table table, unsigned step) {
        for (unsigned row = 0; row < rows_per_step; ++row) {
            const Bytes key = key_of(table, step, row);
            if (!storage.put(table, key, value_of(key))) return false;
        }
        return true;
    }
    /// It gives up, because the checkpoint may fail.
    static void take_checkpoint(Storage& storage) {
        storage.flush();
        (void)storage.tidy({});
        for (int looks = 0; looks < 50 && storage.is_flushing(); ++looks)
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }

    /// Files grow, are dropped and made again, and the log moves on to new files. Some transactions
    /// are rolled back after a checkpoint has written their pages.
    void write(Storage& storage) const {
        const Table dropped = Table::objects(kept_tables);
        for (unsigned step = 0; step < steps && !storage.broken(); ++step) {
            bool is_good = put_rows(storage, table_of(step), step);
            if (step % 4 == 1) is_good = is_good && put_rows(storage, dropped, step);
            if (step % 8 == 3) is_good = is_good && storage.drop(dropped);
            if (step % 10 == 8) {
                take_checkpoint(storage);
                is_good = false;
            }
            if (is_good)
                progress_->is_committed.at(step) =
                    storage.commit(step % 2 == 0 ? Durability::sync : Durability::os).has_value();
            storage.rollback();
        }
    }

    /// Fails `length` of the calls from number `first` on.
    [[nodiscard]] Fault outage(int first, int length) const {
        progress_->calls = 0;
        return [=, this](std::string_view call, int) {
            if (call != GetParam()) return 0;
            const int number = progress_->calls++;
            return number >= first && number - first < length ? EIO : 0;
        };
    }

    /// The child may end as a failing disk ends the daemon.
    static void in_child(const std::function<void()>& work) {
        const pid_t child = ::fork();
        if (child == 0) {
            (void)::close(STDERR_FILENO);
            (void)::open("/dev/null", O_WRONLY);
            work();
            ::_exit(0);
        }
        int status = 0;
        ASSERT_EQ(::waitpid(child, &status, 0), child);
        ASSERT_TRUE(WIFEXITED(status)) << "signal " << WTERMSIG(status);
        ASSERT_TRUE(WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == 8) << WEXITSTATUS(status);
    }
    void write_and_crash(int first, int length) {
        progress_->is_committed = {};
        in_child([&] {
            const auto storage = open_storage(options_);
            if (!storage) ::_exit(1);
            const SystemFaults faults(outage(first, length));
            write(**storage);
            ::_exit((*storage)->broken().value_or(Error{}).code == Code::corrupt ? 2 : 0);
        });
    }

    void expect_all_commits() {
        notices_.clear();
        ASSERT_NO_FATAL_FAILURE(open());
        for (unsigned step = 0; step < steps; ++step) {
            const Bytes key = key_of(table_of(step), step, rows_per_step - 1);
            if (!progress_->is_committed.at(step)) continue;
            ASSERT_TRUE(get(table_of(step), key) == value_of(key)) << step << "\n" << notices();
        }
        EXPECT_TRUE(storage_->salvaged().empty()) << notices();
        close();
        const auto checked = check();
        EXPECT_TRUE(checked) << checked.error().message;
    }

    /// Runs `work` on the present files for each call that it makes, or for some of very many.
    void for_each_outage(const std::function<void(int first, int length)>& work) {
        constexpr int max_outages = 30;
        const auto saved = scratch_.path() / "saved";
        std::filesystem::copy(options_.directory, saved);
        const auto run = [&](int first, int length) {
            SCOPED_TRACE(std::to_string(length) + " calls fail from " + std::to_string(first));
            work(first, length);
            expect_all_commits();
            close();
            std::filesystem::remove_all(options_.directory);
            std::filesystem::copy(saved, options_.directory);
        };
        run(0, 0);
        const int calls = progress_->calls;
        for (const int length : {1, INT_MAX})
            for (int first = 0; first < calls && !HasFailure(); first += calls / max_outages + 1)
                run(first, length);
    }

    CheckedRows rules_;
    Progress* progress_ = nullptr;
};

TEST_P(BdbFailedCall, under_writes_costs_nothing) {
    for_each_outage([&](int first, int length) { write_and_crash(first, length); });
}

TEST_P(BdbFailedCall, during_recovery_costs_nothing) {
    write_and_crash(0, 0);
    for_each_outage([&](int first, int length) {
        in_child([&] {
            const SystemFaults faults(outage(first, length));
            const auto storage = open_storage(options_);
            ::_exit(storage ? ((*storage)->salvaged().empty() ? 0 : 3)
                            : (storage.error().code == Code::storage ? 0 : 2));
        });
    });
}

class BdbAfterFailure : public BdbFailedCall {};

TEST_F(BdbAfterFailure, has_each_synced_commit_if_the_next_log_file_could_not_be_opened) {
    in_child([&] {
        const auto storage = open_storage(options_);
        unsigned step = 0;
        const auto write_one = [&] {
            return put_rows(**storage, table_of(0), step++) && (*storage)->commit(Durability::sync);
        };
        if (!storage || !write_one()) ::_exit(1);
        const SystemFaults faults(
            [](std::string_view call, int) { return call == "open" ? EIO : 0; });
        for (bool is_good = true; is_good;) is_good = write_one();
        ::_exit(0);
    });
    // The high-water mark has the last commit that was reported as good.
    expect_all_commits();
}

/// The thread whose call has failed stops the library first, and reports why afterwards. Another
/// thread that comes in between reports a panic without a cause, and the first report counts.
TEST_F(BdbAfterFailure, reports_no_damage_if_another_thread_meets_the_panic_first) {
    for (const bool has_failed_call : {false, true}) {
        in_child([&] {
            const auto environment = BdbEnvironment::open(options_);
            if (!environment) ::_exit(1);
            DbEnv& library = (*environment)->handle();
            if (has_failed_call) {
                const SystemFaults faults(
                    [](std::string_view call, int) { return call == "open" ? EIO : 0; });
                Db table(&library, 0);
                if (table.open(nullptr, "catalog.db", nullptr, DB_BTREE, DB_AUTO_COMMIT, 0) != EIO)
                    ::_exit(2);
            }
            (*environment)->note_panic(DB_RUNRECOVERY);
            (*environment)->note_panic(EIO);
            const auto broken = (*environment)->broken();
            const Code expected = has_failed_call ? Code::storage : Code::corrupt;
            ::_exit(broken && broken->code == expected ? 0 : 3);
        });
    }
    expect_all_commits();
}

TEST_F(BdbAfterFailure, has_no_cut_table_if_a_rollback_took_back_the_pages_of_a_checkpoint) {
    for (const bool commits_again : {false, true}) {
        run_and_crash([&](Storage& storage) {
            if (!put_rows(storage, table_of(0), 0) || !storage.commit(Durability::sync) ||
                !put_rows(storage, table_of(0), commits_again ? 2 : 1))
                return false;
            storage.flush();
            while (storage.is_flushing()) (void)storage.tidy({});
            storage.rollback();
            return !commits_again ||
                   (put_rows(storage, table_of(1), 1) && storage.commit(Durability::sync));
        });
        expect_all_commits();
    }
}

TEST_F(BdbAfterFailure, has_no_gap_in_its_log_if_an_old_file_could_not_be_deleted) {
    for (const std::string_view failing : {"unlink", "stat"}) {
        for (int first = 0, calls = 1; first < calls; ++first) {
            std::filesystem::remove_all(options_.directory);
            open();
            while (!std::filesystem::exists(file("log.0000000004"))) {
                put(Table::hints(), "key", Bytes(100'000, 'v'));
                ASSERT_TRUE(storage_->erase(Table::hints(), "key"));
                ASSERT_NO_FATAL_FAILURE(commit());
            }
            std::atomic<int> seen = 0;
            {
                const SystemFaults faults([&](std::string_view call, int) {
                    return call == failing && seen++ == first ? EIO : 0;
                });
                close();
            }
            calls = seen;
            ASSERT_NO_FATAL_FAILURE(open()) << failing << " " << first;
            close();
        }
    }
}

INSTANTIATE_TEST_SUITE_P(Each, BdbFailedCall,
                         testing::Values("open", "stat", "rename", "unlink", "ftruncate"),
                         [](const auto& one) { return std::string(one.param); });

}  // namespace
}  // namespace dynamo
