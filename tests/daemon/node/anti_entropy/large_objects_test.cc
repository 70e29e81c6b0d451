// Objects that concurrent writes have made larger than any one coordinator allows.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "daemon/node/runtime/message_parts.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

class LargeObjects : public testing::Test {
  protected:
    static constexpr std::size_t mebibyte = 1U << 20U;

    /// Returns the state of a coordinator that has accepted one value.
    static Object written_by(std::uint64_t birth, std::size_t bytes) {
        const Dot dot{{NodeId::from(Bytes(16, '\x77')), birth}, 1};
        Object object;
        add_version(object, {}, {dot, false, 1, Bytes(bytes, static_cast<char>('a' + birth))});
        return object;
    }

    /// Stores it at one node only.
    void plant(std::size_t node, const Object& object, const NodeId& hint_for = {}) {
        const Bytes owner = hint_for.is_none() ? Bytes() : Bytes(hint_for.bytes());
        const auto fence = static_cast<std::uint64_t>(rig_.stat(node, "purge.fence"));
        rig_.deliver((node + 1) % 3, node,
                     wire::WriteRequest{0, owner, "k", wire::encode(object), fence, true});
    }

    /// Lets time pass while each long message takes `delay`, and others are lost behind it.
    void pass_with_slow_links(Duration time, Duration delay) {
        struct InFlight {
            std::size_t from = 0;
            std::size_t to = 0;
            wire::PeerMessage message;
            Duration arrives;
        };
        std::optional<InFlight> in_flight;
        Duration now{0};
        rig_.filter = [&](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
            if (weight_of(message) <= wire::max_frame_bytes) {
                return true;
            }
            // Nothing may rely on a write that asks for no answer.
            const auto* const write = std::get_if<wire::WriteRequest>(&message);
            if (!in_flight && (write == nullptr || write->id != 0)) {
                in_flight = {from, to, message, now + delay};
            }
            return false;
        };
        constexpr Duration step = std::chrono::milliseconds(100);
        for (; now < time; now += step) {
            rig_.pass(step);
            if (in_flight && in_flight->arrives <= now) {
                InFlight arrived = *std::exchange(in_flight, std::nullopt);
                rig_.deliver(arrived.from, arrived.to, std::move(arrived.message));
            }
        }
        rig_.filter = nullptr;
    }

    std::string warnings_of(std::size_t node) {
        const auto status = std::get<wire::StatusReply>(rig_.call(node, wire::StatusRequest{}));
        std::string all;
        for (const auto& warning : status.warnings) {
            all += warning.what + "\n";
        }
        return all;
    }

    test::TestCluster rig_{{.cluster = {.partitions = 1}}};
};

TEST_F(LargeObjects, AreTouchedByACoordinatorThatLacksSiblings) {
    plant(0, written_by(1, 6 * mebibyte));
    plant(1, written_by(2, 6 * mebibyte));
    plant(2, written_by(2, 6 * mebibyte));
    const auto reply = rig_.call(0, wire::TouchRequest{.key = "k", .ttl_ms = 60'000});
    EXPECT_FALSE(std::holds_alternative<wire::ErrorReply>(reply));
    EXPECT_EQ(rig_.stored(0, "k").siblings.size(), 2U);
}

TEST_F(LargeObjects, AreRebuiltOverALinkThatTakesSeveralTimeouts) {
    plant(0, written_by(1, 17 * mebibyte));
    plant(1, written_by(1, 17 * mebibyte));
    rig_.wipe(2);
    pass_with_slow_links(std::chrono::seconds(30), std::chrono::seconds(3));
    EXPECT_EQ(rig_.stored(2, "k").siblings.size(), 1U);
    EXPECT_EQ(rig_.stat(2, "partitions.rebuilding"), 0);
}

TEST_F(LargeObjects, AreHandedOffOverALinkThatTakesSeveralTimeouts) {
    for (std::size_t node = 0; node < 3; ++node) {
        plant(node, written_by(1, 17 * mebibyte));
    }
    // The delete covers nothing, so its hint has the whole object.
    rig_.isolate(2);
    const auto reply = rig_.call(0, wire::DelRequest{.key = "k", .mode = PutMode::blind});
    ASSERT_TRUE(std::holds_alternative<wire::DelReply>(reply));
    rig_.pass(std::chrono::seconds(2));
    ASSERT_EQ(rig_.stat(0, "hints.held"), 1);
    rig_.heal();
    pass_with_slow_links(std::chrono::seconds(30), std::chrono::seconds(3));
    EXPECT_EQ(rig_.stat(0, "hints.held"), 0);
    EXPECT_EQ(rig_.stored(2, "k").siblings.size(), 2U);
}

TEST_F(LargeObjects, AreNotSentToAnOlderReleaseAndTheStatusSaysSo) {
    rig_.deliver(2, 0, wire::GossipDigest{{}, 0, std::to_underlying(wire::Stores::calls)});
    rig_.deliver(2, 1, wire::GossipDigest{{}, 0, std::to_underlying(wire::Stores::calls)});
    rig_.filter = [](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        EXPECT_FALSE(to == 2 && weight_of(message) > wire::max_frame_bytes) << message.index();
        return from != 2 || !std::holds_alternative<wire::GossipDigest>(message);
    };
    plant(0, written_by(1, 17 * mebibyte));
    plant(1, written_by(1, 17 * mebibyte));
    EXPECT_EQ(rig_.get(0, "k").size(), 17 * mebibyte);
    EXPECT_THAT(rig_.get(2, "k"), testing::StartsWith("error"));
    rig_.pass(std::chrono::seconds(5));
    EXPECT_THAT(warnings_of(0), testing::HasSubstr("older release, which cannot receive a key"));
    (void)rig_.call(0, wire::DelRequest{.key = "k", .mode = PutMode::blind});
    rig_.pass(std::chrono::seconds(2));
    EXPECT_EQ(rig_.stat(0, "hints.held"), 1);

    rig_.filter = nullptr;
    rig_.pass(std::chrono::seconds(10));
    EXPECT_EQ(rig_.stored(2, "k").siblings.size(), 2U);
    EXPECT_EQ(warnings_of(0) + warnings_of(1), "");
}

TEST_F(LargeObjects, BeyondTheLimitAreReportedAndReadUntilAPutReplacesThem) {
    constexpr std::size_t more_than_half = 65 * mebibyte;
    plant(0, written_by(1, more_than_half));
    plant(1, written_by(2, more_than_half));
    plant(0, written_by(2, more_than_half));
    EXPECT_THAT(warnings_of(0), testing::HasSubstr("cannot be replicated"));
    const auto got = std::get<wire::GetReply>(rig_.call(0, wire::GetRequest{"k", 3}));
    EXPECT_EQ(got.versions.size(), 2U);

    (void)rig_.put(0, "k", "merged", PutMode::context, got.context);
    EXPECT_EQ(rig_.get(1, "k"), "merged");
    EXPECT_EQ(warnings_of(0) + warnings_of(1) + warnings_of(2), "");
}

}  // namespace
}  // namespace dynamo
