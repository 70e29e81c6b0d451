// The runtime of one node without the node, for tests of one part alone.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "daemon/node/local/local_stores.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/storage/memory.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/ring/settled.h"

namespace dynamo::test {

using namespace std::chrono_literals;

inline Member member(unsigned index) {
    Member member;
    member.id.octets[0] = static_cast<std::uint8_t>(index + 1);
    member.name = "n" + std::to_string(index + 1);
    member.client_address = "10.0.0." + std::to_string(index + 1) + ":7100";
    member.peer_address = "10.0.0." + std::to_string(index + 1) + ":7101";
    return member;
}

inline NodeId node_id(unsigned index) { return member(index).id; }

/// The ring that the first node forms with the others.
inline RingState ring_of(unsigned members, const ClusterSettings& settings = {.partitions = 8}) {
    RingState ring = found(ClusterId::from("0123456789abcdef"), settings, member(0), 1000);
    if (members == 1) return ring;
    for (unsigned i = 1; i < members; ++i)
        stage(ring, node_id(0), MemberOp::Kind::add, member(i), "", 2000);
    auto next = plan(ring, wire::digest_of(ring.head()));
    DYN_CHECK(next.has_value());
    next->proposer = node_id(0);
    next->issued = {3000, 0};
    ring.epochs.push_back(std::move(*next));
    test::settle(ring);
    return ring;
}

inline NodeOptions options_of(unsigned index) {
    NodeOptions options;
    options.self = member(index);
    options.founding.partitions = 8;
    return options;
}

/// An object with one value, written by a node that is none of the ring's.
inline Object object(const std::string& value, std::uint64_t counter = 1) {
    Object object;
    const Dot dot{{node_id(99), 7}, counter};
    add_version(object, {}, {dot, false, 0, value});
    return object;
}

class NodeFixture {
  public:
    explicit NodeFixture(NodeOptions options)
        : runtime(std::move(options), storage, Random(11), {Instant(1000s), 1'700'000'000'000}),
          objects(runtime),
          failure_detector(runtime) {
        DYN_CHECK(runtime.fence.read(storage).has_value());
        runtime.fence.sure();
    }
    NodeFixture(unsigned index, const RingState& ring) : NodeFixture(options_of(index)) {
        follow(ring);
    }

    void follow(const RingState& ring) { runtime.follow(ring, wire::digest_of(ring.head())); }

    void pass(Duration time) {
        const auto milliseconds = std::chrono::duration_cast<std::chrono::milliseconds>(time);
        runtime.step({runtime.now.instant + time, runtime.now.wall_ms + milliseconds.count()});
    }

    /// Does the save that the steps have asked for, if there is one.
    std::optional<Save> save() {
        runtime.saves.gather(runtime.outbox);
        runtime.outbox.sync = false;
        if (runtime.saves.begin() == nullptr) return std::nullopt;
        return runtime.saves.end();
    }

    /// What was said since it was last asked.
    std::vector<Outbox::ToPeer> said() { return std::exchange(runtime.outbox.peers, {}); }
    template <typename Message>
    std::vector<Message> said_of() {
        std::vector<Message> messages;
        for (auto& to : said())
            if (auto* message = std::get_if<Message>(&to.message)) messages.push_back(*message);
        return messages;
    }
    [[nodiscard]] std::size_t logged(std::string_view part) const {
        return static_cast<std::size_t>(std::ranges::count_if(
            runtime.outbox.log,
            [&](const Outbox::LogLine& line) { return line.text.contains(part); }));
    }

    [[nodiscard]] RecordLocation slot(BytesView key, const NodeId& hint_for = {}) const {
        return RecordLocation::of(runtime.routes, key, hint_for);
    }
    void keep(BytesView key, const Object& state, const NodeId& hint_for = {}) {
        DYN_CHECK(
            objects
                .merge_in(slot(key, hint_for), state, wire::encode(state), runtime.fence.number())
                .has_value());
    }
    [[nodiscard]] Object kept(BytesView key, const NodeId& hint_for = {}) {
        const auto record = objects.read(slot(key, hint_for));
        DYN_CHECK(record.has_value());
        return (*record)->object;
    }

    MemoryStorage storage;
    NodeRuntime runtime;
    LocalStore objects;
    LocalStores stores{runtime, {&objects}};
    FailureDetector failure_detector;
};

}  // namespace dynamo::test
