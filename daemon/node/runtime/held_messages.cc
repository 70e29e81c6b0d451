#include "daemon/node/runtime/held_messages.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "daemon/node/runtime/message_parts.h"

namespace dynamo {

void HeldMessages::add(Batch batch) {
    for (const Outbox::ToClient& to : batch.clients)
        batch.bytes += sizeof to + weight_of(to.reply.body);
    for (const Outbox::ToPeer& to : batch.peers) batch.bytes += sizeof to + weight_of(to.message);
    bytes_ += batch.bytes;
    batches_.push_back(std::move(batch));
}

void HeldMessages::release_oldest(Outbox& outbox) {
    Batch& batch = batches_.front();
    std::ranges::move(batch.clients, std::back_inserter(outbox.clients));
    std::ranges::move(batch.peers, std::back_inserter(outbox.peers));
    std::ranges::move(batch.answered, std::back_inserter(outbox.answered));
    bytes_ -= batch.bytes;
    batches_.pop_front();
}

}  // namespace dynamo
