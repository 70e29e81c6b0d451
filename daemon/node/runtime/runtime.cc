#include "daemon/node/runtime/runtime.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/overload.h"
#include "libdynamo/loss/rule.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::uint64_t ids_per_microsecond = std::uint64_t{16} * most_shards;

}  // namespace

NodeRuntime::NodeRuntime(NodeOptions its_options, Storage& its_storage, Random its_random,
                         Now start)
    : own_common_(std::make_unique<Common>(std::move(its_options), start.instant)),
      common_(own_common_.get()),
      now_(start),
      storage(its_storage),
      random(its_random) {
    common_->first_outbox = &outbox;
    begin_run();
    common_->first_id = (random.bits() >> 2) / most_shards * most_shards;
}

NodeRuntime::NodeRuntime(NodeRuntime& first, Storage& its_storage)
    : common_(first.common_),
      now_(first.now),
      shard(common_->shards++),
      storage(its_storage),
      random(first.random.bits()) {}

/// The numbers follow the clock, so that those of all shards grow together: an owner of a
/// release without shards remembers only the highest numbers of forwarded writes.
std::uint64_t NodeRuntime::next_id() {
    const auto time = static_cast<std::uint64_t>(now_.instant.time_since_epoch().count());
    const std::uint64_t least = common_->first_id + time * ids_per_microsecond + shard;
    return last_id_ = std::max(last_id_ + most_shards, least);
}

/// The number tells when the question was asked, also if that is forgotten.
void NodeRuntime::note_answer(const NodeId& from, std::uint64_t id) {
    const Instant asked(
        Duration(static_cast<Duration::rep>((id - common_->first_id) / ids_per_microsecond)));
    if (const Duration took = now_.instant - asked; took >= options.replica_timeout / 2)
        common_->late_answers.note(from, took, now_.instant);
}

void NodeRuntime::note_latencies(const std::vector<Outbox::Answered>& answered, Instant left) {
    if (shard == 0) counters.turn(left);
    for (const Outbox::Answered& one : answered) {
        const Duration took = std::max(left - one.arrived, Duration{0});
        (one.reads ? counters.get_latency : counters.put_latency).record(took);
        // The throttle gets those of other shards with their counters.
        if (shard == 0) throttle.answered(left, took);
    }
}

void NodeRuntime::follow(const RingState& ring, const Sha256& head) {
    common_->cluster = ring.cluster;
    common_->settings = ring.settings;
    common_->rules = ring.head().rules;
    common_->is_shut_out = dynamo::is_shut_out(ring, self());
    if (routes.is_of(head)) {
        const std::size_t peers = routes.peers().size();
        common_->routes.follow_notes(ring);
        if (routes.peers().size() == peers) return;
    }
    std::map<NodeId, std::string> named;
    for (const auto& [node, found] : moved)
        if (const Member* const was = routes.find(node)) named[node] = was->peer_address;
    if (!routes.is_of(head)) common_->routes = Routes(ring, head);
    common_->is_in_ring = routes.find(self()) != nullptr;
    // A new address in the ring replaces the address that was observed.
    std::erase_if(common_->moved, [&](const auto& entry) {
        const Member* const is = routes.find(entry.first);
        return !is || named[entry.first] != is->peer_address;
    });
    const auto is_member = [this](const NodeId& node) { return routes.find(node) != nullptr; };
    common_->cluster_time.keep(is_member);
    std::erase_if(common_->behind, [&](const auto& entry) { return !is_member(entry.first); });
    std::erase_if(common_->heard, [&](const NodeId& node) { return !is_member(node); });
    note_releases();
}

Result<void> NodeRuntime::check_room(bool for_delete) const {
    if (for_delete && load.refuse_deletes)
        return fail(Code::storage_full,
                    "the disk is so full that even deletes are refused until the node has made "
                    "room; try again in a few seconds, free other space, or lower --min-free");
    if (!for_delete && load.is_saturated)
        return std::unexpected(overloaded("the disk of " + name_of(self()) +
                                          " is the limit, and its memtables are full"));
    if (!for_delete && load.refuse_writes)
        return fail(Code::storage_full,
                    "the disk is nearly full, so writes are refused; delete keys, free other "
                    "space, or lower --min-free");
    return {};
}

void NodeRuntime::heard(const NodeId& from, const wire::GossipDigest& message) {
    if (!routes.find(from)) return;
    common_->heard.insert(from);
    raise_token_lead(message.token_lead_ms);
    if (message.wall_ms != 0)
        common_->cluster_time.heard(
            from, {message.wall_ms, message.steady_us, message.echo_us, message.passed_ms}, now_);
    if (message.objects < static_cast<std::uint32_t>(wire::newest_stored))
        common_->behind[from] = static_cast<wire::Stores>(message.objects);
    else
        common_->behind.erase(from);
    note_releases();
}

void NodeRuntime::note_releases() {
    if (!keeps_calls && who_lacks(wire::Stores::calls) == nullptr && unheard().empty())
        common_->keeps_calls = true;
}

void NodeRuntime::note_restored(std::uint16_t partition, bool is_covered) {
    if (!options.reports_losses) return;
    if (has_fallbacks(routes.peers().size(), routes.least().copies)) {
        const WallMs copy_ms = losses.lose_copy(partition, time());
        if (is_covered) losses.add_restored({partition, Bytes(self().bytes()), copy_ms});
    }
    if (is_covered) return count_restored(partition);
    if (losses.lose(partition, time())) counters.add("storage.lost_partitions");
}

void NodeRuntime::count_restored(std::uint16_t partition) {
    const std::vector<wire::RestoredCopy> restored = losses.restored(partition);
    if (restored.empty() || partition >= routes.partitions()) return;
    const auto is_further_fault = [&](const NodeId& owner) {
        return routes.is_lost(owner) &&
               !std::ranges::contains(restored, owner.bytes(), &wire::RestoredCopy::owner);
    };
    const auto is_lost = [&](const OwnerList& list) {
        const auto removed =
            static_cast<std::size_t>(std::ranges::count_if(list.owners, is_further_fault));
        return may_have_held_all_copies(restored.size() + removed, list.replication.write_quorum);
    };
    if (std::ranges::none_of(routes.all_lists(partition), is_lost)) return;
    // Every member finds the same time, so one acceptance ends the loss.
    const WallMs last_ms = std::ranges::max(restored, {}, &wire::RestoredCopy::copy_ms).copy_ms;
    losses.merge({partition, last_ms});
}

void NodeRuntime::note_lost_hints(std::uint16_t partition) {
    // An owner's hints do not count towards W.
    if (!options.reports_losses || routes.serves(self(), partition)) return;
    if (hint_may_be_only_copy(routes.least().write_quorum)) return note_restored(partition, false);
    const auto& peers = routes.peers();
    const auto place = std::ranges::find(peers, self(), &Member::id) - peers.begin();
    losses.lose_hints(partition, time(), static_cast<std::size_t>(place));
}

void NodeRuntime::send_losses(const NodeId& node) {
    if (losses.size() * sizeof(wire::Loss) > options.max_whole_gossip_bytes &&
        knows(node, wire::Stores::deltas))
        send(node, losses.groups(routes.partitions()));
    else
        send(node, losses.table());
}

Result<void> NodeRuntime::store_losses() {
    if (!losses.is_changed()) return {};
    auto stored = losses.store(node_notes(), outbox.commits);
    // The end of a save makes the callers try again, so on a full disk they would never rest.
    if (stored) common_->losses_save = ask_for_sync();
    return stored;
}

bool NodeRuntime::has_durable_losses() const {
    return losses.is_committed(node_commits()) && saves.is_done(common_->losses_save);
}

WallMs NodeRuntime::passed_by_most() const {
    // In a large cluster gossip brings no majority of the clocks while they count.
    constexpr std::size_t enough_clocks = 16;
    if (routes.partitions() == 0) return 0;
    const std::size_t clocks = std::min(routes.peers().size() / 2 + 1, enough_clocks);
    return std::min(time(), cluster_time.passed_by(clocks, now_));
}

WallMs NodeRuntime::expired_by() const {
    if (routes.partitions() == 0 || who_lacks(wire::Stores::dropped)) return 0;
    // Members that hear more clocks would drop a value, and be sent it from here again and again.
    // That holds also where too few clocks are left to settle a dispute.
    const WallMs passed = std::max(
        passed_by_most(), std::min(cluster_time.latest(now_), cluster_time.passed_elsewhere(now_)));
    return std::max<WallMs>(passed - ClusterTime::tolerance_ms, 0);
}

const NodeId* NodeRuntime::who_lacks(wire::Stores what) const {
    const auto found = std::ranges::find_if(common_->behind,
                                            [&](const auto& entry) { return entry.second < what; });
    return found == common_->behind.end() ? nullptr : &found->first;
}

bool NodeRuntime::accepts(const NodeId& member, std::size_t object_bytes) const {
    constexpr std::size_t other_fields_bytes = 16u << 10;
    const std::size_t bytes = object_bytes + other_fields_bytes;
    return bytes <= wire::max_frame_bytes ||
           (bytes <= wire::max_peer_frame_bytes && !lacks(member, wire::Stores::long_frames));
}

bool NodeRuntime::lacks(const NodeId& member, wire::Stores what) const {
    const auto found = common_->behind.find(member);
    return found != common_->behind.end() && found->second < what;
}

std::vector<NodeId> NodeRuntime::unheard() const {
    std::vector<NodeId> unheard;
    for (const Member& peer : routes.peers())
        if (peer.id != self() && !common_->heard.contains(peer.id)) unheard.push_back(peer.id);
    return unheard;
}

const std::string& NodeRuntime::address_of(const Member& member) const {
    if (moved.empty()) return member.peer_address;
    const auto at = moved.find(member.id);
    return at == moved.end() ? member.peer_address : at->second.peer_address;
}

void NodeRuntime::send_to_address(const std::string& address, wire::PeerMessage message) {
    outbox.peers.push_back({{}, address, std::move(message)});
}

void NodeRuntime::log(Severity severity, std::string text) {
    outbox.log.push_back({severity, std::move(text)});
}

void NodeRuntime::report(const Result<void>& result) {
    if (!result) log(Severity::error, "storage: " + result.error().message);
}

void NodeRuntime::log_rarely(std::string_view kind, Severity severity, std::string text) {
    outbox.log.push_back({severity, std::move(text), kind});
}

std::string NodeRuntime::name_of(const NodeId& node) const {
    const Member* member = routes.find(node);
    return member ? member->name : node.brief();
}

void Outbox::clear() {
    clients.clear();
    peers.clear();
    ring.reset();
    vote.reset();
    sync = secures_notes = holds_all = seals = false;
    has_ballot = has_own_write = has_node_notes = false;
    log.clear();
    answered.clear();
    ++commits;
}

void Outbox::take(Outbox& other) {
    const auto append = [](auto& to, auto& from) {
        std::ranges::move(from, std::back_inserter(to));
    };
    append(clients, other.clients);
    append(peers, other.peers);
    append(log, other.log);
    append(answered, other.answered);
    sync = sync || other.sync;
    has_ballot = has_ballot || other.has_ballot;
    has_own_write = has_own_write || other.has_own_write;
    other.clear();
}

}  // namespace dynamo
