#include "libdynamo/text/text_decoder.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

void append_utf8(unsigned point, std::string& out) {
    const auto add = [&out](unsigned byte) { out += static_cast<char>(byte); };
    const auto add_tail = [&add, point](unsigned shift) {
        add(0x80u | ((point >> shift) & 0x3Fu));
    };
    if (point < 0x80) {
        add(point);
    } else if (point < 0x800) {
        add(0xC0u | (point >> 6u));
        add_tail(0);
    } else if (point < 0x10000) {
        add(0xE0u | (point >> 12u));
        add_tail(6);
        add_tail(0);
    } else {
        add(0xF0u | (point >> 18u));
        add_tail(12);
        add_tail(6);
        add_tail(0);
    }
}

/// Whether every second byte from `first` on is NUL, and no other.
bool alternates(std::string_view bytes, std::size_t first) {
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        if ((bytes[at] == '\0') != (at % 2 == first)) {
            return false;
        }
    }
    return true;
}

}  // namespace

TextDecoder::Coding TextDecoder::coding_of(std::string_view bytes) {
    if (bytes.starts_with("\xFF\xFE")) {
        return Coding::little;
    }
    if (bytes.starts_with("\xFE\xFF")) {
        return Coding::big;
    }
    // UTF-16 without a byte-order mark. A list of keys in another encoding looks like this only if
    // a key begins with NUL, another byte, NUL; key_list.cc writes such a key as JSON.
    constexpr std::size_t enough = 4096;
    constexpr std::size_t fewest = 4;
    const std::string_view seen = bytes.substr(0, enough);
    if (seen.size() < fewest || seen.size() % 2 != 0) {
        return Coding::plain;
    }
    return alternates(seen, 1) ? Coding::little : alternates(seen, 0) ? Coding::big : Coding::plain;
}

bool TextDecoder::would_turn(std::string_view bytes) {
    return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF") ||
           (bytes.size() >= 3 && alternates(bytes.substr(0, 3), 0));
}

Result<void> TextDecoder::take_unit(unsigned unit, std::string& out) {
    ++units_;
    const bool is_high = unit >= 0xD800 && unit < 0xDC00;
    const bool is_low = unit >= 0xDC00 && unit < 0xE000;
    if (is_low != (high_half_ != 0)) {
        return fail(Code::bad_request, "the text is damaged UTF-16: half a character at byte " +
                                           std::to_string(2 * (units_ - 1)));
    }
    if (is_low) {
        append_utf8(0x10000 + ((high_half_ - 0xD800) << 10u) + (unit - 0xDC00), out);
        high_half_ = 0;
    } else if (is_high) {
        high_half_ = unit;
    } else {
        append_utf8(unit, out);
    }
    return {};
}

Result<void> TextDecoder::decode(std::string_view bytes, bool last, std::string& out) {
    if (coding_ == Coding::plain) {
        out += bytes;
        return {};
    }
    rest_ += bytes;
    if (coding_ == Coding::unknown) {
        const bool may_be_half_a_mark = rest_ == "\xFF" || rest_ == "\xFE";
        if (rest_.empty() || (may_be_half_a_mark && !last)) {
            return {};
        }
        coding_ = coding_of(rest_);
        if (coding_ == Coding::plain) {
            out += std::exchange(rest_, {});
            return {};
        }
    }
    const std::size_t whole = rest_.size() - rest_.size() % 2;
    for (std::size_t at = 0; at < whole; at += 2) {
        const auto first = static_cast<unsigned char>(rest_[at]);
        const auto second = static_cast<unsigned char>(rest_[at + 1]);
        const unsigned unit =
            coding_ == Coding::little ? first | (second << 8u) : (first << 8u) | second;
        if (auto taken = take_unit(unit, out); !taken) {
            return taken;
        }
    }
    rest_.erase(0, whole);
    if (last && (!rest_.empty() || high_half_ != 0)) {
        return fail(Code::bad_request, "the text is UTF-16 and ends within a character");
    }
    return {};
}

}  // namespace dynamo
