// Responses of dyn-http, and errors as responses.
//
// Threads: plain values
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "cli/http/request.h"
#include "dynamo/error.h"

namespace dynamo::cli::http {

struct Response {
    int status = 200;
    Headers headers = {};
    std::string body = {};
};

[[nodiscard]] Response json_response(int status, const nlohmann::ordered_json& object);
/// Returns the part of a response that a Range header asks for: 416 if it lies outside the
/// value, and the whole if the header is not one range of bytes.
[[nodiscard]] Response part_of(Response whole, const std::string& range);
/// `status`: 0 is that of the error's code.
[[nodiscard]] Response error_response(const Error& error, int status = 0);

}  // namespace dynamo::cli::http
