#include "daemon/node/coordination/operation_services.h"

#include <algorithm>
#include <utility>

#include "daemon/node/runtime/context_tags.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

std::string_view op_of(const wire::ClientReply& reply) {
    if (std::holds_alternative<wire::DelReply>(reply)) return wire::DelRequest::op;
    if (std::holds_alternative<wire::MergeReply>(reply)) return wire::MergeRequest::op;
    if (std::holds_alternative<wire::AddReply>(reply)) return wire::AddRequest::op;
    return wire::PutRequest::op;
}

}  // namespace

void OperationServices::answer(const Origin& origin, wire::ClientReply&& reply, ReplyBasis basis) {
    if (!origin.forwarder.is_none()) {
        const auto* error = std::get_if<wire::ErrorReply>(&reply);
        const std::uint16_t code = error ? error->code : 0;
        runtime.send(
            origin.forwarder,
            wire::ForwardReply{origin.id, code, std::string(op_of(reply)), wire::encode_body(reply),
                               microseconds_of(runtime.now.instant)},
            basis.is_durable);
        return;
    }
    runtime.outbox.clients.emplace_back(
        origin.client,
        wire::Reply{origin.id, runtime.routes.number(), std::move(reply), runtime.drained},
        basis.after_write, basis.is_durable);
}

wire::ErrorReply OperationServices::counted(Error error) {
    if (error.node.empty()) error.node = runtime.options.self.name;
    runtime.counters.add("errors." + std::string(name_of(error.code)));
    return wire::to_reply(error);
}

void OperationServices::answer(const Origin& origin, Error error) {
    answer(origin, counted(std::move(error)));
}

void OperationServices::answer_never_applied(const Origin& origin, Error error) {
    wire::ErrorReply reply = counted(std::move(error));
    reply.applied = wire::applied_never;
    // The vote of this node is a part of that promise.
    answer(origin, std::move(reply), {.after_write = true});
}

Error OperationServices::put_back() {
    return {Code::busy,
            "this node's data may be outdated, and it is asking the other members about that; ask "
            "another node"};
}

Error OperationServices::too_late() {
    runtime.counters.add("put.late");
    return {Code::busy,
            "the deadline of the write had passed when this node could make it; nothing was "
            "written; try again, or give it more time"};
}

Bytes OperationServices::token_of(Context context) const {
    if (runtime.options.tags) runtime.options.tags->add_to(context);
    return wire::encode(context);
}

Result<Clock> OperationServices::seen_in(BytesView token, const Position& position) const {
    auto context = wire::decode_context(token, runtime.cluster, position);
    if (!context) return std::unexpected(context.error());
    const ContextTags* const tags = runtime.options.tags;
    if (!tags) return std::move(context->seen);
    const auto found = tags->check(*context);
    if (found == ContextTags::Finding::forged)
        return fail(Code::bad_context, "the context token was changed after a node had made it");
    if (found == ContextTags::Finding::unknown) {
        runtime.counters.add("contexts.untagged");
        if (runtime.options.strict_contexts)
            return fail(Code::bad_context,
                        "the context token has no valid tag of this cluster: it was made by an "
                        "older daemon, or by no daemon; read the key again");
    }
    return std::move(context->seen);
}

Result<Quorum> OperationServices::quorum(std::uint32_t asked, Quorum::Kind standard,
                                         std::uint16_t partition, std::string_view name) const {
    const Replication& replication = runtime.routes.replication();
    if (asked > replication.copies)
        return fail(Code::bad_request, std::string(name) + " is " + std::to_string(asked) +
                                           ", but this cluster keeps " +
                                           std::to_string(replication.copies) +
                                           " copies of a key (N); choose at most " +
                                           std::to_string(replication.copies));
    const std::size_t wanted = asked == 0 ? replication.*standard : asked;
    return Quorum(wanted, runtime.routes.lists(partition), runtime.routes.owners(partition),
                  asked == 0 ? standard : nullptr);
}

}  // namespace dynamo
