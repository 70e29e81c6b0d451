#include "daemon/shell/data_dir/shard_directories.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <optional>
#include <utility>

#include "daemon/storage/format/format.h"
#include "daemon/storage/open.h"
#include "tests/daemon/shell/temporary_directory.h"
#include "tests/daemon/storage/checked_rows.h"

namespace dynamo {
namespace {

using testing::AllOf;
using testing::HasSubstr;

constexpr WallMs noon = 1'700'000'000'000;  // 2023-11-14 22:13:20 UTC
constexpr WallMs minute = 60'000;
constexpr StorageDoor doors{open_storage, rebuild_storage};
const Bytes key = CheckedRows::key(0, 1);
const Bytes value = CheckedRows::value(key, "v");

class shard : public testing::Test {
  protected:
    shard() {
        options_.partitions = 2;
        options_.cache_bytes = 1u << 20;
        options_.ballast_bytes = 0;
        options_.rules = &rules_;
    }
    ~shard() override {
        for (const int end : log_ends_) close(end);
    }

    Result<std::unique_ptr<Storage>> open(WallMs now = noon, std::uint64_t limit = 2) {
        auto opened = shard_->open(options_, limit, now);
        if (!opened) return std::unexpected(opened.error());
        return std::move(opened->storages.front());
    }
    Result<OpenShards> open_several(unsigned count) {
        shard_.emplace(directory_ / "", count, doors, log_);
        return shard_->open(options_, 2, noon);
    }
    static Bytes key_in(std::uint16_t partition) { return CheckedRows::key(partition, 1); }
    // Two shards, each with a row in its partition.
    void fill_two() {
        auto shards = open_several(2);
        ASSERT_TRUE(shards) << shards.error().message;
        for (std::uint16_t at = 0; at < 2; ++at)
            ASSERT_TRUE(shards->storages[at]->put(Table::objects(at), key_in(at),
                                                  CheckedRows::value(key_in(at), "v")));
        ASSERT_TRUE(shards->set.commit(Durability::os, Seal::none));
    }
    void fill() {
        const auto storage = open();
        ASSERT_TRUE(storage) << storage.error().message;
        ASSERT_TRUE((*storage)->put(Table::objects(0), key, value));
        ASSERT_TRUE((*storage)->commit(Durability::os));
    }
    // Fills the shard and damages it so that it is unknown whether rows are lost.
    void fill_and_damage() {
        fill();
        restart();
        for (const auto& file : std::filesystem::directory_iterator(shard_->path(0)))
            if (!file.path().filename().string().starts_with("objects-") &&
                file.path().filename() != "format")
                std::filesystem::resize_file(file.path(), 7);
    }
    static bool has_row(Storage& storage, std::uint16_t partition = 0) {
        const auto found = storage.get(Table::objects(partition), key_in(partition));
        return found && *found == CheckedRows::value(key_in(partition), "v");
    }
    // What was logged until now.
    std::string logged() {
        log_.write(Severity::error, "end of the test's part");
        std::string text;
        while (text.find("end of the test's part") == std::string::npos) {
            std::array<char, 4096> block{};
            const auto count = read(log_ends_[0], block.data(), block.size());
            if (count <= 0) break;
            text.append(block.data(), static_cast<std::size_t>(count));
        }
        return text;
    }
    [[nodiscard]] bool is_noted() const {
        return std::filesystem::exists(directory_ / "shard-suspect");
    }
    [[nodiscard]] bool is_watched() const {
        return std::filesystem::exists(directory_ / "shard-watched");
    }
    void restart() { shard_.emplace(directory_ / "", 1u, doors, log_); }
    // A process whose engine breaks, and the next one's start.
    Result<std::unique_ptr<Storage>> break_and_open(std::uint64_t limit = 2) {
        (void)shard_->suspect({Code::corrupt, "a write met damage"}, noon);
        restart();
        return open(noon, limit);
    }
    [[nodiscard]] std::filesystem::path aside(const std::string& stamp) const {
        return directory_ / ("shard-000.damaged-" + stamp);
    }

    static std::array<int, 2> make_pipe() {
        std::array<int, 2> ends{};
        EXPECT_EQ(pipe(ends.data()), 0);
        return ends;
    }

    TemporaryDirectory directory_;
    std::array<int, 2> log_ends_ = make_pipe();
    Log log_{Severity::debug, log_ends_[1], Log::Form::journald};
    std::optional<ShardDirectories> shard_{std::in_place, directory_ / "", 1u, doors, log_};
    CheckedRows rules_;
    StorageOptions options_;
};

TEST_F(shard, that_may_have_lost_rows_is_rebuilt_and_the_old_files_are_kept) {
    fill_and_damage();
    const auto storage = open();
    ASSERT_TRUE(storage) << storage.error().message;
    EXPECT_TRUE(has_row(**storage));
    EXPECT_TRUE((*storage)->is_incomplete(Table::objects(0)));
    EXPECT_TRUE(std::filesystem::exists(aside("20231114T221320Z") / "catalog.db"));
    EXPECT_EQ(shard_->set_aside(), 1u);
    EXPECT_THAT(logged(), AllOf(HasSubstr("may lack rows"), testing::Not(HasSubstr("remove")),
                                HasSubstr(aside("20231114T221320Z").string())));
}

TEST_F(shard, that_has_lost_nothing_is_rebuilt_without_a_trace) {
    fill();
    std::ofstream(shard_->path(0) / "catalog.db", std::ios::trunc) << "nothing";
    const auto storage = open();
    ASSERT_TRUE(storage) << storage.error().message;
    EXPECT_TRUE(has_row(**storage));
    EXPECT_FALSE((*storage)->is_incomplete(Table::objects(0)));
    EXPECT_EQ(shard_->set_aside(), 0u);
    EXPECT_THAT(logged(), HasSubstr("the rebuild has lost nothing"));
}

TEST_F(shard, that_is_rebuilt_still_locks_out_older_releases) {
    for (const bool has_calls : {false, true}) {
        fill_and_damage();
        ASSERT_TRUE(set_format(shard_->path(0), format_of(shard_->path(0)), has_calls));
        ASSERT_TRUE(open());
        EXPECT_EQ(has_named_calls(shard_->path(0)), has_calls);
    }
}

TEST_F(shard, whose_replacement_was_interrupted_is_not_taken_for_empty) {
    fill();
    std::filesystem::rename(shard_->path(0), directory_ / "shard-000.salvaged");
    std::filesystem::create_directory(directory_ / "shard-000.salvage");
    const auto storage = open();
    ASSERT_TRUE(storage) << storage.error().message;
    EXPECT_TRUE(has_row(**storage));
    EXPECT_FALSE(std::filesystem::exists(directory_ / "shard-000.salvage"));
}

TEST_F(shard, set_aside_twice_in_a_second_has_two_names) {
    fill_and_damage();
    ASSERT_TRUE(open());
    fill_and_damage();
    ASSERT_TRUE(open());
    EXPECT_TRUE(std::filesystem::exists(aside("20231114T221320Z-2")));
    EXPECT_EQ(shard_->set_aside(), 2u);
}

TEST_F(shard, that_lost_what_memory_held_goes_on_with_what_the_disk_has) {
    fill();
    // The kernel tells it once (daemon/fs/durable.h).
    static bool is_told;
    is_told = false;
    constexpr StorageDoor telling{[](const StorageOptions& options) {
                                      if (!std::exchange(is_told, true))
                                          return Result<std::unique_ptr<Storage>>(
                                              fail(Code::corrupt, "the disk did not take it"));
                                      return open_storage(options);
                                  },
                                  rebuild_storage};
    shard_.emplace(directory_ / "", 1u, telling, log_);
    const auto storage = open();
    ASSERT_TRUE(storage) << storage.error().message;
    EXPECT_TRUE(has_row(**storage));
    EXPECT_EQ(shard_->set_aside(), 0u);
    EXPECT_THAT(logged(), HasSubstr("the disk did not take it"));
}

TEST_F(shard, that_cannot_be_read_stays_and_the_error_names_a_way_out) {
    fill();
    restart();
    const auto format = shard_->path(0) / "format";
    std::filesystem::remove(format);
    // Reading address 0 fails with EIO.
    std::filesystem::create_symlink("/proc/self/mem", format);
    EXPECT_FALSE(shard_->has_named_calls().has_value());
    const auto storage = open();
    ASSERT_FALSE(storage);
    EXPECT_THAT(storage.error().message, HasSubstr("if the error lasts, dyn-repair salvage"));
    EXPECT_TRUE(std::filesystem::is_symlink(format));
}

TEST_F(shard, keeps_its_replacement_while_it_is_unknown_whether_that_is_needed) {
    fill();
    restart();
    std::filesystem::rename(shard_->path(0), directory_ / "shard-000.salvaged");
    // Each look at it fails.
    std::filesystem::create_symlink(shard_->path(0), shard_->path(0));
    EXPECT_FALSE(open());
    std::filesystem::remove(shard_->path(0));
    EXPECT_TRUE(has_row(*open().value()));
}

TEST_F(shard, is_set_aside_only_so_often_within_an_hour) {
    fill_and_damage();
    ASSERT_TRUE(open(noon));
    fill_and_damage();
    ASSERT_TRUE(open(noon + 40 * minute));
    fill_and_damage();
    const auto third = open(noon + 59 * minute);
    ASSERT_FALSE(third);
    EXPECT_THAT(third.error().message, AllOf(HasSubstr("2 damaged shards"), HasSubstr("failing"),
                                             testing::Not(HasSubstr("remove"))));
    EXPECT_FALSE(open(noon - 90 * minute)) << "a clock that was put back opens no door";
    EXPECT_FALSE(open(noon + 61 * minute, 1));
    EXPECT_TRUE(open(noon + 61 * minute));
    EXPECT_EQ(shard_->set_aside(), 3u);
    fill_and_damage();
    EXPECT_FALSE(open(noon + 1000 * minute, 0));
}

TEST_F(shard, under_suspicion_is_recovered_and_watched) {
    fill();
    const auto ended = shard_->suspect({Code::corrupt, "cannot read objects-0000.db"}, noon);
    EXPECT_EQ(ended.code, Code::corrupt);
    EXPECT_THAT(ended.message, AllOf(HasSubstr("cannot read"), HasSubstr("shard-suspect")));
    EXPECT_TRUE(is_noted());
    const auto storage = open();
    ASSERT_TRUE(storage) << storage.error().message;
    EXPECT_TRUE(has_row(**storage));
    EXPECT_FALSE(is_noted());
    EXPECT_TRUE(is_watched());
    EXPECT_EQ(shard_->set_aside(), 0u);
    EXPECT_THAT(logged(), HasSubstr("20231114T221320Z cannot read objects-0000.db"));
}

TEST_F(shard, that_breaks_again_gets_new_files) {
    fill();
    ASSERT_TRUE(break_and_open());
    EXPECT_EQ(shard_->set_aside(), 0u);
    ASSERT_TRUE(open()) << "a restart in between ends no watch";
    const auto storage = break_and_open();
    ASSERT_TRUE(storage) << storage.error().message;
    EXPECT_TRUE(has_row(**storage));
    EXPECT_EQ(shard_->set_aside(), 1u);
    EXPECT_FALSE(is_noted() || is_watched()) << "the new one is under no suspicion";
    EXPECT_THAT(logged(), HasSubstr("broken twice within an hour"));
}

TEST_F(shard, is_watched_until_one_process_has_run_for_an_hour) {
    using std::chrono::minutes;
    ASSERT_TRUE(open());
    ASSERT_TRUE(break_and_open());
    const Instant start(minutes(1000));
    shard_->still_runs(start);
    shard_->still_runs(start + minutes(59));
    EXPECT_TRUE(is_watched());
    restart();
    ASSERT_TRUE(open());
    shard_->still_runs(start + minutes(61));
    shard_->still_runs(start + minutes(120));
    EXPECT_TRUE(is_watched()) << "another process, another hour";
    shard_->still_runs(start + minutes(121));
    EXPECT_FALSE(is_watched());
    ASSERT_TRUE(break_and_open());
    EXPECT_EQ(shard_->set_aside(), 0u) << "only recovered";
}

TEST_F(shard, that_breaks_again_where_it_must_stay_is_not_started_again_and_again) {
    ASSERT_TRUE(open());
    ASSERT_TRUE(break_and_open());
    for (int attempt = 0; attempt < 2; ++attempt) {
        const auto opened = break_and_open(0);
        ASSERT_FALSE(opened);
        EXPECT_EQ(opened.error().code, Code::corrupt);
        EXPECT_THAT(opened.error().message,
                    AllOf(HasSubstr("dyn-repair salvage"), HasSubstr("moved away")));
    }
    std::filesystem::rename(shard_->path(0), directory_ / "moved");
    EXPECT_TRUE(open(noon, 0)) << "the way out that the message names";
    EXPECT_FALSE(is_noted() || is_watched());
}

TEST_F(shard, keeps_its_suspicion_while_it_must_stay_damaged) {
    fill_and_damage();
    (void)shard_->suspect({Code::corrupt, "x"}, noon);
    EXPECT_FALSE(open(noon, 0));
    EXPECT_TRUE(is_noted());
}

TEST_F(shard, that_cannot_be_opened_for_another_reason_is_left_alone) {
    options_.page_bytes = 5000;
    const auto opened = open();
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Code::bad_request);
    EXPECT_EQ(shard_->set_aside(), 0u);
}

TEST_F(shard, fewer_loops_keep_all_rows_and_remove_the_empty_directory) {
    fill_two();
    const auto shards = open_several(1);
    ASSERT_TRUE(shards) << shards.error().message;
    ASSERT_EQ(shards->storages.size(), 1u);
    for (std::uint16_t at = 0; at < 2; ++at) EXPECT_TRUE(has_row(*shards->storages[0], at));
    EXPECT_FALSE(std::filesystem::exists(shard_->path(1)));
    EXPECT_FALSE(std::filesystem::exists(directory_ / "shard-unused"));
}

TEST_F(shard, damage_that_a_move_meets_does_not_stop_it) {
    fill_two();
    std::fstream table(shard_->path(1) / "objects-0001.db",
                       std::ios::in | std::ios::out | std::ios::ate);
    const std::streamoff half = table.tellp() / 2;
    table.seekp(half) << std::string(static_cast<std::size_t>(half), 'x') << std::flush;
    const auto shards = open_several(1);
    ASSERT_TRUE(shards) << shards.error().message;
    EXPECT_TRUE(has_row(*shards->storages[0], 0));
    EXPECT_TRUE(shards->storages[0]->is_incomplete(Table::objects(1)));
}

TEST_F(shard, lost_hints_are_known_to_all_after_a_move) {
    {
        const auto storage = open();
        ASSERT_TRUE((*storage)->put(Table::notes(), salvaged_key(Table::hints()), "1"));
        ASSERT_TRUE((*storage)->commit(Durability::os));
    }
    const auto shards = open_several(2);
    ASSERT_TRUE(shards) << shards.error().message;
    EXPECT_TRUE(shards->storages[1]->is_incomplete(Table::hints()));
}

TEST_F(shard, damage_in_one_costs_the_other_nothing) {
    fill_two();
    std::ofstream(shard_->path(1) / "catalog.db", std::ios::trunc) << "nothing";
    const auto shards = open_several(2);
    ASSERT_TRUE(shards) << shards.error().message;
    for (std::uint16_t at = 0; at < 2; ++at) {
        EXPECT_TRUE(has_row(*shards->storages[at], at));
        EXPECT_TRUE(shards->storages[0]->salvaged().empty());
    }
}

TEST_F(shard, whose_catalog_and_notes_are_lost_still_belongs_to_the_others) {
    fill_two();
    for (const char* const name : {"catalog.db", "notes.db"})
        std::ofstream(shard_->path(0) / name, std::ios::trunc) << "nothing";
    const auto shards = open_several(2);
    ASSERT_TRUE(shards) << shards.error().message;
    for (std::uint16_t at = 0; at < 2; ++at) EXPECT_TRUE(has_row(*shards->storages[at], at));
}

TEST_F(shard, one_that_is_left_over_does_not_cost_the_data_of_a_whole_first_one) {
    fill_two();
    // As under an older release, which knows only the first.
    std::filesystem::remove_all(shard_->path(0));
    std::filesystem::rename(shard_->path(1), directory_ / "away");
    {
        auto shards = open_several(1);
        ASSERT_TRUE(shards->storages[0]->put(Table::objects(0), key, value));
        ASSERT_TRUE(shards->set.commit(Durability::os, Seal::none));
    }
    std::filesystem::rename(directory_ / "away", shard_->path(1));
    const auto refused = open_several(1);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message, HasSubstr("move all shards but"));
    std::filesystem::remove_all(shard_->path(1));
    EXPECT_TRUE(has_row(*open_several(1)->storages[0]));
}

TEST_F(shard, one_whose_removal_was_interrupted_is_removed) {
    std::filesystem::create_directories(directory_ / "shard-unused/log");
    ASSERT_TRUE(open());
    EXPECT_FALSE(std::filesystem::exists(directory_ / "shard-unused"));
}

TEST_F(shard, one_that_is_missing_is_not_taken_for_empty) {
    for (const std::uint16_t missing : std::array<std::uint16_t, 2>{0, 1})
        for (const unsigned count : {1u, 2u}) {
            SCOPED_TRACE(testing::Message()
                         << missing << " is missing, " << count << " are opened");
            for (const unsigned one : {0u, 1u}) std::filesystem::remove_all(shard_->path(one));
            fill_two();
            std::filesystem::remove_all(shard_->path(missing));
            const auto shards = open_several(count);
            ASSERT_TRUE(shards) << shards.error().message;
            const auto kept = static_cast<std::uint16_t>(1 - missing);
            EXPECT_TRUE(has_row(*shards->storages[kept % count], kept));
            EXPECT_TRUE(shards->storages[0]->is_incomplete(Table::objects(missing)));
        }
}

}  // namespace
}  // namespace dynamo
