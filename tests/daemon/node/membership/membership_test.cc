#include "daemon/node/membership/membership.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>

#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {
namespace {

/// Members of several nodes, and the post between them.
class GossipNetwork {
  public:
    struct GossipNode {
        NodeFixture work;
        Membership members;
        std::optional<RingState> saved;
        GossipNode(NodeOptions options, std::optional<RingState> ring)
            : work(std::move(options)), members(work.runtime, std::move(ring)) {
            save();
        }

        void save() {
            const auto done = work.save();
            if (!done || !done->ring) return;
            saved = done->ring;
            members.on_ring_saved(*done->ring);
        }
        Result<wire::StageReply> stage(const wire::StageRequest& request) {
            auto reply = members.stage(request);
            save();
            return reply;
        }
        void on(const wire::PeerEnvelope& from, const auto& message) {
            members.on(from, message);
            save();
        }
    };

    GossipNode& add(NodeOptions options, std::optional<RingState> ring = {}) {
        nodes_.push_back(std::make_unique<GossipNode>(std::move(options), std::move(ring)));
        return *nodes_.back();
    }

    /// Delivers all gossip, and what it causes; returns how many messages there were.
    std::size_t settle() {
        std::size_t delivered = 0;
        for (bool moved = true; moved;) {
            moved = false;
            for (auto& from : nodes_)
                for (auto& to : from->work.said()) moved = deliver(*from, to) || moved, ++delivered;
        }
        return delivered;
    }

    void pass(Duration time) {
        for (auto& node : nodes_) {
            node->work.pass(time);
            node->members.tick();
            node->save();
        }
        settle();
    }

    static wire::PeerEnvelope envelope(const GossipNode& from) {
        const NodeRuntime& runtime = from.work.runtime;
        wire::PeerEnvelope envelope;
        if (!runtime.cluster.is_none()) envelope.cluster = Bytes(runtime.cluster.bytes());
        envelope.from = Bytes(runtime.self().bytes());
        envelope.peer_address = runtime.options.self.peer_address;
        envelope.ring = runtime.routes.number();
        envelope.fingerprint = runtime.routes.fingerprint();
        return envelope;
    }

  private:
    bool deliver(const GossipNode& from, const Outbox::ToPeer& letter) {
        for (auto& to : nodes_) {
            const Member& self = to->work.runtime.options.self;
            if (letter.node.is_none() ? self.peer_address != letter.address
                                      : self.id != letter.node)
                continue;
            if (const auto* digest = std::get_if<wire::GossipDigest>(&letter.message))
                to->on(envelope(from), *digest);
            if (const auto* state = std::get_if<wire::GossipState>(&letter.message))
                to->on(envelope(from), *state);
            return true;
        }
        return false;
    }

    std::vector<std::unique_ptr<GossipNode>> nodes_;
};

wire::PeerEnvelope envelope_of(unsigned index) {
    return {.from = Bytes(node_id(index).bytes()), .peer_address = member(index).peer_address};
}

NodeOptions waiting_options(unsigned index) {
    NodeOptions options = options_of(index);
    options.seeds = {member(0).peer_address};
    return options;
}

wire::StageRequest join_request(unsigned index) {
    const Member joining = member(index);
    return {1,   Bytes(joining.id.bytes()), joining.name,         "",
            100, joining.client_address,    joining.peer_address, ""};
}

/// Why a result failed, as the code's name; "ok" when it did not.
template <typename T>
std::string outcome(const Result<T>& result) {
    return result ? "ok" : std::string(name_of(result.error().code));
}

/// As if all had voted for the present plan.
Result<void> commit_planned(GossipNetwork::GossipNode& node) {
    Membership& members = node.members;
    const auto planned = members.plan();
    if (!planned) return std::unexpected(planned.error());
    const auto epoch = members.proposed({planned->plan});
    if (!epoch) return std::unexpected(epoch.error());
    auto chosen = members.chosen(wire::encode(*epoch));
    node.save();
    return chosen;
}

// ----------------------------------------------------------------------------- beginnings

TEST(members, found_a_cluster_without_seeds_and_have_it_persisted) {
    GossipNetwork network;
    auto& founder = network.add(options_of(0));
    EXPECT_TRUE(founder.members.joined());
    ASSERT_TRUE(founder.saved.has_value());
    EXPECT_EQ(*founder.saved, *founder.members.ring());
    EXPECT_EQ(founder.work.runtime.routes.number(), 1u);
    EXPECT_EQ(founder.work.runtime.cluster, founder.members.ring()->cluster);
}

TEST(members, take_up_a_persisted_ring_without_persisting_it_again) {
    GossipNetwork network;
    auto& node = network.add(options_of(1), ring_of(3));
    EXPECT_TRUE(node.members.joined());
    EXPECT_FALSE(node.saved.has_value());
    EXPECT_EQ(node.work.runtime.routes.number(), 2u);
}

TEST(members, warn_when_started_at_another_address_than_the_ring_names) {
    GossipNetwork network;
    NodeOptions options = options_of(1);
    options.self.peer_address = "10.9.9.9:7101";
    auto& moved = network.add(options, ring_of(3));
    EXPECT_EQ(moved.work.logged("(peers: 10.9.9.9:7101), and the ring names"), 0u)
        << "another daemon may be the member";
    EXPECT_EQ(moved.members.warnings().size(), 1u);
    EXPECT_EQ(network.add(options_of(2), ring_of(3)).work.logged("the ring names"), 0u);
}

TEST(members, wait_and_ask_their_seed) {
    GossipNetwork network;
    auto& waiting = network.add(waiting_options(1));
    EXPECT_FALSE(waiting.members.joined());
    EXPECT_EQ(waiting.members.ring(), nullptr);
    EXPECT_EQ(waiting.members.wake_at(), waiting.work.runtime.now.instant);
    waiting.members.tick();
    const auto said = waiting.work.said();
    ASSERT_EQ(said.size(), 2u) << "whether it is there, and whether it names this node";
    EXPECT_EQ(said[1].address, member(0).peer_address);
    EXPECT_TRUE(std::get<wire::GossipDigest>(said[1].message).root.empty());
    waiting.members.tick();
    EXPECT_TRUE(waiting.work.said().empty()) << "a tick that comes early does nothing";
}

TEST(members, gossip_with_nobody_while_alone) {
    GossipNetwork network;
    NodeOptions options = options_of(0);
    auto& founder = network.add(options);
    EXPECT_LT(founder.members.wake_at(), Instant::max()) << "other parts need the tick";
    options.seeds = {"10.0.0.1"};  // its own address, with the port left out
    auto& own_seed = network.add(options, ring_of(1));
    EXPECT_LE(own_seed.members.wake_at(), own_seed.work.runtime.now.instant);
    own_seed.members.tick();
    EXPECT_TRUE(own_seed.work.said().empty());
}

// ----------------------------------------------------------------------------- changes

TEST(members, form_a_ring_that_all_new_members_learn_at_once) {
    GossipNetwork network;
    auto& founder = network.add(options_of(0));
    auto& second = network.add(waiting_options(1));
    auto& third = network.add(waiting_options(2));
    ASSERT_EQ(outcome(founder.stage(join_request(1))), "ok");
    const auto staged_two = founder.stage(join_request(2));
    ASSERT_EQ(outcome(staged_two), "ok");
    EXPECT_EQ(staged_two->staged, 2u);
    founder.work.runtime.outbox.clear();
    founder.saved.reset();
    const auto committed = commit_planned(founder);
    ASSERT_EQ(outcome(committed), "ok");
    EXPECT_EQ(founder.members.ring()->head().number, 2u);
    EXPECT_TRUE(founder.saved.has_value());
    network.settle();
    for (auto* node : {&second, &third}) {
        EXPECT_TRUE(node->members.joined());
        ASSERT_TRUE(node->saved.has_value());
        EXPECT_EQ(*node->saved, *founder.members.ring());
        EXPECT_EQ(node->work.runtime.routes.members().size(), 3u);
    }
    EXPECT_EQ(founder.members.ring()->head().proposer, node_id(0));
    EXPECT_TRUE(validate(*founder.members.ring()).has_value());
}

TEST(members, use_and_tell_a_change_only_when_it_is_saved) {
    GossipNetwork network;
    auto& node = network.add(options_of(0), ring_of(3));
    ASSERT_EQ(outcome(node.members.stage(join_request(5))), "ok");
    EXPECT_TRUE(node.members.is_saving_change());
    EXPECT_EQ(*node.members.ring(), ring_of(3));
    EXPECT_TRUE(node.work.said().empty());
    node.save();
    EXPECT_FALSE(node.members.is_saving_change());
    EXPECT_EQ(staged(*node.members.ring()).size(), 1u);
    EXPECT_EQ(node.work.said_of<wire::GossipState>().size(), 2u);
}

TEST(members, gather_notes_of_progress_while_a_save_runs) {
    GossipNetwork network;
    auto& node = network.add(options_of(0), ring_of(3));
    ASSERT_EQ(outcome(node.stage(join_request(5))), "ok");
    ASSERT_EQ(outcome(commit_planned(node)), "ok");
    NodeRuntime& runtime = node.work.runtime;
    std::vector<std::uint16_t> noted;
    const auto hear_note = [&](std::uint16_t partition) {
        RingState theirs = *node.members.ring();
        ASSERT_TRUE(note_synced(theirs, node_id(5), partition));
        node.members.on(envelope_of(5), wire::GossipState{wire::encode(theirs), false});
        runtime.saves.gather(runtime.outbox);
        (void)runtime.saves.begin();
        noted.push_back(partition);
    };
    const auto in_force = [&] {
        return std::ranges::count_if(noted, [&](std::uint16_t partition) {
            return runtime.routes.is_synced(node_id(5), partition);
        });
    };
    for (const std::uint16_t partition : runtime.routes.owned_by(node_id(5))) hear_note(partition);
    ASSERT_GE(noted.size(), 3u);
    EXPECT_FALSE(node.members.is_saving_change());
    EXPECT_EQ(in_force(), 0);
    node.members.on_ring_saved(*runtime.saves.end().ring);
    EXPECT_EQ(in_force(), 1);
    node.save();
    EXPECT_EQ(in_force(), std::ssize(noted)) << "one save for all that came meanwhile";
    EXPECT_EQ(node.members.unsaved(), nullptr);
}

TEST(members, reach_a_new_member_by_gossip_when_the_first_message_is_lost) {
    GossipNetwork network;
    auto& founder = network.add(options_of(0));
    auto& second = network.add(waiting_options(1));
    ASSERT_EQ(outcome(founder.stage(join_request(1))), "ok");
    ASSERT_EQ(outcome(commit_planned(founder)), "ok");
    founder.work.said();  // lost
    network.pass(1s);
    EXPECT_TRUE(second.members.joined());
}

TEST(members, plan_the_same_until_something_else_is_staged) {
    GossipNetwork network;
    auto& founder = network.add(options_of(0));
    ASSERT_EQ(outcome(founder.stage(join_request(1))), "ok");
    const auto first = founder.members.plan();
    ASSERT_EQ(outcome(first), "ok");
    EXPECT_EQ(founder.members.plan()->plan, first->plan);
    EXPECT_EQ(wire::plan_id(*wire::decode_epoch(first->epoch)), first->plan);
    ASSERT_EQ(outcome(founder.stage(join_request(2))), "ok");
    EXPECT_NE(founder.members.plan()->plan, first->plan);
    EXPECT_EQ(outcome(founder.members.proposed({first->plan})), "stale_plan");
    EXPECT_EQ(founder.members.ring()->head().number, 1u);
}

TEST(members, refuse_to_take_back_what_takes_a_change_back) {
    GossipNetwork network;
    auto& node = network.add(options_of(0), ring_of(3));
    const wire::StageRequest cancel{.kind = wire::stage_cancel};
    ASSERT_EQ(outcome(node.stage(join_request(5))), "ok");
    ASSERT_EQ(outcome(commit_planned(node)), "ok");
    ASSERT_EQ(outcome(node.stage(cancel)), "ok");
    EXPECT_EQ(outcome(node.stage(cancel)), "ok") << "it is not committed yet";
    ASSERT_EQ(outcome(commit_planned(node)), "ok");
    ASSERT_TRUE(is_moving(*node.members.ring()));
    EXPECT_EQ(outcome(node.stage(cancel)), "refused") << "who has heard no answer says it again";
    EXPECT_EQ(node.members.ring()->head().members.size(), 3u);
}

TEST(members, refuse_to_plan_or_commit_when_nothing_is_staged) {
    GossipNetwork network;
    auto& founder = network.add(options_of(0));
    EXPECT_EQ(outcome(founder.members.plan()), "refused");
    EXPECT_EQ(outcome(founder.members.proposed({"p-00000000"})), "stale_plan")
        << "it was committed or discarded since";
}

TEST(members, follow_a_ring_with_none_that_was_planned_on_another) {
    GossipNetwork network;
    auto& node = network.add(options_of(0), ring_of(3));
    ASSERT_EQ(outcome(node.stage(join_request(5))), "ok");
    const auto epoch = node.members.proposed({node.members.plan()->plan});
    ASSERT_EQ(outcome(epoch), "ok");
    EXPECT_TRUE(node.members.may_follow(wire::encode(*epoch)));
    Epoch other = *epoch;
    other.parent[0] ^= 1;
    EXPECT_FALSE(node.members.may_follow(wire::encode(other)));
    EXPECT_FALSE(node.members.may_follow("no epoch"));
    EXPECT_EQ(outcome(node.members.chosen(wire::encode(*epoch))), "ok");
    EXPECT_FALSE(node.members.may_follow(wire::encode(*epoch))) << "a number is given once";
}

TEST(members, take_no_change_while_waiting) {
    GossipNetwork network;
    auto& waiting = network.add(waiting_options(1));
    EXPECT_EQ(outcome(waiting.stage(join_request(2))), "not_joined");
    EXPECT_EQ(outcome(waiting.members.plan()), "not_joined");
    EXPECT_EQ(outcome(waiting.members.proposed({"p-00000000"})), "not_joined");
}

TEST(members, take_what_is_staged_already_for_done) {
    GossipNetwork network;
    auto& node = network.add(options_of(0), ring_of(3));
    wire::StageRequest leave;
    leave.kind = 2;
    leave.node_id = Bytes(node_id(2).bytes());
    for (const wire::StageRequest& request : {join_request(5), leave}) {
        const auto first = node.stage(request);
        ASSERT_TRUE(first.has_value());
        const auto again = node.stage(request);
        ASSERT_TRUE(again.has_value()) << "the answer was lost, and it is asked once more";
        EXPECT_EQ(again->staged, first->staged);
    }
    EXPECT_EQ(outcome(node.stage(join_request(5))), "ok");
}

TEST(members, stage_only_what_makes_sense) {
    GossipNetwork network;
    auto& founder = network.add(options_of(0));
    ASSERT_EQ(outcome(founder.stage(join_request(1))), "ok");
    const auto with = [](unsigned index, auto change) {
        wire::StageRequest request = join_request(index);
        change(request);
        return request;
    };
    using Request = wire::StageRequest;
    const std::vector<std::pair<Request, std::string>> cases = {
        {with(2, [](Request& r) { r.node_id = "short"; }), "bad_request"},
        {with(2, [](Request& r) { r.node_id = Bytes(16, '\0'); }), "bad_request"},
        {with(2, [](Request& r) { r.name.clear(); }), "bad_request"},
        {with(2, [](Request& r) { r.name = "two words"; }), "bad_request"},
        {with(2, [](Request& r) { r.name = std::string(65, 'x'); }), "bad_request"},
        {with(2, [](Request& r) { r.zone = "rack\n1"; }), "bad_request"},
        {with(2, [](Request& r) { r.weight = 0; }), "bad_request"},
        {with(2, [](Request& r) { r.weight = 10'001; }), "bad_request"},
        {with(2, [](Request& r) { r.client_address = "[::1"; }), "bad_request"},
        {with(2, [](Request& r) { r.peer_address = "*:7101"; }), "bad_request"},
        {with(2, [](Request& r) { r.peer_address = "10.0.0.3:0"; }), "bad_request"},
        {with(2, [](Request& r) { r.note = std::string(257, 'x'); }), "bad_request"},
        {with(2, [](Request& r) { r.kind = 9; }), "bad_request"},
        {with(2, [](Request& r) { r.kind = 2; }), "refused"},
        {with(2, [](Request& r) { r.kind = 3; }), "refused"},
        {with(2, [](Request& r) { r.name = "n1"; }), "refused"},
        {with(2, [](Request& r) { r.name = "n2"; }), "refused"},
        {with(2, [](Request& r) { r.peer_address = member(0).peer_address; }), "refused"},
        {with(0, [](Request&) {}), "refused"},
        {with(1, [](Request& r) { r.weight = 200; }), "refused"},
        {with(1, [](Request& r) { r.kind = 3, r.weight = 10'000; }), "ok"},
        {with(1, [](Request& r) { r = {2, r.node_id, "", "", 0, "", "", ""}; }), "ok"},
        {with(1, [](Request&) {}), "ok"},
        {with(2, [](Request& r) { r.client_address = "10.0.0.3"; }), "ok"},
    };
    for (std::size_t i = 0; i < cases.size(); ++i)
        EXPECT_EQ(outcome(founder.stage(cases[i].first)), cases[i].second) << "case " << i;
    EXPECT_TRUE(validate(*founder.members.ring()).has_value());
    EXPECT_EQ(outcome(commit_planned(founder)), "ok");
    EXPECT_EQ(founder.work.runtime.routes.members().size(), 3u);
}

// ----------------------------------------------------------------------------- gossip

TEST(members, converge_whoever_gossips_first) {
    GossipNetwork network;
    const RingState ring = ring_of(5);
    std::vector<GossipNetwork::GossipNode*> houses;
    for (unsigned i = 0; i < 5; ++i) houses.push_back(&network.add(options_of(i), ring));
    // Three of them are told something that the others do not know.
    for (unsigned i = 0; i < 3; ++i)
        ASSERT_EQ(outcome(houses[i]->stage(join_request(10 + i))), "ok");
    for (int second = 0; second < 30; ++second) network.pass(1s);
    for (auto* node : houses) {
        EXPECT_EQ(*node->members.ring(), *houses[0]->members.ring());
        EXPECT_EQ(*node->saved, *node->members.ring());
    }
    EXPECT_EQ(staged(*houses[4]->members.ring()).size(), 3u);
    // Equal states have nothing more to say than their digests.
    const std::uint64_t states = houses[0]->work.runtime.counters.of("gossip.states_sent");
    network.pass(1s);
    EXPECT_EQ(houses[0]->work.runtime.counters.of("gossip.states_sent"), states);
}

TEST(members, tell_a_stray_node_nothing) {
    GossipNetwork network;
    auto& founder = network.add(options_of(0));
    auto& stray = network.add(waiting_options(1));
    network.pass(1s);
    EXPECT_FALSE(stray.members.joined());
    EXPECT_EQ(founder.work.runtime.counters.of("gossip.states_sent"), 0u);
}

TEST(members, do_not_join_a_ring_that_does_not_name_them) {
    GossipNetwork network;
    auto& stray = network.add(waiting_options(7));
    auto& other = network.add(options_of(0), ring_of(3));
    stray.on(GossipNetwork::envelope(other), wire::GossipState{wire::encode(ring_of(3)), true});
    EXPECT_EQ(stray.members.ring(), nullptr);
    EXPECT_FALSE(stray.saved.has_value());
}

TEST(members, join_only_the_cluster_that_they_were_started_for) {
    GossipNetwork network;
    NodeOptions options = waiting_options(1);
    options.refuse_other_name = true;
    options.founding.name = "orders";
    auto& choosy = network.add(options);
    auto& other = network.add(options_of(0), ring_of(3));
    for (int i = 0; i < 3; ++i)
        choosy.on(GossipNetwork::envelope(other),
                  wire::GossipState{wire::encode(ring_of(3)), false});
    EXPECT_EQ(choosy.members.ring(), nullptr);
    EXPECT_EQ(choosy.work.logged("was started for cluster orders"), 1u);
    ClusterSettings orders{.name = "orders", .partitions = 8};
    choosy.on(GossipNetwork::envelope(other),
              wire::GossipState{wire::encode(ring_of(3, orders)), false});
    EXPECT_TRUE(choosy.members.joined());
}

TEST(members, refuse_another_cluster_and_say_so_once) {
    GossipNetwork network;
    auto& ours = network.add(options_of(0), ring_of(3));
    NodeOptions options = options_of(40);
    options.seeds = {member(0).peer_address};
    RingState foreign =
        found(ClusterId::from("another cluster!"), {.partitions = 8}, member(40), 1);
    auto& theirs = network.add(options, foreign);
    const RingState before = *ours.members.ring();
    for (int i = 0; i < 5; ++i) network.pass(1s);
    EXPECT_EQ(*ours.members.ring(), before);
    EXPECT_EQ(*theirs.members.ring(), foreign);
    EXPECT_GE(ours.work.runtime.counters.of("gossip.refused"), 5u);
    EXPECT_EQ(ours.work.logged("belongs to another cluster"), 1u);
    // Even when the envelope does not admit it.
    wire::PeerEnvelope disguised = GossipNetwork::envelope(theirs);
    disguised.cluster.clear();
    ours.on(disguised, wire::GossipState{wire::encode(foreign), true});
    EXPECT_EQ(*ours.members.ring(), before);
}

TEST(members, refuse_a_ring_that_forks_from_theirs) {
    GossipNetwork network;
    auto& ours = network.add(options_of(0), ring_of(2));
    auto& theirs = network.add(options_of(1), ring_of(3));
    const RingState before = *ours.members.ring();
    ours.on(GossipNetwork::envelope(theirs), wire::GossipState{wire::encode(ring_of(3)), true});
    EXPECT_EQ(*ours.members.ring(), before);
    EXPECT_EQ(ours.work.logged("SPLIT"), 1u);
    EXPECT_TRUE(ours.work.said().empty());
}

TEST(members, drop_gossip_that_is_no_ring) {
    GossipNetwork network;
    auto& ours = network.add(options_of(0), ring_of(2));
    auto& theirs = network.add(options_of(1), ring_of(2));
    for (const Bytes& state : {Bytes{}, Bytes("nonsense"), wire::encode(ring_of(2)).substr(0, 50)})
        ours.on(GossipNetwork::envelope(theirs), wire::GossipState{state, true});
    EXPECT_EQ(ours.work.runtime.counters.of("gossip.bad"), 3u);
    EXPECT_TRUE(ours.work.said().empty());
}

TEST(members, ask_whoever_names_another_ring_at_once_but_not_at_every_message) {
    GossipNetwork network;
    auto& behind = network.add(options_of(0), ring_of(1));
    auto& ahead = network.add(options_of(1), ring_of(3));
    for (int i = 0; i < 10; ++i) behind.members.on_other_ring(GossipNetwork::envelope(ahead));
    EXPECT_EQ(network.settle(), 2u);
    EXPECT_EQ(*behind.members.ring(), *ahead.members.ring());
    behind.work.pass(1s);
    behind.members.on_other_ring(GossipNetwork::envelope(ahead));
    EXPECT_EQ(behind.work.said().size(), 1u);
}

}  // namespace
}  // namespace dynamo::test
