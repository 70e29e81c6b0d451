// Rules for prefixes: which one decides, and how a ring gets them.
#include "libdynamo/ring/rules.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>

#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/ring/rings.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo {
namespace {

using Consistency = PrefixRule::Consistency;
using Kind = MemberOp::Kind;
using Rules = std::vector<PrefixRule>;
using test::member;
using test::stage_rule;

const NodeId asker = member(1).id;

PrefixRule ending(const Bytes& prefix, std::uint64_t ttl_ms) {
    return {.prefix = prefix, .ttl_ms = ttl_ms};
}

PrefixRule consistent(const Bytes& prefix, Consistency consistency) {
    return {.prefix = prefix, .consistency = consistency};
}

void commit_rules(RingState& state) {
    auto planned = plan(state, {});
    ASSERT_TRUE(planned) << planned.error().message;
    state.epochs.push_back(*std::move(planned));
    ASSERT_TRUE(validate(state)) << validate(state).error().message;
}

void change(RingState& state, Kind kind, const PrefixRule& rule) {
    stage_rule(state, asker, kind, rule, "", 1);
    commit_rules(state);
}

TEST(rules, the_longest_prefix_of_a_key_decides) {
    const Rules rules = {ending("", 1), ending("a", 2), ending("a:b", 3), ending("a:c", 4)};
    const std::vector<std::pair<Bytes, std::uint64_t>> expected = {
        {"", 1}, {"b", 1}, {"a", 2}, {"a:", 2}, {"a:bc", 3}, {"a:c", 4}, {"a:d", 2}, {"a\xff", 2}};
    for (const auto& [key, ttl_ms] : expected) {
        ASSERT_TRUE(rule_for(rules, key)) << key;
        EXPECT_EQ(rule_for(rules, key)->ttl_ms, ttl_ms) << key;
    }
    EXPECT_FALSE(rule_for({ending("a", 2)}, "b"));
    EXPECT_FALSE(rule_for({ending("b", 2)}, "a"));
    EXPECT_FALSE(rule_for({}, "a"));
}

RC_GTEST_PROP(rules, are_found_as_if_all_were_compared, ()) {
    const auto text = rc::gen::container<Bytes>(rc::gen::element('a', 'b', '\xff'));
    std::map<Bytes, PrefixRule> by_prefix;
    for (const Bytes& prefix : *rc::gen::container<std::vector<Bytes>>(text))
        by_prefix[prefix] = ending(prefix, 1);
    Rules rules;
    for (const auto& [prefix, rule] : by_prefix) rules.push_back(rule);
    const Bytes key = *text;
    const PrefixRule* longest = nullptr;
    for (const PrefixRule& rule : rules)
        if (key.starts_with(rule.prefix)) longest = &rule;
    RC_ASSERT(rule_for(rules, key) == longest);
}

TEST(rules, that_nobody_can_have_asked_for_are_invalid) {
    const Rules good = {ending("a", max_ttl_ms), consistent("b", Consistency::open)};
    EXPECT_TRUE(validate(good));
    EXPECT_FALSE(validate(Rules{good[1], good[0]}));
    EXPECT_FALSE(validate(Rules{good[0], good[0]}));
    EXPECT_FALSE(validate(ending(Bytes(max_prefix_bytes + 1, 'a'), 1)));
    EXPECT_FALSE(validate(ending("a", max_ttl_ms + 1)));
    EXPECT_FALSE(validate(consistent("a", Consistency{3})));
    EXPECT_FALSE(
        validate(PrefixRule{.prefix = "a", .ttl_ms = 1, .consistency = Consistency::open}));
}

TEST(rules, are_committed_like_other_changes_and_move_nothing) {
    RingState state = test::ring_of(test::members(4));
    test::settle(state);
    const Epoch before = state.head();
    change(state, Kind::set_rule, ending("session:", 1000));
    EXPECT_EQ(state.head().rules, Rules{ending("session:", 1000)});
    EXPECT_EQ(state.head().table, before.table);
    EXPECT_EQ(state.head().version, before.version);
    EXPECT_FALSE(is_moving(state));
    test::change_to(state, test::members(5));
    EXPECT_EQ(state.head().rules.size(), 1u) << "a change of members keeps them";
    test::settle(state);
    change(state, Kind::remove_rule, {.prefix = "session:"});
    EXPECT_TRUE(state.head().rules.empty());
}

TEST(rules, that_are_staged_can_be_discarded) {
    RingState state = test::founded(member(1));
    stage_rule(state, asker, Kind::set_rule, ending("a", 1), "", 1);
    EXPECT_EQ(rules_to_be(state).size(), 1u);
    stage_discard(state, asker, state.head().covers, "", 2);
    EXPECT_TRUE(staged(state).empty());
    EXPECT_TRUE(rules_to_be(state).empty());
}

TEST(rules, from_before_a_prefix_was_closed_come_back_unless_it_was_opened) {
    RingState state = test::founded(member(1));
    change(state, Kind::set_rule, ending("a", 7));
    change(state, Kind::set_rule, consistent("a", Consistency::closed));
    EXPECT_EQ(state.head().rules, Rules{consistent("a", Consistency::closed)});
    change(state, Kind::remove_rule, {.prefix = "a"});
    EXPECT_EQ(state.head().rules, Rules{ending("a", 7)});
    change(state, Kind::set_rule, consistent("a", Consistency::closed));
    change(state, Kind::set_rule, consistent("a", Consistency::open));
    change(state, Kind::set_rule, consistent("a", Consistency::closed));
    change(state, Kind::remove_rule, {.prefix = "a"});
    EXPECT_TRUE(state.head().rules.empty());
}

TEST(rules, below_a_consistent_prefix_are_refused) {
    RingState state = test::founded(member(1));
    change(state, Kind::set_rule, ending("", 7));
    change(state, Kind::set_rule, consistent("a", Consistency::closed));
    stage_rule(state, asker, Kind::set_rule, ending("a:b", 7), "", 1);
    const auto planned = plan(state, {});
    ASSERT_FALSE(planned);
    EXPECT_EQ(planned.error().code, Code::refused);
}

TEST(rules, are_left_out_for_clients_that_cannot_read_them) {
    RingState state = test::ring_of(test::members(3));
    test::settle(state);
    EXPECT_FALSE(wire::has_rules(state));
    change(state, Kind::set_rule, ending("a", 7));
    stage_rule(state, asker, Kind::remove_rule, {.prefix = "a"}, "", 1);
    stage(state, asker, Kind::add, member(4), "", 1);
    ASSERT_TRUE(wire::has_rules(state));
    const auto seen = wire::decode_ring(wire::encode(wire::without_rules(state)));
    ASSERT_TRUE(seen) << seen.error().message;
    EXPECT_FALSE(wire::has_rules(*seen));
    EXPECT_TRUE(seen->head().rules.empty());
    EXPECT_EQ(seen->head().number, state.head().number);
    EXPECT_EQ(seen->head().table, state.head().table);
    EXPECT_EQ(members_to_be(*seen), members_to_be(state));
    ASSERT_EQ(staged(*seen).size(), 1u);
    EXPECT_EQ(staged(*seen)[0].kind, Kind::add);
}

}  // namespace
}  // namespace dynamo
