#include "cli/http/message.h"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/args/app.h"
#include "cli/common/io/output.h"
#include "libdynamo/base/overload.h"

namespace dynamo::cli::http {
namespace {

int status_of(Code code) {
    switch (code) {
        case Code::bad_request:
        case Code::bad_context:
            return 400;
        case Code::conflict:
        case Code::exists:
            return 409;
        case Code::too_large:
            return 413;
        case Code::refused:
        case Code::object_full:
            return 422;
        case Code::not_permitted:
        case Code::wrong_cluster:
        case Code::unknown_op:
            return 502;
        case Code::unreachable:
        case Code::not_joined:
        case Code::too_few_nodes:
        case Code::busy:
            return 503;
        case Code::quorum_not_met:
        case Code::timed_out:
            return 504;
        case Code::storage_full:
            return 507;
        default:
            return 500;
    }
}

}  // namespace

Response json_response(int status, const nlohmann::ordered_json& object) {
    return {status, {{"Content-Type", "application/json"}}, dumped(object) + "\n"};
}

Response part_of(Response whole, const std::string& range) {
    constexpr std::string_view unit = "bytes=";
    const std::uint64_t size = whole.body.size();
    const std::size_t dash = range.find('-');
    // Other units, several ranges and invalid ones are ignored (RFC 9110, 14.2).
    if (::strncasecmp(range.c_str(), "bytes=", unit.size()) != 0 || dash == std::string::npos) {
        return whole;
    }
    const auto from = number_from_text(range.substr(unit.size(), dash - unit.size()), INT64_MAX);
    const auto to = number_from_text(range.substr(dash + 1), INT64_MAX);
    std::uint64_t first = 0;
    std::uint64_t end = size;
    if (from && (to || dash + 1 == range.size())) {
        first = *from;
        end = std::min(to.value_or(size) + 1, size);
    } else if (to && dash == unit.size()) {
        first = size - std::min(*to, size);
    } else {
        return whole;
    }
    if (size == 0 && first == 0) {
        return whole;  // no Content-Range can describe an empty value
    }
    if (first >= end) {
        whole = error_response(
            {Code::bad_request, "ask for one range within the value, such as bytes=0-99"}, 416);
        whole.headers.emplace_back("Content-Range", fmt::format("bytes */{}", size));
        return whole;
    }
    whole.headers.emplace_back("Content-Range",
                               fmt::format("bytes {}-{}/{}", first, end - 1, size));
    return {206, std::move(whole.headers), whole.body.substr(first, end - first)};
}

Response error_response(const Error& error, int status) {
    status = status == 0 ? status_of(error.code) : status;
    // All other statuses tell the caller that nothing has changed.
    if (error.applied != Applied::no && status != 500) {
        status = 504;
    }
    Response response = json_response(status, error_fields(error));
    if (status == 503 && is_overloaded(error)) {
        response.headers.emplace_back("Retry-After", "1");
    }
    return response;
}

}  // namespace dynamo::cli::http
