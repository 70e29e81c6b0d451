#include "cli/common/lists/json_item.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/common/io/output.h"

namespace dynamo::cli {

namespace {

/// Returns a discarded value for what is no JSON, or would take many times its size in memory.
nlohmann::json parsed(std::string_view text) {
    constexpr std::size_t max_elements = 100'000;
    std::size_t elements = 0;
    bool is_in_string = false;
    for (std::size_t at = 0; text.size() > max_elements && at < text.size(); ++at) {
        const char byte = text[at];
        at += is_in_string && byte == '\\' ? 1 : 0;
        is_in_string = is_in_string != (byte == '"');
        elements += !is_in_string && (byte == ',' || byte == '[' || byte == '{') ? 1 : 0;
    }
    // The parser would take a NUL for the end.
    const bool is_refused = elements > max_elements || text.contains('\0');
    return nlohmann::json::parse(is_refused ? "" : text, nullptr, false);
}

}  // namespace

Result<nlohmann::json> object_from(std::string_view text) {
    auto object = parsed(text);
    if (object.is_object()) {
        return object;
    }
    if (!object.is_discarded()) {
        return fail(Code::bad_request, fmt::format("a JSON {} stands where an object {{\"key\", "
                                                   "\"value\"}} is expected",
                                                   object.type_name()));
    }
    if (text.contains('\0')) {
        return fail(Code::bad_request,
                    "the line has a NUL byte; a list whose items end in NUL needs -0");
    }
    if (!is_utf8(text)) {
        return fail(Code::bad_request,
                    "the line is not UTF-8; convert the file with iconv(1), or write these bytes "
                    "in base64 as \"key_b64\" and \"value_b64\"");
    }
    const bool pair = !text.starts_with('{') && text.find('\t') != std::string_view::npos;
    return fail(Code::bad_request,
                pair ? "the line is not a JSON object; a list of KEY TAB VALUE needs --format tsv"
                     : "the line is not a complete JSON object");
}

Result<std::string> bytes_in(const nlohmann::json& object, const std::string& name) {
    const auto plain = object.find(name);
    if (plain != object.end() && plain->is_string()) {
        return plain->get<std::string>();
    }
    const auto coded = object.find(name + "_b64");
    if (coded != object.end() && coded->is_string()) {
        auto bytes = from_base64_text(coded->get_ref<const std::string&>());
        return bytes ? bytes : fail(Code::bad_request, name + "_b64 is not base64");
    }
    const auto& there = plain != object.end() ? plain : coded;
    if (there == object.end()) {
        return fail(Code::bad_request, fmt::format("the item has no \"{0}\" or \"{0}_b64\"", name));
    }
    if (there->is_null()) {
        return fail(Code::bad_request,
                    fmt::format("\"{}\" is null; leave the item out, or write \"\" for an empty "
                                "one",
                                there.key()));
    }
    return fail(Code::bad_request,
                fmt::format("\"{0}\" is a JSON {1}; write it as a string, as jq does with "
                            "'.{0} |= tostring'",
                            there.key(), there->type_name()));
}

std::vector<std::string> unknown_fields(const nlohmann::json& object) {
    static constexpr auto known = std::to_array<std::string_view>(
        {"key", "value", "key_b64", "value_b64", "context", "ttl", "siblings", "values",
         "is_counter", "error", "tombstone", "partition", "group", "bytes", "keys", "current",
         "token"});
    std::vector<std::string> unknown;
    for (auto field = object.begin(); field != object.end(); ++field) {
        if (std::ranges::find(known, field.key()) == known.end() && !object.contains("schema")) {
            unknown.push_back(field.key());
        }
    }
    return unknown;
}

KeyObject key_object(std::string_view text) {
    if (!text.starts_with('{')) {
        return {};
    }
    const auto object = parsed(text);
    if (!object.is_object()) {
        return {};
    }
    if (object.contains("key") || object.contains("key_b64")) {
        auto key = bytes_in(object, "key");
        if (key && key->empty()) {
            key = fail(Code::bad_request, "a key has at least one byte");
        }
        return key ? KeyObject{KeyObject::Kind::key, std::move(*key), {}, unknown_fields(object)}
                   : KeyObject{KeyObject::Kind::key, {}, key.error()};
    }
    const auto schema = object.find("schema");
    const bool end =
        schema != object.end() && ((*schema == "dyn.keys/1" && object.contains("cursor")) ||
                                   *schema == "dyn.watch/1" || *schema == "dyn.merkle.diff/1");
    return {end ? KeyObject::Kind::end : KeyObject::Kind::none};
}

JsonStart json_start(std::string_view text, bool last) {
    if (text.empty()) {
        return last ? JsonStart::no : JsonStart::unknown;
    }
    const bool is_array = text.front() == '[';
    if (!is_array && text.front() != '{') {
        return JsonStart::no;
    }
    const auto next = text.find_first_not_of(is_array ? " \t\r\n" : " \t", 1);
    if (next == std::string_view::npos) {
        return last ? JsonStart::no : JsonStart::unknown;
    }
    const bool found = is_array ? text[next] == '{' : text[next] == '\n' || text[next] == '\r';
    return found ? JsonStart::yes : JsonStart::no;
}

}  // namespace dynamo::cli
