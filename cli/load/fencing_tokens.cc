#include "cli/load/fencing_tokens.h"

#include <algorithm>
#include <string>

#include "libdynamo/archive/load_step.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo::cli {

Result<void> continue_fencing_tokens(Client& client, const DumpHead& head,
                                     std::uint64_t tokens_ahead_ms) {
    // No restore takes less time than that.
    constexpr std::uint64_t negligible_ms = 200;
    const std::int64_t now_ms = cluster_now_ms();
    // The source may have run on after the dump, as far ahead of the time as it was then.
    const auto token = static_cast<std::uint64_t>(std::max(now_ms, head.wall_ms)) + tokens_ahead_ms;
    if (token <= static_cast<std::uint64_t>(now_ms) + negligible_ms) {
        return {};
    }
    const auto merged = client.merge(std::string(update_lock_prefix) + ".dyn-load",
                                     state_with_token(token, now_ms));
    return merged ? Result<void>() : std::unexpected(merged.error());
}

}  // namespace dynamo::cli
