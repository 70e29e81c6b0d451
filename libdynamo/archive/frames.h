// The parts of dumps and of saved trees: each has a kind, a number and its lengths, and ends with a
// checksum over all of it.
//
//     kind | u64 number | u32 bytes of the key | u32 bytes of the body | key | body
//          | 16 bytes of SHA-256
//
// Threads: thread-safe
// Errors:  corrupt, with what is wrong; the caller adds the name of the file
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo {

[[nodiscard]] std::string sha256_bytes(std::string_view bytes);

[[nodiscard]] std::string framed(char kind, std::uint64_t number, std::string_view key,
                                 std::string_view body);
/// Returns the checksum of a complete part.
[[nodiscard]] std::string_view checksum_in(std::string_view part);

/// A part, split into its fields.
struct Frame {
    char kind = 0;
    std::string_view key;
    std::string_view body;
    std::string_view checksum;
    std::size_t octets = 0;  ///< size of the whole part
};
/// Splits a complete part that is known to be undamaged.
[[nodiscard]] Frame frame_of(std::string_view part);
/// Returns the part at the beginning of `here`, which must have that number, or nothing while bytes
/// of it are missing.
[[nodiscard]] Result<std::optional<Frame>> cut_frame(std::string_view here, std::uint64_t number);

}  // namespace dynamo
