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
#include "daemon/node/membership/commit_replies.h"
#include "daemon/node/membership/membership.h"
#include "daemon/node/membership/ring_waiters.h"
#include "daemon/node/membership/vote.h"
#include "daemon/node/moves/move_limit.h"
#include "daemon/node/moves/move_meter.h"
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
          commit_replies(runtime, failure_detector),
          announcer(runtime, membership, failure_detector),
          ring_waiters(membership),
          token_lead(runtime),
          move_meter(runtime, [this] { return registers_left(); }) {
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
        move_meter.start();
        known_ring = runtime.routes.number();
        known_revision = membership.revision();
        membership.call_before_save([this] { before_ring_save(); });
    }

    /// The background parts, in the order of their ticks. Transfers rely on what anti-entropy knows
    /// after a failed commit, and registers on both, so that is told in the reverse order.
    void list_background() {
        add("tombstone GC", fence_keeper);
        add("a salvage", salvages);
        for (const auto& shard : shards) add("timeouts of requests", *shard, shard->coordinator);
        for (const auto& shard : shards) add("probes", *shard, shard->windows);
        add("probes", failure_detector);
        add("gossip", membership);
        for (const auto& shard : shards) add("hinted handoff", *shard, shard->handoff);
        add("repair jobs", jobs);
        for (const auto& shard : shards) {
            constexpr std::string_view name = "upkeep of consistent keys";
            add(name, *shard, shard->register_copies);
            add(name, relays.emplace_back([this, &own = *shard] { follow_registers(own); }));
            add(name, *shard, shard->registers.unpublished());
            add(name, *shard, shard->registers.gc());
            add(name, *shard, shard->removals);
        }
        add("moves", transfer);
        add("moves", move_meter);
        add("comparisons of partitions", anti_entropy);
        add("comparisons of partitions", stored_progress);
        for (const auto& shard : shards) add("repairs of records", *shard, shard->record_repair);
        add("notes of lost partitions", loss_keeper);
        add("the scrub", scrubber);
        add("tombstone GC", tombstones);
        for (const auto& shard : shards) add("expiry", *shard, shard->sweeper);
        for (const auto& shard : shards) add("Merkle trees", *shard, shard->store.trees());
        for (const auto& shard : shards) add("the index of keys", *shard, shard->store.index());
        add("a ring change", vote);
        add("a ring change", commit_replies);
        add("a ring change", announcer);
        add("watches", relays.emplace_back([this] { follow_shards(); }));
        add("watches", watches);
        add("upkeep of consistent keys", token_lead);
    }
    void add(std::string_view name, BackgroundPart& part) {
        own_background.push_back(background.emplace_back(&part));
        background_names.push_back(name);
    }
    void add(std::string_view name, ShardParts& shard, BackgroundPart& part) {
        shard.background.push_back(background.emplace_back(&part));
        background_names.push_back(name);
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

    [[nodiscard]] double registers_left() const {
        double partitions = 0;
        for (const auto& shard : shards) partitions += shard->register_copies.partitions_left();
        return partitions;
    }

    /// Notes in the ring which partitions became complete here, and that this node has handed over
    /// all of its data.
    void follow_transfer() {
        if (membership.is_saving_change()) {
            // What it holds is asked anew under the next state.
            (void)transfer.is_emptied(false);
            return;
        }
        if (const auto complete = transfer.take_complete(); !complete.empty()) {
            membership.note_complete(complete);
            // The end of a change takes two notes in a row: of a new owner, then of an old one.
            if (!transfer.is_copying()) membership.hurry_notes();
        }
        const bool leaves = runtime.is_in_ring && !runtime.routes.is_member(runtime.self());
        const bool holds_nothing = leaves && runtime.routes.served_by(runtime.self()).empty() &&
                                   transfer.has_left() && stores.hints_counted() &&
                                   shards.in_progress() == 0 && stores.hints_held() == 0;
        if (transfer.is_emptied(holds_nothing)) membership.note_released();
    }

    void answer_operators() {
        for (Vote::Outcome& outcome : vote.take_outcomes()) commit_replies.add(std::move(outcome));
        for (Vote::Outcome& outcome : commit_replies.take_due()) {
            const Origin origin{outcome.who.client, outcome.who.request, {}};
            if (outcome.reply && outcome.who.commits == Vote::Commits::rule)
                answer(origin,
                       Result<wire::CommitRuleReply>(wire::CommitRuleReply{*outcome.reply}));
            else if (outcome.reply && outcome.who.commits == Vote::Commits::out)
                answer(origin, Result<wire::CommitOutReply>(wire::CommitOutReply{*outcome.reply}));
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
        return {runtime,      started,    shards,   stores,          failure_detector, membership,
                vote,         announcer,  progress, anti_entropy,    transfer,         jobs,
                fence_keeper, tombstones, scrubber, tombstone_count, move_meter};
    }
    void serve(ClientHandle client, wire::Request&& request);
    void answer_scrub(const Origin& origin, Result<wire::ScrubReply> reply);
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
    /// Dispatches the message, and follows what it has changed.
    void handle(const wire::PeerEnvelope& envelope, wire::PeerMessage& message);

    // What the node does around the saves of its ring (node_saves.cc).
    void before_ring_save();
    [[nodiscard]] RingAhead ring_ahead() const;
    /// Answers an operator who may have changed the ring, once that change is saved.
    template <typename Reply>
    void answer_when_saved(const Origin& origin, Result<Reply> result) {
        if (!membership.is_saving_change()) return answer(origin, std::move(result));
        ring_waiters.add_first([this, origin, result = std::move(result)]() mutable {
            answer(origin, std::move(result));
        });
    }
    /// Both return whether the message is taken, because it has to wait for the unsaved ring.
    [[nodiscard]] bool waits_for_ring(ClientHandle client, wire::Request& request);
    [[nodiscard]] bool waits_for_ring(const wire::PeerEnvelope& envelope,
                                      wire::PeerMessage& message);
    /// Returns whether the sender has the ring version that this node is saving.
    [[nodiscard]] bool is_ahead(const wire::PeerEnvelope& envelope) const;
    /// Returns whether such a sender's request is about a partition whose lists stay as they are.
    [[nodiscard]] bool is_unaffected(const wire::PeerEnvelope& envelope,
                                     const wire::PeerMessage& message) const;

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
    CommitReplies commit_replies;
    Announcer announcer;
    RingWaiters ring_waiters;
    TokenLead token_lead;
    MoveMeter move_meter;
    std::deque<Relay> relays;
    std::vector<BackgroundPart*> background;
    std::vector<std::string_view> background_names;  ///< for operators, in the same order
    std::vector<BackgroundPart*> own_background;     ///< without those of the shards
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
    std::optional<Heard> first_ring_from;    ///< while that ring is being saved
};

}  // namespace dynamo
