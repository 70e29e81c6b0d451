// What a session knows of its cluster: the name that it insists on, and the ring by which it
// routes.
#include <set>

#include "libdynamo/client/session/session.h"
#include "libdynamo/wire/state_codec.h"
#include "session_fixture.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class session_ring : public SessionTest {
  protected:
    void SetUp() override { open(with_seeds({"s1:7100", "s2:7100"})); }
};

TEST_F(session_ring, sends_requests_of_one_poll_to_one_owner_and_those_of_the_next_to_another) {
    learn_ring(ring_of(3));
    for (int i = 0; i < 3; ++i) put();
    for (const auto& address : connects()) connected(address);
    ASSERT_EQ(sends().size(), 3u);
    std::set<EndpointIndex> used;
    for (std::size_t poll = 1; poll <= 3; ++poll) {
        for (int i = 0; i < 10; ++i) put(std::to_string(i));
        for (const auto& send : sends()) used.insert(send.endpoint);
        EXPECT_EQ(used.size(), poll);
    }
}

// ------------------------------------------------------------------------------ the cluster's name

class session_named : public SessionTest {
  protected:
    void SetUp() override {
        auto options = with_seeds({"s1:7100", "s2:7100"});
        options.cluster = "shop";
        open(options);
    }
    static wire::HelloReply hello_of(const std::string& cluster) {
        wire::HelloReply hello;
        hello.node = "n1";
        hello.cluster = cluster;
        if (!cluster.empty()) hello.cluster_id = Bytes(16, 'c');
        return hello;
    }
};

TEST_F(session_named, says_hello_first_and_then_names_the_cluster) {
    put();
    connected("s1:7100");
    const auto hello = sent_to("s1:7100");
    EXPECT_TRUE(std::holds_alternative<wire::HelloRequest>(hello.request.body));
    EXPECT_EQ(hello.request.cluster, "");
    reply(hello, hello_of("shop"));
    const auto send = sent_to("s1:7100");
    EXPECT_TRUE(std::holds_alternative<wire::PutRequest>(send.request.body));
    EXPECT_EQ(send.request.cluster, Bytes(16, 'c'));
}

TEST_F(session_named, refuses_another_cluster_and_sends_nothing_to_it) {
    const auto ticket = put();
    connected("s1:7100");
    reply(sent_to("s1:7100"), hello_of("books"));
    const auto error = failure(ticket);
    EXPECT_EQ(error.code, Code::wrong_cluster);
    EXPECT_EQ(error.applied, Applied::no);
    EXPECT_THAT(error.message, HasSubstr("belongs to cluster 'books', not 'shop'"));
    EXPECT_THAT(sends(), IsEmpty());
}

TEST_F(session_named, asks_the_next_seed_when_one_waits_to_be_joined) {
    put();
    connected("s1:7100");
    reply(sent_to("s1:7100"), hello_of(""));
    connected("s2:7100");
    reply(sent_to("s2:7100"), hello_of("shop"));
    EXPECT_TRUE(std::holds_alternative<wire::PutRequest>(sends().at(0).request.body));
}

TEST_F(session_named, is_not_applied_when_the_hello_is_not_answered) {
    const auto ticket = put();
    connected("s1:7100");
    sent_to("s1:7100");
    pass(milliseconds(2000));
    const auto error = failure(ticket);
    EXPECT_THAT(error.message, HasSubstr("no seed has returned the name of its cluster"));
    EXPECT_EQ(error.code, Code::unreachable);
    EXPECT_EQ(error.applied, Applied::no);
}

TEST_F(session_named, is_unreachable_while_a_hello_that_others_began_is_not_answered) {
    put();
    connected("s1:7100");
    sent_to("s1:7100");
    pass(milliseconds(1500));
    const auto later = put();
    pass(milliseconds(500));
    const auto error = failure(later);
    EXPECT_EQ(error.code, Code::unreachable);
    EXPECT_EQ(error.applied, Applied::no);
}

TEST_F(session_named, is_not_applied_when_no_seed_listens) {
    const auto ticket = put();
    refuse("s1:7100");
    refuse("s2:7100");
    EXPECT_EQ(failure(ticket).code, Code::unreachable);
    EXPECT_EQ(session_->in_flight(), 0u);
}

// ------------------------------------------------------------------------------------- the ring

TEST_F(session_ring, asks_for_the_ring_only_after_a_few_requests) {
    connects();
    for (int i = 0; i < 4; ++i) get();
    connected("s1:7100");
    for (const auto& send : sends()) {
        EXPECT_TRUE(std::holds_alternative<wire::GetRequest>(send.request.body));
        reply(send, wire::GetReply{}, 12);
    }
    get();
    const auto sent = sends();
    ASSERT_EQ(sent.size(), 2u);
    EXPECT_TRUE(std::holds_alternative<wire::GetRequest>(sent[0].request.body));
    EXPECT_TRUE(std::holds_alternative<wire::RingRequest>(sent[1].request.body));
}

TEST_F(session_ring, never_asks_for_the_ring_when_any_node_will_do) {
    auto options = with_seeds({"s1:7100"});
    options.routing = Routing::any;
    open(options);
    for (int i = 0; i < 50; ++i) get();
    connected("s1:7100");
    for (const auto& send : sends())
        EXPECT_TRUE(std::holds_alternative<wire::GetRequest>(send.request.body));
}

TEST_F(session_ring, asks_an_owner_once_it_has_the_ring) {
    const auto ring = ring_of(5);
    learn_ring(ring);
    const auto partition = session_->routes().partition_of(position_of("cart"));
    std::set<std::string> owners;
    for (const auto& node : session_->routes().owners(partition))
        owners.insert(session_->routes().find(node)->client_address);
    ASSERT_EQ(owners.size(), 3u);
    for (int i = 0; i < 6; ++i) put("cart");
    const auto asked = connects();
    EXPECT_EQ(std::set(asked.begin(), asked.end()), owners) << "in turn, and nobody else";
}

TEST_F(session_ring, names_the_cluster_once_it_has_the_ring) {
    learn_ring(ring_of(1));
    get();
    connected("10.0.0.1:7100");
    EXPECT_EQ(sent_to("10.0.0.1:7100").request.cluster, Bytes(16, 7));
}

TEST_F(session_ring, goes_to_another_owner_when_one_refuses) {
    learn_ring(ring_of(3));
    const auto ticket = put("cart");
    const auto first = connects();
    ASSERT_EQ(first.size(), 1u);
    refuse(first[0]);
    const auto second = connects();
    ASSERT_EQ(second.size(), 1u);
    EXPECT_NE(second[0], first[0]);
    connected(second[0]);
    reply(sent_to(second[0]), wire::PutReply{});
    EXPECT_TRUE(completion(ticket)->result);
}

TEST_F(session_ring, refreshes_the_ring_when_a_reply_shows_a_newer_one) {
    learn_ring(ring_of(3, 2));
    pass(milliseconds(200));
    get();
    get();
    const auto addresses = connects();
    for (const auto& address : addresses) connected(address);
    const auto sent = sends();
    ASSERT_EQ(sent.size(), 2u);
    reply(sent[0], wire::GetReply{}, 3);
    const auto refresh = sends();
    ASSERT_EQ(refresh.size(), 1u);
    EXPECT_TRUE(std::holds_alternative<wire::RingRequest>(refresh[0].request.body));
    EXPECT_EQ(refresh[0].endpoint, sent[0].endpoint) << "whoever knows of it is asked";
    reply(refresh[0], wire::RingReply{wire::encode(ring_of(3, 3))});
    EXPECT_EQ(session_->routes().number(), 3u);
}

TEST_F(session_ring, asks_once_for_a_newer_ring_that_nobody_has) {
    learn_ring(ring_of(1, 2));
    pass(milliseconds(200));
    get();
    connected("10.0.0.1:7100");
    reply(sent_to("10.0.0.1:7100"), wire::GetReply{}, 99);
    get();
    for (const auto& send : sends())
        if (std::holds_alternative<wire::RingRequest>(send.request.body))
            reply(send, wire::RingReply{wire::encode(ring_of(1, 2))});
        else
            reply(send, wire::GetReply{});
    pass(milliseconds(200));
    get();
    sent_to("10.0.0.1:7100");
}

TEST_F(session_ring, refreshes_the_ring_when_it_is_old) {
    learn_ring(ring_of(1));
    get();
    connected("10.0.0.1:7100");
    reply(sent_to("10.0.0.1:7100"), wire::GetReply{}, 1);
    pass(milliseconds(10000));
    get();
    const auto sent = sends();
    ASSERT_EQ(sent.size(), 2u);
    EXPECT_TRUE(std::holds_alternative<wire::RingRequest>(sent[1].request.body));
}

TEST_F(session_ring, keeps_the_newer_ring_when_an_older_one_arrives) {
    learn_ring(ring_of(3, 4));
    pass(milliseconds(10000));
    get();
    for (const auto& address : connects()) connected(address);
    for (const auto& send : sends())
        if (std::holds_alternative<wire::RingRequest>(send.request.body))
            reply(send, wire::RingReply{wire::encode(ring_of(3, 2))});
    EXPECT_EQ(session_->routes().number(), 4u);
}

TEST_F(session_ring, takes_no_ring_of_another_cluster) {
    learn_ring(ring_of(3, 2));
    pass(milliseconds(10000));
    get();
    for (const auto& address : connects()) connected(address);
    for (const auto& send : sends())
        if (std::holds_alternative<wire::RingRequest>(send.request.body))
            reply(send, wire::RingReply{wire::encode(ring_of(3, 9, 8))});
    EXPECT_EQ(session_->routes().number(), 2u);
}

TEST_F(session_ring, goes_on_with_the_seeds_when_the_ring_cannot_be_read) {
    for (int i = 0; i < 5; ++i) get();
    connected("s1:7100");
    for (const auto& send : sends()) {
        if (std::holds_alternative<wire::RingRequest>(send.request.body))
            reply(send, wire::RingReply{"no ring"});
        else
            reply(send, wire::GetReply{});
    }
    get();
    sent_to("s1:7100");
    EXPECT_EQ(session_->routes().number(), 0u);
}

// ----------------------------------------------------------------- connections that nobody needs

TEST_F(session_named, closes_a_connection_that_was_not_used_for_a_minute) {
    open(with_seeds({"s1:7100"}));
    get();
    connected("s1:7100");
    const auto first = sent_to("s1:7100");
    pass(std::chrono::milliseconds(100));
    reply(first, wire::GetReply{});
    pass(std::chrono::seconds(30));
    get();
    reply(sent_to("s1:7100"), wire::GetReply{});
    pass(std::chrono::seconds(50));
    EXPECT_THAT(closes(), IsEmpty());
    pass(std::chrono::seconds(30));
    EXPECT_THAT(closes(), ElementsAre("s1:7100"));
    connects();
    get();
    EXPECT_THAT(connects(), ElementsAre("s1:7100")) << "it is made again when it is needed";
}

}  // namespace
}  // namespace dynamo
