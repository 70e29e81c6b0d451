#include "daemon/node/services/operation_services.h"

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

/// A lock is a register, and its holder notes the time also if the key is absent.
bool needs_no_time(const wire::VersionReply& version) {
    return !version.tombstone && version.ends_ms == 0 &&
           version.node != register_actor.node.bytes();
}

/// The frequent replies leave it out: those of writes, and values that never expire.
bool tells_time(const wire::ClientReply& reply) {
    if (const auto* const got = std::get_if<wire::GetReply>(&reply))
        return (got->versions.empty() && !got->context.empty()) ||
               !std::ranges::all_of(got->versions, needs_no_time);
    return std::holds_alternative<wire::RingReply>(reply) ||
           std::holds_alternative<wire::StatusReply>(reply) ||
           std::holds_alternative<wire::StatsReply>(reply) ||
           std::holds_alternative<wire::PeekReply>(reply);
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
    const WallMs time_ms = tells_time(reply) && runtime.routes.number() > 0 ? runtime.time() : 0;
    runtime.outbox.clients.emplace_back(
        origin.client,
        wire::Reply{origin.id, runtime.routes.number(), std::move(reply), runtime.leaves_clients(),
                    time_ms},
        basis.after_write, basis.is_durable);
}

wire::ErrorReply OperationServices::counted(Error error) {
    if (error.node.empty()) error.node = runtime.options.self.name;
    runtime.counters.add("errors." + std::string(name_of(error.code)));
    return wire::to_reply(error);
}

void OperationServices::answer(const Origin& origin, Error error, ReplyBasis basis) {
    answer(origin, counted(std::move(error)), basis);
}

void OperationServices::answer_never_applied(const Origin& origin, Error error, bool is_durable) {
    wire::ErrorReply reply = counted(std::move(error));
    reply.applied = wire::applied_never;
    // The vote of this node is a part of that promise.
    answer(origin, std::move(reply), {.after_write = true, .is_durable = is_durable});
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
    // An older release would store them as writes of the key.
    if (!runtime.knows_resends()) context.calls = {};
    if (runtime.options.tags) runtime.options.tags->add_to(context);
    return wire::encode(context);
}

Result<Context> OperationServices::context_in(BytesView token, const Position& position) const {
    auto context = wire::decode_context(token, runtime.cluster, position);
    const ContextTags* const tags = runtime.options.tags;
    if (!context || !tags) return context;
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
    return context;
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

bool OperationServices::takes_writes(const NodeId& owner) const {
    return failure_detector.takes_writes(owner) && !windows.is_far_behind(owner);
}

NodeId OperationServices::register_coordinator(const Bytes& key, std::uint16_t partition,
                                               bool is_addition) const {
    const NodeId self = runtime.self();
    // Additions come from many clients at once, and coordinators would get in each other's way.
    const bool is_contended = is_addition || turns.is_contended(key);
    if (!is_contended && runtime.routes.serves(self, partition) && takes_writes(self)) return self;
    const auto owners = runtime.routes.owners(partition);
    const auto first =
        std::ranges::find_if(owners, [this](const NodeId& node) { return takes_writes(node); });
    return first == owners.end() ? self : *first;
}

}  // namespace dynamo
