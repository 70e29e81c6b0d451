// The functions of Lua's string library that can loop for long, within the limits of a sandbox.
// Arguments, results and errors are those of Lua 5.1.
//
// Threads: the sandbox's
#pragma once

#include <lua.hpp>

namespace dynamo::cli::redis {

int string_find(lua_State* lua);
int string_match(lua_State* lua);
int string_gmatch(lua_State* lua);
int string_gsub(lua_State* lua);
int string_rep(lua_State* lua);

}  // namespace dynamo::cli::redis
