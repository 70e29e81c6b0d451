#include "cli/redis/lua/pattern.h"

#include <algorithm>
#include <cctype>

#include "cli/redis/lua/stack.h"
#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {
namespace {

/// Each repetition in a pattern takes a level of the C++ stack.
constexpr int max_pattern_depth = 1000;

/// Returns none if no class has that name, which is in lower case.
std::optional<bool> is_in_named_class(unsigned char byte, int name) {
    switch (name) {
        case 'a':
            return std::isalpha(byte) != 0;
        case 'c':
            return std::iscntrl(byte) != 0;
        case 'd':
            return std::isdigit(byte) != 0;
        case 'l':
            return std::islower(byte) != 0;
        case 'p':
            return std::ispunct(byte) != 0;
        case 's':
            return std::isspace(byte) != 0;
        case 'u':
            return std::isupper(byte) != 0;
        case 'w':
            return std::isalnum(byte) != 0;
        case 'x':
            return std::isxdigit(byte) != 0;
        case 'z':
            return byte == 0;
        default:
            return std::nullopt;
    }
}

/// `escaped` follows a %: a class, its complement in upper case, or a literal.
bool fits_escape(char byte, char escaped) {
    const auto name = static_cast<unsigned char>(escaped);
    const auto is_member = is_in_named_class(static_cast<unsigned char>(byte), std::tolower(name));
    if (!is_member.has_value()) return byte == escaped;
    const bool is_complement = std::isupper(name) != 0;
    return *is_member != is_complement;
}

bool fits_range(char byte, char first, char last) {
    const auto code = static_cast<unsigned char>(byte);
    return static_cast<unsigned char>(first) <= code && code <= static_cast<unsigned char>(last);
}

/// `members` ends with the closing bracket of a set.
bool fits_any_member(char byte, std::string_view members) {
    while (members.size() > 1) {
        if (members[0] == '%') {
            if (fits_escape(byte, members[1])) return true;
            members.remove_prefix(2);
        } else if (members.size() > 3 && members[1] == '-') {
            if (fits_range(byte, members[0], members[2])) return true;
            members.remove_prefix(3);
        } else {
            if (byte == members[0]) return true;
            members.remove_prefix(1);
        }
    }
    return false;
}

bool fits_class(char byte, std::string_view byte_class) {
    if (byte_class.size() == 1) return byte_class[0] == '.' || byte_class[0] == byte;
    if (byte_class[0] == '%') return fits_escape(byte, byte_class[1]);
    if (byte_class[1] == '^') return !fits_any_member(byte, byte_class.substr(2));
    return fits_any_member(byte, byte_class.substr(1));
}

/// Returns the size of the set with which the pattern begins, with its brackets.
std::size_t bracketed_size(lua_State* lua, std::string_view pattern) {
    const std::size_t first_member = pattern.starts_with("[^") ? 2 : 1;
    for (std::size_t at = first_member; at < pattern.size(); ++at) {
        // No set is empty, so a bracket in the first place is a member.
        if (pattern[at] == ']' && at > first_member) return at + 1;
        if (pattern[at] == '%') ++at;
    }
    raise_error(lua, "malformed pattern (missing ']')");
}

bool starts_with_quantifier(std::string_view pattern) {
    return pattern.starts_with('*') || pattern.starts_with('+') || pattern.starts_with('-') ||
           pattern.starts_with('?');
}

}  // namespace

PatternMatcher::PatternMatcher(lua_State* lua, std::string_view subject, std::string_view pattern,
                               Caret caret)
    : lua_(lua),
      sandbox_(Sandbox::of(lua)),
      subject_(subject),
      pattern_(before_zero_byte(pattern)),
      is_anchored_(caret == Caret::anchor && pattern.starts_with('^')) {
    if (is_anchored_) pattern_.remove_prefix(1);
}

std::optional<PatternMatcher::Span> PatternMatcher::search(std::size_t from) {
    for (std::size_t begin = from; begin <= subject_.size(); ++begin) {
        if (match_rest({.pattern = pattern_, .offset = begin})) {
            match_.begin = begin;
            return match_;
        }
        if (is_anchored_) break;
    }
    return std::nullopt;
}

void PatternMatcher::push_capture(std::size_t index) const {
    if (index == 0 && !has_captures()) {
        push_text(lua_, matched_text());
        return;
    }
    if (index >= capture_count_) raise_error(lua_, "invalid capture index");
    if (unclosed_[index]) raise_error(lua_, "unfinished capture");
    const Capture& capture = captures_[index];
    if (capture.is_position) {
        lua_pushinteger(lua_, static_cast<lua_Integer>(capture.span.begin) + 1);
    } else {
        push_text(lua_, text_of(capture.span));
    }
}

int PatternMatcher::push_captures() const {
    const std::size_t count = std::max<std::size_t>(capture_count_, 1);
    luaL_checkstack(lua_, static_cast<int>(count) + LUA_MINSTACK, "too many captures");
    for (std::size_t index = 0; index < count; ++index) push_capture(index);
    return static_cast<int>(count);
}

PatternMatcher::Item PatternMatcher::first_item(std::string_view pattern) {
    if (pattern[0] == '(') return Item::open;
    if (pattern[0] == ')') return Item::close;
    if (pattern == "$") return Item::end;
    if (pattern[0] == '%' && pattern.size() > 1) {
        if (pattern[1] == 'b') return Item::balanced;
        if (pattern[1] == 'f') return Item::frontier;
        if (fits_range(pattern[1], '0', '9')) return Item::back_reference;
    }
    return Item::byte_class;
}

bool PatternMatcher::match_rest(Cursor cursor) {
    while (!cursor.pattern.empty()) {
        sandbox_.count_steps(1);
        const Item item = first_item(cursor.pattern);
        if (item == Item::byte_class) {
            const std::string_view byte_class = take_class(cursor);
            if (starts_with_quantifier(cursor.pattern)) return match_repetition(cursor, byte_class);
            if (!take_byte(cursor, byte_class)) return false;
        } else if (!take_special(cursor, item)) {
            return false;
        }
    }
    match_.end = cursor.offset;
    capture_count_ = cursor.capture_count;
    unclosed_ = cursor.unclosed;
    return true;
}

bool PatternMatcher::match_repetition(Cursor cursor, std::string_view byte_class) {
    if (cursor.depth == max_pattern_depth) raise_error(lua_, "pattern too complex");
    ++cursor.depth;
    const char quantifier = cursor.pattern.front();
    cursor.pattern.remove_prefix(1);

    if (quantifier == '-') {
        while (!match_rest(cursor)) {
            if (!take_byte(cursor, byte_class)) return false;
        }
        return true;
    }

    // The others are greedy: they take all that they may, and give it back byte by byte.
    if (quantifier == '+' && !take_byte(cursor, byte_class)) return false;
    const std::size_t min_offset = cursor.offset;
    while (take_byte(cursor, byte_class)) {
        if (quantifier == '?') break;
    }
    while (!match_rest(cursor)) {
        if (cursor.offset == min_offset) return false;
        --cursor.offset;
    }
    return true;
}

bool PatternMatcher::take_special(Cursor& cursor, Item item) {
    switch (item) {
        case Item::open:
            open_capture(cursor);
            return true;
        case Item::close:
            close_capture(cursor);
            return true;
        case Item::balanced:
            return take_balanced(cursor);
        case Item::frontier:
            return take_frontier(cursor);
        case Item::back_reference:
            return take_back_reference(cursor);
        default:
            DYN_CHECK(item == Item::end);
            cursor.pattern.remove_prefix(1);
            return cursor.offset == subject_.size();
    }
}

void PatternMatcher::open_capture(Cursor& cursor) {
    if (cursor.capture_count == captures_.size()) raise_error(lua_, "too many captures");
    cursor.pattern.remove_prefix(1);
    captures_[cursor.capture_count] = {.span = {cursor.offset, cursor.offset},
                                       .is_position = cursor.pattern.starts_with(')')};
    cursor.unclosed.set(cursor.capture_count);
    ++cursor.capture_count;
}

void PatternMatcher::close_capture(Cursor& cursor) {
    if (cursor.unclosed.none()) raise_error(lua_, "invalid pattern capture");
    cursor.pattern.remove_prefix(1);
    std::size_t innermost = cursor.capture_count - 1;
    while (!cursor.unclosed[innermost]) --innermost;
    captures_[innermost].span.end = cursor.offset;
    cursor.unclosed.reset(innermost);
}

bool PatternMatcher::take_balanced(Cursor& cursor) {
    if (cursor.pattern.size() < 4) raise_error(lua_, "unbalanced pattern");
    const char opener = cursor.pattern[2];
    const char closer = cursor.pattern[3];
    cursor.pattern.remove_prefix(4);
    if (!subject_.substr(cursor.offset).starts_with(opener)) return false;
    ++cursor.offset;
    std::size_t nesting = 1;
    for (; nesting > 0 && cursor.offset < subject_.size(); ++cursor.offset) {
        sandbox_.count_steps(1);
        if (subject_[cursor.offset] == closer) {
            --nesting;
        } else if (subject_[cursor.offset] == opener) {
            ++nesting;
        }
    }
    return nesting == 0;
}

bool PatternMatcher::take_frontier(Cursor& cursor) {
    cursor.pattern.remove_prefix(2);
    if (!cursor.pattern.starts_with('[')) raise_error(lua_, "missing '[' after '%f' in pattern");
    const std::string_view byte_class = take_class(cursor);
    const char before = cursor.offset > 0 ? subject_[cursor.offset - 1] : '\0';
    const char after = cursor.offset < subject_.size() ? subject_[cursor.offset] : '\0';
    return !fits_class(before, byte_class) && fits_class(after, byte_class);
}

bool PatternMatcher::take_back_reference(Cursor& cursor) {
    const auto number = static_cast<std::size_t>(cursor.pattern[1] - '0');
    cursor.pattern.remove_prefix(2);
    if (number == 0 || number > cursor.capture_count || cursor.unclosed[number - 1])
        raise_error(lua_, "invalid capture index");
    const Capture& capture = captures_[number - 1];
    if (capture.is_position) return false;
    const std::string_view text = text_of(capture.span);
    sandbox_.count_steps(text.size());
    if (!subject_.substr(cursor.offset).starts_with(text)) return false;
    cursor.offset += text.size();
    return true;
}

std::string_view PatternMatcher::take_class(Cursor& cursor) {
    if (cursor.pattern == "%") raise_error(lua_, "malformed pattern (ends with '%')");
    std::size_t size = 1;
    if (cursor.pattern[0] == '%') size = 2;
    if (cursor.pattern[0] == '[') size = bracketed_size(lua_, cursor.pattern);
    sandbox_.count_steps(size);
    const std::string_view byte_class = cursor.pattern.substr(0, size);
    cursor.pattern.remove_prefix(size);
    return byte_class;
}

bool PatternMatcher::take_byte(Cursor& cursor, std::string_view byte_class) {
    sandbox_.count_steps(byte_class.size());
    if (cursor.offset == subject_.size() || !fits_class(subject_[cursor.offset], byte_class))
        return false;
    ++cursor.offset;
    return true;
}

std::string_view PatternMatcher::text_of(Span span) const {
    DYN_CHECK(span.begin <= span.end && span.end <= subject_.size());
    return subject_.substr(span.begin, span.end - span.begin);
}

}  // namespace dynamo::cli::redis
