// Requests and responses of dyn-http, and errors as responses.
//
// Threads: plain values
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynamo/error.h"

namespace dynamo::cli::http {

using Headers = std::vector<std::pair<std::string, std::string>>;

struct Request {
    std::string method;
    std::string path;                               ///< decoded
    std::map<std::string, std::string> parameters;  ///< decoded
    Headers headers;
    std::string body;

    /// Names have no case.
    [[nodiscard]] std::optional<std::string> header(const char* name) const;
};

struct Response {
    int status = 200;
    Headers headers = {};
    std::string body = {};
};

/// Sets path and parameters. Returns bad_request for a wrong escape or a repeated parameter.
[[nodiscard]] Result<void> take_target(std::string_view target, Request& request);

[[nodiscard]] Response json_response(int status, const nlohmann::ordered_json& object);
/// Returns the part of a response that a Range header asks for: 416 if it lies outside the
/// value, and the whole if the header is not one range of bytes.
[[nodiscard]] Response part_of(Response whole, const std::string& range);
/// `status`: 0 is that of the error's code.
[[nodiscard]] Response error_response(const Error& error, int status = 0);

}  // namespace dynamo::cli::http
