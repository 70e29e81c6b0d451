// Which owners a session asks, and how it compares their copies.
#include <map>

#include "session_fixture.h"

namespace dynamo {
namespace {

using std::chrono::milliseconds;

class Owners : public SessionTest {
  protected:
    /// The client is in the zone of n2, and knows its distance to all three nodes.
    void begin(std::map<std::string, Duration> distances) {
        distances_ = std::move(distances);
        open(with_seeds({"10.0.0.2:7100"}));
        learn_ring(ring_of(3));
        greeting_.reset();
        for (int i = 0; i < 3; ++i) (void)served(put());
    }
    /// Answers all that is sent, each after the node's distance. Returns who got the put.
    std::string served(Ticket ticket) {
        for (const auto& address : connects()) connected(address);
        const auto distance = [&](const Session::Send& send) {
            return distances_[session_->address_of(send.endpoint)];
        };
        for (auto all = sends(); !all.empty(); all = sends()) {
            std::ranges::stable_sort(all, {}, distance);
            const Instant sent = now_;
            for (const auto& send : all) {
                now_ = sent + distance(send);
                if (std::holds_alternative<wire::HelloRequest>(send.request.body))
                    reply(send, wire::HelloReply{});
                else
                    reply(send, wire::PutReply{});
            }
        }
        return completion(ticket).value_or(Session::Completion{}).address;
    }
    std::map<std::string, int> shares() {
        std::map<std::string, int> count;
        for (int i = 0; i < 30; ++i) ++count[served(put())];
        return count;
    }
    void reply_copy(const Session::Send& send, const Bytes& digest, std::uint64_t fence = 1) {
        const bool brief = std::get<wire::GetRequest>(send.request.body).brief;
        reply(send,
              wire::GetReply{.context = brief ? "" : "context", .fence = fence, .digest = digest});
    }
    /// Returns whether the one request that was sent asks for a coordinator.
    bool asks_coordinator() {
        const auto again = sends();
        return again.size() == 1 && std::get<wire::GetRequest>(again[0].request.body).ring == 0;
    }

  private:
    std::map<std::string, Duration> distances_;
};

TEST_F(Owners, that_are_far_get_no_puts) {
    begin({{"10.0.0.1:7100", milliseconds(40)}, {"10.0.0.3:7100", milliseconds(40)}});
    EXPECT_EQ(shares()["10.0.0.2:7100"], 30);
}

TEST_F(Owners, of_other_zones_get_their_share_if_they_are_near) {
    begin({{"10.0.0.1:7100", milliseconds(1)}, {"10.0.0.3:7100", milliseconds(1)}});
    EXPECT_THAT(shares(), testing::Each(testing::Pair(testing::_, 10)));
}

TEST_F(Owners, that_agree_are_the_answer) {
    begin({});
    const Ticket ticket = get();
    const auto asked = sends();
    ASSERT_EQ(asked.size(), 2U);
    reply_copy(asked[0], "same");
    EXPECT_FALSE(completion(ticket));
    reply_copy(asked[1], "same", 2);
    const auto done = completion(ticket).value_or(Session::Completion{});
    EXPECT_EQ(std::get<wire::GetReply>(done.result.value()).context, "context");
    EXPECT_TRUE(sends().empty());
}

TEST_F(Owners, that_differ_or_cannot_tell_leave_it_to_a_coordinator) {
    for (const auto& [digest, fence] : {std::pair("other", 1U), {"", 1U}, {"same", 3U}}) {
        begin({});
        const Ticket ticket = get();
        const auto asked = sends();
        reply_copy(asked.at(1), digest, fence);
        reply_copy(asked.at(0), "same");
        EXPECT_FALSE(completion(ticket));
        EXPECT_TRUE(asks_coordinator()) << digest;
    }
}

TEST_F(Owners, of_which_one_is_silent_leave_it_to_a_coordinator) {
    begin({});
    get();
    reply_copy(sends().at(0), "same");
    pass(milliseconds(1));
    EXPECT_TRUE(asks_coordinator());
}

TEST_F(Owners, of_an_older_release_answer_for_all) {
    begin({});
    const Ticket ticket = get();
    reply(sends().at(1), wire::GetReply{.context = "context"});
    EXPECT_TRUE(completion(ticket));
}

}  // namespace
}  // namespace dynamo
