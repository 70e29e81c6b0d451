// The errors that Redis itself would not give.
//
// Clients act on the first word of an error. phpredis returns false for ERR, as for a missing key,
// and raises for other words. Some clients repeat a command after CLUSTERDOWN or TRYAGAIN, so only
// a command that has changed nothing gets those.
//
// Threads: thread-safe
#pragma once

#include "cli/redis/reply.h"

namespace dynamo::cli::redis {

inline constexpr std::string_view reply_too_large_text =
    "the reply would exceed 64 MiB; ask for fewer keys at once";

/// For an error of the cluster.
[[nodiscard]] Reply failure(const Error& error);
/// For a command that the kind of prefix or an option rules out.
[[nodiscard]] Reply not_permitted(const std::string& why);
/// The name is in lower case.
[[nodiscard]] Reply unknown_command(const std::string& name);

/// For a command whose time has passed behind others.
[[nodiscard]] Error waited_too_long();
/// Returns whether the error comes from the state of the cluster, and not from the command.
[[nodiscard]] bool is_outage(const Error& error);

}  // namespace dynamo::cli::redis
