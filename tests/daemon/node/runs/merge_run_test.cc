// A run of a load on one owner.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo::test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

Bytes run_state(const Bytes& value, std::uint64_t counter = 1) {
    const Actor actor{NodeId::from(Bytes(16, '\x77')), 7};
    Object object;
    object.clock.add(actor, {1, counter});
    object.siblings.push_back({{actor, counter}, false, 1, value});
    return wire::encode(object);
}

/// One partition, so that any keys make a run.
struct RunOwners : TestCluster {
    explicit RunOwners(std::size_t nodes = 3)
        : TestCluster({.nodes = nodes, .cluster = {.partitions = 1}}) {}

    wire::MergeRunRequest run(std::vector<Bytes> keys, std::vector<Bytes> states) const {
        return {routes().number(), 0, std::move(keys), std::move(states)};
    }
    wire::MergeRunReply merged(std::size_t node, wire::MergeRunRequest request) {
        return std::get<wire::MergeRunReply>(call(node, std::move(request)));
    }
    std::string refusal(std::size_t node, wire::MergeRunRequest request) {
        return std::get<wire::ErrorReply>(call(node, std::move(request))).name;
    }
};

TEST(merge_run, stores_on_this_owner_alone_and_replaces_nothing_newer) {
    RunOwners rig;
    const auto first = rig.merged(0, rig.run({"a", "b"}, {run_state("new", 2), run_state("old")}));
    EXPECT_THAT(first.unchanged, IsEmpty());
    EXPECT_EQ(rig.copies("a"), 1U);
    const auto second = rig.merged(0, rig.run({"a", "b"}, {run_state("old"), run_state("new", 2)}));
    EXPECT_THAT(second.unchanged, ElementsAre(0));
    EXPECT_THAT(second.skipped, IsEmpty());
    for (const char* key : {"a", "b"})
        EXPECT_EQ(wire::encode(rig.stored(0, key)), run_state("new", 2));
    EXPECT_TRUE(rig.node(0).tree_is_right(0).value());
}

TEST(merge_run, merges_a_key_that_comes_twice) {
    RunOwners rig;
    (void)rig.merged(0, rig.run({"a", "a"}, {run_state("new", 2), run_state("old")}));
    EXPECT_EQ(wire::encode(rig.stored(0, "a")), run_state("new", 2));
}

TEST(merge_run, skips_what_a_coordinator_has_to_do_or_to_refuse) {
    RunOwners rig;
    (void)rig.merged(0, rig.run({"taken"}, {run_state("one")}));
    const Bytes state = run_state("two");
    const auto reply =
        rig.merged(0, rig.run({".lock/a", "", Bytes(5000, 'k'), "odd", "taken", "fine"},
                              {state, state, state, "no state", state, state}));
    EXPECT_THAT(reply.skipped, ElementsAre(0, 1, 2, 3, 4));
    EXPECT_EQ(rig.copies(".lock/a"), 0U);
    EXPECT_EQ(wire::encode(rig.stored(0, "taken")), run_state("one"));
    EXPECT_EQ(rig.copies("fine"), 1U);
}

TEST(merge_run, is_refused_whole_if_it_is_malformed) {
    RunOwners rig;
    EXPECT_EQ(rig.refusal(0, rig.run({"a", "b"}, {run_state("v")})), "bad_request");
    wire::MergeRunRequest request = rig.run({"a"}, {run_state("v")});
    request.partition = 1;
    EXPECT_EQ(rig.refusal(0, request), "bad_request");
    EXPECT_EQ(rig.copies("a"), 0U);

    TestCluster eight;
    const std::uint16_t own = eight.routes().partition_of(position_of("a"));
    request.ring = eight.routes().number();
    request.partition = own ^ 1U;
    EXPECT_EQ(std::get<wire::ErrorReply>(eight.call(0, request)).name, "bad_request");
}

TEST(merge_run, is_refused_under_another_list_of_owners) {
    RunOwners rig(4);
    const wire::MergeRunRequest before = rig.run({"a"}, {run_state("v")});
    EXPECT_EQ(rig.refusal(rig.stranger("a"), before), "busy");
    const std::vector<std::size_t> owners = rig.owners("a");
    const std::size_t leaver = std::ranges::max(owners);
    const std::size_t stayer = std::ranges::min(owners);
    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        return !std::holds_alternative<wire::TreeOffer>(message) &&
               !std::holds_alternative<wire::ExchangeOffer>(message);
    };
    rig.leave(leaver);
    EXPECT_EQ(rig.refusal(stayer, rig.run({"a"}, {run_state("v")})), "busy") << "it moves";
    rig.filter = {};
    rig.pass(std::chrono::seconds(20));
    EXPECT_EQ(rig.refusal(stayer, before), "busy") << "the client would leave out the new owner";
    EXPECT_EQ(rig.copies("a"), 0U);
    EXPECT_THAT(rig.merged(stayer, rig.run({"a"}, {run_state("v")})).skipped, IsEmpty());
}

TEST(roots, count_the_records_and_bytes_of_a_partition_also_after_a_restart) {
    RunOwners rig;
    const Bytes small = run_state("v");
    const Bytes large = run_state(Bytes(1000, 'v'), 2);
    (void)rig.merged(0, rig.run({"a", "bb"}, {small, small}));
    (void)rig.merged(0, rig.run({"a"}, {large}));
    for (int start = 0; start < 2; ++start) {
        (void)rig.call(0, wire::RootsRequest{{0}});
        rig.pass(std::chrono::seconds(1));
        const auto roots = std::get<wire::RootsReply>(rig.call(0, wire::RootsRequest{{0}}));
        EXPECT_THAT(roots.records, ElementsAre(2));
        EXPECT_THAT(roots.bytes, ElementsAre(3 + small.size() + large.size()));
        rig.restart(0);
    }
}

}  // namespace
}  // namespace dynamo::test
