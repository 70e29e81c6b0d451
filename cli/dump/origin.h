// Finds out what a dump of this cluster, by this client, can vouch for.
#pragma once

#include <cstdint>
#include <string>

#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/options.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

/// `r`: of the option; 0: the cluster's.
[[nodiscard]] DumpOrigin origin_of(Client& client, CommonOptions::Operator& with,
                                   const KeyScope& scope, unsigned r);

/// Returns how far the fencing tokens are ahead of the time, at the nodes that answer.
[[nodiscard]] std::uint64_t tokens_ahead_ms(CommonOptions::Operator& with);

}  // namespace dynamo::cli
