#include "libdynamo/watch/follower.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

#include "libdynamo/base/hash.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/ring/rings.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// A follower, and nodes that tell it of changes when the test says so.
class FollowerTest : public testing::Test {
  protected:
    static constexpr std::size_t write_quorum = 2;

    FollowerTest() : ring_(test::ring_of(test::members(4))) {
        routes_ = Routes(ring_, wire::digest_of(ring_.head()));
        for (const Member& member : routes_.members()) nodes_[member.id] = {};
    }

    void begin(std::vector<std::string> keys = {}, const std::optional<WatchPlace>& since = {},
               bool current = false) {
        follower_.emplace(Follower::Watched{std::move(keys), {}, milliseconds(100)}, since,
                          current);
        follower_->begin(ring_, now_);
        answer_all();
        ASSERT_TRUE(follower_->has_begun());
    }

    /// The node stores a change of the key.
    void change(const NodeId& node, const std::string& key) {
        Node& at = nodes_[node];
        at.changes.push_back({++at.last, key});
    }
    void change(const std::string& key) {
        for (const NodeId& owner : owners(key)) change(owner, key);
    }
    void restart(const NodeId& node) { nodes_[node] = {true, nodes_[node].feed + 10, 0, {}}; }

    /// The node leaves the ring, and has handed over all data.
    void leave(const NodeId& node) {
        std::vector<Member> others = ring_.head().members;
        std::erase_if(others, [&](const Member& member) { return member.id == node; });
        test::change_to(ring_, others);
        ring_.released[node] = ring_.head().number;
        routes_ = Routes(ring_, wire::digest_of(ring_.head()));
        follower_->follow(routes_, now_);
    }

    void join(unsigned number) {
        std::vector<Member> members = ring_.head().members;
        members.push_back(test::member(number));
        test::change_to(ring_, members);
        nodes_[members.back().id] = {};
        routes_ = Routes(ring_, wire::digest_of(ring_.head()));
        follower_->follow(routes_, now_);
    }

    /// Every node that is up answers what it is asked.
    void answer_all() {
        for (const Follower::Question& question : follower_->questions(now_)) {
            const Node& node = nodes_[question.node];
            if (!node.is_up) {
                follower_->on_failure(question.node, now_);
                continue;
            }
            const auto& request = question.request;
            const bool is_lost = request.feed != 0 && request.feed != node.feed;
            wire::WatchReply reply{node.feed, node.last, is_lost, {}};
            for (const wire::ChangedKey& changed : node.changes)
                if (request.feed == node.feed && changed.number > request.after)
                    reply.changes.push_back(changed);
            follower_->on_reply(question.node, reply, now_);
        }
    }
    void pass(Duration time) {
        now_ += time;
        answer_all();
    }

    /// Reads all keys that are due; returns those that are news.
    std::vector<std::string> reported() {
        pass(seconds(1));
        now_ += milliseconds(20);
        while (const auto doubt = follower_->doubt()) {
            for (const auto& [key, state] : states_)
                if (routes_.partition_of(position_of(key)) == doubt->partition)
                    follower_->listed(*doubt, key, now_);
            follower_->all_listed(*doubt);
        }
        std::vector<std::string> news;
        for (const Follower::Look& look : follower_->looks(1000, now_))
            if (follower_->settle(look, states_[look.key])) news.push_back(look.key);
        return news;
    }

    [[nodiscard]] std::vector<NodeId> owners(const std::string& key) const {
        const auto owners = routes_.owners(routes_.partition_of(position_of(key)));
        return {owners.begin(), owners.end()};
    }

    struct Node {
        bool is_up = true;
        std::uint64_t feed = 5;
        std::uint64_t last = 0;
        std::vector<wire::ChangedKey> changes;
    };
    using Keys = std::vector<std::string>;

    RingState ring_;
    Routes routes_;
    Instant now_{seconds(1000)};
    std::map<NodeId, Node> nodes_;
    std::map<std::string, std::uint64_t> states_;  ///< of all keys that there are
    std::optional<Follower> follower_;
};

TEST_F(FollowerTest, a_change_is_reported_once_though_every_owner_tells_of_it) {
    begin();
    states_["k"] = 1;
    change("k");
    EXPECT_EQ(reported(), Keys{"k"});
    change(owners("k")[2], "k");
    EXPECT_EQ(reported(), Keys{});
}

TEST_F(FollowerTest, a_key_is_read_through_an_owner_that_has_told_of_it) {
    begin();
    const NodeId owner = owners("k")[1];
    change(owner, "k");
    pass(milliseconds(200));
    now_ += milliseconds(20);
    const auto looks = follower_->looks(1, now_);
    ASSERT_EQ(looks.size(), 1U);
    EXPECT_EQ(follower_->best_for(looks[0]), routes_.find(owner)->client_address);
}

TEST_F(FollowerTest, a_node_that_fails_is_asked_again_and_nothing_is_missed) {
    begin();
    const NodeId owner = owners("k")[0];
    nodes_[owner].is_up = false;
    states_["k"] = 1;
    change("k");
    EXPECT_EQ(reported(), Keys{"k"});
    nodes_[owner].is_up = true;
    states_["k"] = 2;
    change(owner, "k");
    EXPECT_EQ(reported(), Keys{"k"});
}

TEST_F(FollowerTest, one_restart_raises_no_doubt_and_two_at_once_do) {
    begin();
    states_ = {{"k", 1}};
    restart(owners("k")[0]);
    pass(seconds(1));
    EXPECT_FALSE(follower_->catches_up());
    restart(owners("k")[1]);
    pass(seconds(1));
    EXPECT_TRUE(follower_->catches_up());
    EXPECT_EQ(reported(), Keys{"k"});
    EXPECT_FALSE(follower_->catches_up());
}

TEST_F(FollowerTest, a_key_that_no_listing_has_any_more_is_reported_as_deleted) {
    begin();
    states_["k"] = 1;
    change("k");
    EXPECT_EQ(reported(), Keys{"k"});
    states_.clear();
    for (const NodeId& owner : owners("k")) restart(owner);
    EXPECT_EQ(reported(), Keys{"k"});
    EXPECT_FALSE(follower_->catches_up());
}

TEST_F(FollowerTest, restarts_with_time_between_them_raise_no_doubt) {
    begin();
    for (const auto& [node, state] : nodes_) {
        restart(node);
        for (int i = 0; i < 100; ++i) pass(seconds(1));
        EXPECT_FALSE(follower_->catches_up());
    }
}

TEST_F(FollowerTest, a_member_that_left_with_its_changes_counts_as_one_that_lost_them) {
    begin();
    states_ = {{"k", 1}};
    restart(owners("k")[1]);
    pass(seconds(1));
    EXPECT_FALSE(follower_->catches_up());
    leave(owners("k")[0]);
    EXPECT_TRUE(follower_->catches_up());
    EXPECT_EQ(reported(), Keys{"k"});
}

TEST_F(FollowerTest, a_restart_after_a_former_owner_was_lost_raises_a_doubt) {
    begin();
    states_ = {{"k", 1}};
    const NodeId other = owners("k")[1];
    leave(owners("k")[0]);
    EXPECT_FALSE(follower_->catches_up());
    restart(other);
    pass(seconds(1));
    EXPECT_TRUE(follower_->catches_up());
    EXPECT_EQ(reported(), Keys{"k"});
}

TEST_F(FollowerTest, another_one_continues_at_its_place) {
    begin();
    states_ = {{"a", 1}, {"b", 1}};
    change("a");
    EXPECT_EQ(reported(), Keys{"a"});
    const WatchPlace place = follower_->place();
    change("b");
    begin({}, place);
    EXPECT_EQ(reported(), Keys{"b"});
}

TEST_F(FollowerTest, the_next_one_notices_that_one_owner_has_left_and_another_restarted) {
    begin();
    const WatchPlace place = follower_->place();
    states_ = {{"k", 1}};
    const std::vector<NodeId> before = owners("k");
    change(before[0], "k");
    change(before[1], "k");
    leave(before[0]);
    restart(before[1]);
    begin({}, place);
    EXPECT_EQ(reported(), Keys{"k"});
}

TEST_F(FollowerTest, the_next_one_notices_that_an_owner_and_a_fallback_have_restarted) {
    begin();
    const WatchPlace place = follower_->place();
    states_ = {{"k", 1}};
    // Two owners were down, and are back.
    const NodeId fallback = routes_.fallbacks(routes_.partition_of(position_of("k")))[0];
    restart(owners("k")[0]);
    restart(fallback);
    begin({}, place);
    EXPECT_EQ(reported(), Keys{"k"});
}

TEST_F(FollowerTest, restarts_between_short_watches_raise_a_doubt_only_soon_after_each_other) {
    begin();
    const auto continued = [&](int watches) {
        for (int i = 0; i < watches; ++i) {
            begin({}, follower_->place());
            pass(seconds(1));
        }
        return follower_->catches_up();
    };
    restart(owners("k")[0]);
    EXPECT_FALSE(continued(100));
    restart(owners("k")[1]);
    EXPECT_FALSE(continued(10));
    restart(owners("k")[0]);
    EXPECT_TRUE(continued(1));
}

TEST_F(FollowerTest, a_member_that_left_matters_to_short_watches_only_for_a_while) {
    begin();
    const std::vector<NodeId> before = owners("k");
    leave(before[0]);
    for (int i = 0; i < 100; ++i) {
        begin({}, follower_->place());
        pass(seconds(1));
    }
    restart(before[1]);
    begin({}, follower_->place());
    EXPECT_FALSE(follower_->catches_up());
}

TEST_F(FollowerTest, the_next_one_has_no_doubt_because_a_member_was_replaced) {
    begin();
    const WatchPlace place = follower_->place();
    states_ = {{"k", 1}};
    leave(owners("k")[0]);
    join(5);
    begin({}, place);
    EXPECT_FALSE(follower_->catches_up());
    EXPECT_EQ(reported(), Keys{});
}

TEST_F(FollowerTest, former_owners_no_longer_count_when_the_new_ones_have_their_data) {
    begin();
    states_ = {{"k", 1}};
    const std::vector<NodeId> before = owners("k");
    std::vector<Member> members = test::members(12);
    test::change_to(ring_, members);
    RingState moving = ring_;
    moving.synced.erase(moving.head().number);
    routes_ = Routes(moving, wire::digest_of(moving.head()));
    for (const Member& member : members) nodes_.try_emplace(member.id);
    follower_->follow(routes_, now_);
    std::vector<NodeId> joined = owners("k");
    std::erase_if(joined, [&](const NodeId& one) { return std::ranges::count(before, one) > 0; });
    ASSERT_GE(joined.size(), write_quorum);
    // The follower is not told when the former lists end, for the ring keeps its number.
    for (int i = 0; i < 100; ++i) (void)reported();
    restart(joined[0]);
    pass(seconds(1));
    restart(joined[1]);
    pass(seconds(1));
    EXPECT_TRUE(follower_->catches_up());
}

TEST_F(FollowerTest, new_owners_raise_no_doubt_while_the_former_ones_count) {
    begin();
    test::change_to(ring_, test::members(12));
    RingState moving = ring_;
    moving.synced.erase(moving.head().number);
    routes_ = Routes(moving, wire::digest_of(moving.head()));
    for (const Member& member : routes_.members()) nodes_.try_emplace(member.id);
    follower_->follow(routes_, now_);
    pass(milliseconds(10));
    EXPECT_FALSE(follower_->catches_up());
}

TEST_F(FollowerTest, what_was_told_and_not_reported_is_told_again_to_the_next_one) {
    begin();
    states_ = {{"a", 1}, {"b", 1}};
    change("a");
    change("b");
    pass(seconds(1));
    now_ += milliseconds(20);
    const auto first = follower_->looks(1, now_);
    ASSERT_EQ(first.size(), 1U);
    EXPECT_TRUE(follower_->settle(first[0], states_[first[0].key]));
    begin({}, follower_->place());
    EXPECT_EQ(reported(), Keys{first[0].key == "a" ? "b" : "a"});
}

TEST_F(FollowerTest, a_place_that_is_too_old_gives_the_current_state) {
    begin();
    const WatchPlace place = follower_->place();
    states_ = {{"a", 1}, {"b", 2}};
    for (const auto& [node, state] : nodes_) restart(node);
    begin({}, place);
    EXPECT_TRUE(follower_->catches_up());
    auto keys = reported();
    std::ranges::sort(keys);
    EXPECT_EQ(keys, (Keys{"a", "b"}));
    begin({}, follower_->place());
    EXPECT_FALSE(follower_->catches_up());
}

TEST_F(FollowerTest, a_place_while_it_catches_up_has_the_next_one_do_that_again) {
    states_ = {{"a", 1}};
    begin({}, {}, true);
    EXPECT_TRUE(follower_->catches_up());
    begin({}, follower_->place());
    EXPECT_TRUE(follower_->catches_up());
    EXPECT_EQ(reported(), Keys{"a"});
}

TEST_F(FollowerTest, only_the_watched_keys_are_read_in_doubt) {
    states_ = {{"a", 1}, {"b", 1}};
    begin({"b"}, {}, true);
    EXPECT_EQ(reported(), Keys{"b"});
}

TEST_F(FollowerTest, a_key_that_could_not_be_read_is_read_later) {
    begin();
    states_["k"] = 1;
    change("k");
    pass(seconds(1));
    now_ += milliseconds(20);
    auto looks = follower_->looks(1, now_);
    ASSERT_EQ(looks.size(), 1U);
    follower_->give_back(std::move(looks[0]), now_);
    EXPECT_TRUE(follower_->looks(1, now_).empty());
    EXPECT_EQ(reported(), Keys{"k"});
}

}  // namespace
}  // namespace dynamo
