#include "cli/http/request.h"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>

#include "libdynamo/text/encodings.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli::http {
namespace {

/// libevent's decoder would let a wrong escape pass, and so store another key than was meant.
Result<std::string> decoded(std::string_view text, char plus) {
    std::string bytes;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] != '%') {
            bytes += text[at] == '+' ? plus : text[at];
            continue;
        }
        std::string byte;
        if (at + 2 >= text.size() || !from_hex(text.substr(at + 1, 2), byte)) {
            return fail(
                Code::bad_request,
                "a % in the URL is not followed by two hexadecimal digits; write % itself as %25");
        }
        bytes += byte;
        at += 2;
    }
    return bytes;
}

}  // namespace

std::optional<std::string> Request::header(const char* name) const {
    for (const auto& [its_name, value] : headers) {
        if (::strcasecmp(its_name.c_str(), name) == 0) {
            return value;
        }
    }
    return std::nullopt;
}

Result<void> take_target(std::string_view target, Request& request) {
    const std::string_view path = target.substr(0, target.find('?'));
    auto plain = decoded(path, '+');
    if (!plain) {
        return std::unexpected(plain.error());
    }
    request.path = std::move(*plain);
    for (target.remove_prefix(path.size()); target.size() > 1;) {
        const std::string_view pair = target.substr(1, target.find('&', 1) - 1);
        target.remove_prefix(1 + pair.size());
        const std::string_view name = pair.substr(0, pair.find('='));
        auto value = decoded(pair.substr(std::min(name.size() + 1, pair.size())), ' ');
        if (!value) {
            return std::unexpected(value.error());
        }
        if (!pair.empty() && !request.parameters.emplace(name, std::move(*value)).second) {
            return fail(Code::bad_request,
                        fmt::format("the parameter '{}' is given twice", printable(name)));
        }
    }
    return {};
}

}  // namespace dynamo::cli::http
