// All short sequences of operators' commands around rules that are committed at once.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/ring/rings.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo::test {
namespace {

enum class Command : std::uint8_t {
    stage_join,
    stage_rule,
    begin_rule,  // its vote fails
    commit_rule,
    discard,
    cancel,
    commit,
    settle,
    count,
};

/// The ring, and what operators expect of it.
struct RingModel {
    RingState ring = ring_of(members(3), {.partitions = 2});
    std::set<std::string> committed;  // at once
    std::set<std::string> pending;
    std::set<std::string> dropped;
    unsigned names = 3;

    [[nodiscard]] NodeId node() const { return member(1).id; }
    [[nodiscard]] Sha256 head() const { return wire::digest_of(ring.head()); }

    std::string add_rule(const NodeId& issuer) {
        std::string prefix = std::to_string(++names) + "/";
        stage_rule(ring, issuer, MemberOp::Kind::set_rule, {.prefix = prefix}, {}, 0);
        return prefix;
    }

    void commit_rule() {
        auto others = staged(ring);
        std::erase_if(others, [&](const MemberOp& one) { return one.issuer != node(); });
        pending.insert(add_rule(rule_issuer(ring, node())));
        const auto next = plan_rules(ring, head());
        ASSERT_TRUE(next) << next.error().message;
        EXPECT_EQ(next->table, ring.head().table);
        EXPECT_EQ(next->rules.size(), ring.head().rules.size() + pending.size());
        ring.epochs.push_back(*next);
        EXPECT_EQ(staged(ring), others);
        committed.merge(pending);
    }

    void cancel() {
        const auto kept = kept_by_cancel(ring);
        if (!kept) return;
        stage_discard(ring, node(), *kept, {}, 0);
        dropped.merge(pending);
        const auto next = plan(ring, head());
        ASSERT_TRUE(next) << next.error().message;
        EXPECT_LT(next->members.size(), ring.head().members.size());
        ring.epochs.push_back(*next);
    }

    void run(Command command) {
        if (command == Command::stage_join)
            stage(ring, node(), MemberOp::Kind::add, member(++names), {}, 0);
        if (command == Command::stage_rule) add_rule(node());
        if (command == Command::begin_rule) pending.insert(add_rule(rule_issuer(ring, node())));
        if (command == Command::commit_rule) commit_rule();
        if (command == Command::cancel) cancel();
        if (command == Command::settle) settle(ring);
        if (command == Command::discard) {
            stage_discard(ring, node(), ring.head().covers, {}, 0);
            dropped.merge(pending);
        }
        if (command != Command::commit) return;
        if (const auto next = plan(ring, head())) {
            ring.epochs.push_back(*next);
            committed.merge(pending);
        }
    }

    void check() const {
        const auto has = [&](const std::string& prefix) {
            return std::ranges::count(ring.head().rules, prefix, &PrefixRule::prefix) > 0;
        };
        EXPECT_TRUE(validate(ring));
        EXPECT_TRUE(std::ranges::all_of(committed, has));
        EXPECT_TRUE(std::ranges::none_of(dropped, has));
    }
};

void explore(const RingModel& model, unsigned depth) {
    for (unsigned command = 0; depth > 0 && command < std::to_underlying(Command::count);
         ++command) {
        if (testing::Test::HasFailure()) return;
        SCOPED_TRACE(command);
        RingModel next = model;
        next.run(static_cast<Command>(command));
        next.check();
        explore(next, depth - 1);
    }
}

TEST(rules_at_once, commit_nothing_else_and_stay) {
    RingModel model;
    settle(model.ring);
    explore(model, 4);
    for (const Command command : {Command::begin_rule, Command::discard, Command::stage_join})
        model.run(command);
    explore(model, 3);
    model.run(Command::commit);
    explore(model, 4);
}

TEST(rules_at_once, are_not_removed_by_a_discard_that_did_not_know_them) {
    RingModel model;
    settle(model.ring);
    const auto covers = model.ring.head().covers;
    model.run(Command::commit_rule);
    stage_discard(model.ring, member(2).id, covers, {}, 0);
    EXPECT_FALSE(plan(model.ring, model.head()));
    model.run(Command::discard);
    model.run(Command::stage_join);
    model.run(Command::commit);
    EXPECT_EQ(model.ring.head().members.size(), 4U);
    model.check();
}

}  // namespace
}  // namespace dynamo::test
