#include "cli/redis/commands/reply.h"

#include <algorithm>

#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t verbatim_format_bytes = 3;

/// A line end in a caller's text would begin another reply.
std::string without_line_ends(std::string text) {
    std::ranges::replace(text, '\r', ' ');
    std::ranges::replace(text, '\n', ' ');
    return text;
}

void encode_line(char mark, std::string_view line, std::string& out) {
    out.append(1, mark).append(line).append("\r\n");
}

void encode_blob(char mark, std::string_view bytes, std::string& out) {
    encode_line(mark, std::to_string(bytes.size()), out);
    out.append(bytes).append("\r\n");
}

/// Encodes all but the items.
void encode_resp2_head(const Reply& reply, std::string& out) {
    switch (reply.kind) {
        case Reply::Kind::null:
            return encode_line('$', "-1", out);
        case Reply::Kind::status:
            return encode_line('+', without_line_ends(reply.text), out);
        case Reply::Kind::error:
            return encode_line('-', without_line_ends(reply.text), out);
        case Reply::Kind::integer:
            return encode_line(':', std::to_string(reply.number), out);
        case Reply::Kind::bulk:
        case Reply::Kind::double_number:
            return encode_blob('$', reply.text, out);
        case Reply::Kind::big_number:
            return encode_blob('$', without_line_ends(reply.text), out);
        case Reply::Kind::verbatim:
            return encode_blob('$', std::string_view(reply.text).substr(verbatim_format_bytes + 1),
                               out);
        case Reply::Kind::array:
        case Reply::Kind::map:
        case Reply::Kind::set:
            return encode_line('*', std::to_string(reply.items.size()), out);
    }
}

void encode_resp3_head(const Reply& reply, std::string& out) {
    switch (reply.kind) {
        case Reply::Kind::null:
            return encode_line('_', "", out);
        case Reply::Kind::double_number:
            return encode_line(',', reply.text, out);
        case Reply::Kind::big_number:
            return encode_line('(', without_line_ends(reply.text), out);
        case Reply::Kind::verbatim:
            return encode_blob('=', reply.text, out);
        case Reply::Kind::map:
            DYN_CHECK(reply.items.size() % 2 == 0);
            return encode_line('%', std::to_string(reply.items.size() / 2), out);
        case Reply::Kind::set:
            return encode_line('~', std::to_string(reply.items.size()), out);
        default:
            return encode_resp2_head(reply, out);
    }
}

}  // namespace

Reply time_reply(std::int64_t now_ms) {
    const std::int64_t seconds = now_ms / 1000;
    const std::int64_t microseconds = now_ms % 1000 * 1000;
    return Reply::array(
        {Reply::bulk(std::to_string(seconds)), Reply::bulk(std::to_string(microseconds))});
}

Reply Reply::verbatim(std::string_view format, std::string_view text) {
    Reply reply{Kind::verbatim, std::string(format)};
    reply.text.resize(verbatim_format_bytes, ' ');
    reply.text.append(":").append(text);
    return reply;
}

// NOLINTNEXTLINE(misc-no-recursion): scripts make the deepest ones, within a limit
std::size_t Reply::bytes() const {
    std::size_t sum = sizeof(Reply) + text.size();
    for (const Reply& item : items) sum += item.bytes();
    return sum;
}

// NOLINTNEXTLINE(misc-no-recursion): as above
void Reply::encode(int protocol, std::string& out) const {
    DYN_CHECK(protocol == 2 || protocol == 3);
    if (protocol == 2) {
        encode_resp2_head(*this, out);
    } else {
        encode_resp3_head(*this, out);
    }
    for (const Reply& item : items) item.encode(protocol, out);
}

}  // namespace dynamo::cli::redis
