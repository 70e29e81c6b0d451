#include "daemon/node/registers/voter.h"

#include <algorithm>
#include <utility>

#include "daemon/node/expiry/expired.h"
#include "daemon/node/local/record.h"
#include "daemon/node/local/shown.h"
#include "daemon/node/registers/recent_calls.h"
#include "daemon/node/runtime/disk_space.h"
#include "daemon/node/runtime/forgotten_calls.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {

using wire::PeerStatusCode;
using wire::RegisterAsk;
using wire::RegisterBallot;

namespace {

constexpr std::size_t ballot_bytes = 24;
constexpr std::size_t register_head_bytes = 3 * ballot_bytes + 8;
constexpr std::size_t register_checksum_bytes = 8;
/// A register is three ballots, a count, so many ballots, and its object. From format 8 on, this
/// bit of the count says that `forgotten_ms`, the size of `calls` and `calls` come before the
/// object.
constexpr std::uint64_t has_calls_bit = std::uint64_t{1} << 63;
/// Most bytes of registers in one answer.
constexpr std::size_t page_bytes = 256u << 10;

void append(Bytes& out, const RegisterBallot& ballot) {
    append_number(out, ballot.version);
    append_number(out, ballot.round);
    append_number(out, ballot.run);
}

RegisterBallot ballot_at(BytesView bytes, std::size_t offset) {
    return {number_at(bytes, offset), number_at(bytes, offset + 8), number_at(bytes, offset + 16)};
}

/// Removes and checks the checksum at the end, which also covers the row's key.
Result<BytesView> checked(BytesView key, BytesView stored, std::size_t least) {
    if (stored.size() >= least + register_checksum_bytes) {
        const BytesView body = stored.substr(0, stored.size() - register_checksum_bytes);
        if (number_at(stored, body.size()) == checksum(body, checksum(key))) return body;
    }
    return fail(Code::corrupt, "a stored register is damaged");
}

Bytes with_checksum(BytesView key, Bytes body) {
    append_number(body, checksum(body, checksum(key)));
    return body;
}

bool is_majority_of(const Routes& routes, std::span<const NodeId> owners,
                    const std::function<bool(const NodeId&)>& counts) {
    const auto there = static_cast<std::size_t>(std::ranges::count_if(owners, counts));
    const auto left = static_cast<std::size_t>(
        std::ranges::count_if(owners, [&](const NodeId& node) { return !routes.is_lost(node); }));
    return there >= std::min(owners.size() / 2 + 1, left);
}

}  // namespace

bool is_majority(const Routes& routes, std::uint16_t partition,
                 const std::function<bool(const NodeId&)>& counts) {
    const auto& lists = routes.lists(partition);
    if (lists.empty()) return is_majority_of(routes, routes.owners(partition), counts);
    return std::ranges::all_of(
        lists, [&](const OwnerList& list) { return is_majority_of(routes, list.owners, counts); });
}

bool has_same_lists(const Routes& routes, const wire::RegisterRowsAsk& ask) {
    return ask.version == routes.version(ask.partition) && ask.base == routes.base(ask.partition);
}

bool has_value(const wire::RegisterValue& value) {
    if (value.is_none()) return false;
    const auto object = wire::decode_object(value.object);
    return !object || object->siblings.empty() || !object->siblings.front().tombstone;
}

bool is_deleted_since(const wire::RegisterValue& value, std::uint64_t deleted_round) {
    return !value.is_none() && value.made.round < deleted_round;
}

// ------------------------------------------------------------------------------------- the storage

Result<RegisterVoter::Page> RegisterVoter::read_page(std::uint16_t partition, const RowRange& range,
                                                     std::size_t max_bytes) {
    const Bytes prefix = register_key(partition);
    const Bytes end = range.last.empty() ? prefix_end(prefix) : prefix + range.last;
    Page page;
    const auto visit = [&](BytesView key, BytesView stored) {
        const BytesView row = key.substr(prefix.size());
        if (row.empty()) return true;  // the floor
        if (page.bytes >= max_bytes) {
            page.next = Bytes(row);
            return false;
        }
        page.bytes += row.size() + stored.size();
        if (auto held = decode(partition, row, stored))
            page.rows.push_back({Bytes(row), held->accepted, std::move(held->value)});
        else
            page.has_damage = true;
        return true;
    };
    const auto scanned =
        runtime_.storage.scan(Table::notes(), register_key(partition, range.first), end, visit);
    if (!scanned) return std::unexpected(scanned.error());
    return page;
}

Result<Register> RegisterVoter::decode(std::uint16_t partition, BytesView row, BytesView stored) {
    const auto body = checked(register_key(partition, row), stored, register_head_bytes);
    if (!body) return std::unexpected(body.error());
    Register held{ballot_at(*body, 0),
                  ballot_at(*body, ballot_bytes),
                  {ballot_at(*body, 2 * ballot_bytes), {}, {}}};
    std::size_t at = register_head_bytes;
    const std::uint64_t count = number_at(*body, 3 * ballot_bytes);
    for (std::uint64_t left = count & ~has_calls_bit; left > 0; --left) {
        held.value.before.push_back(ballot_at(*body, at));
        at += ballot_bytes;
    }
    if ((count & has_calls_bit) != 0) {
        held.value.forgotten_ms = static_cast<WallMs>(number_at(*body, at));
        held.value.calls = Bytes(body->substr(at + 16, number_at(*body, at + 8)));
        at += 16 + held.value.calls.size();
    }
    held.value.object = Bytes(body->substr(at));
    const std::uint64_t first = first_version(partition);
    if (held.accepted.version < first) {
        held.accepted = {};
        held.value = {};
    }
    if (held.promised.version < first) held.promised = {};
    return held;
}

std::uint64_t RegisterVoter::first_version(std::uint16_t partition) const {
    const Routes& routes = runtime_.routes;
    for (const OwnerList& list : routes.lists(partition))
        if (std::ranges::find(list.owners, runtime_.self()) != list.owners.end())
            return list.version;
    return routes.base(partition);
}

Result<Register> RegisterVoter::read(std::uint16_t partition, BytesView row) {
    const auto stored = runtime_.storage.get(Table::notes(), register_key(partition, row));
    if (!stored) return std::unexpected(stored.error());
    return *stored ? decode(partition, row, **stored) : Register{};
}

Result<Floor> RegisterVoter::floor(std::uint16_t partition) {
    const Bytes key = register_key(partition);
    const auto stored = runtime_.storage.get(Table::notes(), key);
    if (!stored) return std::unexpected(stored.error());
    if (!*stored) return Floor{};
    const auto body = checked(key, **stored, ballot_bytes);
    if (!body) return std::unexpected(body.error());
    const bool has_calls = body->size() >= ballot_bytes + 8;
    return Floor{ballot_at(*body, 0),
                 has_calls ? static_cast<WallMs>(number_at(*body, ballot_bytes)) : 0};
}

Result<void> RegisterVoter::raise_floor(std::uint16_t partition, const Floor& floor) {
    const auto present = this->floor(partition);
    if (!present) return std::unexpected(present.error());
    const Floor raised = present->joined(floor);
    if (raised == *present) return {};
    // Fencing tokens rise because the floor does.
    DYN_CHECK(raised.ballot.round >= present->ballot.round);
    return store_floor(partition, raised);
}

/// Not in raise_floor(): a move waits until the owners report the floor that it has sent.
WallMs RegisterVoter::lower_mark(std::uint16_t partition, const Floor& floor) {
    const WallMs lowered = lowered_mark(runtime_, floor.forgotten_ms);
    if (lowered == floor.forgotten_ms) return lowered;
    // A register is removed `calls_kept_for` after its last call. So the mark need not reach the
    // present, and spares the calls that are in progress.
    const WallMs spared = lowered - calls_kept_for.count() * 2 / 3;
    // If that fails, the next answer lowers the mark again.
    (void)store_floor(partition, {floor.ballot, spared});
    return spared;
}

std::uint64_t RegisterVoter::highest_floor_round() {
    if (has_read_floors_) return highest_floor_round_;
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self())) {
        if (runtime_.shard_of(partition) != runtime_.shard) continue;
        const auto stored = floor(partition);
        if (!stored) return highest_floor_round_;
        highest_floor_round_ = std::max(highest_floor_round_, stored->ballot.round);
    }
    has_read_floors_ = true;
    return highest_floor_round_;
}

Result<void> RegisterVoter::store_floor(std::uint16_t partition, const Floor& floor) {
    highest_floor_round_ = std::max(highest_floor_round_, floor.ballot.round);
    Bytes body;
    append(body, floor.ballot);
    append_number(body, static_cast<std::uint64_t>(floor.forgotten_ms));
    runtime_.outbox.has_ballot = true;
    const Bytes key = register_key(partition);
    return runtime_.storage.put(Table::notes(), key, with_checksum(key, std::move(body)));
}

Result<void> RegisterVoter::store(std::uint16_t partition, BytesView row, const Register& changed) {
    const bool has_calls = !changed.value.calls.empty() || changed.value.forgotten_ms != 0;
    const unsigned format = has_calls ? format_with_calls : format_with_registers;
    if (auto locked = runtime_.storage.lock_out_older_releases(format); !locked) return locked;
    Bytes body;
    const auto& before = changed.value.before;
    body.reserve(register_head_bytes + before.size() * ballot_bytes + 16 +
                 changed.value.calls.size() + changed.value.object.size() +
                 register_checksum_bytes);
    for (const RegisterBallot* ballot : {&changed.promised, &changed.accepted, &changed.value.made})
        append(body, *ballot);
    append_number(body, before.size() | (has_calls ? has_calls_bit : 0));
    for (const RegisterBallot& ballot : before) append(body, ballot);
    if (has_calls) {
        append_number(body, static_cast<std::uint64_t>(changed.value.forgotten_ms));
        append_number(body, changed.value.calls.size());
        body += changed.value.calls;
    }
    body += changed.value.object;
    const Bytes key = register_key(partition, row);
    if (!changed.value.is_none())
        if (auto noted = note_registers_used(runtime_.storage, partition); !noted) return noted;
    if (has_value(changed.value))
        gc_.remove(row.substr(position_bytes));
    else
        gc_.add(row.substr(position_bytes));
    runtime_.outbox.has_ballot = true;
    runtime_.unsynced.note_bytes(body.size());
    return runtime_.storage.put(Table::notes(), key, with_checksum(key, std::move(body)));
}

Register RegisterVoter::adopted(const RecordLocation& slot) {
    const auto record = objects_.read(slot);
    if (!record || (*record)->object.empty()) return {};
    Object room;
    const Sibling* const last = newest(shown(runtime_, (*record)->object, room));
    if (last->tombstone || last->dot.actor == register_actor) return {};
    Object object{(*record)->object.clock, {*last}};
    object.siblings[0].dot = {register_actor, 1};
    object.siblings[0].subtotal = false;
    object.clock.add(object.siblings[0].dot);
    Bytes encoded = wire::encode(object);
    const RegisterBallot made{runtime_.routes.base(slot.partition), adopted_round,
                              checksum(encoded)};
    return {{}, made, {made, {}, std::move(encoded)}};
}

std::uint64_t RegisterVoter::deleted_round(const RecordLocation& slot) {
    const auto record = objects_.read(slot);
    if (!record) return 0;
    Object room;
    const Object& object = shown(runtime_, (*record)->object, room);
    return live_values(object).empty() ? object.clock.top(register_actor) : 0;
}

Result<void> RegisterVoter::drop_if_deleted(const RecordLocation& slot) {
    if (!runtime_.is_consistent(slot.key())) return {};
    const auto held = read(slot.partition, slot.row);
    if (!held && held.error().code == Code::corrupt) objects_.lost_registers().add(slot.partition);
    if (!held) return std::unexpected(held.error());
    if (!is_deleted_since(held->value, deleted_round(slot))) return {};
    return store(slot.partition, slot.row, {held->promised, {}, {}});
}

WallMs RegisterVoter::value_end(const Bytes& key) {
    const RecordLocation slot = RecordLocation::of(runtime_.routes, key);
    if (!runtime_.routes.serves(runtime_.self(), slot.partition)) return 0;
    const auto held = read(slot.partition, slot.row);
    return held ? first_value_end(wire::decode_object(held->value.object).value_or(Object{})) : 0;
}

bool RegisterVoter::is_published(const Bytes& key) {
    const RecordLocation slot = RecordLocation::of(runtime_.routes, key);
    if (!runtime_.routes.serves(runtime_.self(), slot.partition)) return true;
    const auto held = read(slot.partition, slot.row);
    return held && is_published(key, held->value);
}

bool RegisterVoter::is_published(const Bytes& key, const wire::RegisterValue& value) {
    if (value.is_none()) return true;
    const auto record = objects_.read(RecordLocation::of(runtime_.routes, key));
    auto object = wire::decode_object(value.object);
    if (!record || !object) return false;
    // Tombstone GC may have removed the record of a register that is deleted or has expired.
    end_versions(*object, runtime_.time());
    return (*record)->object.clock.top(register_actor) >= value.made.round ||
           (live_values(*object).empty() && (*record)->object.empty());
}

// ----------------------------------------------------------------------------------------- voting

bool RegisterVoter::may_vote(std::uint16_t partition) const {
    return objects_.may(CopyUse::vote, partition);
}

bool RegisterVoter::catch_up(std::uint16_t partition) {
    const Routes& routes = runtime_.routes;
    const auto lacks_majority = [&](const OwnerList& list) {
        const auto is_lost = [&](const NodeId& node) { return routes.is_lost(node); };
        return std::ranges::count(list.owners, runtime_.self()) > 0 &&
               2 * std::ranges::count_if(list.owners, is_lost) > std::ssize(list.owners);
    };
    if (std::ranges::none_of(routes.lists(partition), lacks_majority) ||
        caught_up_[partition] == routes.version(partition))
        return true;
    if (std::exchange(caught_up_at_, runtime_.now.instant) != runtime_.now.instant)
        caught_up_bytes_ = 0;
    if (caught_up_bytes_ >= max_restored_bytes) return false;
    const auto restored = restore(partition);
    // The caller's own reads deal with damage.
    if (!restored) return restored.error().code == Code::corrupt;
    caught_up_bytes_ += restored->bytes;
    caught_up_[partition] = routes.version(partition);
    return true;
}

wire::RegisterReply RegisterVoter::answer(const RegisterAsk& ask) {
    wire::RegisterReply reply;
    reply.id = ask.id;
    reply.kind = ask.kind;
    reply.ballot = ask.ballot;
    reply.run = runtime_.run;
    const RecordLocation slot =
        RecordLocation::of(runtime_.routes, runtime_.keys.position_of(ask.key), ask.key);
    reply.status = PeerStatusCode::not_ready;
    if (!may_vote(slot.partition) || !catch_up(slot.partition)) return reply;
    auto held = read(slot.partition, slot.row);
    const auto floor = held ? this->floor(slot.partition) : std::unexpected(held.error());
    if (!floor) {
        // A damaged register may hold a promise: copies of all others are needed.
        if (floor.error().code == Code::corrupt) objects_.lost_registers().add(slot.partition);
        reply.status = PeerStatusCode::storage;
        return reply;
    }
    // The reads may have met damage.
    if (!may_vote(slot.partition)) return reply;
    reply.lost_ms = runtime_.losses.since(slot.partition);
    if (held->promised.is_none() && held->value.is_none()) *held = adopted(slot);
    const bool reads =
        ask.kind == RegisterAsk::Kind::look || ask.kind == RegisterAsk::Kind::promise;
    const std::uint64_t deleted = reads ? deleted_round(slot) : 0;
    if (is_deleted_since(held->value, deleted)) *held = {held->promised, {}, {}};
    if (held->value.is_none()) reply.deleted_round = deleted;
    // Removals of other keys raise the floor all the time, and must not prevent this one.
    if (ask.kind != RegisterAsk::Kind::remove)
        held->promised = std::max(held->promised, floor->ballot);
    const RegisterBallot promised_before = held->promised;
    const auto granted = decide(ask, slot, *held);
    if (!granted) {
        reply.status = granted.error().code == Code::storage_full ? PeerStatusCode::full
                                                                  : PeerStatusCode::storage;
        return reply;
    }
    reply.status = PeerStatusCode::ok;
    reply.granted = *granted;
    // A voter never takes a promise back.
    DYN_CHECK(held->promised >= promised_before);
    reply.promised = held->promised;
    reply.accepted = held->accepted;
    reply.floor = floor->ballot;
    // A removal has just raised the floor, and nobody reads its answer.
    if (ask.kind != RegisterAsk::Kind::remove)
        reply.forgotten_ms = lower_mark(slot.partition, *floor);
    if (ask.kind != RegisterAsk::Kind::accept) reply.value = std::move(held->value);
    return reply;
}

Result<bool> RegisterVoter::decide(const RegisterAsk& ask, const RecordLocation& slot,
                                   Register& held) {
    Result<void> done;
    switch (ask.kind) {
        case RegisterAsk::Kind::look:
            return true;
        case RegisterAsk::Kind::promise:
            if (ask.ballot < held.promised) return false;
            if (ask.ballot == held.promised) return true;  // it has not heard the first answer
            held.promised = ask.ballot;
            done = store(slot.partition, slot.row, held);
            break;
        case RegisterAsk::Kind::accept:
            if (runtime_.load.refuse_writes) {
                const auto object = wire::decode_object(ask.value.object);
                if (!object || runtime_.lacks_room_for(*object) || !has_space_for_delete(runtime_))
                    return fail(Code::storage_full, "the disk is full");
            }
            if (ask.run != runtime_.run || ask.ballot < held.promised) return false;
            held = {std::max(ask.ballot, ask.next), ask.ballot, ask.value};
            unpublished_.accepted(ask.key, ask.value.made.round);
            done = store(slot.partition, slot.row, held);
            break;
        case RegisterAsk::Kind::remove:
            if (held.promised != ask.ballot || held.accepted != ask.ballot ||
                !runtime_.routes.stable(slot.partition))
                return false;
            done = remove(slot, held);
            break;
    }
    if (!done) return std::unexpected(done.error());
    return true;
}

Result<void> RegisterVoter::remove(const RecordLocation& slot, const Register& held) {
    if (held.value.is_none()) return erase(slot, {held.accepted});
    // Without the tombstone an older value in the ordinary record would be adopted again.
    const auto object = wire::decode_object(held.value.object);
    if (!object) return std::unexpected(object.error());
    const auto merged =
        objects_.merge_in(slot, *object, held.value.object, runtime_.fence.number());
    if (!merged) return std::unexpected(merged.error());
    return erase(slot, {held.accepted, last_call_ms(held.value)});
}

Result<void> RegisterVoter::erase(const RecordLocation& slot, const Floor& floor) {
    if (auto raised = raise_floor(slot.partition, floor); !raised) return raised;
    gc_.remove(BytesView(slot.row).substr(position_bytes));
    runtime_.outbox.has_ballot = true;
    return runtime_.storage.erase(Table::notes(), register_key(slot.partition, slot.row));
}

Result<bool> RegisterVoter::collect(const Bytes& key) {
    const RecordLocation slot = RecordLocation::of(runtime_.routes, key);
    const auto held = read(slot.partition, slot.row);
    if (!held) return std::unexpected(held.error());
    if (!may_vote(slot.partition))
        return fail(Code::busy, "this node's registers are not complete");
    if (!held->accepted.is_none()) return !has_value(held->value);
    if (auto erased = erase(slot, {held->promised}); !erased)
        return std::unexpected(erased.error());
    return false;
}

// ------------------------------------------------------------------------------------------- pages

Result<void> RegisterVoter::store_chosen(const wire::RegisterRowsAsk& ask) {
    for (const wire::RegisterRow& row : ask.chosen) {
        if (row.row.size() <= position_bytes) return fail(Code::bad_request, "a row has no key");
        const auto held = read(ask.partition, row.row);
        if (!held) return std::unexpected(held.error());
        if (held->accepted >= row.accepted) continue;
        if (held->value.made != row.value.made) {
            if (runtime_.load.refuse_writes && has_value(row.value))
                return fail(Code::storage_full, "the disk is full");
            unpublished_.check(ask.partition);
            runtime_.counters.add("registers.moved_bytes", row.value.object.size());
        }
        const Register moved{std::max(held->promised, row.accepted), row.accepted, row.value};
        if (auto stored = store(ask.partition, row.row, moved); !stored) return stored;
    }
    return {};
}

wire::RegisterRowsReply RegisterVoter::rows(const wire::RegisterRowsAsk& ask) {
    wire::RegisterRowsReply reply;
    reply.id = ask.id;
    reply.status = PeerStatusCode::storage;
    if (may_vote(ask.partition) && !catch_up(ask.partition)) return reply;
    reply.status = may_vote(ask.partition) ? PeerStatusCode::ok : PeerStatusCode::not_ready;
    reply.has_same_lists = has_same_lists(runtime_.routes, ask);
    Result<Page> page;
    if (ask.chosen.empty() && !ask.is_done) {
        std::uint64_t max_bytes = page_bytes;
        if (ask.max_bytes > 0)
            max_bytes = std::min({max_bytes, ask.max_bytes, move_limits_.page_bytes()});
        page = read_page(ask.partition, {ask.first, {}}, max_bytes);
    } else if (reply.has_same_lists && may_vote(ask.partition)) {
        if (auto stored = store_chosen(ask); !stored) page = std::unexpected(stored.error());
    }
    bool damaged = page ? page->has_damage : page.error().code == Code::corrupt;
    if (page) {
        reply.next = std::move(page->next);
        reply.rows = std::move(page->rows);
        std::erase_if(reply.rows, [](const wire::RegisterRow& row) { return row.value.is_none(); });
    }
    // The answer shows whether that has worked.
    if (!ask.floor.is_none()) (void)raise_floor(ask.partition, {ask.floor, ask.forgotten_ms});
    if (const auto floor = this->floor(ask.partition); floor) {
        reply.floor = floor->ballot;
        reply.forgotten_ms = floor->forgotten_ms;
    } else if (floor.error().code == Code::corrupt) {
        damaged = true;
    } else {
        // A read error may pass, and is no reason to give the registers up.
        page = std::unexpected(floor.error());
    }
    // No round may ever read that row, and a move would wait for this node.
    if (damaged && ask.version != 0 && may_vote(ask.partition))
        objects_.lost_registers().add(ask.partition);
    // A doubt ends soon, and must not be taken for a loss.
    if (!page || runtime_.fence.unsure() || !objects_.lost_registers().is_known())
        reply.status = PeerStatusCode::storage;
    else if (damaged || !may_vote(ask.partition))
        reply.status = PeerStatusCode::not_ready;
    reply.lost_ms = runtime_.losses.since(ask.partition);
    return reply;
}

Result<RegisterVoter::Restored> RegisterVoter::restore(std::uint16_t partition) {
    Restored restored;
    std::vector<wire::RegisterRow> rows;
    const auto scanned =
        objects_.scan_objects(partition, {}, {}, [&](BytesView row, BytesView bytes) {
            restored.bytes += bytes.size();
            const auto record = decode_record(row, bytes);
            if (!record) return true;
            const auto chosen = std::ranges::find(record->object.siblings, register_actor,
                                                  [](const Sibling& one) { return one.dot.actor; });
            if (chosen == record->object.siblings.end()) return true;
            restored.has_values = restored.has_values || !chosen->tombstone;
            const RegisterBallot made{first_version(partition), chosen->dot.counter, 0};
            // A record does not say which calls have changed it.
            const WallMs forgotten_ms =
                runtime_.who_lacks(wire::Stores::attempts) ? 0 : runtime_.time();
            rows.push_back({Bytes(row),
                            made,
                            {made,
                             {},
                             wire::encode(Object{record->object.clock, {*chosen}}),
                             {},
                             forgotten_ms}});
            return true;
        });
    if (!scanned) return std::unexpected(scanned.error());
    for (const wire::RegisterRow& row : rows) {
        const auto held = read(partition, row.row);
        // A batch that was never chosen may have rounds beyond those of a later ballot.
        if (held && std::min(held->value.made.round, held->accepted.round) > row.value.made.round)
            continue;
        if (auto learnt = learn(partition, row); !learnt) return std::unexpected(learnt.error());
    }
    return restored;
}

Result<void> RegisterVoter::learn(std::uint16_t partition, const wire::RegisterRow& row) {
    const auto held = read(partition, row.row);
    if (!held) return std::unexpected(held.error());
    if (row.accepted <= held->accepted) return {};
    unpublished_.accepted(row.row.substr(position_bytes), row.value.made.round);
    return store(partition, row.row,
                 {std::max(held->promised, row.accepted), row.accepted, row.value});
}

}  // namespace dynamo
