// The part of Admin that takes members out and in.
#include "libdynamo/admin/out.h"

#include <algorithm>
#include <set>
#include <utility>

#include "libdynamo/admin/cached_ring.h"
#include "libdynamo/admin/ring_view.h"
#include "libdynamo/admin/upkeep_ask.h"
#include "libdynamo/os/process_identity.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

Result<NodeId> node_id_from(const std::string& hex) {
    Bytes bytes;
    if (!from_hex(hex, bytes) || NodeId::from(bytes).is_none())
        return fail(Code::bad_request, hex + " is not a node's id");
    return NodeId::from(bytes);
}

/// A daemon refuses for the other members, but an older one does not know the request at all.
std::unexpected<Error> with_name_of_older(Error error) {
    const bool is_unknown =
        error.code == Code::unknown_op ||
        (error.code == Code::bad_request && error.message.starts_with("kind must be"));
    return is_unknown ? lacks_out(error.node) : std::unexpected(std::move(error));
}

Result<unsigned> stage_out_or_in(auto& parts, MemberOp::Kind kind, const NodeInfo& node,
                                 const std::string& note) {
    const auto id = node_id_from(node.id);
    if (!id) return std::unexpected(id.error());
    const auto staged = parts.stage({.kind = std::to_underlying(kind),
                                     .node_id = Bytes(id->bytes()),
                                     .name = node.name,
                                     .note = note});
    return staged ? staged : with_name_of_older(staged.error());
}

}  // namespace

std::unexpected<Error> lacks_out(const std::string& who) {
    return fail(Code::refused,
                who + " runs an older release, which cannot follow out and in; upgrade it first");
}

Result<unsigned> Admin::stage_out(const NodeInfo& node, const std::string& note) {
    return stage_out_or_in(*client_.parts(), MemberOp::Kind::out, node, note);
}

Result<unsigned> Admin::stage_in(const NodeInfo& node, const std::string& note) {
    return stage_out_or_in(*client_.parts(), MemberOp::Kind::in, node, note);
}

Result<Plan> Admin::plan_out(const std::vector<std::string>& ids) {
    auto state = to_state(client_.parts()->ask_for_ring());
    if (!state) return std::unexpected(state.error());
    std::set<NodeId> out;
    for (const std::string& hex : ids) {
        const auto id = node_id_from(hex);
        if (!id) return std::unexpected(id.error());
        out.insert(*id);
    }
    dynamo::stage_out(*state, state->head().members.front().id, out, {}, 0);
    const auto planned = dynamo::plan_out(*state, wire::digest_of(state->head()));
    if (!planned) return std::unexpected(planned.error());
    return plan_of(*state, *planned, {});
}

Result<std::uint64_t> Admin::commit_out(std::uint64_t ring, const std::vector<std::string>& ids,
                                        const std::string& note, const std::string& address) {
    wire::CommitOutRequest request{ring, {}, note, process_identity().user};
    for (const std::string& hex : ids) {
        const auto id = node_id_from(hex);
        if (!id) return std::unexpected(id.error());
        request.out.emplace_back(id->bytes());
    }
    const auto reply = Upkeep::ask<wire::CommitOutReply>(*this, address, std::move(request));
    if (!reply) return with_name_of_older(reply.error());
    return reply->ring;
}

}  // namespace dynamo
