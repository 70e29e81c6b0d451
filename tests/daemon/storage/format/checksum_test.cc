#include "daemon/storage/format/checksum.h"

#include <dlfcn.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "libdynamo/base/random.h"

namespace dynamo {
namespace {

using Checksum = std::uint32_t (*)(void*, const void*, std::uint32_t);
constexpr const char* name_in_library = "__ham_func4";

TEST(bdb_checksum, equals_that_of_the_library) {
    const auto library = reinterpret_cast<Checksum>(dlsym(RTLD_NEXT, name_in_library));
    ASSERT_NE(library, nullptr);
    Random random(1);
    Bytes bytes;
    for (std::uint32_t size = 0; size <= 8192; size = size < 100 ? size + 1 : size * 2 - 7) {
        while (bytes.size() < size) bytes += static_cast<char>(random.below(256));
        EXPECT_EQ(bdb_checksum({bytes.data(), size}), library(nullptr, bytes.data(), size)) << size;
    }
    const Bytes highest(8192, '\xff');
    EXPECT_EQ(bdb_checksum(highest), library(nullptr, highest.data(), 8192));
}

TEST(bdb_checksum, is_the_one_that_the_library_calls) {
    EXPECT_NE(dlsym(RTLD_DEFAULT, name_in_library), dlsym(RTLD_NEXT, name_in_library));
}

}  // namespace
}  // namespace dynamo
