#include "daemon/shell/packing.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "daemon/node/runtime/message_parts.h"
#include "libdynamo/wire/peer_frames.h"

namespace dynamo {
namespace {

/// A new frame begins beyond this size, which is well below what a receiver accepts.
constexpr std::size_t frame_bytes = 4u << 20;

void pack_batch(ClientHandle client, std::vector<wire::Reply> replies, const SendToClient& send) {
    const auto weight_so_far = [](std::size_t bytes, const wire::Reply& reply) {
        return bytes + weight_of(reply.body);
    };
    // Nearly always all replies fit into one frame.
    if (replies.size() <= wire::max_batch &&
        std::accumulate(replies.begin(), replies.end(), std::size_t{0}, weight_so_far) <=
            frame_bytes) {
        (void)send(client, wire::encode_replies(replies, true));
        return;
    }
    std::vector<wire::Reply> batch;
    std::size_t bytes = 0;
    for (auto& reply : replies) {
        const auto weight = weight_of(reply.body);
        if (!batch.empty() && (bytes + weight > frame_bytes || batch.size() >= wire::max_batch)) {
            if (!send(client, wire::encode_replies(batch, true))) return;
            batch.clear();
            bytes = 0;
        }
        bytes += weight;
        batch.push_back(std::move(reply));
    }
    (void)send(client, wire::encode_replies(batch, true));
}

}  // namespace

void pack_for_peers(wire::PeerEnvelope envelope, const std::vector<Outbox::ToPeer>& messages,
                    const SendToPeer& send) {
    struct Destination {
        NodeId node;
        std::string_view address;
        std::vector<const wire::PeerMessage*> messages;
        std::size_t bytes = 0;
    };
    // A step has few destinations, so a linear search costs less than a tree.
    std::vector<Destination> destinations;
    const auto pack = [&](Destination& to) {
        envelope.to = to.node.is_none() ? Bytes{} : Bytes(to.node.bytes());
        send(to.address, to.node, wire::encode_peer(envelope, to.messages));
        to.messages.clear();
        to.bytes = 0;
    };
    for (const auto& message : messages) {
        auto to = std::ranges::find_if(destinations, [&](const Destination& known) {
            return known.node == message.node && known.address == message.address;
        });
        if (to == destinations.end()) {
            to = destinations.insert(to, {message.node, message.address, {}, 0});
            to->messages.reserve(messages.size());
        }
        const auto bytes = weight_of(message.message);
        if (to->bytes > 0 && to->bytes + bytes > frame_bytes) pack(*to);
        to->bytes += bytes;
        to->messages.push_back(&message.message);
    }
    for (Destination& to : destinations)
        if (!to.messages.empty()) pack(to);
}

void pack_for_clients(std::vector<Outbox::ToClient>& answered,
                      const std::set<ClientHandle>& batching, const SendToClient& send) {
    std::map<ClientHandle, std::vector<wire::Reply>> replies;
    if (!answered.empty()) replies[answered.front().client].reserve(answered.size());
    for (auto& to : answered) replies[to.client].push_back(std::move(to.reply));
    for (auto& [client, list] : replies) {
        if (batching.contains(client)) {
            pack_batch(client, std::move(list), send);
            continue;
        }
        for (const auto& reply : list)
            if (!send(client, wire::encode_reply(reply))) break;
    }
}

}  // namespace dynamo
