#include "cli/redis/scripts.h"

#include <fmt/format.h>
#include <sha1.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <lua.hpp>

#include "cli/redis/lua_library.h"
#include "cli/redis/lua_stack.h"
#include "cli/redis/sandbox.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t max_known_bytes = 16U << 20;
constexpr std::size_t bytes_per_script = 256;
constexpr int max_reply_depth = 32;

std::string sha1_of(std::string_view bytes) {
    std::array<char, SHA1_DIGEST_STRING_LENGTH> text{};
    return SHA1Data(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size(), text.data());
}

std::string string_at(lua_State* lua, int index) {
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua, index, &size);
    return text == nullptr ? "" : std::string(text, size);
}

// NOLINTNEXTLINE(misc-no-recursion): no command that a script may call nests its arrays
void push_reply(lua_State* lua, const Reply& reply) {
    if (reply.kind == Reply::Kind::null) return lua_pushboolean(lua, 0);
    if (reply.kind == Reply::Kind::integer)
        return lua_pushnumber(lua, static_cast<lua_Number>(reply.number));
    if (reply.kind == Reply::Kind::bulk) return push_text(lua, reply.text);
    lua_newtable(lua);
    if (reply.kind == Reply::Kind::status || reply.is_error()) {
        push_text(lua, reply.text);
        lua_setfield(lua, -2, reply.is_error() ? "err" : "ok");
    }
    for (int number = 0; const Reply& item : reply.items) {
        push_reply(lua, item);
        lua_rawseti(lua, -2, ++number);
    }
}

/// Returns a string of the table on top, without its metamethods.
std::optional<std::string> field_of(lua_State* lua, const char* name) {
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    auto text = lua_type(lua, -1) == LUA_TSTRING ? std::optional(string_at(lua, -1)) : std::nullopt;
    lua_pop(lua, 1);
    return text;
}

/// One run of a script.
class Run {
  public:
    Run(const Scripts::Script& script, const Words& keys, const Words& arguments, bool is_read_only,
        Entry& entry)
        : script_(script),
          keys_(keys),
          arguments_(arguments),
          is_read_only_(is_read_only),
          entry_(entry) {}

    Reply result() {
        const Entry before = entry_;
        if (lua_cpcall(
                lua_,
                [](lua_State* lua) { return static_cast<Run*>(lua_touserdata(lua, 1))->run(); },
                this) != 0)
            result_ = Reply::error("ERR " + string_at(lua_, -1));
        if (!sandbox_.exceeded()) return std::move(result_);
        entry_ = before;
        return Reply::error(
            fmt::format("ERR the script has exceeded its limit of {}; nothing was written",
                        Sandbox::describe(*sandbox_.exceeded())));
    }

  private:
    template <int (Run::*Function)()>
    void push_function() {
        lua_pushlightuserdata(lua_, this);
        lua_pushcclosure(
            lua_,
            [](lua_State* lua) {
                return (static_cast<Run*>(lua_touserdata(lua, lua_upvalueindex(1)))->*Function)();
            },
            1);
    }
    template <int (Run::*Function)()>
    void add_function(const char* name) {
        push_function<Function>();
        lua_setfield(lua_, -2, name);
    }
    void add_global(const char* name, const Words& words) {
        lua_newtable(lua_);
        for (int number = 0; const std::string& word : words) {
            push_text(lua_, word);
            lua_rawseti(lua_, -2, ++number);
        }
        lua_setglobal(lua_, name);
    }

    int run() {
        open_safe_libraries(lua_);
        add_global("KEYS", keys_);
        add_global("ARGV", arguments_);
        lua_newtable(lua_);
        add_function<&Run::call>("call");
        add_function<&Run::protected_call>("pcall");
        add_function<&Run::make_reply<Reply::Kind::error>>("error_reply");
        add_function<&Run::make_reply<Reply::Kind::status>>("status_reply");
        add_function<&Run::sha1hex>("sha1hex");
        lua_setglobal(lua_, "redis");
        lua_newtable(lua_);
        add_function<&Run::missing_global>("__index");
        lua_setmetatable(lua_, LUA_GLOBALSINDEX);
        push_function<&Run::note_line>();
        if (!sandbox_.compile(script_.source)) return lua_error(lua_);
        if (lua_pcall(lua_, 0, 1, -2) == 0) {
            result_ = take_reply(0);
            return 0;
        }
        const std::string why = lua_istable(lua_, -1)
                                    ? field_of(lua_, "err").value_or("ERR unknown error")
                                    : "ERR " + string_at(lua_, -1);
        result_ = Reply::error(
            fmt::format("{} script: {}, on @user_script:{}.", why, script_.sha1, line_));
        return 0;
    }

    int note_line() {
        lua_Debug place{};
        for (int level = 1; line_ <= 0 && lua_getstack(lua_, level, &place) != 0; ++level)
            if (lua_getinfo(lua_, "l", &place) != 0) line_ = place.currentline;
        return 1;
    }

    int missing_global() {
        luaL_where(lua_, 1);
        push_text(lua_, "Script attempted to access nonexistent global variable '" +
                            string_at(lua_, 2) + "'");
        lua_concat(lua_, 2);
        return lua_error(lua_);
    }

    int sha1hex() {
        push_text(lua_, sha1_of(string_at(lua_, 1)));
        return 1;
    }

    template <Reply::Kind Which>
    int make_reply() {
        std::string text = luaL_checkstring(lua_, 1);
        if (Which == Reply::Kind::error && text.starts_with('-')) text.erase(0, 1);
        push_reply(lua_, {Which, Which == Reply::Kind::error && !text.contains(' ') ? "ERR " + text
                                                                                    : text});
        return 1;
    }

    int protected_call() {
        push_reply(lua_, command());
        return 1;
    }

    int call() {
        const Reply reply = command();
        push_reply(lua_, reply);
        return reply.is_error() ? lua_error(lua_) : 1;
    }

    /// These bytes are outside of Lua's memory, and one string can be named many times.
    void take_bytes(std::size_t bytes) {
        taken_bytes_ += bytes;
        if (taken_bytes_ <= max_reply_bytes) return;
        lua_pushstring(lua_, "the commands and replies of the script exceed 64 MiB");
        lua_error(lua_);
    }

    Reply command() {
        Words words;
        for (int index = 1; index <= lua_gettop(lua_); ++index) {
            if (lua_isstring(lua_, index) == 0)
                return Reply::error(
                    "ERR Lua redis lib command arguments must be strings or integers");
            words.push_back(lua_type(lua_, index) == LUA_TNUMBER
                                ? fmt::format("{:.17g}", lua_tonumber(lua_, index))
                                : string_at(lua_, index));
            take_bytes(words.back().size());
        }
        if (words.empty())
            return Reply::error("ERR Please specify at least one argument for this redis lib call");
        words.front() = lower(words.front());
        const KeyCommand* const found = find_key_command(words.front());
        if (found == nullptr) return Reply::error("ERR Unknown Redis command called from script");
        if (!found->signature.fits(words))
            return Reply::error("ERR Wrong number of args calling Redis command from script");
        if (is_read_only_ && found->signature.access == Signature::Access::writes)
            return read_only_error();
        const Plan plan = found->plan(words);
        if (std::ranges::any_of(plan.steps, [&](const Step& step) {
                return keys_.empty() || step.key != keys_.front();
            }))
            return Reply::error(
                "ERR a script may touch only the one key that it was given as KEYS[1]");
        std::vector<Reply> replies;
        for (const Step& step : plan.steps)
            take_bytes(replies.emplace_back(step.run(entry_)).bytes());
        return plan.combine(std::move(replies));
    }

    // NOLINTNEXTLINE(misc-no-recursion): up to max_reply_depth
    Reply take_reply(int depth) {
        take_bytes(sizeof(Reply) + (lua_type(lua_, -1) == LUA_TSTRING ? lua_objlen(lua_, -1) : 0));
        if (lua_type(lua_, -1) == LUA_TSTRING) return Reply::bulk(string_at(lua_, -1));
        if (lua_type(lua_, -1) == LUA_TBOOLEAN)
            return lua_toboolean(lua_, -1) != 0 ? Reply::integer(1) : Reply{};
        if (lua_type(lua_, -1) == LUA_TNUMBER) {
            const lua_Number number = lua_tonumber(lua_, -1);
            return Reply::integer(std::abs(number) < -static_cast<lua_Number>(INT64_MIN)
                                      ? static_cast<std::int64_t>(number)
                                      : INT64_MIN);
        }
        if (!lua_istable(lua_, -1)) return {};
        if (depth == max_reply_depth || lua_checkstack(lua_, 2) == 0)
            return Reply::error("ERR reached lua stack limit");
        for (const auto& [name, kind] :
             {std::pair{"err", Reply::Kind::error}, std::pair{"ok", Reply::Kind::status}})
            if (auto text = field_of(lua_, name)) {
                take_bytes(text->size());
                return {kind, std::move(*text)};
            }
        Reply array = Reply::array({});
        for (int number = 1; lua_rawgeti(lua_, -1, number), !lua_isnil(lua_, -1); ++number) {
            array.items.push_back(take_reply(depth + 1));
            lua_pop(lua_, 1);
        }
        lua_pop(lua_, 1);
        return array;
    }

    const Scripts::Script& script_;
    const Words& keys_;
    const Words& arguments_;
    bool is_read_only_;
    Entry& entry_;
    Sandbox sandbox_;
    lua_State* lua_ = sandbox_.state();
    Reply result_;
    int line_ = 0;  ///< of an error
    std::size_t taken_bytes_ = 0;
};

}  // namespace

Reply Scripts::load(std::string source) {
    const std::string sha1 = sha1_of(source);
    if (known_.contains(sha1)) return Reply::bulk(sha1);
    if (Sandbox sandbox; !sandbox.compile(source))
        return Reply::error("ERR Error compiling script (new function): " +
                            string_at(sandbox.state(), -1));
    for (bytes_ += source.size() + bytes_per_script; bytes_ > max_known_bytes && !order_.empty();
         order_.pop_front())
        bytes_ -= known_.extract(order_.front()).mapped()->source.size() + bytes_per_script;
    known_[sha1] = std::make_shared<Script>(std::move(source), sha1);
    order_.push_back(sha1);
    return Reply::bulk(sha1);
}

Plan Scripts::eval(Words& words) {
    const auto count = integer_in(words[2]);
    if (!count) return no_integer();
    if (*count > std::ssize(words) - 3)
        return Reply::error("ERR Number of keys can't be greater than number of args");
    if (*count < 0) return Reply::error("ERR Number of keys can't be negative");
    const Reply sha1 =
        words.front() == "eval" ? load(std::move(words[1])) : Reply::bulk(lower(words[1]));
    if (sha1.is_error()) return sha1;
    const auto found = known_.find(sha1.text);
    if (found == known_.end()) return Reply::error("NOSCRIPT No matching script. Please use EVAL.");
    const Words keys(words.begin() + 3, words.begin() + 3 + *count);
    if (std::ranges::adjacent_find(keys, std::not_equal_to()) != keys.end())
        return Reply::error(
            "ERR a script may touch only one key, because a compare-and-set of that key commits "
            "it");
    auto run = [script = found->second, keys,
                arguments = Words(words.begin() + 3 + *count, words.end()),
                is_read_only = is_read_only_](Entry& entry) {
        return Run(*script, keys, arguments, is_read_only, entry).result();
    };
    if (!keys.empty()) return Plan(keys.front(), std::move(run)).atomic();
    Entry none{.now_ms = cluster_now_ms()};
    return run(none);
}

Reply Scripts::manage(Words& words) {
    const std::string verb = lower(words[1]);
    if (verb == "load")
        return words.size() == 3 ? load(std::move(words[2])) : wrong_arity("script|load");
    if (verb == "flush") {
        *this = Scripts(is_read_only_);
        return Reply::ok();
    }
    if (verb != "exists")
        return Reply::error("ERR unknown subcommand; dyn-redis has SCRIPT LOAD, EXISTS and FLUSH");
    Reply found = Reply::array({});
    for (const std::string& sha1 : std::span(words).subspan(2))
        found.items.push_back(Reply::integer(known_.contains(lower(sha1)) ? 1 : 0));
    return found.items.empty() ? wrong_arity("script|exists") : found;
}

}  // namespace dynamo::cli::redis
