// The parts of a node and how it passes messages to them. Only node*.cc include this.
//
// Threads: event loop only
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/answers/view.h"
#include "daemon/node/anti_entropy/anti_entropy.h"
#include "daemon/node/comparison/jobs.h"
#include "daemon/node/comparison/stored_progress.h"
#include "daemon/node/gc/tombstone_collector.h"
#include "daemon/node/gc/tombstone_count.h"
#include "daemon/node/membership/announcer.h"
#include "daemon/node/membership/membership.h"
#include "daemon/node/membership/vote.h"
#include "daemon/node/moves/move_limit.h"
#include "daemon/node/moves/transfer.h"
#include "daemon/node/node.h"
#include "daemon/node/recovery/loss_keeper.h"
#include "daemon/node/recovery/salvages.h"
#include "daemon/node/recovery/scrubber.h"
#include "daemon/node/registers/token_lead.h"
#include "daemon/node/shards/all_shards.h"
#include "daemon/node/watches/watches.h"

namespace dynamo {

/// Passes on, at its place among the ticks, what one part has for another that it may not include.
class Relay final : public BackgroundPart {
  public:
    explicit Relay(std::function<void()> pass_on) : pass_on_(std::move(pass_on)) {}
    void tick() override { pass_on_(); }

  private:
    std::function<void()> pass_on_;
};

/// The parts, in the order in which they depend on each other.
struct Node::Parts {
    Parts(NodeOptions options, std::optional<RingState> ring, const std::vector<Storage*>& storages,
          Random random, Now now)
        : runtime(std::move(options), *storages.front(), random, now),
          failure_detector(runtime),
          shards(runtime, storages, failure_detector),
          stores(runtime, shards.stores()),
          services(shards[0].services),
          started(now.instant),
          membership(runtime, std::move(ring)),
          progress(runtime),
          stored_progress(runtime, progress),
          jobs(runtime, failure_detector, progress),
          transfer(runtime, stores, failure_detector, progress),
          anti_entropy(runtime, stores, failure_detector, progress, jobs, transfer),
          fence_keeper(runtime, stores),
          tombstones(
              runtime, stores, fence_keeper,
              [this](const RecordLocation& slot) {
                  return shards[runtime.shard_of(slot.partition)].registers.drop_if_deleted(slot);
              }),
          salvages(runtime, stores, anti_entropy.rebuilds(),
                   [this](const std::set<std::uint16_t>& partitions) {
                       return anti_entropy.rebuild(partitions, OwnCopy::lost);
                   }),
          loss_keeper(
              runtime, [this] { return membership.ring(); }, stores, failure_detector, progress,
              tombstones),
          scrubber(runtime, stores),
          watches(services, stores),
          vote(runtime, membership, failure_detector),
          announcer(runtime, membership, failure_detector),
          token_lead(runtime) {
        list_background();
        runtime.report(fence_keeper.start());
        for (const auto& shard : shards) runtime.report(shard->store.count_hints());
        runtime.report(jobs.start());
        runtime.report(restore_move_limit(runtime));
        // A ring that still has to be persisted was created just now, so nothing can have been
        // lost.
        runtime.report(anti_entropy.on_ring(runtime.outbox.ring ? RingAdoption::just_now
                                                                : RingAdoption::at_start));
        stored_progress.restore();
        loss_keeper.on_new_ring();
        salvages.tick();
        for (const auto& shard : shards) shard->register_copies.on_ring();
        transfer.on_ring();
        known_ring = runtime.routes.number();
        known_revision = membership.revision();
    }

    /// The background parts, in the order of their ticks. Transfers rely on what anti-entropy knows
    /// after a failed commit, and registers on both, so that is told in the reverse order.
    void list_background() {
        add(fence_keeper);
        add(salvages);
        for (const auto& shard : shards) add(*shard, shard->coordinator);
        add(failure_detector);
        add(membership);
        for (const auto& shard : shards) add(*shard, shard->handoff);
        add(jobs);
        for (const auto& shard : shards) {
            add(*shard, shard->register_copies);
            add(relays.emplace_back([this, &own = *shard] { follow_registers(own); }));
            add(*shard, shard->registers.unpublished());
            add(*shard, shard->registers.gc());
            add(*shard, shard->removals);
        }
        add(transfer);
        add(anti_entropy);
        add(stored_progress);
        for (const auto& shard : shards) add(*shard, shard->record_repair);
        add(loss_keeper);
        add(scrubber);
        add(tombstones);
        for (const auto& shard : shards) add(*shard, shard->sweeper);
        for (const auto& shard : shards) add(*shard, shard->store.trees());
        for (const auto& shard : shards) add(*shard, shard->store.index());
        add(vote);
        add(announcer);
        add(relays.emplace_back([this] { follow_shards(); }));
        add(watches);
        add(token_lead);
    }
    void add(BackgroundPart& part) { own_background.push_back(background.emplace_back(&part)); }
    void add(ShardParts& shard, BackgroundPart& part) {
        shard.background.push_back(background.emplace_back(&part));
    }
    void tell_all(void (BackgroundPart::*event)()) {
        for (BackgroundPart* part : background) (part->*event)();
    }

    void step(Now now) {
        for (const auto& shard : shards) shard->runtime.step(now);
    }
    /// Takes the news of the shards. Call it after a step in which they may have worked, and before
    /// one that needs to know.
    void follow_shards() {
        for (const auto& shard : shards)
            if (shard->has_news()) take_news(*shard);
    }
    void take_news(ShardParts& shard);

    /// Call it after a step that may have changed the ring.
    void follow_ring() {
        follow_revision();
        answer_operators();
    }
    void follow_revision() {
        if (membership.revision() == known_revision) return;
        known_revision = membership.revision();
        const bool is_replaced = membership.take_replaced();
        const bool is_same_ring = runtime.routes.number() == known_ring && !is_replaced;
        const std::size_t peers = runtime.routes.peers().size();
        const bool has_other_peers = std::exchange(known_peers, peers) != peers;
        if (is_same_ring) {
            tell_all(&BackgroundPart::on_lists);
            if (has_other_peers) tell_all(&BackgroundPart::on_peers);
        } else {
            last_heard = {};  // its fence number may count now
            known_ring = runtime.routes.number();
            tell_all(&BackgroundPart::on_new_ring);
        }
        if (is_replaced) vote.on_replaced();
        // Under the other line of rings it may have handed partitions over.
        if (is_replaced && runtime.is_in_ring) {
            runtime.report(anti_entropy.given_up());
            transfer.rolled_back();
        }
        tell_all(&BackgroundPart::on_ring);
        // Last, because requests read the copies.
        for (const auto& shard : shards) shard->coordinator.reroute();
    }

    /// Writes registers anew, and lets copies count whose registers are complete.
    void follow_registers(ShardParts& shard) {
        for (Bytes& key : shard.register_copies.take_keys())
            shard.coordinator.carry(std::move(key));
        for (const Bytes& key : shard.store.take_expired_registers())
            shard.registers.unpublished().expired(key);
        for (Bytes& key : shard.registers.unpublished().take_due())
            shard.coordinator.publish(std::move(key));
        for (Bytes& key : shard.registers.gc().take_due(failure_detector))
            shard.coordinator.publish(std::move(key));
        for (const auto& [partition, version] : shard.register_copies.take_carried())
            transfer.on_registers(partition, version);
    }

    /// Notes in the ring which partitions became complete here, and that this node has handed over
    /// all of its data.
    void follow_transfer() {
        if (const auto complete = transfer.take_complete(); !complete.empty())
            membership.note_complete(complete);
        const bool leaves = runtime.is_in_ring && !runtime.routes.is_member(runtime.self());
        const bool holds_nothing = leaves && runtime.routes.served_by(runtime.self()).empty() &&
                                   transfer.has_left() && stores.hints_counted() &&
                                   shards.in_progress() == 0 && stores.hints_held() == 0;
        if (transfer.is_emptied(holds_nothing)) membership.note_released();
    }

    void answer_operators() {
        for (Vote::Outcome& outcome : vote.take_outcomes()) {
            const Origin origin{outcome.who.client, outcome.who.request, {}};
            if (outcome.reply && outcome.who.commits_rule)
                answer(origin,
                       Result<wire::CommitRuleReply>(wire::CommitRuleReply{*outcome.reply}));
            else
                answer(origin, std::move(outcome.reply));
        }
    }

    /// Call it after a step in which this node may have found that its data is out of date.
    void follow_fence();

    /// `after_write`: the reply promises that something was stored.
    template <typename Reply>
    void answer(const Origin& origin, Result<Reply> result, bool after_write = false) {
        if (result)
            services.answer(origin, std::move(*result), {.after_write = after_write});
        else
            services.answer(origin, result.error());
    }
    [[nodiscard]] NodeView view() {
        return {runtime,      started,    shards,   stores,         failure_detector, membership,
                vote,         announcer,  progress, anti_entropy,   transfer,         jobs,
                fence_keeper, tombstones, scrubber, tombstone_count};
    }
    /// Returns whether a request may be served at all; otherwise it has been answered.
    [[nodiscard]] bool admits(const Origin& origin, const wire::Request& request);

    /// What a frame says about its sender. Each message in the frame repeats it.
    struct Heard {
        NodeId from;
        std::uint64_t run = 0;
        std::uint64_t fence = 0;
        bool drained = false;
        bool is_answer = false;
        Instant at;
        bool operator==(const Heard&) const = default;
    };
    void hear(const wire::PeerEnvelope& envelope, const Heard& heard);
    /// Returns whether the message comes from the member that it names
    /// (daemon/node/membership/whereabouts.h).
    [[nodiscard]] bool speaks_for_itself(const wire::PeerEnvelope& envelope,
                                         const wire::PeerMessage& message);
    [[nodiscard]] bool accepts(const wire::PeerEnvelope& envelope,
                               const wire::PeerMessage& message);
    using Messages = std::vector<std::pair<wire::PeerEnvelope, wire::PeerMessage>>;
    /// Returns whether the message has to wait for the present commit; it is taken then.
    [[nodiscard]] bool holds_back(const wire::PeerEnvelope& envelope, wire::PeerMessage& message);
    /// Returns the messages that have waited, once the commit is done.
    [[nodiscard]] Messages take_held();
    [[nodiscard]] bool is_split_from(const wire::PeerEnvelope& envelope);
    [[nodiscard]] std::optional<unsigned> holder_of(const wire::PeerMessage& message) const;
    void dispatch(const wire::PeerEnvelope& envelope, wire::PeerMessage& message);

    NodeRuntime runtime;
    FailureDetector failure_detector;
    AllShards shards;
    LocalStores stores;
    OperationServices& services;  ///< of the first shard, for answers
    Instant started;
    Membership membership;
    Progress progress;
    StoredProgress stored_progress;
    Jobs jobs;
    Transfer transfer;
    AntiEntropy anti_entropy;
    FenceKeeper fence_keeper;
    TombstoneCollector tombstones;
    Salvages salvages;
    LossKeeper loss_keeper;
    Scrubber scrubber;
    TombstoneCount tombstone_count;
    Watches watches;
    Vote vote;
    Announcer announcer;
    TokenLead token_lead;
    std::deque<Relay> relays;
    std::vector<BackgroundPart*> background;
    std::vector<BackgroundPart*> own_background;  ///< without those of the shards
    Instant next_new_run;  ///< when the run may be replaced again because of what others claim
    Heard last_heard;      ///< from a peer
    std::uint64_t known_ring = 0;
    std::uint64_t known_revision = 0;
    std::size_t known_peers = 0;       ///< under one ring they only become fewer
    std::uint64_t split_told = 0;      ///< ring version of the last split that was logged
    std::set<Bytes> foreign_clusters;  ///< clusters whose messages were refused and logged once
    HeldMessages held;                 ///< of steps of the whole node
    Messages held_back;
    std::optional<std::uint64_t> formed_in;  ///< the commit that precedes the first ring
};

}  // namespace dynamo
