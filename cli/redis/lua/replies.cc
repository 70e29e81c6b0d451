#include "cli/redis/lua/replies.h"

#include <fmt/format.h>

#include <cmath>

#include "cli/redis/lua/sandbox.h"
#include "cli/redis/lua/stack.h"
#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {
namespace {

constexpr int max_reply_depth = 32;

/// Out of range a cast is undefined; Redis on x86-64 gives the least integer.
std::int64_t truncate_number(lua_Number number) {
    if (std::abs(number) < -static_cast<lua_Number>(INT64_MIN))
        return static_cast<std::int64_t>(number);
    return INT64_MIN;
}

}  // namespace

void ReplyConverter::push_reply(const Reply& reply) {
    switch (reply.kind) {
        case Reply::Kind::null:
            lua_pushboolean(lua_, 0);
            break;
        case Reply::Kind::integer:
            lua_pushnumber(lua_, static_cast<lua_Number>(reply.number));
            break;
        case Reply::Kind::bulk:
            push_text(lua_, reply.text);
            break;
        case Reply::Kind::status:
        case Reply::Kind::error:
            lua_newtable(lua_);
            push_text(lua_, reply.text);
            lua_setfield(lua_, -2, reply.is_error() ? "err" : "ok");
            break;
        default:
            // No command that a script may call answers with a type of RESP3.
            DYN_CHECK(reply.kind == Reply::Kind::array);
            lua_newtable(lua_);
            for (int index = 0; const Reply& item : reply.items) {
                push_reply(item);
                lua_rawseti(lua_, -2, ++index);
            }
    }
}

Reply ReplyConverter::pop_reply() {
    count_bytes(sizeof(Reply));
    const int top = lua_gettop(lua_);
    ++depth_;
    Reply reply = read_value();
    --depth_;
    DYN_CHECK(lua_gettop(lua_) == top);
    lua_pop(lua_, 1);
    return reply;
}

std::string ReplyConverter::error_message() {
    if (lua_istable(lua_, -1)) return string_field("err").value_or("ERR unknown error");
    return fmt::format("ERR {}", text_at(lua_, -1));
}

void ReplyConverter::count_bytes(std::size_t bytes) {
    bytes_ += bytes;
    if (bytes_ > max_reply_bytes)
        raise_error(lua_, "the commands and replies of the script exceed 64 MiB");
}

Reply ReplyConverter::read_value() {
    switch (lua_type(lua_, -1)) {
        case LUA_TSTRING:
            return Reply::bulk(read_string());
        case LUA_TNUMBER:
            return Reply::integer(truncate_number(lua_tonumber(lua_, -1)));
        case LUA_TBOOLEAN:
            if (lua_toboolean(lua_, -1) == 0) return {};
            return Reply::integer(1);
        case LUA_TTABLE:
            return read_table();
        default:
            return {};
    }
}

std::string ReplyConverter::read_string() {
    const std::string_view text = text_at(lua_, -1);
    count_bytes(text.size());
    return std::string(text);
}

Reply ReplyConverter::read_table() {
    if (depth_ > max_reply_depth || lua_checkstack(lua_, LUA_MINSTACK) == 0)
        return Reply::error("ERR reached lua stack limit");
    // Walking a large table that was emptied takes time, but adds no bytes.
    Sandbox::of(lua_).check_limits();
    if (auto text = string_field("err")) return Reply::error(std::move(*text));
    if (auto text = string_field("ok")) return {Reply::Kind::status, std::move(*text)};
    if (auto reply = double_field()) return std::move(*reply);
    if (auto text = string_field("big_number")) return {Reply::Kind::big_number, std::move(*text)};
    if (auto reply = verbatim_field()) return std::move(*reply);
    if (auto reply = collection_field("map", Reply::Kind::map)) return std::move(*reply);
    if (auto reply = collection_field("set", Reply::Kind::set)) return std::move(*reply);
    return read_array();
}

Reply ReplyConverter::read_array() {
    Reply array = Reply::array({});
    for (int index = 1;; ++index) {
        lua_rawgeti(lua_, -1, index);
        if (lua_isnil(lua_, -1)) break;
        array.items.push_back(pop_reply());
    }
    lua_pop(lua_, 1);
    return array;
}

std::optional<std::string> ReplyConverter::string_field(const char* name) {
    if (!push_field(name, LUA_TSTRING)) return std::nullopt;
    std::string text = read_string();
    lua_pop(lua_, 1);
    return text;
}

std::optional<Reply> ReplyConverter::double_field() {
    if (!push_field("double", LUA_TNUMBER)) return std::nullopt;
    const lua_Number number = lua_tonumber(lua_, -1);
    lua_pop(lua_, 1);
    return Reply{Reply::Kind::double_number, fmt::format("{:.17g}", number)};
}

std::optional<Reply> ReplyConverter::verbatim_field() {
    if (!push_field("verbatim_string", LUA_TTABLE)) return std::nullopt;
    const auto format = string_field("format");
    const auto text = string_field("string");
    lua_pop(lua_, 1);
    if (!format || !text) return std::nullopt;
    return Reply::verbatim(before_zero_byte(*format), *text);
}

std::optional<Reply> ReplyConverter::collection_field(const char* name, Reply::Kind kind) {
    if (!push_field(name, LUA_TTABLE)) return std::nullopt;
    const int table = lua_gettop(lua_);
    const int key = table + 1;
    Reply collection{kind};
    lua_pushnil(lua_);
    while (lua_next(lua_, table) != 0) {
        lua_pushvalue(lua_, key);
        collection.items.push_back(pop_reply());
        if (kind == Reply::Kind::map) collection.items.push_back(pop_reply());
        // lua_next() goes on from the key.
        lua_settop(lua_, key);
    }
    lua_pop(lua_, 1);
    return collection;
}

bool ReplyConverter::push_field(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
}

}  // namespace dynamo::cli::redis
