#include "daemon/storage/format/checksum.h"

#include <db.h>

#include <cstdint>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::uint32_t power_of_33(int exponent) {
    return exponent == 0 ? 1 : 33 * power_of_33(exponent - 1);
}

/// The checksum of 8 bytes: neighbours are joined to numbers of 16, then 32, then 64 bits. None of
/// them overflows before the last step.
std::uint32_t of_eight(std::uint64_t bytes) {
    constexpr std::uint64_t every_second_byte = 0x00ff00ff00ff00ff;
    constexpr std::uint64_t every_second_pair = 0x0000ffff0000ffff;
    const std::uint64_t pairs =
        (bytes & every_second_byte) * power_of_33(1) + (bytes >> 8U & every_second_byte);
    const std::uint64_t fours =
        (pairs & every_second_pair) * power_of_33(2) + (pairs >> 16U & every_second_pair);
    return static_cast<std::uint32_t>(fours) * power_of_33(4) +
           static_cast<std::uint32_t>(fours >> 32U);
}

}  // namespace

std::uint32_t bdb_checksum(BytesView bytes) {
    std::uint32_t sum = 0;
    std::size_t at = 0;
    for (; bytes.size() - at >= 16; at += 16)
        sum = sum * power_of_33(16) + of_eight(number_at(bytes, at)) * power_of_33(8) +
              of_eight(number_at(bytes, at + 8));
    for (; at < bytes.size(); ++at) sum = sum * 33 + static_cast<unsigned char>(bytes[at]);
    return sum;
}

}  // namespace dynamo

// The library's name and type (src/hash/hash_func.c).
// NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming)
extern "C" u_int32_t __ham_func4(DB* /*table*/, const void* bytes, u_int32_t size) {
    return dynamo::bdb_checksum({static_cast<const char*>(bytes), size});
}
