// UTF-8 as RFC 3629 defines it: no overlong form, no surrogate, nothing above U+10FFFF.
//
// Threads: thread-safe
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dynamo {

inline constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

/// Returns the bytes of the character that `text` begins with, or 0 if it is none. `text` is not
/// empty.
[[nodiscard]] inline std::size_t utf8_length(std::string_view text) {
    const auto byte = [&text](std::size_t at) { return static_cast<unsigned char>(text[at]); };
    const unsigned lead = byte(0);
    if (lead < 0x80) return 1;
    if (lead < 0xC2 || lead > 0xF4) return 0;
    const std::size_t length = 2U + (lead >= 0xE0 ? 1U : 0U) + (lead >= 0xF0 ? 1U : 0U);
    if (text.size() < length) return 0;
    for (std::size_t at = 1; at < length; ++at)
        if ((byte(at) & 0xC0U) != 0x80) return 0;
    const unsigned second = byte(1);
    const bool is_wrong = (lead == 0xE0 && second < 0xA0) || (lead == 0xED && second > 0x9F) ||
                          (lead == 0xF0 && second < 0x90) || (lead == 0xF4 && second > 0x8F);
    return is_wrong ? 0 : length;
}

/// Returns whether `text` begins with one of U+0080 to U+009F, which terminals obey like ESC.
[[nodiscard]] inline bool is_c1_control(std::string_view text) {
    return text.size() >= 2 && text[0] == '\xC2' && static_cast<unsigned char>(text[1]) < 0xA0;
}

[[nodiscard]] bool is_utf8(std::string_view bytes);
/// Replaces bytes that are not UTF-8 by U+FFFD.
[[nodiscard]] std::string as_utf8(std::string_view bytes);
/// Shows control characters and bytes that are not UTF-8 as \xNN.
[[nodiscard]] std::string printable(std::string_view bytes);

}  // namespace dynamo
