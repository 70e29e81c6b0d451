#include "cli/redis/lua/strings.h"

#include <fmt/format.h>

#include <algorithm>
#include <climits>
#include <cstring>

#include "cli/redis/lua/pattern.h"
#include "cli/redis/lua/stack.h"

namespace dynamo::cli::redis {
namespace {

constexpr int replacement_argument = 3;

/// Reads the third argument, which counts from 1, or from the end if it is negative.
std::size_t search_start(lua_State* lua, std::string_view subject) {
    const lua_Integer size = std::ssize(subject);
    lua_Integer position = luaL_optinteger(lua, 3, 1);
    if (position < 0) position += size + 1;
    return static_cast<std::size_t>(std::clamp<lua_Integer>(position, 1, size + 1) - 1);
}

/// An empty match would be found again at its own end.
std::size_t next_search_start(PatternMatcher::Span match) {
    return std::max(match.end, match.begin + 1);
}

std::optional<PatternMatcher::Span> find_substring(std::string_view subject,
                                                   std::string_view wanted, std::size_t from) {
    // memmem() takes linear time, and string_view::find() quadratic time at worst.
    const std::string_view rest = subject.substr(from);
    const void* const found = ::memmem(rest.data(), rest.size(), wanted.data(), wanted.size());
    if (found == nullptr) return std::nullopt;
    const auto begin = static_cast<std::size_t>(static_cast<const char*>(found) - subject.data());
    return PatternMatcher::Span{begin, begin + wanted.size()};
}

/// Pushes the first and the last position, or nil. Returns how many values that is.
int push_positions(lua_State* lua, std::optional<PatternMatcher::Span> match) {
    if (!match) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, static_cast<lua_Integer>(match->begin) + 1);
    lua_pushinteger(lua, static_cast<lua_Integer>(match->end));
    return 2;
}

int gmatch_iterator(lua_State* lua) {
    constexpr int subject = lua_upvalueindex(1);
    constexpr int pattern = lua_upvalueindex(2);
    constexpr int start = lua_upvalueindex(3);
    PatternMatcher matcher(lua, text_at(lua, subject), text_at(lua, pattern),
                           PatternMatcher::Caret::literal);
    const auto match = matcher.search(static_cast<std::size_t>(lua_tointeger(lua, start)));
    if (!match) return 0;
    lua_pushinteger(lua, static_cast<lua_Integer>(next_search_start(*match)));
    lua_replace(lua, start);
    return matcher.push_captures();
}

/// Results grow in Lua's buffer, so that they count as the script's memory.
void add_text(luaL_Buffer& result, std::string_view text) {
    Sandbox::of(result.L).count_steps(1 + text.size());
    luaL_addlstring(&result, text.data(), text.size());
}

/// For a replacement that is a string.
void add_expansion(lua_State* lua, const PatternMatcher& matcher, luaL_Buffer& result) {
    std::string_view rest = text_at(lua, replacement_argument);
    while (rest.contains('%')) {
        const std::size_t percent = rest.find('%');
        add_text(result, rest.substr(0, percent));
        rest.remove_prefix(percent + 1);
        // After a final %, Lua 5.1 takes the string's terminator.
        char escaped = '\0';
        if (!rest.empty()) {
            escaped = rest.front();
            rest.remove_prefix(1);
        }
        if (escaped == '0') {
            add_text(result, matcher.matched_text());
        } else if (escaped >= '1' && escaped <= '9') {
            matcher.push_capture(static_cast<std::size_t>(escaped - '1'));
            luaL_addvalue(&result);
        } else {
            add_text(result, {&escaped, 1});
        }
    }
    add_text(result, rest);
}

/// For a replacement that is a table or a function.
void add_lookup(lua_State* lua, const PatternMatcher& matcher, luaL_Buffer& result) {
    if (lua_istable(lua, replacement_argument)) {
        matcher.push_capture(0);
        lua_gettable(lua, replacement_argument);
    } else {
        lua_pushvalue(lua, replacement_argument);
        lua_call(lua, matcher.push_captures(), 1);
    }
    if (lua_isstring(lua, -1) != 0) {
        luaL_addvalue(&result);
    } else if (lua_toboolean(lua, -1) == 0) {
        lua_pop(lua, 1);
        add_text(result, matcher.matched_text());
    } else {
        raise_error(lua, fmt::format("invalid replacement value (a {})", luaL_typename(lua, -1)));
    }
}

}  // namespace

int string_find(lua_State* lua) {
    const std::string_view subject = text_argument(lua, 1);
    const std::string_view pattern = text_argument(lua, 2);
    const std::size_t start = search_start(lua, subject);
    const bool is_plain = lua_toboolean(lua, 4) != 0 || before_zero_byte(pattern).find_first_of(
                                                            "$%(*+-.?[^") == std::string_view::npos;
    if (is_plain) return push_positions(lua, find_substring(subject, pattern, start));
    PatternMatcher matcher(lua, subject, pattern, PatternMatcher::Caret::anchor);
    const auto match = matcher.search(start);
    int results = push_positions(lua, match);
    if (match && matcher.has_captures()) results += matcher.push_captures();
    return results;
}

int string_match(lua_State* lua) {
    const std::string_view subject = text_argument(lua, 1);
    PatternMatcher matcher(lua, subject, text_argument(lua, 2), PatternMatcher::Caret::anchor);
    if (matcher.search(search_start(lua, subject))) return matcher.push_captures();
    lua_pushnil(lua);
    return 1;
}

int string_gmatch(lua_State* lua) {
    for (const int argument : {1, 2}) luaL_checkstring(lua, argument);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, gmatch_iterator, 3);
    return 1;
}

int string_gsub(lua_State* lua) {
    const std::string_view subject = text_argument(lua, 1);
    PatternMatcher matcher(lua, subject, text_argument(lua, 2), PatternMatcher::Caret::anchor);
    int max_count = static_cast<int>(luaL_optinteger(lua, 4, INT_MAX));
    if (matcher.is_anchored()) max_count = std::min(max_count, 1);
    const bool is_lookup =
        lua_istable(lua, replacement_argument) || lua_isfunction(lua, replacement_argument);
    if (!is_lookup && lua_isstring(lua, replacement_argument) == 0)
        return luaL_argerror(lua, replacement_argument, "string/function/table expected");

    luaL_Buffer result;
    luaL_buffinit(lua, &result);
    std::size_t copied = 0;
    std::size_t start = 0;
    int count = 0;
    for (; count < max_count; ++count) {
        const auto match = matcher.search(start);
        if (!match) break;
        add_text(result, subject.substr(copied, match->begin - copied));
        if (is_lookup) {
            add_lookup(lua, matcher, result);
        } else {
            add_expansion(lua, matcher, result);
        }
        copied = match->end;
        start = next_search_start(*match);
    }
    add_text(result, subject.substr(copied));
    luaL_pushresult(&result);
    lua_pushinteger(lua, count);
    return 2;
}

int string_rep(lua_State* lua) {
    const std::string_view text = text_argument(lua, 1);
    const int count = static_cast<int>(luaL_checkinteger(lua, 2));
    // To add a short text copy by copy would take much of the script's time.
    constexpr std::size_t min_block_bytes = 1024;
    std::string block(text);
    int copies = 1;
    for (; !text.empty() && copies < count && block.size() < min_block_bytes; ++copies)
        block += text;
    luaL_Buffer result;
    luaL_buffinit(lua, &result);
    for (int left = count; left > 0; left -= copies) {
        const std::size_t bytes = text.size() * static_cast<std::size_t>(std::min(left, copies));
        add_text(result, std::string_view(block).substr(0, bytes));
    }
    luaL_pushresult(&result);
    return 1;
}

}  // namespace dynamo::cli::redis
