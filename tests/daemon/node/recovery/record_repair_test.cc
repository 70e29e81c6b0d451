#include "daemon/node/recovery/record_repair.h"

#include <gtest/gtest.h>

#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;
using wire::PeerStatusCode;
using wire::ReadReply;
using wire::ReadRequest;

constexpr BytesView cart = "cart";

/// Of three members the first has left, and handed over what it held.
RingState ring_without_the_first() {
    RingState ring = ring_of(3);
    stage(ring, node_id(1), MemberOp::Kind::remove, member(0), "", 4000);
    auto next = plan(ring, wire::digest_of(ring.head()));
    DYN_CHECK(next.has_value());
    next->proposer = node_id(1);
    next->issued = {5000, 0};
    ring.epochs.push_back(std::move(*next));
    settle(ring);
    return ring;
}

void commit_losses(NodeFixture& node) {
    ASSERT_TRUE(node.runtime.store_losses());
    ASSERT_TRUE(node.save());
    node.runtime.outbox.clear();
}

/// One owner of three (N=3, W=2), whose record of the key is damaged.
struct DamagedOwner : NodeFixture {
    DamagedOwner() : NodeFixture(0, ring_of(3)), repair(runtime, objects, failure_detector) {
        keep(cart, object("milk"));
        damage();
    }
    void damage() {
        EXPECT_TRUE(
            storage.put(slot(cart).table(), slot(cart).storage_key(), "damaged").has_value());
    }
    /// Reads the key, which is how the damage is found, and lets the part work.
    std::vector<Outbox::ToPeer> find() {
        EXPECT_EQ(objects.read_bytes(slot(cart)).error().code, Code::corrupt);
        EXPECT_LE(repair.wake_at(), runtime.now.instant);
        repair.tick();
        return said();
    }
    bool answer(const Outbox::ToPeer& question, PeerStatusCode status, const Object& state) {
        const auto& asked = std::get<ReadRequest>(question.message);
        EXPECT_EQ(asked.key, cart);
        const bool is_taken = repair.on(
            question.node, {asked.id, status, state.empty() ? Bytes{} : wire::encode(state)});
        repair.tick();
        return is_taken;
    }
    [[nodiscard]] bool answers_reads() { return objects.read_bytes(slot(cart)).has_value(); }

    RecordRepair repair;
};

TEST(record_repair, is_whole_again_when_all_others_have_told) {
    DamagedOwner owner;
    const auto asked = owner.find();
    ASSERT_EQ(asked.size(), 2u);
    EXPECT_TRUE(owner.answer(asked[0], PeerStatusCode::ok, object("milk")));
    EXPECT_FALSE(owner.answers_reads()) << "one peer may have missed what was stored here";
    EXPECT_TRUE(owner.answer(asked[1], PeerStatusCode::ok, object("bread", 2)));
    EXPECT_TRUE(owner.answers_reads());
    EXPECT_EQ(owner.kept(cart).siblings.size(), 2u);
    EXPECT_EQ(owner.repair.in_progress(), 0u);
}

TEST(record_repair, writes_nothing_of_what_has_left_meanwhile) {
    DamagedOwner owner;
    const auto asked = owner.find();
    owner.follow(ring_without_the_first());
    ASSERT_TRUE(owner.storage.erase(owner.slot(cart).table(), owner.slot(cart).storage_key()));
    for (const auto& question : asked) owner.answer(question, PeerStatusCode::ok, object("milk"));
    EXPECT_EQ(owner.repair.in_progress(), 0u);
    EXPECT_TRUE(owner.kept(cart).empty());
}

TEST(record_repair, takes_writes_meanwhile_and_keeps_them) {
    DamagedOwner owner;
    const auto asked = owner.find();
    owner.keep(cart, object("bread", 2));
    EXPECT_FALSE(owner.answers_reads()) << "what came since is not all that was here";
    owner.answer(asked[0], PeerStatusCode::ok, object("milk"));
    owner.answer(asked[1], PeerStatusCode::ok, {});
    EXPECT_TRUE(owner.answers_reads());
    EXPECT_EQ(owner.kept(cart).siblings.size(), 2u);
}

TEST(record_repair, goes_on_after_a_restart_though_writes_have_come_since) {
    DamagedOwner owner;
    owner.keep(cart, object("bread", 2));
    RecordRepair next(owner.runtime, owner.objects, owner.failure_detector);
    EXPECT_FALSE(owner.answers_reads());
    next.tick();
    EXPECT_EQ(owner.said().size(), 2u);
}

TEST(record_repair, asks_silent_owners_again_and_those_that_have_told_no_more) {
    DamagedOwner owner;
    const auto asked = owner.find();
    owner.answer(asked[0], PeerStatusCode::ok, object("milk"));
    owner.pass(900ms);
    EXPECT_LE(owner.repair.wake_at(), owner.runtime.now.instant);
    owner.repair.tick();
    const auto again = owner.said();
    ASSERT_EQ(again.size(), 1u);
    EXPECT_EQ(again[0].node, asked[1].node);
}

TEST(record_repair, is_done_when_the_others_have_lost_theirs_too) {
    DamagedOwner owner;
    const auto asked = owner.find();
    owner.answer(asked[0], PeerStatusCode::not_ready, {});
    owner.answer(asked[1], PeerStatusCode::ok, object("milk"));
    EXPECT_TRUE(owner.runtime.losses.is_lost(owner.slot(cart).partition));
    EXPECT_FALSE(owner.answers_reads()) << "the loss is not stored yet";
    commit_losses(owner);
    owner.repair.tick();
    EXPECT_TRUE(owner.answers_reads()) << "there is nobody left to ask";
    EXPECT_EQ(owner.kept(cart), object("milk"));
}

TEST(record_repair, counts_no_answer_twice_and_none_that_failed) {
    DamagedOwner owner;
    const auto asked = owner.find();
    owner.answer(asked[0], PeerStatusCode::ok, object("milk"));
    owner.answer(asked[0], PeerStatusCode::ok, object("milk"));
    owner.answer(asked[1], PeerStatusCode::storage, {});
    EXPECT_FALSE(owner.answers_reads());
    EXPECT_FALSE(owner.repair.on(asked[1].node, {4711, PeerStatusCode::ok, {}}))
        << "an answer to somebody else's question";
}

TEST(record_repair, leaves_nothing_where_nobody_holds_anything) {
    DamagedOwner owner;
    const auto asked = owner.find();
    owner.answer(asked[0], PeerStatusCode::ok, {});
    owner.answer(asked[1], PeerStatusCode::ok, {});
    EXPECT_EQ(owner.objects.read_bytes(owner.slot(cart)), Bytes{});
}

TEST(record_repair, of_the_only_copy_there_is_reports_a_loss) {
    NodeFixture only(0, ring_of(1));
    RecordRepair repair(only.runtime, only.objects, only.failure_detector);
    ASSERT_TRUE(
        only.storage.put(only.slot(cart).table(), only.slot(cart).storage_key(), "damaged"));
    EXPECT_EQ(only.objects.read_bytes(only.slot(cart)).error().code, Code::corrupt);
    EXPECT_EQ(only.objects.read_bytes(only.slot(cart)).error().code, Code::corrupt)
        << "never as absent, however often it is asked";
    repair.tick();
    EXPECT_EQ(only.objects.read_bytes(only.slot(cart)).error().code, Code::corrupt);
    commit_losses(only);
    repair.tick();
    EXPECT_EQ(only.objects.read_bytes(only.slot(cart)), Bytes{});
    EXPECT_TRUE(only.runtime.losses.is_lost(only.slot(cart).partition));
}

}  // namespace
}  // namespace dynamo::test
