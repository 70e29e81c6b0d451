#include "cli/redis/lua/library.h"

#include <tuple>

#include "cli/redis/lua/sandbox.h"
#include "cli/redis/lua/stack.h"
#include "cli/redis/lua/strings.h"
#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {
namespace {

/// Runs the function that replace_function() has replaced. It runs in the current frame, so its
/// errors name the function and the script's line.
int call_original(lua_State* lua) {
    const lua_CFunction original = lua_tocfunction(lua, lua_upvalueindex(1));
    DYN_CHECK(original != nullptr);
    return original(lua);
}

/// Of the first argument. With holes, a table of 30 entries can have a length of 2^29.
int table_length(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    return static_cast<int>(lua_objlen(lua, 1));
}

void copy_table_entry(lua_State* lua, int from, int to) {
    Sandbox::of(lua).count_steps(1);
    lua_rawgeti(lua, 1, from);
    lua_rawseti(lua, 1, to);
}

/// Lua counts the results in an int, and compilers drop its test for the overflow.
int table_unpack(lua_State* lua) {
    const int length = table_length(lua);
    const std::int64_t first = static_cast<int>(luaL_optinteger(lua, 2, 1));
    const std::int64_t last = static_cast<int>(luaL_optinteger(lua, 3, length));
    const std::int64_t count = last - first + 1;
    if (count <= 0) return 0;
    if (count > LUAI_MAXCSTACK || lua_checkstack(lua, static_cast<int>(count)) == 0)
        raise_error(lua, "too many results to unpack");
    for (std::int64_t index = first; index <= last; ++index)
        lua_rawgeti(lua, 1, static_cast<int>(index));
    return static_cast<int>(count);
}

int table_insert(lua_State* lua) {
    const bool has_position = lua_gettop(lua) == 3;
    if (!has_position) return call_original(lua);
    const int length = table_length(lua);
    const int position = static_cast<int>(luaL_checkinteger(lua, 2));
    for (int gap = length + 1; gap > position; --gap) copy_table_entry(lua, gap - 1, gap);
    lua_rawseti(lua, 1, position);
    return 0;
}

int table_remove(lua_State* lua) {
    const int length = table_length(lua);
    const int position = static_cast<int>(luaL_optinteger(lua, 2, length));
    if (position < 1 || position > length) return 0;
    lua_rawgeti(lua, 1, position);
    for (int gap = position; gap < length; ++gap) copy_table_entry(lua, gap + 1, gap);
    lua_pushnil(lua);
    lua_rawseti(lua, 1, length);
    return 1;
}

int default_sort_order(lua_State* lua) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
}

/// Makes each comparison a call, because the sandbox checks its limits at calls.
int table_sort(lua_State* lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    if (lua_isnoneornil(lua, 2)) {
        lua_settop(lua, 1);
        lua_pushcfunction(lua, default_sort_order);
    }
    return call_original(lua);
}

/// For functions that take thousands of numbers, each of which may be a string of megabytes. If
/// parsing them here ends within the time limit, the original needs no longer for it.
int call_after_parsing_numbers(lua_State* lua) {
    for (int index = 1; index <= lua_gettop(lua); ++index) {
        std::ignore = lua_tonumber(lua, index);
        Sandbox::of(lua).check_limits();
    }
    return call_original(lua);
}

void replace_function(lua_State* lua, const char* library, const char* name,
                      lua_CFunction function) {
    lua_getglobal(lua, library);
    lua_getfield(lua, -1, name);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
    lua_pop(lua, 1);
}

void remove_from_library(lua_State* lua, const char* library, const char* name) {
    lua_getglobal(lua, library);
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
    lua_pop(lua, 1);
}

}  // namespace

void open_safe_libraries(lua_State* lua) {
    for (const lua_CFunction open : {luaopen_base, luaopen_table, luaopen_string, luaopen_math}) {
        lua_pushcfunction(lua, open);
        lua_call(lua, 0, 0);
    }
    // The handler of xpcall() and the finalizers of newproxy() would run without the sandbox's
    // hook.
    for (const char* name : {"collectgarbage", "coroutine", "dofile", "gcinfo", "getfenv", "load",
                             "loadfile", "loadstring", "newproxy", "print", "setfenv", "xpcall"})
        remove_from_library(lua, "_G", name);
    remove_from_library(lua, "string", "dump");

    replace_function(lua, "_G", "unpack", table_unpack);
    replace_function(lua, "math", "max", call_after_parsing_numbers);
    replace_function(lua, "math", "min", call_after_parsing_numbers);
    replace_function(lua, "string", "char", call_after_parsing_numbers);
    replace_function(lua, "string", "find", string_find);
    replace_function(lua, "string", "format", call_after_parsing_numbers);
    replace_function(lua, "string", "gfind", string_gmatch);
    replace_function(lua, "string", "gmatch", string_gmatch);
    replace_function(lua, "string", "gsub", string_gsub);
    replace_function(lua, "string", "match", string_match);
    replace_function(lua, "string", "rep", string_rep);
    replace_function(lua, "table", "insert", table_insert);
    replace_function(lua, "table", "remove", table_remove);
    replace_function(lua, "table", "sort", table_sort);
}

}  // namespace dynamo::cli::redis
