#include "cli/http/sender.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "cli/common/io/output.h"
#include "cli/common/serve/listener.h"

namespace dynamo::cli::http {

Result<void> check_sender(const Request& request, const std::vector<std::string>& names,
                          bool is_unix) {
    // A browser sends no Origin with an image or a script, but says where it was asked for.
    const std::string site = request.header("Sec-Fetch-Site").value_or("none");
    const bool follows_link = request.path == "/" && request.header("Sec-Fetch-Dest") == "document";
    if (request.header("Origin") || (site != "none" && site != "same-origin" && !follows_link)) {
        return fail(Code::refused,
                    "web pages may not use dyn-http; call it from a program or a server");
    }
    // HAProxy's check has no Host. A browser always sends one, so this is no web page.
    if (request.path == "/health" && !request.header("Host")) {
        return {};
    }
    // A page whose name is made to point here would be of the same origin. An address is no name.
    const std::string host = serve::host_in(request.header("Host").value_or(""));
    in6_addr address{};
    const auto is_host = [&host](const std::string& name) {
        return ::strcasecmp(name.c_str(), host.c_str()) == 0;
    };
    if (is_unix || ::inet_pton(AF_INET, host.c_str(), &address) == 1 ||
        ::inet_pton(AF_INET6, host.c_str(), &address) == 1 || is_host("localhost") ||
        std::ranges::any_of(names, is_host)) {
        return {};
    }
    return fail(Code::refused, fmt::format("the Host '{}' is not allowed; use an address, or start "
                                           "dyn-http with --allow-host NAME",
                                           printable(shortened(host))));
}

}  // namespace dynamo::cli::http
