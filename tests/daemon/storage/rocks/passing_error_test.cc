// An error that passes is no damage, at whichever file call of the engine on RocksDB it comes.
//
// Some errors end the process, so each run has a process of its own. This program's first process
// never opens a store: the library's threads would be missing in its children.
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <set>

#include "daemon/fs/durable.h"
#include "daemon/storage/salvage/rocks_module.h"
#include "tests/daemon/storage/rocks/failing_calls.h"
#include "tests/daemon/storage/rocks/fixture.h"

namespace dynamo {
namespace {

struct PassingError {
    int number = EIO;
    std::set<std::string_view> calls = {};  ///< that it can hit; empty: all
    bool lasts = false;                     ///< until the process ends
};

class RocksPassingError : public Rocks {
  protected:
    void SetUp() override {
        // This starts no thread. Each child would otherwise spend half its time on loading.
        ASSERT_TRUE(load_rocks_module());
        void* const memory = ::mmap(nullptr, sizeof(Progress), PROT_READ | PROT_WRITE,
                                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        ASSERT_NE(memory, MAP_FAILED);
        progress_ = static_cast<Progress*>(memory);
        // Each stop leaves a small table file.
        ASSERT_EQ(in_child([this] {
                      for (int stop = 0; stop < 2; ++stop) {
                          open();
                          EXPECT_TRUE(commit_row());
                          storage_.reset();
                      }
                  }),
                  0);
        std::filesystem::rename(options_.directory, scratch_.path() / "first");
    }

    void try_at_each_call(const PassingError& error) {
        int place = 0;
        do {
            SCOPED_TRACE(++place);
            std::filesystem::remove_all(options_.directory);
            std::filesystem::copy(scratch_.path() / "first", options_.directory);
            progress_->calls = 0;
            progress_->rows = 2;
            testing::internal::CaptureStderr();
            const int status = in_child([&] { work(error, place); });
            const std::string said = testing::internal::GetCapturedStderr();
            ASSERT_TRUE(status == 0 || status == disk_failed_exit) << status << ": " << said;
            ASSERT_TRUE(status == 0 || said.contains(options_.directory.string())) << said;
            ASSERT_EQ(in_child([this] { expect_whole_store(); }), 0);
        } while (progress_->calls >= place);
        EXPECT_GT(place, 30);
    }

  private:
    /// All processes share it.
    struct Progress {
        std::atomic<int> calls;
        int rows;  ///< that were acknowledged
    };

    /// Returns the exit status, or the negative number of a signal.
    static int in_child(const std::function<void()>& run) {
        (void)std::fflush(nullptr);
        const pid_t child = ::fork();
        if (child == 0) {
            run();
            (void)std::fflush(nullptr);
            ::_exit(HasFailure() ? 1 : 0);
        }
        int status = 0;
        ::waitpid(child, &status, 0);
        return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
    }

    /// Returns whether the engine goes on.
    template <typename Value>
    bool works(const Result<Value>& result) {
        const auto broken = storage_ ? storage_->broken() : std::nullopt;
        EXPECT_TRUE(result || result.error().code != Code::corrupt) << result.error().message;
        EXPECT_TRUE(!broken || broken->code != Code::corrupt) << broken->message;
        return result && !broken;
    }
    bool commit_row() {
        const bool is_done = works(storage_->put(table, std::to_string(progress_->rows), "row")) &&
                             works(storage_->drop(Table::hints())) &&
                             works(storage_->commit(Durability::sync));
        if (is_done) ++progress_->rows;
        return is_done;
    }
    bool tidy() {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        return works(storage_->tidy({}));
    }
    [[nodiscard]] auto table_files() const {
        return std::ranges::count_if(
            std::filesystem::directory_iterator(options_.directory),
            [](const auto& entry) { return entry.path().extension() == ".sst"; });
    }

    /// A start, a merge of the two files, commits, a scrub with its flush, and a stop.
    void work(const PassingError& error, int place) {
        bool is_counting_files = false;
        const auto worker = std::this_thread::get_id();
        const FailingCalls failing(options_.directory, [&](const FileCall& call) {
            if (std::this_thread::get_id() == worker && is_counting_files) return 0;
            if (!error.calls.empty() && !error.calls.contains(call.name)) return 0;
            const int number = ++progress_->calls;
            return number == place || (error.lasts && number > place) ? error.number : 0;
        });
        auto opened = open_storage(options_);
        if (!works(opened)) return;
        storage_ = std::move(*opened);
        bool goes_on = commit_row();
        for (bool is_merged = false; goes_on && !is_merged && progress_->calls < place;) {
            goes_on = tidy();
            is_counting_files = true;
            is_merged = table_files() == 1;
            is_counting_files = false;
        }
        if (goes_on) {
            const auto scrubbed = storage_->scrub({});
            goes_on = works(scrubbed) && commit_row();
        }
        while (goes_on && storage_->is_flushing()) goes_on = tidy();
        if (goes_on) commit_row();
        storage_.reset();
    }

    void expect_whole_store() {
        ASSERT_NO_FATAL_FAILURE(open());
        const Rows rows = all_rows();
        for (int row = 0; row < progress_->rows; ++row)
            EXPECT_TRUE(rows.contains(std::to_string(row))) << row;
        EXPECT_TRUE(storage_->salvaged().empty() && scrub());
    }

    Progress* progress_ = nullptr;
};

TEST_F(RocksPassingError, one_io_error) { try_at_each_call({}); }

TEST_F(RocksPassingError, an_outage_until_the_process_ends) { try_at_each_call({.lasts = true}); }

TEST_F(RocksPassingError, no_space_for_one_call) {
    try_at_each_call({.number = ENOSPC, .calls = {"create", "write", "sync", "rename"}});
}

TEST_F(RocksPassingError, no_memory_for_one_call) {
    try_at_each_call({.number = ENOMEM, .calls = {"open", "stat", "list"}});
}

}  // namespace
}  // namespace dynamo
