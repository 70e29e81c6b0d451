// Packs what a step wants to send into frames: one for each peer, and one for each client that
// sends batches, unless they would become too large.
//
// Threads: thread-safe
#pragma once

#include <functional>
#include <set>
#include <string_view>
#include <vector>

#include "daemon/node/runtime/outbox.h"

namespace dynamo {

using SendToPeer = std::function<void(std::string_view address, const NodeId& node, wire::Frames)>;
void pack_for_peers(wire::PeerEnvelope envelope, const std::vector<Outbox::ToPeer>& messages,
                    const SendToPeer& send);

/// Returns false if the client has disconnected.
using SendToClient = std::function<bool(ClientHandle client, wire::Frames)>;
/// Takes the replies out of `answered`. `batching`: the clients that understand batches.
void pack_for_clients(std::vector<Outbox::ToClient>& answered,
                      const std::set<ClientHandle>& batching, const SendToClient& send);

}  // namespace dynamo
