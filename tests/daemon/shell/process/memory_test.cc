#include "daemon/shell/process/memory.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstring>
#include <memory>
#include <vector>

#include "daemon/shell/process/process.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;

TEST(memory, that_a_purge_has_freed_goes_back_to_the_system) {
    constexpr std::size_t record_bytes = 1024;
    constexpr std::size_t records = 200'000;
    std::vector<std::unique_ptr<char[]>> held(records);
    for (auto& record : held) {
        record = std::make_unique<char[]>(record_bytes);
        std::memset(record.get(), 1, record_bytes);
    }
    std::uint64_t full = 0;
    {
        MemoryKeeper keeper;
        keeper.look(Instant(100s));
        full = resident_bytes();
        ASSERT_GT(full, records * record_bytes);
        // A record here and there stays, as in a real table.
        for (std::size_t at = 0; at < records; ++at)
            if (at % 1000 != 0) held[at].reset();
        keeper.look(Instant(200s));
    }
    EXPECT_LT(resident_bytes(), full / 2);
}

}  // namespace
}  // namespace dynamo
