// Asks the cluster which key an ambiguous line of a batch names.
//
// Threads: that of the client
#pragma once

#include <functional>
#include <string>

#include "cli/common/bulk/lookup.h"
#include "cli/common/kv/ambiguous_line.h"
#include "dynamo/client.h"

namespace dynamo::cli {

/// Whether the error of a get shows that the caller cannot have meant that key.
[[nodiscard]] bool rules_out_key(const Error& error);

/// Calls `done` once, from the client's poll(). It gets an error if both keys exist, or if that
/// cannot be found out.
void resolve_line(Client& client, const AmbiguousLine& line, CallerQuorums quorums,
                  const std::function<void(Result<std::string>)>& done);

}  // namespace dynamo::cli
