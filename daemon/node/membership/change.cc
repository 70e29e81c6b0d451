#include "daemon/node/membership/change.h"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>

#include "daemon/node/membership/rule_change.h"
#include "libdynamo/base/address.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/ring/transition.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo {
namespace {

constexpr std::size_t max_name_bytes = 64;
constexpr std::size_t max_note_octets = 256;
/// The same limit as in the daemon's own options; the ring itself allows more.
constexpr std::uint32_t max_staged_weight = 10'000;

using MembersById = std::map<NodeId, Member>;

/// Names are shown in tables and typed in commands, so only plain characters are allowed.
bool is_word(std::string_view text) {
    return text.size() <= max_name_bytes && std::ranges::all_of(text, [](char octet) {
               return (octet >= 'a' && octet <= 'z') || (octet >= 'A' && octet <= 'Z') ||
                      (octet >= '0' && octet <= '9') || octet == '-' || octet == '_' ||
                      octet == '.';
           });
}

/// Returns the address in its normal form, with a host that other nodes can reach and a port.
Result<std::string> check_address(const std::string& text, std::uint16_t default_port) {
    const auto address = parse_address(text, default_port);
    if (!address) return std::unexpected(address.error());
    if (address->host == "*" || address->port == 0)
        return fail(
            Code::bad_request,
            quote(text) + " is no address that other nodes can reach: name a host and a port");
    return to_string(*address);
}

Result<Member> check_member(const NodeId& id, const wire::StageRequest& request) {
    Member member;
    member.id = id;
    if (request.name.empty() || !is_word(request.name))
        return fail(Code::bad_request, quote(request.name) +
                                           " is no valid name: use 1 to 64 letters, digits, '-', "
                                           "'_' or '.'");
    if (!is_word(request.zone))
        return fail(Code::bad_request, quote(request.zone) +
                                           " is no valid zone: use up to 64 letters, digits, '-', "
                                           "'_' or '.'");
    if (request.weight < 1 || request.weight > max_staged_weight)
        return fail(Code::bad_request, "the weight is " + std::to_string(request.weight) +
                                           ", not between 1 and " +
                                           std::to_string(max_staged_weight));
    auto client_address = check_address(request.client_address, default_client_port);
    if (!client_address) return std::unexpected(client_address.error());
    auto peer_address = check_address(request.peer_address, default_peer_port);
    if (!peer_address) return std::unexpected(peer_address.error());
    member.name = request.name;
    member.zone = request.zone;
    member.weight = request.weight;
    member.client_address = std::move(*client_address);
    member.peer_address = std::move(*peer_address);
    return member;
}

/// No other member may have its name or, if it joins, an address of it. Members may swap addresses:
/// the result is checked when the change is planned.
Result<void> check_unique(const Member& member, const MembersById& members, bool joins) {
    for (const auto& [id, other] : members) {
        if (id == member.id) continue;
        if (other.name == member.name)
            return fail(Code::refused, "the name " + member.name + " is taken by node " +
                                           id.brief() + "; choose another name");
        if (!joins) continue;
        for (const std::string* address : {&member.client_address, &member.peer_address})
            if (*address == other.client_address || *address == other.peer_address)
                return fail(Code::refused,
                            *address + " is already an address of " + other.name +
                                "; if the data of that node is gone for good: dyn-ring "
                                "replace " +
                                other.name + " " + shell_quoted(member.client_address) + " --lost");
    }
    return {};
}

Result<void> check_may_join(const NodeId& id, const RingState& ring, const MembersById& members) {
    if (const auto member = members.find(id); member != members.end())
        return fail(Code::refused,
                    member->second.name + " (" + id.brief() + ") is a member, or staged to join");
    const bool was_member = std::ranges::any_of(ring.epochs, [&](const Epoch& epoch) {
        return &epoch != &ring.head() &&
               std::ranges::binary_search(epoch.members, id, {}, &Member::id);
    });
    if (was_member || ring.released.contains(id))
        return fail(Code::refused, "node " + id.brief() +
                                       " was removed and cannot return; start it with a new data "
                                       "directory, which gives it a new identity");
    return {};
}

/// Returns what the ring last said of a removed node; none if it has handed over all of its data,
/// or is lost.
std::optional<Member> former_member(const RingState& ring, const NodeId& id) {
    if (is_released(ring, id) || std::ranges::binary_search(ring.head().lost, id)) return {};
    for (const Epoch& epoch : std::views::reverse(ring.epochs))
        if (const auto at = std::ranges::find(epoch.members, id, &Member::id);
            at != epoch.members.end())
            return *at;
    return {};
}

Result<void> check_note(const std::string& note) {
    if (note.size() > max_note_octets)
        return fail(Code::bad_request,
                    "the note is longer than " + std::to_string(max_note_octets) + " bytes");
    // What follows one would be read as a tag (libdynamo/wire/state_codec.h).
    if (note.contains('\0')) return fail(Code::bad_request, "the note has a zero byte");
    return {};
}

/// `out` may be repeated: the later note and caller count.
Result<void> check_out_or_in(const RingState& ring, const MemberOp& change) {
    const std::string& name = change.subject.name;
    OutMembers out = out_members_to_be(ring);
    if (change.kind == MemberOp::Kind::in && !out.contains(change.subject.id))
        return fail(Code::refused, name + " is not out; see dyn-ring status");
    if (change.kind == MemberOp::Kind::in) return {};
    out[change.subject.id] = change;
    const std::size_t left = members_to_be(ring).size() - out.size();
    const std::size_t copies = replication_to_be(ring).copies;
    if (left >= copies) return {};
    return fail(Code::refused, "without " + name + ", only " + std::to_string(left) +
                                   " members would hold partitions, and each key needs " +
                                   std::to_string(copies) + "; join another node first");
}

/// Checks a discard of what is staged; `cancels`: of what the current ring has changed as well.
Result<MemberOp> check_discard(const RingState& ring, MemberOp change, bool cancels) {
    change.kind = MemberOp::Kind::discard;
    if (!cancels) {
        if (staged(ring).empty()) return fail(Code::refused, "nothing is staged");
        change.kept = ring.head().covers;
        return change;
    }
    auto kept = kept_by_cancel(ring);
    if (!kept) return std::unexpected(kept.error());
    change.kept = std::move(*kept);
    return change;
}

Replication replication_in(const wire::StageRequest& request) {
    return {request.copies, request.read_quorum, request.write_quorum};
}

Result<MemberOp> check_replication(const RingState& ring, MemberOp change) {
    if (auto valid = validate(change.replication); !valid) return std::unexpected(valid.error());
    if (change.replication == replication_to_be(ring))
        return fail(Code::refused, "the cluster has that N, R and W already");
    return change;
}

}  // namespace

bool is_staged(const RingState& ring, const wire::StageRequest& request) {
    if (is_about_rule(MemberOp::Kind{request.kind})) return is_rule_staged(ring, request);
    const NodeId id = NodeId::from(request.node_id);
    const auto operations = staged(ring);
    if (MemberOp::Kind{request.kind} == MemberOp::Kind::replicate)
        return replication_in(request) == replication_to_be(ring) &&
               std::ranges::count(operations, MemberOp::Kind::replicate, &MemberOp::kind) > 0;
    const auto last =
        std::find_if(operations.rbegin(), operations.rend(),
                     [&](const MemberOp& operation) { return operation.subject.id == id; });
    if (last == operations.rend() || last->kind != MemberOp::Kind{request.kind}) return false;
    if (last->kind == MemberOp::Kind::remove || last->kind == MemberOp::Kind::lost ||
        last->kind == MemberOp::Kind::forced)
        return true;
    if (is_out_or_in(last->kind)) return last->note == request.note;
    const auto member = check_member(id, request);
    return member && *member == last->subject;
}

Result<MemberOp> check_change(const RingState& ring, const wire::StageRequest& request) {
    const NodeId id = NodeId::from(request.node_id);
    if (auto valid = check_note(request.note); !valid) return std::unexpected(valid.error());
    MemberOp change{.kind = MemberOp::Kind{request.kind}, .note = request.note};
    if (request.kind == wire::stage_discard || request.kind == wire::stage_cancel)
        return check_discard(ring, std::move(change), request.kind == wire::stage_cancel);
    if (is_about_rule(change.kind)) {
        auto rule = check_rule_change(ring, request);
        if (!rule) return std::unexpected(rule.error());
        change.rule = std::move(*rule);
        return change;
    }
    if (change.kind == MemberOp::Kind::replicate) {
        change.replication = replication_in(request);
        return check_replication(ring, std::move(change));
    }
    if (id.is_none()) return fail(Code::bad_request, "node_id must be 16 bytes, not all zero");
    MembersById members;
    for (Member& member : members_to_be(ring)) members[member.id] = std::move(member);
    switch (change.kind) {
        case MemberOp::Kind::add:
            if (auto may = check_may_join(id, ring, members); !may)
                return std::unexpected(may.error());
            break;
        case MemberOp::Kind::lost:
        case MemberOp::Kind::forced:
            // A removed node that has not handed over all of its data may be lost before it does.
            if (const auto former = former_member(ring, id); former && !members.contains(id)) {
                change.subject = *former;
                return change;
            }
            [[fallthrough]];
        case MemberOp::Kind::remove:
        case MemberOp::Kind::set:
        case MemberOp::Kind::out:
        case MemberOp::Kind::in:
            if (!members.contains(id))
                return fail(Code::refused,
                            "node " + id.brief() + " is no member, and not staged to join");
            break;
        default:
            return fail(
                Code::bad_request,
                "kind must be 1 (add), 2 (remove), 3 (set), 4 (lost), 5 (discard), "
                "6 (cancel), 7 (set a rule), 8 (remove a rule), 9 (replicate), 10 (forced), "
                "11 (out) or 12 (in)");
    }
    if (change.kind != MemberOp::Kind::add && change.kind != MemberOp::Kind::set) {
        change.subject = members.at(id);
        if (!is_out_or_in(change.kind)) return change;
        if (auto may = check_out_or_in(ring, change); !may) return std::unexpected(may.error());
        return change;
    }
    auto member = check_member(id, request);
    if (!member) return std::unexpected(member.error());
    const bool joins = change.kind == MemberOp::Kind::add;
    if (auto unique = check_unique(*member, members, joins); !unique)
        return std::unexpected(unique.error());
    change.subject = std::move(*member);
    return change;
}

Result<std::set<NodeId>> check_out(const RingState& ring, const wire::CommitOutRequest& request) {
    if (auto valid = check_note(request.note); !valid) return std::unexpected(valid.error());
    std::set<NodeId> out;
    for (const Bytes& bytes : request.out) {
        const NodeId id = NodeId::from(bytes);
        if (!std::ranges::binary_search(ring.head().members, id, {}, &Member::id))
            return fail(Code::refused, "node " + id.brief() + " is no member");
        out.insert(id);
    }
    if (out == ids_of_out(ring, ring.head()))
        return fail(Code::refused, "exactly these members are out already");
    return out;
}

}  // namespace dynamo
