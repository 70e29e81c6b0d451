// Converts replies to Lua's values and back, by the rules of Redis 7.0.
//
// Threads: the sandbox's
// Errors:  Lua's, if a limit is exceeded
#pragma once

#include <lua.hpp>

#include "cli/redis/commands/reply.h"

namespace dynamo::cli::redis {

/// One for each run of a script.
class ReplyConverter {
  public:
    explicit ReplyConverter(lua_State* lua) : lua_(lua) {}

    /// For the reply of a command that the script has called. Its arrays must not nest.
    void push_reply(const Reply& reply);
    /// For the value that the script has returned. Runs no metamethods.
    [[nodiscard]] Reply pop_reply();
    /// Returns the message for the value on top, which the script has raised.
    [[nodiscard]] std::string error_message();
    /// Bounds the copies outside of Lua's memory, where one string can be named many times.
    void count_bytes(std::size_t bytes);

  private:
    // These read the value on top, and leave it there.
    [[nodiscard]] Reply read_value();
    [[nodiscard]] std::string read_string();
    [[nodiscard]] Reply read_table();
    [[nodiscard]] Reply read_array();
    [[nodiscard]] std::optional<std::string> string_field(const char* name);
    [[nodiscard]] std::optional<Reply> double_field();
    [[nodiscard]] std::optional<Reply> verbatim_field();
    [[nodiscard]] std::optional<Reply> collection_field(const char* name, Reply::Kind kind);
    /// Pushes a field of the table on top, only if it has that type.
    [[nodiscard]] bool push_field(const char* name, int type);

    lua_State* lua_;
    std::size_t bytes_ = 0;
    int depth_ = 0;
};

}  // namespace dynamo::cli::redis
