#include "dynamo/admin.h"

#include <algorithm>

#include "libdynamo/admin/cached_ring.h"
#include "libdynamo/admin/out.h"
#include "libdynamo/admin/ring_view.h"
#include "libdynamo/admin/upkeep_ask.h"
#include "libdynamo/base/address.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/os/process_identity.h"
#include "libdynamo/ring/placement.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

Result<std::string> canonical(const std::string& address) {
    const auto parsed = parse_address(address, default_client_port);
    if (!parsed) return std::unexpected(parsed.error());
    return to_string(*parsed);
}

/// Returns one kind of reply from each address; all are asked at once.
template <typename Reply, typename Parts>
std::vector<Result<Reply>> each_as(Parts& parts, const std::vector<std::string>& addresses,
                                   const wire::ClientRequest& request) {
    std::vector<Result<Reply>> replies;
    std::vector<std::string> asked;
    for (const std::string& address : addresses) {
        const auto exact = canonical(address);
        replies.push_back(exact ? Result<Reply>() : std::unexpected(exact.error()));
        if (exact) asked.push_back(*exact);
    }
    auto answers = parts.ask_each(asked, request);
    auto answer = answers.begin();
    for (auto& reply : replies)
        if (reply) reply = reply_as<Reply>(std::move(*answer++));
    return replies;
}

Hello to_hello(wire::HelloReply&& reply) {
    Hello hello;
    hello.node = {to_hex(reply.node_id),           std::move(reply.node),
                  std::move(reply.zone),           reply.weight,
                  std::move(reply.client_address), std::move(reply.peer_address)};
    hello.server = std::move(reply.server);
    hello.cluster = std::move(reply.cluster);
    hello.cluster_id = to_hex(reply.cluster_id);
    hello.state = std::move(reply.state);
    hello.ring = reply.ring;
    hello.max_key = reply.max_key;
    hello.max_value = reply.max_value;
    hello.max_context = reply.max_context;
    hello.features = std::move(reply.features);
    return hello;
}

NodeStatus to_status(const wire::StatusReply& reply, const RingState* ring) {
    NodeStatus status;
    status.node.id = to_hex(reply.node_id);
    if (ring) {
        const auto id = NodeId::from(reply.node_id);
        const auto member = std::ranges::find(ring->head().members, id, &Member::id);
        if (member != ring->head().members.end()) status.node = info_of(*member);
    }
    status.ring = reply.ring;
    status.stored_bytes = reply.stored_bytes;
    status.free_bytes = reply.free_bytes;
    status.hints_held = reply.hints_held;
    status.uptime_ms = reply.uptime_ms;
    status.durability = reply.durability;
    status.writes_refused = reply.writes_refused;
    for (const auto& peer : reply.peers) {
        status.peers.push_back({to_hex(peer.node_id), peer.suspected, peer.silent_ms, peer.hints,
                                peer.client_address, peer.refuses_key});
        status.peers.back().set_drained(peer.drained);
        status.peers.back().set_healthy_ms(peer.healthy_ms);
    }
    status.drained = reply.drained;
    status.vote_open = reply.vote_open;
    for (const auto& warning : reply.warnings)
        status.warnings.push_back({warning.what, warning.next});
    status.kept_free = reply.kept_free;
    status.release = reply.release;
    status.access = reply.access;
    status.engine = reply.engine;
    return status;
}

bool has_feature(const Hello& hello, std::string_view feature) {
    return std::ranges::find(hello.features, feature) != hello.features.end();
}

bool needs_replication(const RingView& ring) {
    const auto has_such = [](const std::vector<StagedChange>& changes) {
        return std::ranges::any_of(changes, [](const StagedChange& change) {
            return change.kind == "replication" || change.without_majority;
        });
    };
    return has_such(ring.staged) ||
           std::ranges::any_of(ring.history, has_such, &RingEpoch::changes);
}

std::unexpected<Error> lacks_replication(const std::string& who) {
    return fail(Code::refused,
                who +
                    " runs an older release, which cannot read a ring with another N, R or W, or "
                    "with a removal without a majority; upgrade it first");
}

/// Refuses if a node that answers could not read the ring any more. Daemons do not know that of
/// nodes that are only staged to join.
Result<void> check_replication(auto& parts, const Result<RingView>& ring) {
    if (!ring) return std::unexpected(ring.error());
    std::vector<std::string> addresses;
    for (const NodeInfo& node : ring->nodes) addresses.push_back(node.client_address);
    for (const StagedChange& change : ring->staged)
        if (change.kind == "add") addresses.push_back(change.node.client_address);
    for (auto& reply :
         each_as<wire::HelloReply>(parts, addresses, wire::HelloRequest{parts.options.program}))
        if (reply)
            if (const Hello hello = to_hello(std::move(*reply)); !has_feature(hello, "replication"))
                return lacks_replication(hello.node.name);
    return {};
}

/// Refuses the joining of a node that is not new.
Result<void> may_join(const Hello& hello, const std::string& address, const NodeInfo& joining,
                      const RingView& ring) {
    const std::string who = hello.node.name + " at " + address;
    for (const auto& member : ring.nodes)
        if (member.id == joining.id)
            return fail(Code::refused, who + " is a member of '" + ring.cluster + "' already");
    if (hello.state == "removed")
        return fail(Code::refused, who +
                                       " was removed from its cluster and cannot join again; "
                                       "start it with a new data directory");
    if (hello.state != "waiting")
        return fail(Code::refused,
                    who + " belongs to cluster '" + hello.cluster +
                        "' already; start it with --seeds and an empty data "
                        "directory (keep the old one), so that it waits to be joined");
    if (!ring.rules.empty() && !has_feature(hello, "rules"))
        return fail(Code::refused, who +
                                       " runs an older release, which cannot read a ring with "
                                       "rules for prefixes; upgrade it first");
    if (needs_replication(ring) && !has_feature(hello, "replication"))
        return lacks_replication(who);
    if (!ring.out().empty() && !has_feature(hello, "out")) return lacks_out(who);
    // The name of a node that is staged to leave is free.
    const auto goes = [&ring](const NodeInfo& node) {
        return std::ranges::any_of(ring.staged, [&node](const StagedChange& change) {
            return change.node.id == node.id && (change.kind == "lost" || change.kind == "leave");
        });
    };
    const auto has_name = [&](const NodeInfo& node) {
        return node.name == joining.name && node.id != joining.id && !goes(node);
    };
    const auto staged_name = [&](const StagedChange& change) {
        return change.kind == "add" && has_name(change.node);
    };
    if (std::ranges::any_of(ring.nodes, has_name) || std::ranges::any_of(ring.staged, staged_name))
        return fail(Code::refused, "the name '" + joining.name + "' is taken in cluster '" +
                                       ring.cluster + "'; give " + address +
                                       " another with --name");
    return {};
}

/// Gives a joining node the limit of moves that was set for all nodes. One of its own stays.
Result<void> pass_on_move_limit(Admin& admin, auto& parts, const std::string& address) {
    const auto stats = reply_as<wire::StatsReply>(parts.ask(wire::StatsRequest{}));
    if (!stats) return std::unexpected(stats.error());
    const auto for_all = std::ranges::find(stats->stats, "moves.limit_for_all", &wire::Stat::name);
    if (for_all == stats->stats.end() || for_all->value == 0) return {};
    auto own = admin.stats_at(address);
    if (!own) return std::unexpected(own.error());
    const auto own_rate = static_cast<std::uint64_t>((*own)["moves.limit"]);
    const bool is_its_own = own_rate != 0 && (*own)["moves.limit"] != (*own)["moves.limit_for_all"];
    auto done = admin.limit_all_moves_at(address, static_cast<std::uint64_t>(for_all->value));
    if (done && is_its_own) done = admin.limit_moves_at(address, own_rate);
    // A release before 0.16 has no such limit.
    return !done && done.error().code == Code::unknown_op ? Result<void>() : done;
}

/// Returns a member for a node that need not exist: its id is made from its name.
Member imagined(const NodeInfo& node) {
    Member member;
    const Sha256 digest = sha256(node.name);
    member.id = NodeId::from({reinterpret_cast<const char*>(digest.data()), 16});
    member.name = node.name;
    member.zone = node.zone;
    member.weight = node.weight;
    member.client_address = node.name + ":" + std::to_string(default_client_port);
    member.peer_address = node.name + ":" + std::to_string(default_peer_port);
    return member;
}

}  // namespace

Result<Plan> simulate(std::string_view saved_ring, const WhatIf& change) {
    auto state = wire::decode_ring(saved_ring);
    if (!state)
        return fail(Code::bad_request, "this is not a saved ring: " + state.error().message);
    const NodeId issuer = state->head().members.front().id;
    if (!staged(*state).empty()) stage_discard(*state, issuer, state->head().covers, {}, 0);
    for (const NodeInfo& node : change.join) {
        const Member member = imagined(node);
        if (auto valid = validate(member); !valid) return std::unexpected(valid.error());
        stage(*state, issuer, MemberOp::Kind::add, member, {}, 0);
    }
    for (const std::string& name : change.leave) {
        const auto& members = state->head().members;
        const auto member = std::ranges::find(members, name, &Member::name);
        if (member == members.end())
            return fail(Code::bad_request, "no member is named " + name + " in the saved ring");
        stage(*state, issuer, MemberOp::Kind::remove, *member, {}, 0);
    }
    const auto planned = plan(*state, wire::digest_of(state->head()));
    if (!planned) return std::unexpected(planned.error());
    return plan_of(*state, *planned, wire::plan_id(*planned));
}

Admin::Admin(Client client) : client_(std::move(client)) {}
Admin::Admin(Admin&&) noexcept = default;
Admin& Admin::operator=(Admin&&) noexcept = default;
Admin::~Admin() = default;

Result<Admin> Admin::open(ClientOptions options) {
    auto client = Client::open(std::move(options));
    if (!client) return std::unexpected(client.error());
    return Admin(std::move(*client));
}

const ClientOptions& Admin::options() const { return client_.options(); }

Result<Hello> Admin::hello() {
    auto reply = reply_as<wire::HelloReply>(
        client_.parts()->ask(wire::HelloRequest{client_.parts()->options.program}));
    if (!reply) return std::unexpected(reply.error());
    return to_hello(std::move(*reply));
}

Result<Hello> Admin::hello_at(const std::string& address) {
    const auto exact = canonical(address);
    if (!exact) return std::unexpected(exact.error());
    auto reply = reply_as<wire::HelloReply>(
        client_.parts()->ask(wire::HelloRequest{client_.parts()->options.program}, *exact));
    if (!reply) return std::unexpected(reply.error());
    return to_hello(std::move(*reply));
}

std::vector<Result<Hello>> Admin::hellos_at(const std::vector<std::string>& addresses) {
    const wire::HelloRequest request{client_.parts()->options.program};
    std::vector<Result<Hello>> hellos;
    for (auto& reply : each_as<wire::HelloReply>(*client_.parts(), addresses, request))
        hellos.push_back(reply ? Result<Hello>(to_hello(std::move(*reply)))
                               : std::unexpected(reply.error()));
    return hellos;
}

Result<RingView> Admin::ring() {
    const auto state = to_state(client_.parts()->ask_for_ring());
    if (!state) return std::unexpected(state.error());
    return view_of(*state);
}

Result<RingView> Admin::ring_at(const std::string& address) {
    const auto exact = canonical(address);
    if (!exact) return std::unexpected(exact.error());
    const auto state = to_state(client_.parts()->ask(
        wire::RingRequest{.rules = true, .replication = true, .tags = true}, *exact));
    if (!state) return std::unexpected(state.error());
    return view_of(*state);
}

Result<RingWithLists> Admin::ring_with_lists(const std::string& address) {
    const auto exact = address.empty() ? address : canonical(address);
    if (!exact) return std::unexpected(exact.error());
    const auto state = to_state(
        address.empty()
            ? client_.parts()->ask_for_ring()
            : client_.parts()->ask(
                  wire::RingRequest{.rules = true, .replication = true, .tags = true}, *exact));
    if (!state) return std::unexpected(state.error());
    RingWithLists found{view_of(*state), {}};
    for (const MovingPartition& moving : found.ring.moving)
        for (const OwnerList& list :
             live_lists(*state, static_cast<std::uint16_t>(moving.partition))) {
            QuorumList& shown = found.lists[moving.partition].emplace_back();
            for (const NodeId& owner : list.owners) shown.owners.push_back(to_hex(owner.bytes()));
            shown.quorums = {list.replication.copies, list.replication.read_quorum,
                             list.replication.write_quorum};
        }
    return found;
}

Result<void> Admin::create_cluster_at(const std::string& address) {
    const auto reply = Upkeep::ask<wire::CreateReply>(*this, address, wire::CreateRequest{});
    return reply ? Result<void>() : std::unexpected(reply.error());
}

Result<std::string> Admin::saved_ring() {
    const auto state = to_state(client_.parts()->ask_for_ring());
    if (!state) return std::unexpected(state.error());
    return wire::encode(*state);
}

Result<RingView> Admin::ring_version(std::uint64_t number) {
    const auto state = to_state(client_.parts()->ask_for_ring());
    if (!state) return std::unexpected(state.error());
    const auto epoch = std::ranges::find(state->epochs, number, &Epoch::number);
    if (epoch == state->epochs.end())
        return fail(Code::bad_request, "there is no ring version " + std::to_string(number) +
                                           "; known versions are " +
                                           std::to_string(state->epochs.front().number) + " to " +
                                           std::to_string(state->head().number));
    return view_of(*state, *epoch);
}

Result<NodeStatus> Admin::status_at(const std::string& address) {
    return std::move(statuses_at({address}).front());
}

std::vector<Result<NodeStatus>> Admin::statuses_at(const std::vector<std::string>& addresses) {
    auto replies = each_as<wire::StatusReply>(*client_.parts(), addresses, wire::StatusRequest{});
    // The ring has a node's name and zone; a node that is in no ring reports its own.
    const auto state = to_state(client_.parts()->ask_for_ring());
    std::vector<Result<NodeStatus>> statuses;
    for (std::size_t at = 0; at < replies.size(); ++at) {
        if (!replies[at]) {
            statuses.emplace_back(std::unexpected(replies[at].error()));
            continue;
        }
        statuses.emplace_back(to_status(*replies[at], state ? &*state : nullptr));
        if (statuses.back()->node.name.empty())
            if (auto hello = hello_at(addresses[at]))
                statuses.back()->node = std::move(hello->node);
    }
    return statuses;
}

Result<Held> Admin::peek_at(const std::string& address, std::string_view key) {
    const auto exact = canonical(address);
    if (!exact) return std::unexpected(exact.error());
    // The ring has the nodes' names; without a ring they are shown by their ids.
    if (!client_.parts()->ring) (void)client_.parts()->learn_ring();
    auto reply = reply_as<wire::PeekReply>(
        client_.parts()->ask(wire::PeekRequest{std::string(key)}, *exact));
    if (!reply) return std::unexpected(reply.error());
    return to_held(std::move(*reply), client_.parts()->ring_routes);
}

Result<Admin::Stats> Admin::stats_at(const std::string& address) {
    return std::move(all_stats_at({address}).front());
}

std::vector<Result<Admin::Stats>> Admin::all_stats_at(const std::vector<std::string>& addresses) {
    std::vector<Result<Stats>> all;
    for (auto& reply :
         each_as<wire::StatsReply>(*client_.parts(), addresses, wire::StatsRequest{})) {
        all.push_back(reply ? Result<Stats>(Stats{}) : std::unexpected(reply.error()));
        if (!reply) continue;
        for (auto& stat : reply->stats) (*all.back())[std::move(stat.name)] = stat.value;
    }
    return all;
}

std::vector<Result<RequestSample>> Admin::samples_at(const std::vector<std::string>& addresses,
                                                     std::chrono::milliseconds duration) {
    const wire::StatsRequest request{static_cast<std::uint32_t>(duration.count())};
    std::vector<Result<RequestSample>> all;
    for (auto& reply : each_as<wire::StatsReply>(*client_.parts(), addresses, request)) {
        if (!reply) {
            all.emplace_back(std::unexpected(reply.error()));
            continue;
        }
        RequestSample sample{{}, reply->sampled, static_cast<double>(reply->sampled_us) / 1e6};
        for (auto& one : reply->samples)
            sample.requests.push_back({std::move(one.key), one.writes, std::move(one.client)});
        all.emplace_back(std::move(sample));
    }
    return all;
}

Result<unsigned> Admin::stage_join(const std::string& address, const JoinOptions& options) {
    const auto exact = canonical(address);
    if (!exact) return std::unexpected(exact.error());
    const auto hello = hello_at(*exact);
    if (!hello) return std::unexpected(hello.error());
    const auto view = ring();
    if (!view) return std::unexpected(view.error());

    NodeInfo joining = hello->node;
    if (!options.name.empty()) joining.name = options.name;
    if (!options.zone.empty()) joining.zone = options.zone;
    if (options.weight) joining.weight = *options.weight;
    if (const auto good = may_join(*hello, *exact, joining, *view); !good)
        return std::unexpected(good.error());
    if (const auto limited = pass_on_move_limit(*this, *client_.parts(), *exact); !limited)
        return std::unexpected(limited.error());

    wire::StageRequest request;
    request.kind = static_cast<std::uint8_t>(MemberOp::Kind::add);
    if (!from_hex(joining.id, request.node_id) || request.node_id.size() != 16)
        return fail(Code::internal, *exact + " returned no valid node id");
    request.name = joining.name;
    request.zone = joining.zone;
    request.weight = joining.weight;
    request.client_address = joining.client_address;
    request.peer_address = joining.peer_address;
    request.note = options.note;
    return client_.parts()->stage(std::move(request));
}

Result<unsigned> Admin::stage_leave(const NodeInfo& node, Leaving leaving,
                                    const std::string& note) {
    wire::StageRequest request;
    request.kind =
        static_cast<std::uint8_t>(leaving == Leaving::lost         ? MemberOp::Kind::lost
                                  : leaving == Leaving::hands_over ? MemberOp::Kind::remove
                                                                   : MemberOp::Kind::forced);
    if (leaving == Leaving::lost_without_majority)
        if (const auto able = check_replication(*client_.parts(), ring()); !able)
            return std::unexpected(able.error());
    if (!from_hex(node.id, request.node_id))
        return fail(Code::bad_request, node.id + " is not a node's id");
    request.note = note;
    return client_.parts()->stage(std::move(request));
}

Result<unsigned> Admin::stage_set(const NodeInfo& node, const std::string& note) {
    wire::StageRequest request;
    request.kind = static_cast<std::uint8_t>(MemberOp::Kind::set);
    if (!from_hex(node.id, request.node_id))
        return fail(Code::bad_request, node.id + " is not a node's id");
    request.name = node.name;
    request.zone = node.zone;
    request.weight = node.weight;
    request.client_address = node.client_address;
    request.peer_address = node.peer_address;
    request.note = note;
    return client_.parts()->stage(std::move(request));
}

Result<unsigned> Admin::stage_rebalance(const std::string& note) {
    const auto state = to_state(client_.parts()->ask_for_ring());
    if (!state) return std::unexpected(state.error());
    const Epoch& head = state->head();
    const PlacementOptions options{ids_of_out(*state, head)};
    if (place(head.members, head.partitions, head.copies, &head, options) == head.table) return 0;
    // Every change computes the placement again. This one alters no member, nor what is staged for
    // it.
    const std::vector<Member> members = members_to_be(*state);
    if (members.empty()) return fail(Code::refused, "all members are staged to leave");
    return stage_set(info_of(members.front()), note);
}

Result<unsigned> Admin::stage_replication(const Quorums& quorums, const std::string& note) {
    if (const auto able = check_replication(*client_.parts(), ring()); !able)
        return std::unexpected(able.error());
    const auto narrow = [](unsigned number) {
        return static_cast<std::uint16_t>(std::min<unsigned>(number, UINT16_MAX));
    };
    wire::StageRequest request;
    request.kind = static_cast<std::uint8_t>(MemberOp::Kind::replicate);
    request.note = note;
    request.copies = narrow(quorums.copies);
    request.read_quorum = narrow(quorums.read_quorum);
    request.write_quorum = narrow(quorums.write_quorum);
    return client_.parts()->stage(std::move(request));
}

Result<unsigned> Admin::stage_discard(bool head, const std::string& note) {
    wire::StageRequest request;
    request.kind = head ? wire::stage_cancel : wire::stage_discard;
    request.note = note;
    return client_.parts()->stage(std::move(request));
}

Result<Plan> Admin::plan() {
    auto planned = client_.parts()->ask(wire::PlanRequest{});
    const std::string address = planned.address;
    const auto reply = reply_as<wire::PlanReply>(std::move(planned));
    if (!reply) return std::unexpected(reply.error());
    const auto epoch = wire::decode_epoch(reply->epoch);
    if (!epoch) return std::unexpected(unreadable_ring(address, epoch.error()));
    // From the same node, because another one's ring may be older.
    const auto state = to_state(client_.parts()->ask(
        wire::RingRequest{.rules = true, .replication = true, .tags = true}, address));
    if (!state) return std::unexpected(state.error());
    if (epoch->parent != wire::digest_of(state->head()))
        return std::unexpected(Error{
            Code::stale_plan, "the ring changed while it was planned on; plan again", address});
    return plan_of(*state, *epoch, reply->plan);
}

Result<Plan> Admin::plan_cancel() {
    auto state = to_state(client_.parts()->ask_for_ring());
    if (!state) return std::unexpected(state.error());
    const auto kept = kept_by_cancel(*state);
    if (!kept) return std::unexpected(kept.error());
    dynamo::stage_discard(*state, state->head().members.front().id, *kept, {}, 0);
    const auto planned = dynamo::plan(*state, wire::digest_of(state->head()));
    if (!planned) return std::unexpected(planned.error());
    return plan_of(*state, *planned, {});
}

Result<std::uint64_t> Admin::commit(const std::string& plan_id, std::uint64_t accept_loss) {
    const auto reply = reply_as<wire::CommitReply>(
        client_.parts()->ask(wire::CommitRequest{plan_id, accept_loss, process_identity().user}));
    if (!reply) return std::unexpected(reply.error());
    return reply->ring;
}

}  // namespace dynamo
