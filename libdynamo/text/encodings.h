// Bytes as text: hexadecimal and base64.
//
// Threads: thread-safe
#pragma once

#include <string>
#include <string_view>

namespace dynamo {

/// Returns lower-case hexadecimal, two digits per byte.
[[nodiscard]] std::string to_hex(std::string_view bytes);

/// Decodes hexadecimal digits. Returns false and leaves `out` unchanged when `hex` has an odd
/// length or other characters.
[[nodiscard]] bool from_hex(std::string_view hex, std::string& out);

/// Returns URL-safe base64 (RFC 4648 section 5) without padding, the text form of context tokens.
[[nodiscard]] std::string to_base64(std::string_view bytes);

/// Decodes what to_base64() returns, with or without padding, and the standard alphabet too.
/// Returns false and leaves `out` unchanged for other characters, an impossible length, or set bits
/// after the last byte.
[[nodiscard]] bool from_base64(std::string_view text, std::string& out);

/// Returns standard base64 with padding, like base64(1) and jq.
[[nodiscard]] std::string to_padded_base64(std::string_view bytes);

/// Decodes as from_base64() does, but takes any padding, and ignores bits after the last byte.
[[nodiscard]] bool from_loose_base64(std::string_view text, std::string& out);

}  // namespace dynamo
