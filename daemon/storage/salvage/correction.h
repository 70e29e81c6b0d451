// Corrects one wrong byte from Berkeley DB's checksum.
//
// That checksum is a polynomial: a byte that is k places from the end adds 33^k times its value. So
// the difference between two sums names the place and the amount, or a few candidates. One in 2,000
// pages with more damage seems to have one wrong byte too: the rows' own checksums decide.
//
// Threads: thread-safe
#pragma once

#include <cstdint>
#include <cstring>
#include <vector>

#include "libdynamo/base/bytes.h"

namespace dynamo {

/// Returns each text that has the checksum `stored`, if one byte of `bytes` or of `stored` is
/// wrong.
[[nodiscard]] std::vector<Bytes> corrections(BytesView bytes, std::uint32_t stored);

/// Reads a number as the library stores it, in this machine's byte order; 0 beyond the end.
template <typename Number = std::uint32_t>
[[nodiscard]] Number native_at(BytesView bytes, std::size_t offset) {
    Number number = 0;
    if (offset <= bytes.size() && bytes.size() - offset >= sizeof number)
        std::memcpy(&number, bytes.data() + offset, sizeof number);
    return number;
}

}  // namespace dynamo
