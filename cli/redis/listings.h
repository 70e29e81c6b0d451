// The commands that list the keys of a database: SCAN, KEYS, DBSIZE and FLUSHDB.
//
// A cursor is the number of the next partition, so any gateway can go on with it.
//
// Threads: thread-safe; they block
#pragma once

#include <map>

#include "cli/redis/commands/plan.h"
#include "cli/redis/database.h"
#include "dynamo/shared_client.h"

namespace dynamo::cli::redis {

/// Redis' patterns: * ? [a-c] [^a] and a backslash.
[[nodiscard]] bool matches(std::string_view pattern, std::string_view text);

/// The first word is the command in lower case.
[[nodiscard]] Result<Reply> run_listing(SharedClient& client, const Database& database,
                                        const Words& words);

/// By the number of the database; empty ones are left out.
using KeyCounts = std::map<unsigned, std::uint64_t>;
[[nodiscard]] Result<KeyCounts> count_all(SharedClient& client, const std::string& prefix);

}  // namespace dynamo::cli::redis
