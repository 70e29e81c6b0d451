// Makes the fencing tokens of a cluster go on from those of a dump's cluster.
//
// A node follows the token of each record that it loads (daemon/node/registers/token_lead.h). But a
// lock that was free for some minutes has no record, so the load adds one with the dump's token.
#pragma once

#include <cstdint>

#include "dynamo/client.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

/// Writes nothing if the time has passed the tokens of the dump anyway.
[[nodiscard]] Result<void> continue_fencing_tokens(Client& client, const DumpHead& head,
                                                   std::uint64_t tokens_ahead_ms);

}  // namespace dynamo::cli
