// Strings and errors on Lua's stack.
//
// Threads: the sandbox's
#pragma once

#include <lua.hpp>
#include <string_view>
#include <utility>

namespace dynamo::cli::redis {

/// Turns a number into a string in place; other types give "". Valid while Lua holds the value.
[[nodiscard]] inline std::string_view text_at(lua_State* lua, int index) {
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua, index, &size);
    if (text == nullptr) return "";
    return {text, size};
}

/// As text_at(), but other types raise an error.
[[nodiscard]] inline std::string_view text_argument(lua_State* lua, int index) {
    luaL_checkstring(lua, index);
    return text_at(lua, index);
}

/// Returns the text before its first zero byte, which is all that C would see of it.
[[nodiscard]] inline std::string_view before_zero_byte(std::string_view text) {
    return text.substr(0, text.find('\0'));
}

inline void push_text(lua_State* lua, std::string_view text) {
    lua_pushlstring(lua, text.data(), text.size());
}

/// Puts the script's line before the message.
[[noreturn]] inline void raise_error(lua_State* lua, std::string_view message) {
    luaL_where(lua, 1);
    push_text(lua, message);
    lua_concat(lua, 2);
    lua_error(lua);
    std::unreachable();
}

}  // namespace dynamo::cli::redis
