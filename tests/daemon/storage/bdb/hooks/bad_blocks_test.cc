// Which read errors are a bad block, and which are no proof of damage.
#include "daemon/fs/bad_blocks.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <thread>

#include "daemon/fs/input_file.h"
#include "tests/daemon/storage/bdb/hooks/system_faults.h"
#include "tests/daemon/storage/scratch.h"

namespace dynamo {
namespace {

class BadBlocks : public testing::Test {
  protected:
    static constexpr std::size_t block = disk_block_bytes;

    void SetUp() override {
        ASSERT_TRUE(replace_file(large_, content_));
        ASSERT_TRUE(replace_file(small_, "small"));
    }
    [[nodiscard]] Result<RepeatedRead> read_large() const {
        return repeat_read(large_, 0, content_.size(), AtBadBlock::go_on);
    }

    Scratch scratch_;
    std::filesystem::path large_ = scratch_.path() / "large";
    std::filesystem::path small_ = scratch_.path() / "small";
    Bytes content_ = Bytes(8 * block + 100, 'x');
};

TEST_F(BadBlocks, an_error_that_lasts_ten_seconds_at_one_place_reads_as_zeros_and_marks_the_file) {
    const BadBlock first(large_, 2 * block);
    const BadBlock neighbour(large_, 3 * block);
    const auto began = std::chrono::steady_clock::now();
    const auto read = repeat_read(large_, 10, content_.size(), AtBadBlock::go_on);
    EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::seconds(10));
    ASSERT_TRUE(read);
    EXPECT_TRUE(read->has_bad_block);
    EXPECT_TRUE(read->bytes == content_.replace(2 * block, 2 * block, 2 * block, '\0').substr(10));
    EXPECT_TRUE(has_bad_block(large_));
    EXPECT_FALSE(has_bad_block(small_));
    ASSERT_TRUE(replace_file(large_, content_));
    EXPECT_FALSE(has_bad_block(large_));
}

TEST_F(BadBlocks, an_error_that_passes_at_one_place_is_waited_out) {
    std::optional<BadBlock> bad(std::in_place, large_, 2 * block);
    int reads = 0;
    const SystemFaults faults([&](std::string_view call, int) {
        if (call == "pread" && ++reads == 12) bad.reset();
        return 0;
    });
    const auto read = read_large();
    ASSERT_TRUE(read);
    EXPECT_TRUE(read->bytes == content_);
    EXPECT_FALSE(read->has_bad_block || has_bad_block(large_));
}

TEST_F(BadBlocks, one_series_is_no_proof_however_long_it_takes) {
    std::optional<BadBlock> bad(std::in_place, large_, 0);
    int witness_reads = 0;
    // One read finds the witness, and each series reads it twice.
    const SystemFaults faults([&](std::string_view call, int) {
        if (call != "pread") return 0;
        if (++witness_reads == 2) std::this_thread::sleep_for(std::chrono::seconds(10));
        if (witness_reads == 4) bad.reset();
        return 0;
    });
    EXPECT_TRUE(read_large().value().bytes == content_);
    EXPECT_FALSE(has_bad_block(large_));
}

TEST_F(BadBlocks, an_error_that_ends_with_the_last_read_of_the_witness_is_none) {
    mark_bad_block(large_);
    std::optional<BadBlock> bad(std::in_place, large_, 0);
    int witness_reads = 0;
    // One read finds the witness, and each of the four series reads it twice.
    const SystemFaults faults([&](std::string_view call, int) {
        if (call != "pread" || ++witness_reads != 9) return 0;
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        bad.reset();
        return 0;
    });
    EXPECT_TRUE(read_large().value().bytes == content_);
}

TEST_F(BadBlocks, a_read_can_stop_at_the_first) {
    mark_bad_block(large_);
    const BadBlock first(large_, 2 * block);
    const BadBlock neighbour(large_, 3 * block);
    const auto read = repeat_read(large_, 0, content_.size(), AtBadBlock::stop).value();
    EXPECT_TRUE(read.has_bad_block);
    EXPECT_EQ(read.bytes.size(), 3 * block);
}

TEST_F(BadBlocks, only_a_thread_with_a_time_limit_gives_up_after_one) {
    mark_bad_block(large_);
    const BadBlock bad(large_, 2 * block);
    std::thread([&] {
        limit_repeated_reads_of_this_thread(std::chrono::milliseconds(50));
        const auto read = read_large();
        ASSERT_FALSE(read);
        EXPECT_EQ(read.error().code, Code::storage);
    }).join();
    EXPECT_EQ(read_large().value().bytes.size(), content_.size());
}

TEST_F(BadBlocks, no_outage_and_no_periodic_error_is_one_even_in_a_marked_file) {
    mark_bad_block(large_);
    for (int period = 1; period <= 8; ++period) {
        for (int failures = 1; failures <= period; ++failures) {
            int reads = 0;
            const SystemFaults faults([&](std::string_view call, int) {
                return call == "pread" && reads++ % period < failures ? EIO : 0;
            });
            const auto read = read_large();
            EXPECT_TRUE(!read || read->bytes == content_) << failures << " of " << period;
        }
    }
}

TEST_F(BadBlocks, a_file_that_fails_everywhere_has_none) {
    const SystemFaults faults([](std::string_view call, int descriptor) {
        return call == "pread" && name_of(descriptor) == "large" ? EIO : 0;
    });
    EXPECT_EQ(read_large().error().code, Code::storage);
}

TEST_F(BadBlocks, a_small_file_has_one_only_if_another_file_can_be_read) {
    const BadBlock bad(small_, 0);
    mark_bad_block(small_);
    EXPECT_EQ(read_stored_file(small_).value(), Bytes(5, '\0'));
    // A hole is read without the disk.
    std::filesystem::resize_file(large_, 0);
    std::filesystem::resize_file(large_, 2 * block);
    EXPECT_FALSE(read_stored_file(small_));
}

TEST_F(BadBlocks, a_file_that_cannot_be_opened_has_none) {
    mark_bad_block(small_);
    const SystemFaults faults([](std::string_view call, int) { return call == "open" ? EIO : 0; });
    EXPECT_FALSE(read_stored_file(small_));
}

}  // namespace
}  // namespace dynamo
