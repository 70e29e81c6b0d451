// Replicas that compare what they hold, with a perfect post between them, for tests of exchanges.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "daemon/node/anti_entropy/anti_entropy.h"
#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {

struct Replica : NodeFixture {
    Replica(unsigned index, const RingState& ring, RingAdoption came = RingAdoption::just_now)
        : NodeFixture(index, ring),
          progress(runtime),
          jobs(runtime, failure_detector, progress),
          transfer(runtime, stores, failure_detector, progress),
          exchange(runtime, stores, failure_detector, progress, jobs, transfer) {
        EXPECT_TRUE(exchange.on_ring(came).has_value());
    }
    void on(const NodeId& from, const wire::PeerMessage& message) {
        failure_detector.heard(from);
        if (const auto* offer = std::get_if<wire::ExchangeOffer>(&message))
            exchange.on(from, runtime.routes.number(), *offer);
        if (const auto* reply = std::get_if<wire::ExchangeReply>(&message))
            exchange.on(from, *reply);
        if (const auto* offer = std::get_if<wire::TreeOffer>(&message))
            exchange.on(from, runtime.routes.number(), *offer);
        if (const auto* reply = std::get_if<wire::TreeReply>(&message)) exchange.on(from, *reply);
        if (const auto* write = std::get_if<wire::WriteRequest>(&message)) {
            EXPECT_EQ(write->id, 0u);
            keep(write->key, *wire::decode_object(write->object));
        }
    }
    /// Damages what is stored of a key.
    void damage(BytesView key) {
        EXPECT_TRUE(storage.put(slot(key).table(), slot(key).storage_key(), "damaged").has_value());
    }
    /// Rows of all partitions, with the objects' bytes.
    std::map<Bytes, Bytes> everything() {
        std::map<Bytes, Bytes> rows;
        for (std::uint16_t p = 0; p < runtime.routes.partitions(); ++p)
            EXPECT_TRUE(objects
                            .scan_objects(p, {}, {},
                                          [&](BytesView row, BytesView record) {
                                              const auto object = object_bytes(row, record);
                                              rows[Bytes(row)] =
                                                  object ? Bytes(*object) : "damaged";
                                              return true;
                                          })
                            .has_value());
        return rows;
    }

    Progress progress;
    Jobs jobs;
    Transfer transfer;
    AntiEntropy exchange;
};

/// That one has at most (compare.cc).
inline constexpr std::size_t states_an_answer = 128;

/// Replicas with a perfect post between them, except where a test wants it otherwise.
struct Group {
    explicit Group(unsigned members, const ClusterSettings& settings = {.partitions = 4})
        : ring(ring_of(members, settings)) {
        for (unsigned i = 0; i < members; ++i)
            replicas.push_back(std::make_unique<Replica>(i, ring));
    }
    Replica& at(std::size_t index) { return *replicas[index]; }

    /// Each regular comparison reads all records, whatever the trees say.
    void scrub_always() {
        for (auto& replica : replicas) replica->runtime.options.scrub_every = 1;
    }

    /// The storage of a replica is lost, and its process starts again.
    void lose(unsigned index) {
        replicas[index] = std::make_unique<Replica>(index, ring, RingAdoption::at_start);
    }

    void settle() {
        for (bool moved = true; moved;) {
            moved = false;
            for (auto& from : replicas)
                for (auto& to : from->said()) {
                    moved = true;
                    for (auto& other : replicas)
                        if (other->runtime.self() == to.node &&
                            deliverable(*from, *other, to.message))
                            other->on(from->runtime.self(), to.message);
                }
        }
    }
    std::size_t factor = 1;  ///< of the limits, after the last offer
    bool deliverable(const Replica& from, const Replica& to, const wire::PeerMessage& message) {
        if (lost && lost(from.runtime.self(), to.runtime.self(), message)) return false;
        if (const auto* offer = std::get_if<wire::ExchangeOffer>(&message)) {
            ++offers;
            factor = offer->wants_run ? 32 : 1;
            EXPECT_LE(offer->items.size(), factor * 256u);
        }
        if (const auto* reply = std::get_if<wire::ExchangeReply>(&message)) {
            EXPECT_LE(reply->states.size(), factor * states_an_answer);
            EXPECT_LE(reply->want.size(), factor * 256u);
        }
        return true;
    }
    void pass(Duration time) {
        for (auto& replica : replicas) {
            replica->pass(time);
            replica->exchange.tick();
        }
        settle();
    }
    /// Two full rounds over all pairs, by every replica.
    void rounds() {
        for (int turn = 0; turn < 2 * 4 * 2; ++turn) pass(1s);
    }
    [[nodiscard]] std::uint64_t passes() {
        std::uint64_t count = 0;
        for (auto& replica : replicas) count += replica->exchange.passes();
        return count;
    }

    RingState ring;
    std::vector<std::unique_ptr<Replica>> replicas;
    std::function<bool(const NodeId&, const NodeId&, const wire::PeerMessage&)> lost;
    std::size_t offers = 0;
};

inline Bytes key(unsigned number) { return "key:" + std::to_string(number); }

}  // namespace dynamo::test
