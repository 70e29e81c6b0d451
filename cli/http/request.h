// A request to dyn-http, and the decoding of its URL.
//
// Threads: plain values
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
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

/// Sets path and parameters. Returns bad_request for a wrong escape or a repeated parameter.
[[nodiscard]] Result<void> take_target(std::string_view target, Request& request);

}  // namespace dynamo::cli::http
