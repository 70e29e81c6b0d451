#include "cli/http/parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <climits>

#include "libdynamo/text/words.h"

namespace dynamo::cli::http {
namespace {

// A context of 8 KiB in base64, and a key of 1 KiB with each byte escaped, fit.
constexpr std::uint32_t max_header_bytes = 32U << 10;

std::string lower_case(std::string text) {
    for (char& letter : text) {
        letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
    }
    return text;
}

/// A header that changes the meaning of a request, and the only value of it that is obeyed.
/// Conditions on dates are ignored, since no response has a Last-Modified (RFC 9110, 13.1.3).
struct Restriction {
    std::string_view name;
    std::string_view allowed;
    int status;
    std::string_view advice;
};
constexpr std::array<Restriction, 9> restrictions = {{
    {"transfer-encoding", "chunked", 501, "send the body plain, or only chunked"},
    {"content-encoding", "identity", 415,
     "a value is stored as its bytes, so leave the header out"},
    {"expect", "100-continue", 417, "only 100-continue is"},
    {"content-range", "", 400, "send the whole value"},
    {"x-http-method-override", "", 400, "use the method itself"},
    {"x-http-method", "", 400, "use the method itself"},
    {"x-method-override", "", 400, "use the method itself"},
    {"dynamo-ttl", "", 400, "write ?ttl= in the URL"},
    {"dynamo-timestamp", "", 400, "the cluster sets the time"},
}};
constexpr std::array<std::string_view, 7> single_headers = {
    "host",  "transfer-encoding", "if-match", "if-none-match", "dynamo-context",
    "range", "sec-fetch-site"};

RequestParser& parser_of(http_parser* parser) { return *static_cast<RequestParser*>(parser->data); }

}  // namespace

RequestParser::RequestParser(std::size_t max_body_bytes) : max_body_bytes_(max_body_bytes) {
    http_parser_set_max_header_size(max_header_bytes);
    http_parser_init(&parser_, HTTP_REQUEST);
}

const http_parser_settings& RequestParser::settings() {
    static const http_parser_settings callbacks{
        .on_message_begin =
            [](http_parser* parser) {
                parser_of(parser).has_begun = true;
                return 0;
            },
        .on_url =
            [](http_parser* parser, const char* at, std::size_t size) {
                parser_of(parser).target.append(at, size);
                return 0;
            },
        .on_header_field =
            [](http_parser* parser, const char* at, std::size_t size) {
                return parser_of(parser).on_field({at, size}, false);
            },
        .on_header_value =
            [](http_parser* parser, const char* at, std::size_t size) {
                return parser_of(parser).on_field({at, size}, true);
            },
        .on_headers_complete = [](http_parser* parser) { return parser_of(parser).on_head(); },
        .on_body = [](http_parser* parser, const char* at,
                      std::size_t size) { return parser_of(parser).on_body({at, size}); },
        .on_message_complete = [](http_parser* parser) { return parser_of(parser).on_end(); }};
    return callbacks;
}

std::size_t RequestParser::feed(std::string_view bytes) {
    parser_.data = this;
    const std::size_t used = http_parser_execute(&parser_, &settings(), bytes.data(), bytes.size());
    const auto error = static_cast<http_errno>(parser_.http_errno);
    if (error == HPE_HEADER_OVERFLOW) {
        refuse(400, "the URL and the headers, or the line before a chunk, are over 32 KiB");
    } else if (error != HPE_OK && !is_complete && !refusal) {
        refuse(400,
               fmt::format("this is no request of HTTP/1.1: {}", http_errno_description(error)));
    }
    return used;
}

int RequestParser::refuse(int status, const std::string& message) {
    const Code code = status == 413 ? Code::too_large : Code::bad_request;
    refusal = Refusal{status, {code, message}};
    return -1;
}

int RequestParser::refuse_size() {
    return refuse(413, fmt::format("the body is over {} bytes; send less, or raise --max-body",
                                   max_body_bytes_));
}

int RequestParser::on_field(std::string_view piece, bool is_value) {
    if (std::exchange(is_in_value_, is_value) && !is_value) {
        fields_.emplace_back();
    }
    is_value ? fields_.back().second.append(piece)
             : fields_.back().first.append(lower_case(std::string(piece)));
    return !is_value && piece.contains(' ') ? refuse(400, "the name of a header has a space") : 0;
}

int RequestParser::on_head() {
    request.method = http_method_str(static_cast<http_method>(parser_.method));
    request.headers = std::exchange(fields_, {});
    knows_chunks = parser_.http_minor > 0;
    if (parser_.http_major != 1) {
        return refuse(505, "dyn-http speaks HTTP/1.0 and HTTP/1.1");
    }
    for (auto& [name, value] : request.headers) {
        value = std::string(trimmed(value));
        const auto* const rule = std::ranges::find(restrictions, name, &Restriction::name);
        if (rule != restrictions.end() && lower_case(value) != rule->allowed) {
            return refuse(rule->status,
                          fmt::format("this {} is not supported; {}", name, rule->advice));
        }
        if (std::ranges::count(single_headers, name) > 0 &&
            std::ranges::count(request.headers, name, &Headers::value_type::first) > 1) {
            return refuse(400, "the header " + name + " is given twice");
        }
    }
    if (knows_chunks ? !request.header("Host") : request.header("Transfer-Encoding").has_value()) {
        return refuse(400, knows_chunks ? "the header Host is missing" : "HTTP/1.0 has no chunks");
    }
    if (parser_.content_length != ULLONG_MAX && parser_.content_length > max_body_bytes_) {
        return refuse_size();
    }
    // The host of a whole URL counts, and not the header.
    if (const std::size_t scheme = target.find("://");
        !target.starts_with('/') && scheme != std::string::npos) {
        const std::size_t path = std::min(target.find_first_of("/?", scheme + 3), target.size());
        request.headers.emplace(request.headers.begin(), "host",
                                target.substr(scheme + 3, path - scheme - 3));
        target = (target[path] == '/' ? "" : "/") + target.substr(path);
    }
    wants_continue = knows_chunks && request.header("Expect");
    return 0;
}

int RequestParser::on_body(std::string_view piece) {
    request.body += piece;
    return request.body.size() > max_body_bytes_ ? refuse_size() : 0;
}

int RequestParser::on_end() {
    for (const auto& [name, value] : fields_) {
        if (std::ranges::count(single_headers, name) +
                std::ranges::count(restrictions, name, &Restriction::name) >
            0) {
            return refuse(400, name + " cannot be a trailer");
        }
    }
    is_complete = true;
    keeps_alive = http_should_keep_alive(&parser_) != 0 && parser_.method != HTTP_CONNECT;
    http_parser_pause(&parser_, 1);
    return 0;
}

}  // namespace dynamo::cli::http
