#include "tests/sim/process.h"

#include <algorithm>
#include <utility>

#include "daemon/node/round.h"
#include "daemon/node/shards/shard_parts.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/describe.h"

namespace dynamo::sim {
namespace {

constexpr std::size_t inputs_per_turn = 64;
constexpr Duration wake_delay{50};
constexpr unsigned old_member = 1;
/// Without an input in between, so many can only be tries without a pause.
constexpr unsigned max_failed_commits = 1000;

/// A release that knows no calls neither sends nor reads the newer fields. The node in its place
/// takes the others for old ones, and so stores no calls and refuses resends.
void strip_newer_fields(wire::PeerMessage& message) {
    const auto strip = []<typename Message>(Message& body) {
        if constexpr (requires { body.calls; }) body.calls.clear();
        if constexpr (std::is_same_v<Message, wire::ExchangeReply>)
            for (wire::ExchangeState& state : body.states) state.calls.clear();
        if constexpr (std::is_same_v<Message, wire::GossipDigest>)
            body = {body.root, body.wall_ms, std::to_underlying(wire::Stores::dropped),
                    body.losses};
    };
    std::visit(strip, message);
}

}  // namespace

Process::Process(World& world, Surroundings& around, unsigned index, NodeOptions options)
    : world_(world),
      around_(around),
      index_(index),
      options_(std::move(options)),
      member_(options_.self.id),
      loops_(index % 3 == 2 ? 1 : world.setup.loops) {
    options_.keeps_calls = !world.setup.old_member;
    disk_.watch([this](const std::vector<Disk::Change>& changes) {
        world_.trace.fold(folded::commit, index_, changes.size());
        disk_writes_.note_commit(changes);
        around_.committed(index_, changes);
    });
    disk_.on_sync_wanted([this](unsigned shard) { begin_sync(shard); });
    disk_.on_failed_read([this](Table table) {
        if (world_.trace.wordy())
            world_.say(options_.self.name + " cannot read " + describe(table));
    });
}

Now Process::now() const {
    // Only the clock of the loop gets ahead: whether a value has ended is judged by the timeline.
    const Instant instant = world_.timeline.now();
    return {steady_time(instant + processor_.backlog()), wall_at(instant) + wall_offset_};
}

Instant Process::steady_time(Instant instant) const { return instant + ahead_ + steady_offset(); }

Duration Process::steady_offset() const { return std::chrono::hours((index_ * 3 + runs_) % 7); }

LoadSample Process::load() const {
    LoadSample sample;
    sample.refuse_writes = refuse_writes_;
    sample.free_bytes = disk_.full() == Disk::Full::no ? std::uint64_t{1} << 40 : 0;
    return sample;
}

void Process::sample_load() {
    if (!node_ || paused_) return;
    LoadSample sample = load();
    sample.sync_time = last_sync_took_;
    node_->on_load(sample);
}

std::uint64_t Process::suspicions() {
    if (!node_) return 0;
    std::uint64_t count = 0;
    for (const ShardParts* shard : node_->shards())
        count += shard->runtime.counters.of("liveness.suspicions");
    return count;
}

std::vector<wire::LostPartition> Process::lost() const {
    return node_ ? node_->shard(0).runtime.losses.lost() : std::vector<wire::LostPartition>{};
}

void Process::die_of(const char* cause) {
    if (world_.trace.wordy()) world_.say(options_.self.name + " ends: " + cause);
    kill();
    world_.timeline.after(Duration(300'000), [this] { start(); });
}

void Process::shorten_log(std::size_t lost) {
    kill();
    disk_.shorten_log(lost, !has_bug(Bug::short_log_accepted));
    put_back();
    world_.marks.hit(Mark::log_shortened);
}

void Process::put_back() {
    if (world_.trace.wordy()) world_.say(options_.self.name + " is put back");
    is_doubtful_ = was_put_back_ = true;
}

void Process::start() {
    if (node_ || retired_) return;
    ++runs_;
    world_.trace.fold(folded::start, index_, runs_);
    if (world_.trace.wordy()) world_.say(options_.self.name + " starts");
    std::optional<RingState> ring;
    if (!ring_.empty()) {
        auto decoded = wire::decode_ring(ring_);
        if (!decoded) {
            world_.verdict.fail(rule::ring, {},
                                "a saved ring is refused: " + decoded.error().message);
            return;
        }
        ring = std::move(*decoded);
    }
    Random random(world_.chance.at(Stream::node, index_, runs_).bits());
    const bool was_broken = disk_.is_broken();
    disk_.open();
    if (!open_shards()) return;
    if (was_broken || world_.chance.at(Stream::wreck, index_, runs_).chance(0.5)) disk_.check();
    node_ = std::make_unique<Node>(options_, std::move(ring), shards_->shards(), random, now());
    node_->recall(vote_);
    node_->on_load(load());
    settle();
}

void Process::stop() {
    if (!node_) return;
    world_.trace.fold(folded::stop, index_, runs_);
    around_.stopped(index_);
    node_.reset();
    stalls_ = Stalls(options_.request_timeout);
    inbox_.clear();
    processor_.drop_input();
    paid_requests_ = 0;
    turn_due_ = Instant::max();
    shard_failure_.reset();
    routed_.clear();
    syncing_.clear();
    before_rise_.clear();
    sending_ = 0;
    has_saved_ = false;
    paused_ = false;
    armed_ = Boundary::none;
}

void Process::kill() {
    if (node_ && world_.trace.wordy()) world_.say(options_.self.name + " is killed");
    stop();
    const bool loses_commits = disk_.has_failed_sync();
    disk_.kill();
    if (loses_commits) around_.lost_commits();
    refuses_ = true;
}

void Process::lose_power(std::size_t kept) {
    const std::size_t lost = disk_.unsynced() - std::min(kept, disk_.unsynced());
    if (world_.trace.wordy())
        world_.say(options_.self.name + " loses power and " + std::to_string(lost) + " commits");
    stop();
    if (lost > 0) world_.marks.hit(Mark::power_lost_commits);
    const bool syncs = world_.setup.durability == Durability::sync;
    if (lost > 0 && syncs) world_.marks.hit(Mark::power_lost_during_sync);
    if (lost > 0 && !syncs) doubt();
    disk_.lose_power(kept);
    if (lost > 0) around_.lost_commits();
    refuses_ = false;
}

void Process::start_as_stranger(const NodeId& id, const std::string& seed) {
    kill();
    disk_.wipe();
    ring_.clear();
    vote_ = {};
    options_.self.id = id;
    options_.seeds = {seed};
    start();
}

void Process::move_to(const std::string& host) {
    kill();
    if (world_.trace.wordy()) world_.say(options_.self.name + " moves to " + host);
    options_.self.client_address = host + ":7100";
    options_.self.peer_address = host + ":7101";
}

void Process::start_as_copy_of(const Process& other) {
    kill();
    disk_.restore(other.disk_.committed_image());
    loops_ = other.loops_;
    ring_ = other.ring_;
    vote_ = other.vote_;
    options_.self.id = other.options_.self.id;
    start();
}

void Process::crash(Boundary at) {
    if (at == Boundary::before_send || at == Boundary::mid_send)
        world_.marks.hit(Mark::crash_between_commit_and_send);
    const Duration down = armed_down_;
    if (world_.trace.wordy())
        world_.say(options_.self.name + " crashes at boundary " +
                   std::to_string(static_cast<int>(at)));
    // A strike at a random time rarely meets a sync.
    if (world_.setup.has(Fault::power) && world_.setup.durability == Durability::sync)
        lose_power(0);
    else
        kill();
    world_.timeline.after(down, [this] { start(); });
}

void Process::arm(Boundary boundary, Duration down, bool must_store) {
    crash_must_store_ = must_store;
    // Few steps commit several shards, so a crash has to wait for one.
    const bool waits = loops_ > 1 && boundary == Boundary::before_ring && turns_ % 2 == 0;
    armed_ = waits ? Boundary::between_shards : boundary;
    armed_down_ = down;
}

void Process::pause(bool on) {
    if (!node_) return;
    if (std::exchange(paused_, on) != on)
        stalls_.look(now().instant, on ? Duration(std::chrono::years(1)) : Duration{0});
    if (!on) wake(world_.timeline.now());
}

void Process::fill_disk(Disk::Full full, bool told) {
    disk_.fill(full);
    refuse_writes_ = full != Disk::Full::no && told;
    if (node_) node_->on_load(load());
}

void Process::receive(const Packet& packet) {
    if (!node_) return;
    if (processor_.resource().is_limited() || processor_.has_input())
        processor_.enqueue(packet);
    else
        inbox_.push_back({Input::Kind::packet, packet, {}});
    wake(world_.timeline.now() + wake_delay);
}

void Process::unreachable(const NodeId& node) {
    if (!node_) return;
    inbox_.push_back({Input::Kind::unreachable, {}, node});
    wake(world_.timeline.now() + wake_delay);
}

void Process::wake(Instant when) {
    when = std::max(when, world_.timeline.now() + processor_.backlog());
    if (!node_ || sending_ > 0 || paused_ || when >= turn_due_ ||
        when > world_.timeline.now() + std::chrono::hours(1))
        return;
    turn_due_ = when;
    world_.timeline.at(when, [this, when, run = runs_] {
        if (run == runs_ && turn_due_ == when) turn();
    });
}

Duration Process::disk_time(Random random) const {
    const bool slow = world_.timeline.now() < slow_until_;
    const auto most =
        slow ? 2'000'000u : static_cast<std::uint64_t>(world_.setup.commit_most.count());
    return Duration(static_cast<std::int64_t>(20 + random.below(most)));
}

Duration Process::next_sync_time() {
    const Duration drawn = disk_time(world_.chance.at(Stream::sync, index_, ++syncs_));
    return sync_time_ > Duration{0} ? sync_time_ : drawn;
}

void Process::begin_sync(unsigned shard) {
    const auto commit = disk_.wanted_sync(shard);
    if (!commit || !syncing_.insert(shard).second) return;
    const Duration takes = next_sync_time() + disk_writes_.write(world_.timeline.now(), shard);
    world_.timeline.after(takes, [this, shard, commit, takes, run = runs_] {
        if (run != runs_ || !node_) return;
        syncing_.erase(shard);
        last_sync_took_ = takes;
        if (world_.trace.wordy()) world_.say(options_.self.name + " has synced");
        if (!disk_.sync(shard, *commit) && !has_bug(Bug::failed_sync_forgotten)) {
            world_.marks.hit(Mark::sync_failed);
            return die_of("a sync failed");
        }
        begin_sync(shard);
        if (loops_ > 1) routed_.try_emplace(shard);
        has_synced_ = true;
        wake(world_.timeline.now() + wake_delay);
    });
}

void Process::check_fence_is_durable(std::uint64_t fence) {
    if (std::exchange(fence_told_, fence) == fence) return;
    // The next number may be on its way to the disk already.
    const Bytes* const noted = disk_.peek(Table::notes(), fence_row);
    if (noted && number_at(*noted, 0) == fence && !disk_.peek_synced(Table::notes(), fence_row))
        world_.verdict.fail(rule::durable, {},
                            options_.self.name + " names a fence number that is not on its disk");
}

void Process::turn() {
    turn_due_ = Instant::max();
    if (!node_ || sending_ > 0 || paused_) return;
    has_synced_ = false;
    if (std::exchange(has_saved_, false)) route({}, [this] { node_->on_saved(now()); });
    for (std::size_t taken = 0; taken < inputs_per_turn && !inbox_.empty(); ++taken) {
        const Input input = std::move(inbox_.front());
        inbox_.pop_front();
        take(input);
        if (world_.verdict.failed()) return;
    }
    processor_.drain([this](const Packet& packet) { take({Input::Kind::packet, packet, {}}); },
                     note_work());
    if (world_.verdict.failed()) return;
    if (loops_ == 1) begin_waiting(0);
    if (loops_ > 1 && !step_shards()) return;
    if (node_->wake_at() <= now().instant) node_->tick(now());
    pay_for_admitted();
    // As in the loop, one more step may share the commit, and for that one time has gone on.
    if (node_->wake_at() <= now().instant + Duration(1) &&
        world_.chance.at(Stream::step, index_, turns_).chance(0.5)) {
        ahead_ += Duration(1);
        node_->tick(now());
    }
    settle();
}

void Process::take(const Input& input) {
    failed_commits_ = 0;
    switch (input.kind) {
        case Input::Kind::packet:
            return input.packet.from >= first_client ? take_client(input.packet)
                                                     : take_peer(input.packet);
        case Input::Kind::unreachable:
            return route({}, [this, node = input.node] { node_->on_unreachable(node, now()); });
    }
}

void Process::take_client(const Packet& packet) {
    bool batched = false;
    auto requests =
        wire::decode_requests(packet.frames.header, packet.frames.body, options_.limits, batched);
    if (!requests)
        return world_.verdict.fail(rule::answered, {},
                                   "a client's frame is refused: " + requests.error().message);
    for (auto& request : *requests) {
        const std::size_t bytes = packet.frames.body.size() / requests->size();
        processor_.receive_request(bytes);
        if (const auto* rejected = std::get_if<wire::Rejected>(&request))
            return world_.verdict.fail(rule::answered, {},
                                       "a request is rejected: " + rejected->error.message);
        if (world_.trace.wordy())
            world_.say(options_.self.name + " <- client " + std::to_string(packet.from) + "  " +
                       describe(std::get<wire::Request>(request)));
        auto& asked = std::get<wire::Request>(request);
        stalls_.add_deadline(asked, now().instant);
        const ClientHandle client = ClientHandle{packet.connection} << 32 | packet.from;
        request_bytes_ = bytes;
        const Part part = loops_ > 1 ? node_->shard_for(asked) : Part{};
        route(part, [this, part, client, asked = std::move(asked)]() mutable {
            (void)note_work();
            if (part)
                node_->shard(*part).on_client(client, std::move(asked), now());
            else
                node_->on_client(client, std::move(asked), now());
            pay_for_admitted();
        });
    }
}

std::string Process::describe_sender(unsigned from, const wire::PeerEnvelope& envelope) const {
    const bool is_behind = envelope.fence + 2 <= node_->envelope().fence;
    return node_name(from) + (around_.has_left(from) ? " (gone)" : "") +
           (is_behind ? " (two fences behind)" : "");
}

void Process::take_peer(const Packet& packet) {
    auto frame = wire::decode_peer(packet.frames.header, packet.frames.body);
    if (!frame)
        return world_.verdict.fail(rule::answered, {},
                                   "a peer's frame is refused: " + frame.error().message);
    for (wire::PeerMessage& message : frame->messages) {
        processor_.serve(packet.frames.body.size() / frame->messages.size());
        if (world_.setup.old_member && (index_ == old_member || packet.from == old_member))
            strip_newer_fields(message);
        if (world_.trace.wordy())
            world_.say(options_.self.name + " <- " + describe_sender(packet.from, frame->envelope) +
                       "  " + describe(message));
        if (std::holds_alternative<wire::ForwardRequest>(message))
            world_.marks.hit(Mark::forwarded);
        if (const auto* reply = std::get_if<wire::ConditionalReply>(&message))
            world_.marks.hit(reply->verdict == wire::ConditionalReply::Verdict::accepted
                                 ? Mark::condition_met
                                 : Mark::condition_failed);
        if (const auto* reply = std::get_if<wire::TreeReply>(&message))
            if (reply->status == wire::PeerStatusCode::ok)
                world_.marks.hit(reply->nodes.empty() ? Mark::trees_compared
                                                      : Mark::trees_told_apart);
        const Part part =
            loops_ > 1 ? node_->shard_for(frame->envelope, message, now().instant) : Part{};
        route(part,
              [this, part, envelope = frame->envelope, message = std::move(message)]() mutable {
                  serve(part, envelope, std::move(message));
              });
    }
}

void Process::serve(Part part, const wire::PeerEnvelope& envelope, wire::PeerMessage message) {
    const auto* write = std::get_if<wire::WriteRequest>(&message);
    const bool repairs = write && write->id == 0 && write->hint_for.empty();
    const std::size_t changes_before = disk_.changes().size();
    const bool passes_on = std::holds_alternative<wire::ForwardReply>(message);
    const std::size_t answers_before = outbox_of(part).clients.size();
    if (part)
        node_->shard(*part).on_peer(Sender(envelope), message, now());
    else
        node_->on_peer(envelope, std::move(message), now());
    if (passes_on)
        for (std::size_t i = answers_before; i < outbox_of(part).clients.size(); ++i)
            if (outbox_of(part).clients[i].client < first_host)
                passed_on_.insert(outbox_of(part).clients[i].reply.id);
    if (repairs && disk_.changes().size() > changes_before) world_.marks.hit(Mark::read_repair);
}

/// The disk and the network during one round. The node has to outlive the round, so a process that
/// dies in it has no further effect, and is removed by end().
class Process::Round final : public NodeRoundIo {
  public:
    Round(Process& process, Part part)
        : process_(process),
          world_(process.world_),
          part_(part),
          wrote_(process.has_changes(part)),
          crash_at_(process.crash_in(part)) {
        if (wrote_) process_.around_.announced(process_.index_, process_.disk_.changes());
    }

    Result<void> commit(Durability durability, Seal seal) override {
        is_committed_ = true;
        waits_ = durability == Durability::sync || seal == Seal::now;
        if (reaches(Boundary::before_commit)) {
            // As after any failed commit. The round's last sync would commit the changes.
            process_.disk_.rollback();
            return fail(Code::storage, "the process has died");
        }
        if (reaches(Boundary::between_shards))
            process_.disk_.allow_commits(1 + chance(Stream::disk).below(process_.loops_ - 1));
        auto committed = part_ ? process_.shards_->shards()[*part_]->commit(durability)
                               : process_.shards_->commit(durability, seal);
        if (is_dead_) return fail(Code::storage, "the process has died");
        if (!committed) {
            const bool synced = committed.error().code != Code::storage;
            forgot_failure_ = !synced && has_bug(Bug::failed_sync_forgotten);
            is_dead_ = sync_failed_ = !synced && !forgot_failure_;
            if (world_.trace.wordy())
                world_.say(process_.options_.self.name +
                           " cannot commit: " + committed.error().message);
            if (++process_.failed_commits_ > max_failed_commits)
                world_.verdict.fail(rule::rests, {},
                                    process_.options_.self.name + " tries again without a pause");
            if (is_dead_ || (synced && part_)) return committed;
        }
        if (committed && !part_) process_.check_notes(seal);
        if (process_.sync_time_ == Duration{0} && chance(Stream::disk).chance(0.05))
            process_.disk_.flush();
        (void)reaches(Boundary::before_ring);
        return forgot_failure_ ? Result<void>{} : committed;
    }

    void begin_save(const Save& save) override {
        if (!has_died()) process_.begin_save(save);
    }

    Instant send(Outbox& outbox) override {
        const Instant now = process_.now().instant;
        if (has_died()) return now;
        Outbox said;
        said.clients = std::exchange(outbox.clients, {});
        said.peers = std::exchange(outbox.peers, {});
        const wire::PeerEnvelope envelope = process_.node_->envelope();
        if (!is_committed_) {
            process_.send(said, envelope, Boundary::none);
            return now;
        }
        for (const Outbox::LogLine& line : outbox.log)
            if (world_.trace.wordy())
                world_.say(process_.options_.self.name + " logs: " + line.text);
        if (reaches(Boundary::before_send)) return now;
        if (!said.peers.empty()) process_.check_fence_is_durable(envelope.fence);
        if (wrote_ || process_.processor_.backlog() > Duration{0})
            return now + send_after_commit(std::move(said), envelope);
        process_.send(said, envelope, crash_at_);
        is_dead_ = crash_at_ != Boundary::none;
        return now;
    }

    void end(const Result<void>& finished) {
        if (has_died() && sync_failed_) {
            world_.marks.hit(Mark::sync_failed);
            process_.die_of("a sync failed");
        } else if (is_dead_) {
            process_.crash(crash_at_);
        } else if (!finished) {
            process_.shard_failure_ = finished.error();
        } else {
            process_.wake_for_work();
        }
    }

  private:
    [[nodiscard]] Random chance(Stream stream) const {
        return world_.chance.at(stream, process_.index_, process_.turns_);
    }
    /// A round also syncs after a failed commit, which does not pass through here.
    [[nodiscard]] bool has_died() {
        if (!is_dead_ && process_.disk_.has_failed_sync() && !has_bug(Bug::failed_sync_forgotten))
            is_dead_ = sync_failed_ = true;
        return is_dead_;
    }
    /// Returns whether the process dies here.
    [[nodiscard]] bool reaches(Boundary boundary) {
        is_dead_ = is_dead_ || crash_at_ == boundary;
        return crash_at_ == boundary;
    }

    /// Returns how long the commit takes. It begins when the processor has done the steps.
    Duration send_after_commit(Outbox said, const wire::PeerEnvelope& envelope) {
        if (world_.setup.sends_exactly_w) process_.keep_exactly_w(said.peers);
        // A write to the log is quick, unless a page has to leave the cache.
        const bool stalls = world_.setup.durability != Durability::sync || waits_ ||
                            chance(Stream::stall).chance(0.1);
        Duration takes = stalls ? process_.disk_time(chance(Stream::turn)) : Duration(20);
        if (waits_) takes += process_.disk_writes_.write_all(world_.timeline.now());
        ++process_.sending_;
        world_.timeline.after(process_.processor_.backlog() + takes,
                              [&process = process_, said = std::move(said), envelope,
                               crash_at = crash_at_, run = process_.runs_] {
                                  if (run != process.runs_ || !process.node_) return;
                                  --process.sending_;
                                  process.send(said, envelope, crash_at);
                                  if (crash_at != Boundary::none) return process.crash(crash_at);
                                  process.wake_for_work();
                              });
        return takes;
    }

    Process& process_;
    World& world_;
    Part part_;
    bool wrote_;
    Boundary crash_at_;
    bool is_committed_ = false;
    bool waits_ = false;  ///< for a sync
    bool is_dead_ = false;
    bool sync_failed_ = false;
    bool forgot_failure_ = false;
};

void Process::keep_exactly_w(std::vector<Outbox::ToPeer>& peers) {
    std::erase_if(peers, [&](const Outbox::ToPeer& to) {
        const auto* write = std::get_if<wire::WriteRequest>(&to.message);
        if (!write || write->id == 0) return false;
        std::set<NodeId>& asked = asked_[write->id];
        asked.insert(member_);
        const NodeId place = write->hint_for.empty() ? to.node : NodeId::from(write->hint_for);
        if (asked.contains(place)) return false;
        const RingState& ring = *node_->ring();
        const auto lists =
            live_lists(ring, partition_of(position_of(write->key), ring.settings.partitions));
        const bool needed = std::ranges::any_of(lists, [&](const OwnerList& list) {
            const auto has = [&](const NodeId& owner) { return asked.contains(owner); };
            return std::ranges::find(list.owners, place) != list.owners.end() &&
                   std::ranges::count_if(list.owners, has) < list.replication.write_quorum;
        });
        if (needed) asked.insert(place);
        return !needed;
    });
}

void Process::settle(Part part) {
    ++turns_;
    for (const wire::LostPartition& loss : lost()) world_.ever_lost.insert(loss.partition);
    if (disk_.is_broken()) {
        world_.marks.hit(Mark::engine_broke);
        return die_of("the engine is broken");
    }
    Round round(*this, part);
    if (part) return round.end(finish_round(node_->shard(*part), round, world_.setup.durability));
    finish_round(*node_, round, world_.setup.durability);
    round.end({});
}

void Process::wake_for_work() {
    const bool has_work = !inbox_.empty() || processor_.has_input() || has_synced_ || has_saved_;
    wake(has_work ? world_.timeline.now() : node_->wake_at() - steady_offset());
}

/// Some nodes hear of rings late: what they coordinate and answer by then, they do by an old one.
bool Process::is_unheard(const Outbox::ToPeer& to) const {
    if (!world_.rings_spread_slowly || !(std::holds_alternative<wire::GossipState>(to.message) ||
                                         std::holds_alternative<wire::GossipDelta>(to.message)))
        return false;
    const std::uint64_t receiver = checksum(to.node.bytes());
    if (!world_.chance.at(Stream::ring, receiver).chance(0.35)) return false;
    return world_.chance.at(Stream::ring, receiver ^ turns_, index_).chance(0.93);
}

void Process::send(const Outbox& outbox, const wire::PeerEnvelope& envelope, Boundary crash_at) {
    // One frame for each destination, in the order of first mention, as the transport does.
    std::vector<std::pair<std::string, wire::PeerFrame>> frames;
    for (const Outbox::ToPeer& peer : outbox.peers) {
        if (is_unheard(peer)) continue;
        if (const auto* write = std::get_if<wire::ConditionalWrite>(&peer.message))
            around_.proposed(index_, *write);
        auto at =
            std::ranges::find(frames, peer.address, [](const auto& frame) { return frame.first; });
        if (at == frames.end()) {
            frames.push_back({peer.address, {envelope, {}}});
            at = frames.end() - 1;
            if (!peer.node.is_none()) at->second.envelope.to = Bytes(peer.node.bytes());
        }
        at->second.messages.push_back(peer.message);
    }
    std::size_t left = crash_at == Boundary::mid_send ? frames.size() / 2 : SIZE_MAX;
    for (const auto& [address, frame] : frames) {
        if (left-- == 0) return;
        wire::Frames encoded = wire::encode_peer(frame);
        processor_.send(encoded.body.size());
        around_.send_peer(index_, address, std::move(encoded));
    }
    if (crash_at == Boundary::mid_send) return;
    for (const Outbox::ToClient& client : outbox.clients) {
        const bool passed_on = client.client < first_host && passed_on_.erase(client.reply.id) > 0;
        around_.replied(index_, client.client, client.reply, passed_on);
        wire::Frames encoded = wire::encode_replies({client.reply}, false);
        processor_.send(encoded.body.size());
        around_.send_client(index_, client.client, std::move(encoded));
    }
}

}  // namespace dynamo::sim
