// Which requests a node begins while its peers do not answer its writes.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "daemon/node/runtime/message_parts.h"
#include "daemon/node/shards/shard_parts.h"
#include "libdynamo/base/overload.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;

/// The first node gets 200 puts at once. Peers from `first_slow` on answer no writes, and no
/// probes in time: as if all that waited in the queue of a link.
class BurstOfPuts {
  public:
    explicit BurstOfPuts(std::size_t first_slow, std::size_t value_bytes = 4000)
        : first_slow_(first_slow) {
        rig.filter = [first_slow](std::size_t from, std::size_t, const wire::PeerMessage& message) {
            return from < first_slow || !is_any_of<wire::WriteReply, wire::Pong>(message);
        };
        for (std::size_t at = 0; at < 200; ++at) {
            wire::PutRequest put;
            put.key = key(at);
            put.value = Bytes(value_bytes, 'v');
            requests.push_back(rig.ask(0, std::move(put)));
        }
        rig.settle();
    }

    /// Meanwhile the slow peers answer probes of long ago.
    void pass(Duration time) {
        for (Duration passed{0}; passed < time; passed += 10ms) {
            for (std::size_t peer = first_slow_; peer < 3; ++peer)
                rig.deliver(peer, 0, wire::Pong{1});
            rig.pass(10ms);
        }
    }

    [[nodiscard]] static Bytes key(std::size_t at) { return "key:" + std::to_string(at); }
    /// Returns null if it has succeeded, or has no answer yet.
    [[nodiscard]] const wire::ErrorReply* error_of(std::size_t at) const {
        return std::get_if<wire::ErrorReply>(rig.answer(requests[at]));
    }

    TestCluster rig;
    std::vector<std::size_t> requests;

  private:
    std::size_t first_slow_;
};

TEST(admission, one_slow_owner_delays_nobody_and_gets_hints) {
    BurstOfPuts burst(2);
    burst.pass(390ms);
    for (const std::size_t request : burst.requests)
        ASSERT_NE(std::get_if<wire::PutReply>(burst.rig.answer(request)), nullptr);
    EXPECT_GT(burst.rig.stat(0, "overload.spared"), 100);
    EXPECT_EQ(burst.rig.stat(0, "hints.held"), burst.rig.stat(0, "overload.spared"));
    EXPECT_EQ(burst.rig.stat(0, "overload.link"), 0);
}

TEST(admission, refuses_what_no_quorum_has_room_for_and_applies_none_of_it) {
    BurstOfPuts burst(1);
    EXPECT_GT(burst.rig.stat(0, "overload.waiting"), 150);
    EXPECT_EQ(burst.rig.get(0, "other"), "") << "reads wait apart";
    burst.pass(2100ms);
    std::size_t refused = 0;
    for (std::size_t at = 0; at < burst.requests.size(); ++at) {
        ASSERT_NE(burst.error_of(at), nullptr) << at;
        if (!is_overloaded(wire::to_error(*burst.error_of(at)))) continue;
        ++refused;
        EXPECT_EQ(burst.error_of(at)->applied, "no");
        EXPECT_EQ(burst.rig.copies(BurstOfPuts::key(at)), 0U);
    }
    EXPECT_GT(refused, 150U);
    EXPECT_EQ(burst.rig.stat(0, "overload.link"), 1);
    EXPECT_EQ(burst.rig.stat(0, "liveness.suspicions"), 0);

    burst.rig.filter = nullptr;
    burst.rig.pass(6s);
    EXPECT_FALSE(burst.rig.put(0, "after", "v").empty());
    EXPECT_EQ(burst.rig.stat(0, "overload.link"), 0);
}

TEST(admission, names_a_busy_processor_before_a_full_window) {
    BurstOfPuts burst(1);
    ShardParts& shard = burst.rig.node(0).shard(0);
    for (int step = 0; step < 20; ++step) {
        shard.coordinator.admission().on_processor_busy(shard.runtime.now.instant);
        burst.pass(100ms);
    }
    EXPECT_GT(burst.rig.stat(0, "overload.refused_for_processor"), 150);
    EXPECT_EQ(burst.rig.stat(0, "overload.refused_for_link"), 0);
}

TEST(admission, takes_lost_writes_for_no_queue_once_a_probe_is_answered) {
    // These are too large to be sent again soon, so only probes get answers.
    BurstOfPuts burst(1, 20'000);
    const double begun = burst.rig.stat(0, "overload.admitted");
    burst.rig.filter = nullptr;
    burst.rig.pass(390ms);
    EXPECT_EQ(burst.rig.stat(0, "overload.admitted"), begun);
    burst.rig.pass(360ms);
    EXPECT_GT(burst.rig.stat(0, "overload.admitted"), 10 * begun);
}

TEST(admission, probes_for_lost_writes_while_the_peers_answer_reads) {
    BurstOfPuts burst(1, 20'000);
    const double waiting = burst.rig.stat(0, "overload.waiting");
    ASSERT_GT(waiting, 150);
    burst.rig.filter = nullptr;
    for (Duration passed{0}; passed < 750ms; passed += 10ms) {
        const auto reply = burst.rig.call(0, wire::GetRequest{.key = "other", .r = 3});
        ASSERT_TRUE(std::holds_alternative<wire::GetReply>(reply));
        burst.rig.pass(10ms);
    }
    // The window itself gives up only after 800 ms.
    EXPECT_LT(burst.rig.stat(0, "overload.waiting"), waiting / 2);
    EXPECT_EQ(burst.rig.stat(0, "overload.refused_for_link"), 0);
}

/// Returns how many of 100 waiting gets begin together in a loop that `bottleneck` holds up.
std::uint64_t begun_together(wire::Bottleneck bottleneck) {
    TestCluster rig;
    Node& node = rig.node(0);
    ShardParts& shard = node.shard(0);
    Admission& admission = shard.coordinator.admission();
    const Now now = shard.runtime.now;
    (void)admission.on_work(now.instant - 1s);
    EXPECT_TRUE(admission.on_work(now.instant));
    admission.on_held_up(bottleneck);
    for (std::uint32_t id = 1; id <= 100; ++id) {
        wire::Request request;
        request.id = id;
        request.body = wire::GetRequest{.key = std::to_string(id)};
        node.on_client(1, std::move(request), now);
    }
    EXPECT_EQ(admission.waiting(), 100U);
    const std::uint64_t before = admission.admitted();
    (void)shard.begin_waiting(now);
    return admission.admitted() - before;
}

TEST(admission, begins_more_gets_together_behind_a_disk_than_behind_a_processor) {
    EXPECT_EQ(begun_together(wire::Bottleneck::processor), 8U);
    EXPECT_EQ(begun_together(wire::Bottleneck::disk), 24U);
}

TEST(admission, answers_the_waiting_requests_when_the_node_stops) {
    BurstOfPuts burst(1);
    burst.rig.node(0).on_stop();
    EXPECT_EQ(burst.rig.stat(0, "overload.waiting"), 0);
    ASSERT_NE(burst.error_of(199), nullptr);
    EXPECT_EQ(burst.error_of(199)->name, "busy");
    EXPECT_EQ(burst.error_of(199)->applied, "no");
}

}  // namespace
}  // namespace dynamo::test
