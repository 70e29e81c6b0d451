// Seeds. TestCluster delivers messages by node id, so its nodes always find each other. The network
// here delivers by address.
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/node.h"
#include "daemon/storage/memory.h"
#include "libdynamo/base/check.h"
#include "tests/daemon/node/take_round.h"
#include "tests/libdynamo/ring/rings.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;

/// Four members that own every key, restarted at addresses that their ring does not name. Nodes 0
/// and 1 have node 0 as their seed, and nodes 2 and 3 have node 2. The link between the two groups
/// is down at first.
class TwoGroups {
  public:
    explicit TwoGroups(const std::vector<std::string>& common_seeds) {
        const std::vector<Member> members = test::members(node_count);
        RingState ring = test::ring_of(members, {.partitions = 4, .copies = node_count});
        test::settle(ring);
        std::array<NodeOptions, node_count> options;
        for (std::size_t i = 0; i < node_count; ++i) {
            options.at(i).self = members[i];
            // Without this note the node would rebuild what it owns.
            DYN_CHECK(disks_.at(i).put(Table::notes(), "formed", "1").has_value());
            start(i, options.at(i), ring);
        }
        pass(5s);

        is_connected_ = false;
        for (std::size_t i = 0; i < node_count; ++i) {
            options.at(i).self.peer_address = address_of(i);
            options.at(i).seeds = common_seeds;
            options.at(i).seeds.push_back(address_of(group_of(i) * 2));
            start(i, options.at(i), ring);
        }
    }

    static std::string address_of(std::size_t node) {
        return "127.0.0.1:" + std::to_string(9000 + node);
    }

    void connect_groups() { is_connected_ = true; }

    void pass(Duration time) {
        for (const Instant end = now_.instant + time; now_.instant < end;) {
            now_.instant += 10ms;
            now_.wall_ms += 10;
            for (const auto& node : nodes_) node->tick(now_);
            while (deliver()) {
            }
        }
    }

    wire::ClientReply call(std::size_t node, wire::ClientRequest request) {
        reply_.reset();
        nodes_.at(node)->on_client(1, {1, Duration(0), {}, std::move(request)}, now_);
        for (int step = 0; step < 1000 && !reply_; ++step) pass(10ms);
        return reply_.value_or(wire::ErrorReply{});
    }

  private:
    static constexpr std::uint16_t node_count = 4;

    static std::size_t group_of(std::size_t node) { return node / 2; }

    void start(std::size_t node, const NodeOptions& options, const RingState& ring) {
        nodes_.at(node).reset();
        nodes_.at(node) = std::make_unique<Node>(
            options, ring, std::vector<Storage*>{&disks_.at(node)}, Random(++runs_), now_);
    }

    /// Commits and sends for every node. Returns whether any node had a message for a peer.
    bool deliver() {
        bool has_sent = false;
        for (std::size_t from = 0; from < node_count; ++from) {
            Outbox outbox = test::take_round(*nodes_[from], disks_.at(from));
            for (auto& answer : outbox.clients) reply_ = std::move(answer.reply.body);
            for (auto& message : outbox.peers) send(from, std::move(message));
            has_sent = has_sent || !outbox.peers.empty();
        }
        return has_sent;
    }

    void send(std::size_t from, Outbox::ToPeer message) {
        std::size_t to = 0;
        while (to < node_count && nodes_[to]->self().peer_address != message.address) ++to;
        if (to == node_count || (!is_connected_ && group_of(from) != group_of(to))) return;
        wire::PeerEnvelope envelope = nodes_[from]->envelope();
        if (!message.node.is_none()) envelope.to = Bytes(message.node.bytes());
        nodes_[to]->on_peer(envelope, std::move(message.message), now_);
    }

    Now now_{Instant(1000s), 1'700'000'000'000};
    std::array<MemoryStorage, node_count> disks_;
    std::vector<std::unique_ptr<Node>> nodes_{node_count};
    std::optional<wire::ClientReply> reply_;
    std::uint64_t runs_ = 0;
    bool is_connected_ = true;
};

/// Each group finds its own members, and stores one version. Then the link comes up.
void write_apart_and_connect(TwoGroups& groups) {
    groups.pass(30s);
    for (const std::size_t node : {1U, 3U}) {
        const wire::PutRequest put{
            .key = "k", .value = std::to_string(node), .mode = PutMode::blind, .w = 2};
        EXPECT_TRUE(std::holds_alternative<wire::PutReply>(groups.call(node, put))) << node;
    }
    groups.connect_groups();
    groups.pass(120s);
}

/// Returns how many versions a get returns; 0 if it fails.
std::size_t versions_at(TwoGroups& groups, std::size_t node, std::uint32_t r) {
    const auto reply = groups.call(node, wire::GetRequest{.key = "k", .r = r});
    const auto* got = std::get_if<wire::GetReply>(&reply);
    return got != nullptr ? got->versions.size() : 0;
}

// Section 4.8.2: all nodes reconcile their membership with a seed, which ends a logical partition.
TEST(section_4_8_2, joins_two_groups_of_members_through_a_common_seed) {
    TwoGroups groups({TwoGroups::address_of(0)});
    write_apart_and_connect(groups);
    for (std::size_t node = 0; node < 4; ++node)
        EXPECT_EQ(versions_at(groups, node, 4), 2U) << node;
}

// The control: nothing but the seed brings the groups together.
TEST(section_4_8_2, leaves_two_groups_apart_without_a_common_seed) {
    TwoGroups groups({});
    write_apart_and_connect(groups);
    for (std::size_t node = 0; node < 4; ++node) {
        EXPECT_EQ(versions_at(groups, node, 2), 1U) << node;
        EXPECT_EQ(versions_at(groups, node, 3), 0U) << node;
    }
}

}  // namespace
}  // namespace dynamo
