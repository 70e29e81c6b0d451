#include "tests/sim/ring_changes.h"

#include <algorithm>

#include "libdynamo/wire/state_codec.h"
#include "tests/sim/describe.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// In the first ones reads meet writes.
constexpr Replication replications[] = {{3, 2, 2}, {3, 1, 3}, {3, 3, 1}, {1, 1, 1}, {2, 1, 2},
                                        {2, 2, 1}, {2, 2, 2}, {4, 2, 3}, {5, 3, 3}, {5, 1, 5},
                                        {3, 1, 1}, {3, 1, 2}, {2, 1, 1}, {5, 2, 2}};
constexpr std::size_t strict_replications = 10;

}  // namespace

wire::StageRequest request_for(const Member& member, MemberOp::Kind kind) {
    wire::StageRequest request;
    request.kind = static_cast<std::uint8_t>(kind);
    request.node_id = Bytes(member.id.bytes());
    request.name = member.name;
    request.zone = member.zone;
    request.weight = member.weight;
    request.client_address = member.client_address;
    request.peer_address = member.peer_address;
    return request;
}

wire::StageRequest request_for(const Replication& replication) {
    return {.kind = static_cast<std::uint8_t>(MemberOp::Kind::replicate),
            .copies = replication.copies,
            .read_quorum = replication.read_quorum,
            .write_quorum = replication.write_quorum};
}

wire::CommitOutRequest toggle_out(const RingState& ring, const NodeId& node) {
    std::set<NodeId> out = ids_of_out(ring, ring.head());
    if (out.erase(node) == 0) out.insert(node);
    wire::CommitOutRequest request{.ring = ring.head().number};
    for (const NodeId& id : out) request.out.emplace_back(id.bytes());
    return request;
}

std::optional<wire::CommitRequest> commit_at(const Process& process) {
    const RingState* ring = process.node() ? process.node()->ring() : nullptr;
    if (!ring) return std::nullopt;
    const auto planned = plan(*ring, wire::digest_of(ring->head()));
    if (!planned) return std::nullopt;
    return wire::CommitRequest{wire::plan_id(*planned), short_partitions(*ring, *planned).size()};
}

void RingChanges::schedule() {
    if (world_.setup.has(Fault::new_machines)) return;
    for (unsigned number = 0; number < world_.setup.ring_changes; ++number) {
        Random random = world_.chance.at(Stream::ring, number);
        const auto within = static_cast<std::uint64_t>(world_.setup.chaos.count());
        const auto at = Duration(static_cast<Duration::rep>(random.below(within)));
        world_.timeline.after(at, [this, random] { begin(random); });
        if (world_.setup.stacks)
            world_.timeline.after(at + milliseconds(100), [this, number] {
                stack(5, world_.chance.at(Stream::targets, number));
            });
        Random rules = world_.chance.at(Stream::rules, number);
        if (!rules.chance(0.3)) continue;
        const milliseconds later(rules.below(600));
        world_.timeline.after(at + later, [this, rules] { commit_rule(rules); });
    }
}

std::optional<unsigned> RingChanges::member_up(Random& random) const {
    std::vector<unsigned> up;
    for (unsigned i = 0; i < cluster_.size(); ++i) {
        const Process& process = cluster_.process(i);
        const RingState* ring = process.node() ? process.node()->ring() : nullptr;
        if (ring && std::ranges::binary_search(ring->head().members, process.id(), {}, &Member::id))
            up.push_back(i);
    }
    if (up.empty()) return std::nullopt;
    return up[random.below(up.size())];
}

std::vector<unsigned> RingChanges::spares() const {
    std::vector<unsigned> never_joined;
    for (unsigned i = 0; i < cluster_.size(); ++i)
        if (cluster_.process(i).node() && !cluster_.process(i).node()->ring())
            never_joined.push_back(i);
    return never_joined;
}

std::vector<unsigned> RingChanges::replace(unsigned via, const std::vector<unsigned>& leavers,
                                           Random random) {
    std::vector<unsigned> joiners = spares();
    if (joiners.size() < leavers.size()) return {};
    while (joiners.size() > leavers.size())
        joiners.erase(joiners.begin() + static_cast<std::ptrdiff_t>(random.below(joiners.size())));
    for (const unsigned joiner : joiners)
        stage(via, request_for(self(joiner), MemberOp::Kind::add));
    for (const unsigned leaver : leavers)
        stage(via, request_for(self(leaver), MemberOp::Kind::remove));
    world_.timeline.after(milliseconds(20), [this, via] { commit(via); });
    return joiners;
}

void RingChanges::stage(unsigned via, const wire::StageRequest& request) {
    cluster_.ask(operator_end, via, {++asked_, seconds(2), {}, request});
}

void RingChanges::begin(Random random) {
    if (world_.setup.tempts_voters && random.chance(0.7)) return tempt(random);
    const auto via = member_up(random);
    if (!via) return;
    const RingState& ring = *cluster_.process(*via).node()->ring();
    std::vector<const Member*> members;
    for (const Member& member : ring.head().members) members.push_back(&member);
    auto kind = static_cast<Kind>(random.below(5));
    if (const Setup& setup = world_.setup; setup.replicates && random.chance(0.7)) {
        const std::size_t choices =
            setup.r + setup.w > setup.copies ? strict_replications : std::size(replications);
        stage(*via, request_for(replications[random.below(choices)]));
        if (kind == Kind::cancel || random.chance(0.7)) kind = Kind::replicate;
    }
    if (kind == Kind::cancel) {
        wire::StageRequest request;
        request.kind = wire::stage_cancel;
        stage(*via, request);
    }
    if (kind == Kind::join || kind == Kind::replace)
        if (const auto joiners = spares(); !joiners.empty())
            stage(*via,
                  request_for(self(joiners[random.below(joiners.size())]), MemberOp::Kind::add));
    if ((kind == Kind::leave || kind == Kind::replace) && members.size() > 1)
        stage(*via, request_for(*members[random.below(members.size())], MemberOp::Kind::remove));
    if (kind == Kind::weigh) weigh(*via, *members[random.below(members.size())], random);
    if (world_.trace.wordy())
        world_.say("the operator changes the ring through " + node_name(*via));
    const unsigned at = *via;
    const milliseconds wait(20 + random.below(400));
    world_.timeline.after(wait, [this, at] { commit(at); });
    // Now and then another operator commits something else at the same time, or the same, or what
    // the other node knows of it.
    if (random.chance(0.3)) return duel(at, wait, random);
    if (!random.chance(0.4)) return;
    auto commit_elsewhere = [this, random]() mutable {
        if (const auto other = member_up(random)) commit(*other);
    };
    world_.timeline.after(milliseconds(20 + random.below(1500)), commit_elsewhere);
}

void RingChanges::stack(unsigned changes, Random random) {
    note_lists();
    if (changes == 0) return;
    if (const auto via = member_up(random)) stage_target(*via, random);
    const milliseconds later(40 + random.below(random.chance(0.8) ? 60 : 3000));
    world_.timeline.after(later, [this, changes, random] { stack(changes - 1, random); });
}

void RingChanges::stage_target(unsigned via, Random& random) {
    const RingState& ring = *cluster_.process(via).node()->ring();
    const auto& members = ring.head().members;
    const Member member = members[random.below(members.size())];
    const OutMembers out = out_members(ring, ring.head());
    // The limit stays, so it must leave time for all keys.
    if (world_.setup.cold_keys == 0 && random.chance(0.2))
        cluster_.ask(operator_end, static_cast<unsigned>(random.below(cluster_.size())),
                     {++asked_, seconds(2), {}, wire::LimitMovesRequest{16U << 10}});
    const auto joiners = spares();
    const std::uint64_t kind = random.below(8);
    if (kind == 0 || kind > 5) {
        const NodeId node = out.empty() ? member.id : out.begin()->first;
        cluster_.ask(operator_end, via, {++asked_, seconds(5), {}, toggle_out(ring, node)});
        return;
    }
    if (kind == 1 && !joiners.empty())
        stage(via, request_for(self(joiners[random.below(joiners.size())]), MemberOp::Kind::add));
    else if (kind == 2 && members.size() > 1)
        stage(via, request_for(member, MemberOp::Kind::remove));
    else if (kind == 3)
        weigh(via, member, random);
    else if (!out.empty() && random.chance(0.7))
        stage(via, request_for(out.begin()->second.subject, MemberOp::Kind::in));
    else
        stage(via, request_for(member, MemberOp::Kind::out));
    world_.timeline.after(milliseconds(20), [this, via] { commit(via); });
}

void RingChanges::note_lists() {
    const Routes& routes = cluster_.routes();
    if (std::ranges::any_of(routes.moving(), [&](std::uint16_t partition) {
            return routes.lists(partition).size() >= max_live_lists;
        }))
        world_.marks.hit(Mark::three_changes_stacked);
}

void RingChanges::weigh(unsigned via, const Member& member, Random& random) {
    Member changed = member;
    changed.weight = 50U << random.below(3);
    stage(via, request_for(changed, MemberOp::Kind::set));
}

/// They do not hear each other, and who votes for both may start anew in between, so that only what
/// it remembers of its votes keeps two rings apart.
void RingChanges::duel(unsigned first, milliseconds wait, Random random) {
    const auto second = member_up(random);
    const auto voter = member_up(random);
    if (!second || *second == first) return;
    cut_for(first, *second, wait, milliseconds(random.below(1000)));
    const milliseconds asks = wait + milliseconds(random.below(random.chance(0.5) ? 5 : 300));
    world_.timeline.after(asks,
                          [this, at = *second, random]() mutable { change_weight(at, random); });
    if (random.chance(0.4)) return;
    const milliseconds dies = wait + milliseconds(random.below(10));
    world_.timeline.after(dies, [this, at = *voter] { cluster_.process(at).kill(); });
    world_.timeline.after(dies + milliseconds(20),
                          [this, at = *voter] { cluster_.process(at).start(); });
}

void RingChanges::change_weight(unsigned via, Random& random) {
    const Node* node = cluster_.process(via).node();
    if (!node || !node->ring()) return;
    const auto& members = node->ring()->head().members;
    weigh(via, members[random.below(members.size())], random);
    world_.timeline.after(milliseconds(5), [this, via] { commit(via); });
}

/// The voter starts anew once it has voted for the first, and hears the second alone from then on.
void RingChanges::tempt(Random random) {
    const auto first = member_up(random);
    const auto second = member_up(random);
    const auto voter = member_up(random);
    if (!first || *first == *second || *first == *voter || *second == *voter) return;
    cut_for(*first, *second, Duration{0}, seconds(1));
    change_weight(*first, random);
    await_vote({*first, *second, *voter, world_.timeline.now() + milliseconds(200)}, random);
}

void RingChanges::await_vote(const Temptation& temptation, Random random) {
    if (world_.timeline.now() >= temptation.until) return;
    Process& voter = cluster_.process(temptation.voter);
    if (!voter.node() || !voter.node()->vote_open()) {
        world_.timeline.after(milliseconds(1),
                              [this, temptation, random] { await_vote(temptation, random); });
        return;
    }
    voter.kill();
    // What it has said is still on its way, and chooses the first one's ring.
    cut_for(temptation.first, temptation.voter, milliseconds(15), milliseconds(800));
    world_.timeline.after(milliseconds(20), [&voter] { voter.start(); });
    world_.timeline.after(milliseconds(25), [this, at = temptation.second, random]() mutable {
        change_weight(at, random);
    });
}

void RingChanges::cut_for(unsigned one, unsigned other, Duration wait, Duration lasts) {
    world_.timeline.after(wait, [this, one, other] {
        cluster_.network().cut(one, other);
        cluster_.network().cut(other, one);
    });
    world_.timeline.after(wait + lasts, [this, one, other] {
        cluster_.network().heal(one, other);
        cluster_.network().heal(other, one);
    });
}

void RingChanges::commit(unsigned via) {
    if (const auto request = commit_at(cluster_.process(via)))
        cluster_.ask(operator_end, via, {++asked_, seconds(5), {}, *request});
}

void RingChanges::commit_rule(Random random) {
    const auto via = member_up(random);
    if (!via) return;
    const RingState& ring = *cluster_.process(*via).node()->ring();
    if (is_moving(ring) || !staged(ring).empty()) world_.marks.hit(Mark::rule_beside_change);
    const wire::CommitRuleRequest request{ring.head().number, "unused/" + std::to_string(++asked_)};
    cluster_.ask(operator_end, *via, {asked_, seconds(5), {}, request});
}

void RingChanges::conclude() {
    const RingState& known = cluster_.known_ring();
    // No operator removes one.
    for (const Epoch& epoch : known.epochs)
        for (const PrefixRule& one : epoch.rules)
            if (one.prefix.starts_with("unused/") &&
                std::ranges::count(known.head().rules, one) == 0)
                world_.verdict.fail(rule::ring, {}, "a committed rule is gone: " + one.prefix);
    std::set<NodeId> was_out;
    for (const Epoch& epoch : known.epochs) {
        const std::set<NodeId> out = ids_of_out(known, epoch);
        for (const std::uint16_t index : epoch.table) {
            if (index == Epoch::nobody) continue;
            const Member& owner = epoch.members[index];
            if (out.contains(owner.id))
                world_.verdict.fail(rule::ring, {}, owner.name + " is out, and owns a partition");
            if (was_out.erase(owner.id) > 0) world_.marks.hit(Mark::taken_out_and_in);
        }
        was_out.insert(out.begin(), out.end());
    }
    const std::uint64_t last = cluster_.known_ring().head().number;
    for (const auto& [issuer, operations] : cluster_.known_ring().history)
        for (const MemberOp& operation : operations)
            if (operation.kind == MemberOp::Kind::discard)
                world_.marks.hit(Mark::change_taken_back);
    for (const Epoch& epoch : cluster_.known_ring().epochs)
        if (epoch.read_quorum != 0) world_.marks.hit(Mark::replication_changed);
    if (last > 2) world_.marks.hit(Mark::ring_changed, last - 2);
}

std::string ring_not_at_rest(Scene& scene) {
    const Cluster& cluster = scene.cluster;
    const Routes& routes = cluster.routes();
    RingState known = cluster.known_ring();
    forget_rings(known, scene.world.setup.kept_rings);
    if (!routes.moving().empty())
        return std::to_string(routes.moving().size()) + " partitions still move";
    for (const unsigned node : scene.alive) {
        const Process& process = cluster.process(node);
        // What it holds is nobody's any more.
        if (routes.is_lost(process.id())) continue;
        const RingState* ring = process.node() ? process.node()->ring() : nullptr;
        if (!ring) {
            if (routes.is_member(process.id())) return node_name(node) + " has no ring";
            continue;
        }
        if (process.node()->vote_open()) return node_name(node) + " waits for the end of a vote";
        if (*ring != known) return node_name(node) + " has another ring";
        if (routes.find(process.id()) && !routes.is_member(process.id()))
            return node_name(node) + " was removed and has not handed over what it holds";
        for (const Bytes& key : scene.keys)
            if (!routes.is_owner(process.id(), routes.partition_of(position_of(key))) &&
                scene.cluster.stored(node, key))
                return node_name(node) + " still holds " + key;
    }
    return {};
}

}  // namespace dynamo::sim
