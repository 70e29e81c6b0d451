// The socket on which dyn-http listens, and which requests it may take there.
//
// All callers share one credential. So other hosts are kept out unless they are asked for, and so
// are web pages, which a browser on this host would let send requests.
//
// Threads: one owner
// Errors:  bad_request or refused, with what to do
#pragma once

#include <string>
#include <vector>

#include "cli/http/message.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo::cli::http {

struct Listener {
    Descriptor socket;
    std::string url;   ///< with the port that the system has chosen
    std::string file;  ///< of a Unix socket
};

/// `place` is HOST:PORT, or a path with a slash.
[[nodiscard]] Result<Listener> listen_at(const std::string& place, bool allows_remote);

/// Returns refused for a request that a web page may have made. `names`: allowed beside localhost
/// and numeric addresses.
[[nodiscard]] Result<void> check_sender(const Request& request,
                                        const std::vector<std::string>& names, bool is_unix);

}  // namespace dynamo::cli::http
