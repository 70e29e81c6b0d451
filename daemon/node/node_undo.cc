// Rewrites the outbox of a step whose commit failed, so that nothing in it promises what is not
// stored.
#include <ranges>

#include "daemon/node/node.h"
#include "daemon/node/node_parts.h"

namespace dynamo {

void Node::commit_failed(const Error& error) {
    Parts& parts = *parts_;
    Outbox& outbox = this->outbox();
    parts.runtime.counters.add("storage.failed_commits");
    outbox.log.push_back({Severity::error, "a commit failed and was undone: " + error.message});
    outbox.answered.clear();
    Error told{error.code, "the write could not be stored: " + error.message,
               parts.runtime.options.self.name, Applied::maybe};
    const Error unread{Code::busy,
                       "a change of this key was just undone; try again: " + error.message,
                       parts.runtime.options.self.name};
    for (Outbox::ToClient& to : outbox.clients)
        if (to.after_write)
            to.reply.body = wire::to_reply(told);
        else if (wire::traits_of(to.reply.body).shows_records)
            to.reply.body = wire::to_reply(unread);

    // What peers were to be sent about this step is no longer true. Replies become refusals. States
    // that were to be sent are not stored here, so they are not sent either. Requests have already
    // been sent: a write that peers store now and this node does not is one more `maybe`.
    std::erase_if(outbox.peers, [&](Outbox::ToPeer& to) {
        if (auto* write = std::get_if<wire::WriteReply>(&to.message)) {
            if (write->status == wire::PeerStatusCode::ok)
                write->status = error.code == Code::storage_full ? wire::PeerStatusCode::full
                                                                 : wire::PeerStatusCode::storage;
        } else if (auto* read = std::get_if<wire::ReadReply>(&to.message)) {
            *read = {read->id, wire::PeerStatusCode::storage, {}, 0};
        } else if (auto* forward = std::get_if<wire::ForwardReply>(&to.message)) {
            const wire::ErrorReply reply = wire::to_reply(told);
            // A refusal too may rest on a vote of this step.
            const auto refusal = wire::decode_reply_body({}, forward->code, forward->body);
            const auto* const said = refusal ? std::get_if<wire::ErrorReply>(&*refusal) : nullptr;
            if (forward->code == 0 || (said != nullptr && said->applied == wire::applied_never))
                *forward = {
                    forward->id, reply.code, {}, wire::encode_body(wire::ClientReply(reply))};
        } else {
            return wire::traits_of(to.message).shows_records;
        }
        return false;
    });
    for (const auto& shard : parts.shards) shard->coordinator.on_undone(told);
    // Dots assigned in this step are gone from the records, so a new run has to begin.
    parts.runtime.begin_run();
    for (const auto& shard : parts.shards) {
        shard->store.forget_seen();
        parts.runtime.report(shard->store.count_hints());
    }
    if (parts.formed_in == outbox.commits) {
        parts.formed_in.reset();
        parts.held_back.clear();
    }
    parts.runtime.losses.rolled_back(outbox.commits);
    for (BackgroundPart* part : parts.background | std::views::reverse) part->rolled_back();
}

}  // namespace dynamo
