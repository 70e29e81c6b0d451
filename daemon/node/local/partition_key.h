// Keys of rows that begin with the number of a partition, so that they are sorted by it.
#pragma once

#include "libdynamo/base/numbers.h"

namespace dynamo {

inline constexpr std::size_t partition_bytes = 2;
/// The key of a hint begins with the node that it is for.
inline constexpr std::size_t owner_bytes = 16;

[[nodiscard]] inline Bytes partition_key(std::uint32_t partition) {
    Bytes key;
    append_big_endian(key, partition, partition_bytes);
    return key;
}

/// Requires `partition_bytes` at least.
[[nodiscard]] inline std::uint16_t partition_in(BytesView key) {
    return static_cast<std::uint16_t>(big_endian(key.substr(0, partition_bytes)));
}

}  // namespace dynamo
