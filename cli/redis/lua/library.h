// The part of Lua's standard library that scripts get. It reaches no files, no system and no
// bytecode. Each function either checks the sandbox's limits, or passes once over its data.
//
// Threads: the sandbox's
#pragma once

#include <lua.hpp>

namespace dynamo::cli::redis {

/// Call it in protected mode, with the state of a sandbox.
void open_safe_libraries(lua_State* lua);

}  // namespace dynamo::cli::redis
