#include "daemon/storage/salvage/correction.h"

#include <bit>

#include "daemon/storage/format/checksum.h"

namespace dynamo {

std::vector<Bytes> corrections(BytesView bytes, std::uint32_t stored) {
    constexpr std::uint32_t inverse_of_33 = 0x3e0f83e1;
    static_assert(inverse_of_33 * 33 == 1);
    // More than these are chance, in a very long record.
    constexpr std::size_t max_candidates = 8;
    const std::uint32_t computed = bdb_checksum(bytes);
    if (computed == stored) return {Bytes(bytes)};
    std::vector<Bytes> candidates;
    const std::uint32_t wrong_bits = computed ^ stored;
    if (wrong_bits >> (std::countr_zero(wrong_bits) / 8 * 8) <= UINT8_MAX)
        candidates.emplace_back(bytes);
    std::uint32_t difference = stored - computed;
    for (std::size_t at = bytes.size(); at-- > 0 && candidates.size() < max_candidates;) {
        const std::uint32_t right = static_cast<unsigned char>(bytes[at]) + difference;
        if (right <= UINT8_MAX) candidates.emplace_back(bytes)[at] = static_cast<char>(right);
        difference *= inverse_of_33;
    }
    return candidates;
}

}  // namespace dynamo
