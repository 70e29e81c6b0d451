#include "tests/sim/cluster.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "daemon/node/local/local_store.h"
#include "daemon/node/runtime/fence.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/describe.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

std::string peer_address(unsigned index) { return "10.0.0." + std::to_string(index + 1) + ":7101"; }

/// A row of the hints table: the owner's id, then the row as in the main tables.
constexpr std::size_t owner_bytes = 16;
constexpr std::size_t position_bytes = 8;

struct RowName {
    NodeId hint_for;
    Bytes row;
    [[nodiscard]] Bytes key() const { return row.substr(position_bytes); }
};
RowName row_name(const Table& table, BytesView key) {
    if (table.kind == Table::Kind::objects) return {{}, Bytes(key)};
    return {NodeId::from(key.substr(0, owner_bytes)), Bytes(key.substr(owner_bytes))};
}

}  // namespace

bool is_in_ledger(const Bytes& key) {
    return key != forged_key && key != counter_key && !key.starts_with(lock_prefix) &&
           !key.starts_with(split_prefix) && !key.starts_with(unledgered_prefix);
}

Cluster::Cluster(World& world)
    : world_(world),
      network_(world.timeline, world.chance, world.setup.network,
               [this](const Packet& packet) { deliver(packet); }) {
    network_.tell_of_losses([this](const Packet& packet, const char* what) {
        if (world_.trace.wordy()) say_of(packet, what);
    });
    for (unsigned i = 0; i < world.setup.nodes; ++i)
        processes_.push_back(std::make_unique<Process>(world_, *this, i, options_of(i)));
}

NodeOptions Cluster::options_of(unsigned index) const {
    Random random = world_.chance.at(Stream::identity, index);
    NodeOptions options;
    options.self.id = NodeId::random(random);
    options.self.name = node_name(index);
    if (world_.setup.zones) options.self.zone = std::string(1, static_cast<char>('a' + index % 3));
    options.self.client_address = "10.0.0." + std::to_string(index + 1) + ":7100";
    options.self.peer_address = peer_address(index);
    if (index > 0) options.seeds = {peer_address(0)};
    options.founding.name = "sim";
    options.founding.copies = static_cast<std::uint16_t>(world_.setup.copies);
    options.founding.last_write_wins = world_.setup.last_write_wins && !world_.setup.wins_by_rule();
    options.founding.partitions = static_cast<std::uint16_t>(world_.setup.partitions);
    options.founding.read_quorum = static_cast<std::uint16_t>(world_.setup.r);
    options.founding.write_quorum = static_cast<std::uint16_t>(world_.setup.w);
    options.exchange_interval = world_.setup.exchange_every;
    options.kept_rings = world_.setup.kept_rings;
    if (world_.setup.deltas) options.max_whole_gossip_bytes = 0;
    options.scrub_every = world_.setup.scrub_every;
    if (world_.setup.has(Fault::bad_page) || world_.setup.has(Fault::wreck))
        options.scrub_interval = seconds(8);
    options.purge_interval = world_.setup.purge_every;
    options.keep_trees_every = world_.setup.keep_trees_every;
    if (world_.setup.one_compares && index > 0) {
        options.exchange_interval = std::chrono::hours(24);
        options.exchange_pass = std::chrono::hours(24 * 365);
    }
    if (world_.setup.hurried) {
        options.replica_timeout = milliseconds(120);
        options.gossip_interval = milliseconds(300);
        options.handback_interval = milliseconds(100);
        options.exchange_rows = 1;
        options.hints_in_flight = 1;
        options.max_register_bytes = 4096;         // pages of one row
        options.background_p99 = milliseconds(1);  // every request is slower: the floor
    }
    return options;
}

// --------------------------------------------------------------------------------- forming a ring

bool Cluster::stage_all() {
    for (unsigned i = 1; i < world_.setup.founders(); ++i) {
        const auto hello = ask_and_wait(i, wire::HelloRequest{"dyn-sim"}, seconds(5));
        const auto* who = hello ? std::get_if<wire::HelloReply>(&*hello) : nullptr;
        if (!who || who->state != "waiting") return false;
        wire::StageRequest stage;
        stage.node_id = who->node_id;
        stage.name = who->node;
        stage.zone = who->zone;
        stage.weight = who->weight;
        stage.client_address = who->client_address;
        stage.peer_address = who->peer_address;
        const auto staged = ask_and_wait(0, stage, seconds(5));
        if (!staged || !std::holds_alternative<wire::StageReply>(*staged)) return false;
    }
    if (!world_.setup.wins_by_rule()) return true;
    const wire::StageRequest rule{.kind = static_cast<std::uint8_t>(MemberOp::Kind::set_rule),
                                  .last_write_wins = true};
    const auto staged = ask_and_wait(0, rule, seconds(5));
    return staged && std::holds_alternative<wire::StageReply>(*staged);
}

void Cluster::form() {
    for (auto& process : processes_) process->start();
    const auto broken = [&](const char* what) { world_.verdict.fail(rule::forms, {}, what); };
    known_ring_ = *processes_[0]->node()->ring();
    if (world_.setup.founders() == 1) {
        cluster_ = known_ring_->cluster;
        routes_ = Routes(*known_ring_, wire::digest_of(known_ring_->head()));
        return;
    }
    if (!stage_all()) return broken("a node could not be staged to join");
    const auto planned = ask_and_wait(0, wire::PlanRequest{}, seconds(5));
    const auto* plan = planned ? std::get_if<wire::PlanReply>(&*planned) : nullptr;
    if (!plan) return broken("no plan");
    const auto committed = ask_and_wait(0, wire::CommitRequest{plan->plan}, seconds(5));
    if (!committed || !std::holds_alternative<wire::CommitReply>(*committed))
        return broken("the plan could not be committed");
    const auto joined = [&] {
        return std::ranges::all_of(processes_, [&](const auto& process) {
            if (process->index() >= world_.setup.founders()) return true;
            const RingState* ring = process->node() ? process->node()->ring() : nullptr;
            return ring && ring->head().members.size() == world_.setup.founders() &&
                   !is_moving(*ring);
        });
    };
    world_.run_for(seconds(60), joined);
    if (!joined()) return broken("not every node has the new ring within a minute");
    cluster_ = known_ring_->cluster;
    routes_ = Routes(*known_ring_, wire::digest_of(known_ring_->head()));
}

void Cluster::saved_ring(unsigned node, const RingState& ring) {
    if (may_fork_ || !known_ring_ || ring.cluster != known_ring_->cluster) return;
    const auto changed = join(*known_ring_, ring);
    if (!changed)
        return world_.verdict.fail(rule::ring, {},
                                   "the ring of n" + std::to_string(node + 1) +
                                       " and those of others: " + changed.error().message);
    if (!*changed) return;
    const std::size_t moving = routes_.moving().size();
    routes_ = Routes(*known_ring_, wire::digest_of(known_ring_->head()));
    if (routes_.moving().size() < moving)
        world_.marks.hit(Mark::list_ended, moving - routes_.moving().size());
}

// ------------------------------------------------------------------------------------- who is who

unsigned Cluster::index_of(const NodeId& id) const {
    for (const auto& process : processes_)
        if (process->id() == id) return process->index();
    return UINT32_MAX;
}

bool Cluster::has_left(unsigned node) const {
    const Process& process = *processes_[node];
    return routes_.number() != 0 && !process.saved_ring().empty() &&
           !routes_.is_member(process.id());
}

std::vector<unsigned> Cluster::owners(const Bytes& key) const {
    std::vector<unsigned> out;
    for (const NodeId& id : routes_.owners(routes_.partition_of(position_of(key))))
        out.push_back(index_of(id));
    return out;
}

std::vector<OwnerList> Cluster::lists_at(unsigned node, const Bytes& key) const {
    const Node* core = processes_[node]->node();
    const RingState* ring = core ? core->ring() : nullptr;
    if (!ring) return {};
    return live_lists(*ring, partition_of(position_of(key), ring->settings.partitions));
}

std::vector<unsigned> Cluster::fallbacks(const Bytes& key) const {
    std::vector<unsigned> out;
    for (const NodeId& id : routes_.fallbacks(routes_.partition_of(position_of(key))))
        out.push_back(index_of(id));
    return out;
}

// ---------------------------------------------------------------------------------------- packets

void Cluster::send_peer(unsigned from, const std::string& address, wire::Frames frames) {
    for (const auto& process : processes_)
        if (process->options().self.peer_address == address)
            network_.send({from, process->index(), std::move(frames)}, true);
}

void Cluster::send_client(unsigned from, ClientHandle client, wire::Frames frames) {
    network_.send({from, static_cast<unsigned>(client), std::move(frames),
                   static_cast<unsigned>(client >> 32)},
                  false);
}

void Cluster::stopped(unsigned node) {
    for (const HostEnd& host : hosts_) host.on_stopped(node);
}

/// What was not synced may have been the last copy of a write that damage has taken elsewhere.
void Cluster::lost_commits() {
    if (world_.setup.has(Fault::wreck)) note_destroyed();
}

void Cluster::ask(unsigned client, unsigned node, const wire::Request& request) {
    network_.send({client, node, wire::encode_requests({request})}, false);
}

std::optional<wire::ClientReply> Cluster::ask_and_wait(unsigned node, wire::ClientRequest body,
                                                       Duration patience,
                                                       const wire::Attempt& attempt) {
    const std::uint64_t id = ++asked_;
    operator_ops_ = {{id, wire::op_of(body)}};
    operator_answer_.reset();
    ask(operator_end, node, {id, patience, {}, std::move(body), attempt});
    // An answer that is given at the end of it has to come back.
    world_.run_for(patience + seconds(1), [&] { return operator_answer_.has_value(); });
    operator_ops_.clear();
    return std::exchange(operator_answer_, std::nullopt);
}

void Cluster::say_of(const Packet& packet, const char* what) {
    const auto end = [](unsigned number) {
        return number < first_client ? node_name(number) : "client " + std::to_string(number);
    };
    std::string content;
    if (const auto frame = wire::decode_peer(packet.frames.header, packet.frames.body))
        for (const wire::PeerMessage& message : frame->messages)
            content += "  " + dynamo::sim::describe(message);
    world_.say(end(packet.from) + " -> " + end(packet.to) + " " + what + content);
}

void Cluster::deliver(const Packet& packet) {
    if (packet.connection != 0) {
        world_.trace.fold(folded::packet, std::uint64_t{packet.from} << 32 | packet.to,
                          packet.connection);
        return hosts_[std::max(packet.from, packet.to) - first_host].deliver(packet);
    }
    world_.trace.fold(folded::packet, std::uint64_t{packet.from} << 32 | packet.to,
                      checksum(packet.frames.header, checksum(packet.frames.body)));
    if (packet.to >= first_session) {
        if (listener_.arrives) listener_.arrives(packet.to, packet.frames);
        return;
    }
    if (packet.to == operator_end) {
        const auto replies =
            wire::decode_replies(packet.frames.header, packet.frames.body, [&](std::uint64_t id) {
                const auto at = operator_ops_.find(id);
                return at == operator_ops_.end() ? std::string_view{} : at->second;
            });
        if (replies && !replies->empty()) operator_answer_ = replies->front().body;
        return;
    }
    Process& to = *processes_[packet.to];
    if (to.up()) return to.receive(packet);
    if (!to.refuses()) return;
    if (packet.from < first_client) {
        // The sender's transport sees the refusal after a way back.
        world_.timeline.after(Duration(300), [this, packet] {
            processes_[packet.from]->unreachable(processes_[packet.to]->id());
        });
    } else if (packet.from >= first_session && listener_.refused) {
        listener_.refused(packet.from, packet.to, packet.frames);
    }
}

void Cluster::replied(unsigned node, ClientHandle client, const wire::Reply& reply,
                      bool passed_on) {
    if (world_.trace.wordy())
        world_.say(node_name(node) + " -> client " + std::to_string(static_cast<unsigned>(client)) +
                   "  " + describe(reply));
    if (client >= first_host) return;
    for (const Watcher& watcher : watchers_) watcher(node, reply);
    if (client >= first_session && listener_.leaves) listener_.leaves(node, reply, passed_on);
}

// ---------------------------------------------------------------------------------------- records

Cluster::Row Cluster::read_row(const Disk::Change& change) {
    const RowName name = row_name(change.table, change.key);
    Row row{name.key(), name.hint_for, {}, {}, true};
    // Before it there may be a damaged record: then it says nothing of what the node had seen.
    if (change.before) {
        auto before = decode_record(name.row, *change.before);
        row.repaired = !before || before->partial;
        if (before) row.before = std::move(before->object);
    }
    if (!change.after) return row;
    auto after = decode_record(name.row, *change.after);
    if (after) {
        row.repaired = row.repaired && !after->partial;
        row.after = std::move(after->object);
        return row;
    }
    row.is_sound = false;
    world_.verdict.fail(rule::invented, row.key,
                        "a record is stored that cannot be read: " + after.error().message);
    return row;
}

namespace {

bool holds_records(Table table) {
    return table.kind == Table::Kind::objects || table.kind == Table::Kind::hints;
}

bool has_expiry(const Object& object) {
    return std::ranges::any_of(object.siblings,
                               [](const Sibling& one) { return one.ends_ms != 0; });
}

/// The key of a note begins with its name, and may go on in binary.
std::string note_name(const Bytes& key) {
    return key.substr(0, key.find_first_not_of("abcdefghijklmnopqrstuvwxyz-"));
}

/// Only who gives up what it holds leaves out a number of the fence.
bool is_giving_up(const Disk::Change& change) {
    return change.table == Table::notes() && change.key == "fence" && change.after &&
           number_at(*change.after, 0) >
               1 + (change.before ? number_at(*change.before, 0) : std::uint64_t{0});
}

}  // namespace

void Cluster::announced(unsigned node, const std::vector<Disk::Change>& changes) {
    for (const Disk::Change& change : changes) {
        if (!holds_records(change.table) || !change.after || change.is_salvage) continue;
        const Row row = read_row(change);
        if (row.is_sound && is_in_ledger(row.key))
            world_.ledger.announced({node, processes_[node]->id(), !row.hint_for.is_none()},
                                    row.key, row.before, row.after);
    }
}

void Cluster::proposed(unsigned node, const wire::ConditionalWrite& write) {
    if (is_in_ledger(write.key))
        world_.ledger.proposed(node, write.key, *wire::decode_object(write.object, write.calls));
}

void Cluster::committed(unsigned node, const std::vector<Disk::Change>& changes) {
    // The note is committed last, by the first shard.
    const bool gives_up = std::ranges::any_of(changes, is_giving_up) ||
                          std::ranges::any_of(processes_[node]->disk().changes(), is_giving_up);
    if (gives_up) world_.marks.hit(Mark::gave_up);
    bool erases = false;
    for (const Disk::Change& change : changes) {
        if (salvaged_table(change.key) && !change.after) world_.marks.hit(Mark::table_salvaged);
        if (change.table == Table::notes() && world_.trace.wordy())
            world_.say(node_name(node) + (change.after ? " notes " : " erases note ") +
                       note_name(change.key));
        if (!holds_records(change.table)) continue;
        erases = erases || !change.after || change.is_salvage;
        if (!change.is_salvage && (change.after || !gives_up)) committed_row(node, change);
    }
    // The copy that was handed over may have been destroyed since.
    if (erases && world_.setup.has(Fault::wreck)) note_destroyed();
}

void Cluster::committed_row(unsigned node, const Disk::Change& change) {
    const Row row = read_row(change);
    if (!change.after && row.hint_for.is_none())
        world_.erased[row.key].push_back(world_.timeline.now());
    const bool hint = !row.hint_for.is_none();
    const unsigned owner = hint ? index_of(row.hint_for) : node;
    if (world_.trace.wordy())
        world_.say(node_name(node) + " commits " + row.key +
                   (hint ? " for n" + std::to_string(owner + 1) : "") +
                   (change.after ? "" : ": erased") + (row.repaired ? ": was damaged" : "") +
                   (has_expiry(change.after ? row.after : row.before) ? ": expires" : ""));
    if (!row.is_sound || !is_in_ledger(row.key)) return;
    if (change.after) {
        if (hint && !change.before) world_.marks.hit(Mark::hint_stored);
        if (row.repaired) world_.marks.hit(Mark::record_repaired);
        const auto hold =
            std::bind_front(&Ledger::hold, &world_.ledger, node,
                            hint ? std::optional(owner) : std::nullopt, row.key,
                            world_.ledger.committed(node, processes_[node]->id(), row.key,
                                                    row.before, row.after, hint));
        if (world_.setup.durability == Durability::sync)
            processes_[node]->disk().when_synced(hold);
        else
            hold();
    } else if (!row.repaired) {
        check_erased(node, owner, row.key, row.before);
    }
}

void Cluster::check_erased(unsigned node, unsigned owner, const Bytes& key, const Object& before) {
    const std::string who = node_name(node);
    // A purge erases what is nothing but tombstones to a reader.
    const Sibling* last = world_.setup.last_write_wins ? newest(before) : nullptr;
    const auto is_gone = [&](const Sibling& sibling) {
        return sibling.tombstone || world_.ledger.may_have_ended(sibling.ends_ms);
    };
    if (owner == node &&
        (std::ranges::all_of(before.siblings, is_gone) || (last && is_gone(*last))))
        return (void)world_.ledger.committed(node, processes_[node]->id(), key, before, {}, false);
    // A hint may go with values that have expired, unless it also tells that they replace others.
    const auto has_expired = [&](const Sibling& sibling) {
        return world_.ledger.may_have_ended(sibling.ends_ms);
    };
    if (owner != node && std::ranges::all_of(before.siblings, has_expired) &&
        world_.ledger.covered(key, before.clock).size() == before.siblings.size())
        return (void)world_.ledger.committed(node, processes_[node]->id(), key, before, {}, true);
    // What was handed over and a ring that has its owner serve again may come in one step, and so
    // may a ring that has it serve no longer and the handing over: what either allows is right.
    const auto ring = wire::decode_ring(processes_[node]->saved_ring());
    const RingState* present = processes_[node]->node()->ring();
    for (const RingState* state : {ring ? &*ring : nullptr, present}) {
        const Routes known = state ? Routes(*state, {}) : Routes();
        if (known.serves(processes_[owner]->id(), known.partition_of(position_of(key)))) continue;
        if (owner == node) world_.marks.hit(Mark::copy_handed_over);
        // Who was an owner when it took the hint hands it over with all that it holds.
        return check_handed_over({node, owner}, known, key, before);
    }
    if (owner == node)
        return world_.verdict.fail(rule::lost, key, who + " erased its record of the key");
    WriteSet missing;
    for (const std::size_t number : world_.ledger.covered(key, before.clock).members())
        if ((world_.ledger.writes(key)[number].held >> owner & 1) == 0) missing.add(number);
    if (missing.empty()) return world_.marks.hit(Mark::hint_delivered);
    world_.verdict.fail(rule::hints, key,
                        who + " dropped its hint for n" + std::to_string(owner + 1) +
                            ", which never stored " + world_.ledger.show(key, missing));
}

void Cluster::check_handed_over(const Dropped& dropped, const Routes& known, const Bytes& key,
                                const Object& before) {
    const auto [node, kept_for] = dropped;
    // A disk that is put back brings a former member copies that it has handed over before. It
    // drops them unseen, because tombstone GC has not waited for it since.
    WriteSet& handed_over = handed_over_[{node, key}];
    const bool has_gone = known.find(processes_[node]->id()) == nullptr;
    for (const NodeId& id : known.owners(known.partition_of(position_of(key)))) {
        const unsigned owner = index_of(id);
        WriteSet missing;
        for (const std::size_t number : world_.ledger.covered(key, before.clock).members())
            if (const std::uint64_t held = world_.ledger.writes(key)[number].held;
                (held >> owner & 1) == 0 && (kept_for == node || (held >> kept_for & 1) == 0))
                missing.add(number);
        missing.remove(world_.ledger.purged(key));
        if (has_gone) missing.remove(handed_over);
        // Its own record need not be synced yet: it precedes the hint's end in the same log.
        if (const auto own = owner == node ? stored(node, key, {}) : std::nullopt)
            missing.remove(world_.ledger.covered(key, own->clock));
        if (!missing.empty())
            world_.verdict.fail(
                rule::lost, key,
                node_name(node) + " dropped " +
                    (kept_for == node ? "its copy"
                                      : "its hint for n" + std::to_string(kept_for + 1)) +
                    ", and n" + std::to_string(owner + 1) + ", an owner now, never stored " +
                    world_.ledger.show(key, missing));
    }
    handed_over.add(world_.ledger.covered(key, before.clock));
}

std::optional<Object> Cluster::stored(unsigned node, const Bytes& key, const NodeId& hint_for) {
    const RecordLocation slot = RecordLocation::of(routes_, key, hint_for);
    const Bytes* bytes = processes_[node]->disk().peek(slot.table(), slot.storage_key());
    if (!bytes) return std::nullopt;
    auto record = decode_record(slot.row, *bytes);
    if (!record) return std::nullopt;
    return std::move(record->object);
}

bool Cluster::has_lost_registers(unsigned node) const {
    constexpr std::string_view lost = "register-lost/";
    const auto& image = processes_[node]->disk().image();
    const auto notes = image.find(Table::notes());
    if (notes == image.end()) return true;
    const auto first = notes->second.lower_bound(lost);
    return first != notes->second.end() && first->first.starts_with(lost);
}

bool Cluster::is_whole(unsigned node) const {
    // Without its first note it has lost everything; with the second it has not all of it back.
    const Disk& disk = processes_[node]->disk();
    if (disk.has_damage() || processes_[node]->is_doubtful()) return false;
    return !disk.is_broken() && disk.peek(Table::notes(), "formed") &&
           !disk.peek(Table::notes(), "rebuilding");
}

std::optional<Object> Cluster::stored_whole(unsigned node, const Bytes& key) {
    const RecordLocation slot = RecordLocation::of(routes_, key);
    const Disk& disk = processes_[node]->disk();
    if (!is_whole(node)) return std::nullopt;
    const Bytes* bytes = disk.peek_synced(slot.table(), slot.storage_key());
    if (!bytes) return std::nullopt;
    auto record = decode_record(slot.row, *bytes);
    if (!record || record->partial) return std::nullopt;
    return std::move(record->object);
}

bool Cluster::is_unsound(unsigned node, const Bytes& key) {
    const RecordLocation slot = RecordLocation::of(routes_, key);
    const Bytes* bytes = processes_[node]->disk().peek(slot.table(), slot.storage_key());
    if (!bytes) return false;
    const auto record = decode_record(slot.row, *bytes);
    return !record || record->partial;
}

Bytes Cluster::stored_bytes(unsigned node, const Bytes& key) {
    const auto object = stored(node, key);
    return object ? wire::encode(*object) : Bytes{};
}

WriteSet Cluster::intact(unsigned node, const Bytes& key) {
    const Disk& disk = processes_[node]->disk();
    WriteSet covered;
    const auto take = [&](const NodeId& hint_for) {
        const RecordLocation slot = RecordLocation::of(routes_, key, hint_for);
        if (disk.is_on_damaged_page(slot.table(), slot.storage_key())) return;
        if (const auto object = stored(node, key, hint_for))
            covered.add(world_.ledger.covered(key, object->clock));
    };
    take({});
    for (const auto& owner : processes_) take(owner->id());
    return covered;
}

void Cluster::note_destroyed() {
    const bool has_fence = std::ranges::any_of(processes_, [](const auto& process) {
        const auto& image = process->disk().image();
        const auto notes = image.find(Table::notes());
        return notes != image.end() && notes->second.contains(Bytes(fence_row));
    });
    for (const Bytes& key : world_.ledger.keys()) {
        auto& writes = world_.ledger.writes(key);
        std::vector<unsigned> copies(writes.size());
        for (unsigned node = 0; node < size(); ++node)
            for (const std::size_t number : intact(node, key).members()) ++copies[number];
        for (std::size_t i = 0; i < writes.size(); ++i) {
            writes[i].is_destroyed = copies[i] == 0;
            writes[i].was_last_copy |= copies[i] == 1 && std::popcount(writes[i].held) > 1;
        }
        if (world_.setup.copies == 1) world_.ledger.only_owner_went_back(key);
        if (!has_fence) world_.ledger.all_went_back(key);
    }
}

std::size_t Cluster::hints(unsigned holder, unsigned owner) {
    const auto& image = processes_[holder]->disk().image();
    const auto rows = image.find(Table::hints());
    if (rows == image.end()) return 0;
    const NodeId& id = processes_[owner]->id();
    return static_cast<std::size_t>(std::ranges::count_if(
        rows->second, [&](const auto& row) { return row.first.starts_with(id.bytes()); }));
}

}  // namespace dynamo::sim
