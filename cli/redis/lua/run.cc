#include "cli/redis/lua/run.h"

#include <fmt/format.h>
#include <sha1.h>

#include <array>

#include "cli/redis/commands/failures.h"
#include "cli/redis/lua/library.h"
#include "cli/redis/lua/replies.h"
#include "cli/redis/lua/sandbox.h"
#include "cli/redis/lua/stack.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli::redis {
namespace {

/// Scripts see these numbers.
enum class ScriptLogLevel : std::uint8_t { debug, verbose, notice, warning };
constexpr int max_script_log_lines = 10;
constexpr std::size_t max_script_log_bytes = 256;

Reply script_limit_error(Sandbox::Limit limit) {
    return Reply::error(
        fmt::format("TOOBIG the script has exceeded its limit of {}; nothing was written",
                    Sandbox::describe(limit)));
}

Reply script_arity_error() {
    return Reply::error("ERR Wrong number of args calling Redis command from script");
}

class ScriptRun {
  public:
    ScriptRun(const ScriptCall& call, const Scripts::Log& log, Entry& entry)
        : call_(call), log_(log), entry_(entry) {}

    Reply result() {
        const Entry before = entry_;
        // Preparing the state and reading the result can raise errors too, and outside of
        // protected mode Lua would end the process.
        const lua_CFunction protected_run = [](lua_State* lua) {
            ScriptRun& self = *static_cast<ScriptRun*>(lua_touserdata(lua, 1));
            self.add_globals();
            self.result_ = self.run();
            return 0;
        };
        const int status = lua_cpcall(lua_, protected_run, this);
        if (const auto limit = sandbox_.exceeded()) {
            entry_ = before;
            return script_limit_error(*limit);
        }
        if (status != 0) return Reply::error(fmt::format("ERR {}", text_at(lua_, -1)));
        return std::move(result_);
    }

  private:
    template <int (ScriptRun::*Function)()>
    void push_function() {
        const lua_CFunction call_member = [](lua_State* lua) {
            auto* const self = static_cast<ScriptRun*>(lua_touserdata(lua, lua_upvalueindex(1)));
            return (self->*Function)();
        };
        lua_pushlightuserdata(lua_, this);
        lua_pushcclosure(lua_, call_member, 1);
    }

    template <int (ScriptRun::*Function)()>
    void add_function(const char* name) {
        push_function<Function>();
        lua_setfield(lua_, -2, name);
    }

    void add_log_level(const char* name, ScriptLogLevel level) {
        lua_pushinteger(lua_, std::to_underlying(level));
        lua_setfield(lua_, -2, name);
    }

    void add_global_array(const char* name, const Words& words) {
        lua_newtable(lua_);
        for (int index = 0; const std::string& word : words) {
            // Lua hashes only some bytes of a long string, so all words may collide.
            sandbox_.check_limits();
            push_text(lua_, word);
            lua_rawseti(lua_, -2, ++index);
        }
        lua_setglobal(lua_, name);
    }

    void add_globals() {
        open_safe_libraries(lua_);
        add_global_array("KEYS", call_.keys);
        add_global_array("ARGV", call_.arguments);

        lua_newtable(lua_);
        add_function<&ScriptRun::call>("call");
        add_function<&ScriptRun::protected_call>("pcall");
        add_function<&ScriptRun::error_reply>("error_reply");
        add_function<&ScriptRun::status_reply>("status_reply");
        add_function<&ScriptRun::sha1hex>("sha1hex");
        add_function<&ScriptRun::replicate_commands>("replicate_commands");
        add_function<&ScriptRun::log>("log");
        add_log_level("LOG_DEBUG", ScriptLogLevel::debug);
        add_log_level("LOG_VERBOSE", ScriptLogLevel::verbose);
        add_log_level("LOG_NOTICE", ScriptLogLevel::notice);
        add_log_level("LOG_WARNING", ScriptLogLevel::warning);
        lua_setglobal(lua_, "redis");

        lua_newtable(lua_);
        add_function<&ScriptRun::missing_global>("__index");
        lua_setmetatable(lua_, LUA_GLOBALSINDEX);
    }

    Reply run() {
        push_function<&ScriptRun::note_error_line>();
        const int error_handler = lua_gettop(lua_);
        if (!sandbox_.compile(call_.script->source)) lua_error(lua_);
        if (lua_pcall(lua_, 0, 1, error_handler) == 0) return converter_.pop_reply();
        return Reply::error(fmt::format("{} script: {}, on @user_script:{}.",
                                        converter_.error_message(), call_.script->sha1,
                                        error_line_));
    }

    int note_error_line() {
        lua_Debug frame{};
        for (int level = 1; error_line_ <= 0 && lua_getstack(lua_, level, &frame) != 0; ++level) {
            if (lua_getinfo(lua_, "l", &frame) != 0) error_line_ = frame.currentline;
        }
        return 1;
    }

    int missing_global() {
        raise_error(lua_, fmt::format("Script attempted to access nonexistent global variable '{}'",
                                      text_at(lua_, 2)));
    }

    int return_reply(const Reply& reply) {
        converter_.push_reply(reply);
        return 1;
    }

    int raise_reply(const Reply& error) {
        converter_.push_reply(error);
        return lua_error(lua_);
    }

    int sha1hex() { return return_reply(Reply::bulk(sha1_of(text_at(lua_, 1)))); }

    int status_reply() { return return_reply({Reply::Kind::status, luaL_checkstring(lua_, 1)}); }

    int error_reply() {
        std::string_view text = luaL_checkstring(lua_, 1);
        if (text.starts_with('-')) text.remove_prefix(1);
        const bool has_code = text.contains(' ');
        if (has_code) return return_reply(Reply::error(std::string(text)));
        return return_reply(Reply::error(fmt::format("ERR {}", text)));
    }

    /// Asks that the script's effects be replicated, not its source. They always are.
    int replicate_commands() {
        lua_pushboolean(lua_, 1);
        return 1;
    }

    int log() {
        if (lua_gettop(lua_) < 2)
            return raise_reply(Reply::error("ERR redis.log() requires two arguments or more."));
        if (lua_isnumber(lua_, 1) == 0)
            return raise_reply(Reply::error("ERR First argument must be a number (log level)."));
        const lua_Integer level = lua_tointeger(lua_, 1);
        if (level < 0 || level > std::to_underlying(ScriptLogLevel::warning))
            return raise_reply(Reply::error("ERR Invalid debug level."));
        if (level < std::to_underlying(ScriptLogLevel::notice)) return 0;
        if (!log_ || log_lines_ == max_script_log_lines) return 0;
        ++log_lines_;
        log_(printable(log_message()));
        return 0;
    }

    std::string log_message() {
        std::string message;
        for (int index = 2; index <= lua_gettop(lua_); ++index) {
            if (lua_isstring(lua_, index) == 0) continue;
            if (!message.empty()) message += ' ';
            message += text_at(lua_, index);
            if (message.size() > max_script_log_bytes)
                return message.substr(0, max_script_log_bytes) + "...";
        }
        return message;
    }

    int protected_call() { return return_reply(run_command()); }

    int call() {
        const Reply reply = run_command();
        if (reply.is_error()) return raise_reply(reply);
        return return_reply(reply);
    }

    /// Returns none if an argument is neither a string nor a number.
    std::optional<Words> command_words() {
        Words words;
        for (int index = 1; index <= lua_gettop(lua_); ++index) {
            if (lua_type(lua_, index) == LUA_TNUMBER) {
                // Lua's own conversion keeps only 14 digits.
                words.push_back(fmt::format("{:.17g}", lua_tonumber(lua_, index)));
            } else if (lua_type(lua_, index) == LUA_TSTRING) {
                words.emplace_back(text_at(lua_, index));
            } else {
                return std::nullopt;
            }
            converter_.count_bytes(words.back().size());
        }
        return words;
    }

    Reply run_command() {
        std::optional<Words> words = command_words();
        if (!words)
            return Reply::error("ERR Lua redis lib command arguments must be strings or integers");
        if (words->empty())
            return Reply::error("ERR Please specify at least one argument for this redis lib call");
        const std::string name = lower(words->front());
        if (name == "time") {
            if (words->size() != 1) return script_arity_error();
            return time_reply(entry_.now_ms);
        }
        const KeyCommand* const command = find_key_command(name);
        if (command == nullptr) {
            const std::string text =
                "Unknown Redis command called from script: " + quote(words->front());
            if (is_unserved(name)) return not_permitted(text);
            return Reply::error("ERR " + text);
        }
        if (!command->signature.fits(*words)) return script_arity_error();
        if (call_.is_read_only && command->signature.access == Signature::Access::writes)
            return read_only_error();
        words->front() = name;
        return run_plan(command->plan(*words));
    }

    Reply run_plan(const Plan& plan) {
        for (const Step& step : plan.steps) {
            if (call_.keys.empty() || step.key != call_.keys.front())
                return not_permitted(
                    "a script may touch only the one key that it was given as KEYS[1]");
        }
        std::vector<Reply> replies;
        for (const Step& step : plan.steps) {
            replies.push_back(step.run(entry_));
            converter_.count_bytes(replies.back().bytes());
        }
        return plan.combine(std::move(replies));
    }

    const ScriptCall& call_;
    const Scripts::Log& log_;
    Entry& entry_;
    Sandbox sandbox_;
    lua_State* lua_ = sandbox_.state();
    ReplyConverter converter_{lua_};
    Reply result_;
    int error_line_ = 0;
    int log_lines_ = 0;
};

}  // namespace

Reply run_script(const ScriptCall& call, const Scripts::Log& log, Entry& entry) {
    return ScriptRun(call, log, entry).result();
}

std::optional<Reply> compile_error(std::string_view source) {
    Sandbox sandbox;
    if (sandbox.compile(source)) return std::nullopt;
    if (const auto limit = sandbox.exceeded()) return script_limit_error(*limit);
    return Reply::error(
        fmt::format("ERR Error compiling script (new function): {}", text_at(sandbox.state(), -1)));
}

std::string sha1_of(std::string_view bytes) {
    std::array<char, SHA1_DIGEST_STRING_LENGTH> text{};
    return SHA1Data(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size(), text.data());
}

}  // namespace dynamo::cli::redis
