#include "cli/redis/lua/sandbox.h"

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <new>
#include <utility>

#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t max_script_memory = 32U << 20;
constexpr std::uint64_t max_instructions = 1'000'000;
constexpr std::chrono::milliseconds max_script_time{250};
constexpr std::size_t source_piece_bytes = 256;

std::chrono::nanoseconds read_clock(clockid_t clock) {
    timespec time{};
    ::clock_gettime(clock, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

/// The compiler calls no hook, and takes quadratic time for a chain such as `a or a or ...`.
/// So it gets the source in small pieces, with a check before each.
const char* read_source_piece(lua_State* lua, void* unread, std::size_t* size) {
    Sandbox::of(lua).check_limits();
    std::string_view& source = *static_cast<std::string_view*>(unread);
    const char* const piece = source.data();
    *size = std::min(source.size(), source_piece_bytes);
    source.remove_prefix(*size);
    return piece;
}

}  // namespace

Sandbox::Sandbox()
    : cpu_deadline_(read_clock(CLOCK_THREAD_CPUTIME_ID) + max_script_time),
      last_tick_(read_clock(CLOCK_MONOTONIC_COARSE)),
      state_(lua_newstate(allocate, this)) {
    if (state_ == nullptr) throw std::bad_alloc();
    // One instruction may compare megabytes, and library functions may call each other without any
    // instruction between them.
    lua_sethook(state_, on_instruction_or_call, LUA_MASKCOUNT | LUA_MASKCALL, 1);
}

Sandbox::~Sandbox() { lua_close(state_); }

Sandbox& Sandbox::of(lua_State* lua) {
    void* self = nullptr;
    const lua_Alloc allocator = lua_getallocf(lua, &self);
    DYN_CHECK(allocator == allocate);
    return *static_cast<Sandbox*>(self);
}

bool Sandbox::compile(std::string_view source) {
    // Lua would load bytecode, which can reach all memory. A syntax error takes its place.
    if (source.starts_with(LUA_SIGNATURE[0])) source = "?";
    // The parser holds the script's name where the collector does not see it.
    lua_gc(state_, LUA_GCSTOP, 0);
    const int status = lua_load(state_, read_source_piece, &source, "@user_script");
    lua_gc(state_, LUA_GCRESTART, 0);
    return status == 0;
}

void Sandbox::check_limits() {
    unchecked_steps_ = 0;
    if (!exceeded_ && instructions_ > max_instructions) exceeded_ = Limit::instructions;
    if (!exceeded_ && is_out_of_time()) exceeded_ = Limit::time;
    if (!exceeded_) return;
    // A message would need memory, which may be used up.
    lua_pushnil(state_);
    lua_error(state_);
}

std::string_view Sandbox::describe(Limit limit) {
    switch (limit) {
        case Limit::memory:
            return "32 MiB of memory";
        case Limit::instructions:
            return "a million instructions";
        case Limit::time:
            return "250 ms";
    }
    std::unreachable();
}

// NOLINTBEGIN(*-no-malloc, *-owning-memory): Lua asks for realloc()
void* Sandbox::allocate(void* self, void* block, std::size_t before, std::size_t after) {
    Sandbox& sandbox = *static_cast<Sandbox*>(self);
    if (after > before && after - before > max_script_memory - sandbox.bytes_) {
        sandbox.exceeded_ = Limit::memory;
        return nullptr;
    }
    sandbox.bytes_ += after - before;
    if (after > 0) return std::realloc(block, after);
    std::free(block);
    return nullptr;
}
// NOLINTEND(*-no-malloc, *-owning-memory)

void Sandbox::on_instruction_or_call(lua_State* lua, lua_Debug* event) {
    Sandbox& sandbox = of(lua);
    if (event->event == LUA_HOOKCOUNT) ++sandbox.instructions_;
    sandbox.check_limits();
}

bool Sandbox::is_out_of_time() {
    // CPU time does not blame a script for a busy host, but reading it is a system call. The coarse
    // clock needs none, and ticks every few milliseconds.
    const std::chrono::nanoseconds tick = read_clock(CLOCK_MONOTONIC_COARSE);
    if (tick == last_tick_) return false;
    last_tick_ = tick;
    return read_clock(CLOCK_THREAD_CPUTIME_ID) > cpu_deadline_;
}

}  // namespace dynamo::cli::redis
