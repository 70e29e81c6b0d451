#include "daemon/storage/bdb/read_ahead.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "daemon/storage/bdb/bdb.h"
#include "daemon/storage/open.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/base/random.h"
#include "tests/daemon/storage/opaque_rows.h"
#include "tests/daemon/storage/scratch.h"

namespace dynamo {
namespace {

StorageOptions options_in(const Scratch& scratch, std::chrono::microseconds slow) {
    StorageOptions options;
    options.directory = scratch.path() / "engine";
    options.cache_bytes = 1u << 20;
    options.partitions = 4;
    options.rules = &opaque_rows;
    options.ballast_bytes = 0;
    options.slow_read = slow;
    return options;
}

TEST(bdb_read_ahead, begins_when_a_read_was_slow) {
    const Scratch scratch;
    for (const bool is_slow : {false, true}) {
        const auto slow = is_slow ? std::chrono::microseconds(0) : std::chrono::hours(1);
        const auto storage = open_bdb(options_in(scratch, slow));
        ASSERT_TRUE(storage) << storage.error().message;
        EXPECT_FALSE((*storage)->waits_for_disk());
        ASSERT_TRUE((*storage)->get(Table::objects(1), "key"));
        EXPECT_EQ((*storage)->waits_for_disk(), is_slow);
    }
}

TEST(bdb_read_ahead, ends_when_reads_are_slow_without_the_disk) {
    const Scratch scratch;
    const auto storage = open_bdb(options_in(scratch, std::chrono::microseconds(1)));
    ASSERT_TRUE(storage) << storage.error().message;
    const Table table = Table::objects(1);
    ASSERT_TRUE((*storage)->put(table, "key", Bytes(50'000, 'v')));
    for (int batch = 0; batch < 1000; ++batch) {
        for (std::uint64_t position = 0; position < 8; ++position)
            (*storage)->expect(table, position, {});
        (*storage)->read_expected();
        ASSERT_TRUE((*storage)->get(table, "key"));
    }
    EXPECT_FALSE((*storage)->waits_for_disk());
}

std::uint64_t bytes_read_from_disk() {
    rusage usage{};
    EXPECT_EQ(::getrusage(RUSAGE_THREAD, &usage), 0);
    return static_cast<std::uint64_t>(usage.ru_inblock) * 512;
}

TEST(bdb_read_ahead, a_long_scan_prefetches_its_file_and_a_short_one_does_not) {
    const Scratch scratch;
    const StorageOptions options = options_in(scratch, std::chrono::hours(1));
    const Table table = Table::objects(1);
    auto storage = open_bdb(options).value();
    Random random(1);
    for (int row = 0; row < 20'000; ++row)
        ASSERT_TRUE(storage->put(table, std::to_string(random.bits()), Bytes(200, 'v')));
    ASSERT_TRUE(storage->commit(Durability::sync));
    storage.reset();
    storage = open_bdb(options).value();
    const auto path = options.directory / "objects-0001.db";
    const int file = ::open(path.c_str(), O_RDONLY);
    ASSERT_EQ(::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED), 0);
    ::close(file);

    const std::uint64_t before = bytes_read_from_disk();
    const auto read_after = [&](int rows) {
        EXPECT_TRUE(storage->scan(table, {}, {}, [&](BytesView, BytesView) { return --rows > 0; }));
        return bytes_read_from_disk() - before;
    };
    const std::uint64_t few = read_after(10);
    if (few == 0) GTEST_SKIP() << "the file system does not count reads from a disk";
    EXPECT_LT(few, std::filesystem::file_size(path) / 4);
    EXPECT_GT(read_after(1500), std::filesystem::file_size(path) / 4 * 3);
}

/// Writes and reads rows of random positions, as a node does, and remembers what they should be.
class Story {
  public:
    explicit Story(Storage& storage) : storage_(storage) {}

    void go_on(int batches) {
        for (int batch = 0; batch < batches; ++batch) {
            std::vector<Row> rows;
            for (int at = 0; at < 40; ++at) rows.push_back(some_row());
            for (const auto& [partition, key] : rows)
                storage_.expect(Table::objects(partition), big_endian_at(key, 0), {});
            storage_.read_expected();
            for (const Row& row : rows) {
                EXPECT_EQ(read(row),
                          known_.contains(row) ? std::optional(known_[row]) : std::nullopt);
                known_[row] = Bytes(random_.below(3000), static_cast<char>('a' + batch % 26));
                EXPECT_TRUE(storage_.put(Table::objects(row.first), row.second, known_[row]));
            }
            EXPECT_TRUE(storage_.commit(Durability::os));
        }
    }

  private:
    using Row = std::pair<std::uint16_t, Bytes>;

    Row some_row() {
        Bytes key;
        append_big_endian(key, random_.below(2000) << 48U);
        return {static_cast<std::uint16_t>(random_.below(4)), key + "name"};
    }
    std::optional<Bytes> read(const Row& row) {
        auto found = storage_.get(Table::objects(row.first), row.second);
        EXPECT_TRUE(found) << found.error().message;
        return found ? *found : std::nullopt;
    }

    Storage& storage_;
    Random random_{1};
    std::map<Row, Bytes> known_;
};

TEST(bdb_read_ahead, changes_nothing_that_is_read_or_written) {
    const Scratch scratch;
    for (const std::uint64_t buffer_bytes : {0u, 200'000u}) {
        StorageOptions options = options_in(scratch, std::chrono::microseconds(0));
        options.directory += std::to_string(buffer_bytes);
        options.buffer_bytes = buffer_bytes;
        const auto storage = open_storage(options);
        ASSERT_TRUE(storage) << storage.error().message;
        Story(**storage).go_on(300);
    }
}

}  // namespace
}  // namespace dynamo
