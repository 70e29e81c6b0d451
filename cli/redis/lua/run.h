// One run of a script in a new sandbox, with KEYS, ARGV and the table `redis`.
//
// Threads: any
// Errors:  are replies. A script that exceeds a limit of the sandbox leaves the entry as it was.
#pragma once

#include "cli/redis/lua/scripts.h"

namespace dynamo::cli::redis {

struct ScriptCall {
    std::shared_ptr<const Scripts::Script> script;
    Words keys;  ///< all equal
    Words arguments;
    bool is_read_only = false;
};

[[nodiscard]] Reply run_script(const ScriptCall& call, const Scripts::Log& log, Entry& entry);
/// Returns why the source does not compile; none if it does.
[[nodiscard]] std::optional<Reply> compile_error(std::string_view source);
/// In hexadecimal.
[[nodiscard]] std::string sha1_of(std::string_view bytes);

}  // namespace dynamo::cli::redis
