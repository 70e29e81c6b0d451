// The errors that Redis itself would not give.
//
// Clients act on the first word of an error. phpredis returns false for ERR, as for a missing key,
// and raises for other words. CLUSTERDOWN and TRYAGAIN are not used: if one of them is the first
// reply, go-redis repeats the whole pipeline, with the writes that were applied.
//
// Threads: thread-safe
#pragma once

#include "cli/redis/commands/reply.h"
#include "dynamo/error.h"

namespace dynamo::cli::redis {

inline constexpr std::string_view reply_too_large_text =
    "the reply would exceed 64 MiB; ask for fewer keys at once";

/// For an error of the cluster.
[[nodiscard]] Reply failure(const Error& error);
/// For a command that the kind of prefix or an option rules out.
[[nodiscard]] Reply not_permitted(const std::string& why);
/// Returns whether Redis has this command on data, and the gateway does not.
[[nodiscard]] bool is_unserved(const std::string& lower_case_name);
/// The name is in lower case.
[[nodiscard]] Reply unknown_command(const std::string& name);

/// For a command whose time has passed behind others.
[[nodiscard]] Error waited_too_long();
/// Returns whether the error comes from the state of the cluster, and not from the command.
[[nodiscard]] bool is_outage(const Error& error);

}  // namespace dynamo::cli::redis
