// A Lua state for one run of one script, bounded in memory, instructions and CPU time.
//
// The limits are checked before each instruction and each call, while compiling, and in the loops
// of library.h. So a script is stopped for the work that it has done, never for an estimate.
//
// Debian's Lua 5.1.5 lacks most fixes that Redis carries. Redis' advisories for Lua:
//
//   CVE         weakness                          here
//   2025-67733  line ends in an error reply       Reply::encode() replaces them
//   2025-49844  the parser uses a collected name  compile() stops the collector
//   2025-46817  overflow in unpack()              our own unpack() counts in 64 bits
//   2025-46819  overflow in the lexer             needs a token of 1 GiB; memory ends at 32 MiB
//   2025-46818  shared metatables                 each run has a new state
//   2022-24735  shared globals                    each run has a new state
//   2022-24736  a changed state breaks a load     each load has a new state
//   2024-46981  collector state at closing        no collectgarbage(), no newproxy()
//   2022-0543   Debian left `package` open        it is never opened
//   2021-32626  deep replies overrun the stack    pop_reply() reserves stack and bounds the depth
//   2015-4335   bytecode                          compile() refuses it; no load functions
//   2014-5461   varargs overrun the stack         Debian has the fix
//
// The others concern what is absent: replication (2026-23631), bit (2024-31449), cjson and cmsgpack
// (2022-24834, 2018-11218), struct (2020-14147, 2018-11219, 2015-8080), the debugger (2021-32672).
// Redis also hashes all bytes of a string; here the time limit ends a flood of collisions.
//
// Threads: one thread, whose CPU time is measured
// Errors:  Debian's build of Lua for C++ raises its errors as exceptions, so destructors run
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <lua.hpp>
#include <optional>
#include <string_view>

namespace dynamo::cli::redis {

class Sandbox {
  public:
    enum class Limit : std::uint8_t { memory, instructions, time };

    Sandbox();
    Sandbox(const Sandbox&) = delete;
    Sandbox& operator=(const Sandbox&) = delete;
    ~Sandbox();

    [[nodiscard]] static Sandbox& of(lua_State* lua);
    [[nodiscard]] lua_State* state() const { return state_; }

    /// Pushes the script as a function. Returns false if it has pushed an error instead.
    [[nodiscard]] bool compile(std::string_view source);

    /// Raises a Lua error if a limit is exceeded. So does each later instruction and call, which
    /// makes pcall() useless against it.
    void check_limits();
    /// check_limits() for tight loops. A step is about the work on one byte or one table entry.
    void count_steps(std::size_t steps) {
        unchecked_steps_ += steps;
        if (unchecked_steps_ >= steps_between_checks) check_limits();
    }
    [[nodiscard]] std::optional<Limit> exceeded() const { return exceeded_; }
    /// Returns words such as "250 ms".
    [[nodiscard]] static std::string_view describe(Limit limit);

  private:
    static constexpr std::size_t steps_between_checks = 1024;

    static void* allocate(void* self, void* block, std::size_t before, std::size_t after);
    static void on_instruction_or_call(lua_State* lua, lua_Debug* event);
    [[nodiscard]] bool is_out_of_time();

    std::size_t bytes_ = 0;
    std::uint64_t instructions_ = 0;
    std::size_t unchecked_steps_ = 0;
    std::chrono::nanoseconds cpu_deadline_;
    std::chrono::nanoseconds last_tick_;
    std::optional<Limit> exceeded_;
    lua_State* state_;  ///< last, because making it calls allocate()
};

}  // namespace dynamo::cli::redis
