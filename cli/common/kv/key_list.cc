#include "cli/common/kv/key_list.h"

#include <fmt/format.h>

#include <charconv>
#include <nlohmann/json.hpp>

#include "cli/common/io/interrupt.h"
#include "cli/common/lists/json_item.h"
#include "cli/common/lists/printed_lists.h"
#include "cli/common/lists/text_finder.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/text/text_decoder.h"

namespace dynamo::cli {
namespace {

/// Whether --key-encoding leaves keys as they are.
bool keys_are_raw(const CommonOptions& common) { return common.key_text("~") == "~"; }

std::string key_object_of(std::string_view key) {
    nlohmann::ordered_json object;
    put_bytes(object, "key", key);
    return dumped(object);
}

std::string written(const CommonOptions& common, std::string_view key, bool is_plain) {
    if (keys_are_raw(common) && !common.nul() && !is_plain) {
        return key_object_of(key);
    }
    return common.key_text(key);
}

}  // namespace

Result<std::string> listed_key(const CommonOptions& common, const Line& line) {
    if (line.too_long) {
        return fail(Code::too_large, "the line is too long");
    }
    auto key = key_of(common, line);
    return key && key->empty() ? fail(Code::bad_request, "a key has at least one byte") : key;
}

bool is_plain_line(std::string_view key) {
    constexpr std::string_view mark = "\xEF\xBB\xBF";
    return key.find_first_of("\r\n") == std::string_view::npos && !key.starts_with('"') &&
           key.find_first_not_of(" \t") != std::string_view::npos && !key.starts_with(mark) &&
           !TextDecoder::would_turn(key) && json_start(key, false) == JsonStart::no &&
           key_object(key).kind == KeyObject::Kind::none &&
           has_printed_titles(key, true) == false && without_listing_tail(key) == key &&
           !opens_quoted_cell(key);
}

bool can_list(const CommonOptions& common, std::string_view key) {
    if (!common.nul() || !key.contains('\0') || !keys_are_raw(common)) {
        return true;
    }
    common.reporter().partial(printable(key) +
                              ": left out, because -0 cannot list a key with a NUL; omit -0");
    note_omitted_item();
    return false;
}

std::string key_line(const CommonOptions& common, std::string_view key) {
    return can_list(common, key) ? written(common, key, is_plain_line(key)) + common.separator()
                                 : "";
}

std::string key_cell(const CommonOptions& common, std::string_view key, std::string_view value) {
    return written(common, key,
                   is_plain_line(key) && key.find('\t') == std::string_view::npos &&
                       !TextFinder::is_header(key, value));
}

Result<std::string> key_of(const CommonOptions& common, const Line& line) {
    if (line.wrong) {
        return std::unexpected(*line.wrong);
    }
    return line.is_key ? Result<std::string>(line.text) : common.key_from_text(line.text);
}

Result<std::int64_t> whole_number(const std::string& text) {
    std::int64_t number = 0;
    const char* begin = text.data() + (text.starts_with('+') ? 1 : 0);
    const char* end = text.data() + text.size();
    const auto read = std::from_chars(begin, end, number);
    if (read.ec != std::errc() || read.ptr != end) {
        return fail(Code::bad_request, fmt::format("'{}' is not a whole number", printable(text)));
    }
    return number;
}

Line as_pair(const CommonOptions& common, Line line) {
    if (const auto tab = line.text.find('\t'); common.nul() && tab != std::string::npos) {
        line.value = line.text.substr(tab + 1);
        line.text.resize(tab);
    }
    return line;
}

Result<std::string> prefix_from_text(const CommonOptions& common, const std::string& text,
                                     std::string_view option) {
    if (text.empty()) {
        return {};
    }
    if (keys_are_raw(common) && text.ends_with('*')) {
        const std::string prefix = text.substr(0, text.find_last_not_of('*') + 1);
        std::string word = shell_word(prefix, "PREFIX");
        // Without quotes, a final colon or dot would read as part of the message.
        if (word == prefix) word = "'" + word + "'";
        common.reporter().warn(fmt::format(
            "the * is taken literally; for all keys with this prefix write {}{}", option, word));
    }
    return common.key_from_text(text);
}

}  // namespace dynamo::cli
