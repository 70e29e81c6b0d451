#include "daemon/node/local/local_store.h"

#include <algorithm>
#include <set>
#include <utility>

#include "daemon/node/expiry/expired.h"
#include "daemon/node/local/given_state.h"
#include "daemon/node/local/partition_key.h"
#include "daemon/node/local/shown.h"
#include "daemon/node/local/subtotals.h"
#include "daemon/node/runtime/disk_space.h"
#include "daemon/node/runtime/forgotten_calls.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/prefix_end.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::size_t max_damage_noted = 1024;
constexpr std::size_t max_oversized_noted = 8;
/// Keys can contain names or addresses of people.
constexpr std::size_t max_logged_key_bytes = 24;

/// A broken engine returns `corrupt` for everything; here that code means one damaged record.
std::unexpected<Error> engine_failed(Error error) {
    if (error.code == Code::corrupt) error.code = Code::storage;
    return std::unexpected(std::move(error));
}

/// Returns whether `after` exceeds a limit and is larger than `before`.
bool grows_past_limits(const ObjectSize& before, const ObjectSize& after,
                       const NodeOptions& options) {
    return (after.siblings > options.max_siblings && after.siblings > before.siblings) ||
           (after.value_bytes > options.max_object_bytes && after.value_bytes > before.value_bytes);
}

Result<void> check_merged_bytes(const Object& merged, const NodeOptions& options) {
    if (merged.value_bytes() <= options.max_merged_bytes) return {};
    return fail(Code::object_full, "the siblings of the key would have more than " +
                                       bytes_text(options.max_merged_bytes) +
                                       "; read it, merge, and put with the context");
}

/// Returns the record's key in its table; `room` is used if it is not the row.
BytesView stored_key(const RecordLocation& slot, Bytes& room) {
    return slot.hint_for.is_none() ? BytesView(slot.row) : BytesView(room = slot.storage_key());
}

/// Returns whether one dot has different versions in the two objects. Merging could never make such
/// replicas equal.
bool names_another(const Object& here, const Object& there) {
    return std::ranges::any_of(there.siblings, [&](const Sibling& given) {
        const auto held = std::ranges::lower_bound(here.siblings, given.dot, {}, &Sibling::dot);
        return held != here.siblings.end() && held->dot == given.dot && contradicts(*held, given);
    });
}

/// Returns the clock without an actor.
Clock without(const Clock& clock, const Actor& actor) {
    Clock rest;
    for (const Clock::Entry& entry : clock.entries())
        if (entry.actor != actor) rest.add(entry.actor, entry.interval);
    return rest;
}

/// Even a context that the object's clock covers may name a touch that it has missed.
bool misses_a_call(const Object& object, const RecentCalls& calls) {
    for (std::size_t index = 0; index < calls.size(); ++index)
        if (const CallId call = calls[index];
            call.began_ms > object.replaced.forgotten_ms() && !has_seen_call(object, call))
            return true;
    return false;
}

}  // namespace

RecordLocation RecordLocation::of(const Routes& routes, BytesView key, const NodeId& hint_for) {
    return of(routes, position_of(key), key, hint_for);
}

RecordLocation RecordLocation::of(const Routes& routes, const Position& position, BytesView key,
                                  const NodeId& hint_for) {
    RecordLocation slot{routes.partition_of(position), hint_for, {}};
    slot.row.reserve(position_bytes + key.size());
    append_big_endian(slot.row, position.high);
    slot.row.append(key);
    return slot;
}

Table RecordLocation::table() const {
    return hint_for.is_none() ? Table::objects(partition) : Table::hints();
}

Bytes RecordLocation::storage_key() const {
    if (hint_for.is_none()) return row;
    return Bytes(hint_for.bytes()) + row;
}

LocalStore::LocalStore(NodeRuntime& runtime)
    : runtime_(runtime),
      trees_(runtime),
      index_(runtime),
      reducible_(runtime.storage),
      timers_(runtime.options.max_timer_bytes) {}

Result<const Record*> LocalStore::read(const RecordLocation& slot) {
    if (auto ok = read_into(slot, seen_.bytes, seen_.record); !ok)
        return std::unexpected(std::move(ok.error()));
    seen_.hint_for = slot.hint_for;
    seen_.row = slot.row;
    seen_.at = runtime_.now.instant;
    seen_.is_current = !seen_.bytes.empty() && !seen_.record.partial;
    return &seen_.record;
}

Result<void> LocalStore::read_into(const RecordLocation& slot, Bytes& bytes, Record& record) {
    seen_.is_current = false;
    Bytes room;
    auto stored = runtime_.storage.get(slot.table(), stored_key(slot, room));
    if (!stored) {
        runtime_.counters.add("storage.read_errors");
        return engine_failed(stored.error());
    }
    if (!stored->has_value()) {
        bytes.clear();
        record = {};
        return {};
    }
    bytes = std::move(**stored);
    auto decoded = decode_record(slot.row, bytes);
    if (!decoded || decoded->partial) note_damage(slot);
    if (!decoded) {
        runtime_.counters.add("storage.damaged_records");
        return std::unexpected(std::move(decoded.error()));
    }
    record = std::move(*decoded);
    return {};
}

bool LocalStore::is_stored(const RecordLocation& slot, BytesView bytes) {
    Bytes room;
    const auto stored = runtime_.storage.get(slot.table(), stored_key(slot, room));
    if (!stored) runtime_.counters.add("storage.read_errors");
    return stored && *stored == bytes;
}

Result<LocalStore::Changing> LocalStore::read_to_change(const RecordLocation& slot) {
    Result<Changing> changing;  // the only one that is returned, so it is not moved
    Record& record = changing->record;
    const bool is_seen = std::exchange(seen_.is_current, false) && seen_.row == slot.row &&
                         seen_.hint_for == slot.hint_for &&
                         (seen_.at == runtime_.now.instant || is_stored(slot, seen_.bytes));
    if (is_seen) {
        changing->before = std::move(seen_.bytes);
        record = std::move(seen_.record);
    }
    auto ok = is_seen ? Result<void>() : read_into(slot, changing->before, record);
    if (ok) {
        changing->is_new = changing->before.empty();
        changing->reducible = dynamo::reducible(record.object) || first_end(record.object) != 0;
        changing->timer = first_value_end(record.object);
    } else if (ok.error().code == Code::corrupt) {
        // A hint stays partial: it cannot be fetched from another node, and its delivery reports
        // that.
        record.partial = true;
        changing->reducible = true;
    } else {
        changing = std::unexpected(std::move(ok.error()));
    }
    return changing;
}

void LocalStore::note_damage(const RecordLocation& slot) {
    if (!slot.hint_for.is_none()) return;
    digests_.forget(slot.row);
    trees_.damaged(slot.partition, slot.row);
    if (damaged_.size() < max_damage_noted) damaged_.emplace(slot.row, slot);
}

std::vector<RecordLocation> LocalStore::take_damaged() {
    std::vector<RecordLocation> slots;
    for (auto& [row, slot] : damaged_) slots.push_back(std::move(slot));
    damaged_.clear();
    return slots;
}

bool LocalStore::can_send(const NodeId& member, const RecordLocation& slot,
                          std::size_t object_bytes) {
    if (runtime_.accepts(member, object_bytes)) return true;
    note_oversized(slot, member);
    return false;
}

void LocalStore::note_oversized(const RecordLocation& slot, const NodeId& refused_by) {
    Bytes key = slot.storage_key();
    if (!oversized_.contains(key)) {
        if (oversized_.size() == max_oversized_noted) oversized_.erase(oversized_.begin());
        runtime_.log(Severity::warning, "the siblings of the key " +
                                            quote(slot.key(), max_logged_key_bytes) +
                                            " are too large to be replicated; see dyn-ring check");
    }
    oversized_[std::move(key)] = {slot, refused_by};
}

void LocalStore::forget_oversized(const RecordLocation& slot) {
    if (!oversized_.empty()) oversized_.erase(slot.storage_key());
}

Result<Bytes> LocalStore::read_bytes(const RecordLocation& slot) {
    auto state = read_state(slot);
    if (!state) return std::unexpected(state.error());
    return std::move(*state).take();
}

Result<StoredState> LocalStore::read_state(const RecordLocation& slot) {
    Bytes room;
    auto stored = runtime_.storage.get(slot.table(), stored_key(slot, room));
    if (!stored) {
        runtime_.counters.add("storage.read_errors");
        return engine_failed(stored.error());
    }
    if (!stored->has_value()) {
        if (!runtime_.storage.is_incomplete(slot.table())) return StoredState{};
        return fail(Code::corrupt, "the record may have been on a damaged page");
    }
    const auto object = object_bytes(slot.row, **stored);
    if (object && !is_partial(**stored)) {
        const auto before = static_cast<std::size_t>(object->data() - (*stored)->data());
        const std::size_t calls_size = calls_bytes(**stored).size();
        return StoredState{std::move(**stored), before, object->size(), calls_size};
    }
    if (!object) runtime_.counters.add("storage.damaged_records");
    note_damage(slot);
    return object ? fail(Code::corrupt, "the record was damaged, and is being repaired")
                  : std::unexpected(object.error());
}

Result<void> LocalStore::store(const RecordLocation& slot, const Changing& changing,
                               BytesView encoded) {
    if (auto fits = check_merged_bytes(changing.record.object, runtime_.options); !fits) {
        // Another fallback takes the hint.
        if (slot.hint_for.is_none()) note_oversized(slot, {});
        return fits;
    }
    const Bytes calls = runtime_.keeps_calls ? wire::encode_calls(changing.record.object) : Bytes{};
    const Bytes after = encode_record(slot.row, changing.record, encoded, calls);
    constexpr std::size_t large_bytes = 4096;
    if (changing.before.size() > after.size() + large_bytes && !has_space_for_delete(runtime_))
        return fail(Code::storage_full, "the disk is nearly full, and the node is making room");
    if (!calls.empty())
        if (auto ok = runtime_.storage.lock_out_older_releases(format_with_named_calls); !ok)
            return ok;
    if (wire::needs_longer_format(changing.record.object))
        if (auto ok = runtime_.storage.lock_out_older_releases(format_with_ends); !ok) return ok;
    const bool in_tree = slot.hint_for.is_none();
    // First, because it reads: after an error the record must not be committed without its key.
    if (changing.is_new && in_tree)
        if (auto listed = index_.insert(slot.key()); !listed) return listed;
    if (in_tree)
        if (auto told = trees_.changes(slot.partition, slot.row); !told) return told;
    Bytes room;
    auto put = changing.is_appended
                   ? runtime_.storage.append(slot.table(), slot.row, after)
                   : runtime_.storage.put(slot.table(), stored_key(slot, room), after);
    if (!put) return put;
    forget_oversized(slot);
    runtime_.unsynced.note_record(big_endian_at(slot.row, 0));
    runtime_.unsynced.note_bytes(after.size());
    if (in_tree) digests_.forget(slot.row);
    if (in_tree && !changing.record.partial && encoded.size() >= StateDigests::large)
        digests_.note(slot.row, digest(encoded));
    if (changing.is_new && !slot.hint_for.is_none()) ++hints_[slot.hint_for];
    if (const WallMs end = first_value_end(changing.record.object);
        end != 0 && (changing.timer == 0 || end < changing.timer))
        timers_.add(big_endian_at(slot.row, 0), end);
    if (in_tree) trees_.changed(slot.partition, slot.row, changing.before, after);
    if (in_tree && runtime_.is_watched)
        if (const WallMs end = first_end(changing.record.object, runtime_.time()); end != 0)
            changes_.push_back({Bytes(slot.key()), true, end});
    return note_reducible(slot, changing);
}

bool LocalStore::is_durable(const RecordLocation& own) const {
    return !runtime_.unsynced.has(big_endian_at(own.row, 0));
}

bool LocalStore::is_durable(std::uint16_t partition) const {
    const std::uint16_t partitions = runtime_.routes.partitions();
    return partition < partitions && !runtime_.unsynced.has_in(partition, partitions);
}

/// Notes since when a record has not changed, if something can be removed from it now or later.
Result<void> LocalStore::note_reducible(const RecordLocation& slot, const Changing& changing) {
    if (!slot.hint_for.is_none()) return {};
    const std::uint64_t number = runtime_.fence.highest();
    if (dynamo::reducible(changing.record.object))
        return reducible_.note(slot.partition, slot.row, {number, 0});
    if (const WallMs end = first_end(changing.record.object); end != 0)
        return reducible_.note(slot.partition, slot.row, {number, end});
    return changing.reducible ? reducible_.forget(slot.partition, slot.row) : Result<void>{};
}

Result<void> LocalStore::erase(const RecordLocation& slot, const Changing& changing) {
    const bool in_tree = slot.hint_for.is_none();
    if (in_tree)
        if (auto told = trees_.changes(slot.partition, slot.row); !told) return told;
    auto erased = runtime_.storage.erase(slot.table(), slot.storage_key());
    if (!erased) return erased;
    forget_oversized(slot);
    runtime_.unsynced.note_record(big_endian_at(slot.row, 0));
    if (in_tree) digests_.forget(slot.row);
    if (in_tree) trees_.changed(slot.partition, slot.row, changing.before, {});
    if (in_tree)
        if (auto unlisted = index_.erase(slot.key()); !unlisted) return unlisted;
    return reducible_.forget(slot.partition, slot.row);
}

bool LocalStore::is_invented(const RecordLocation& slot, const Record& record,
                             const Clock& claimed) {
    const Actor own{runtime_.self(), record.own_birth};
    std::uint64_t made = record.object.clock.top(own);
    if (ReservedDots::Reserved* const reserved = reserved_.find(slot.row)) {
        const Dot& dot = reserved->dot;
        if (claimed.top(dot.actor) >= dot.counter) reserved->is_claimed = true;
        if (dot.actor == own) made = std::max(made, dot.counter);
    }
    return live_actor(record) && claimed.top(own) > made;
}

void LocalStore::give_up_actor(Record& record) {
    record.own_birth = record.own_run = 0;
    runtime_.counters.add("versions.invented");
    // Contexts are not invented by accident, so this node's storage may also have lost writes while
    // it ran. Then other records have lost some too, and the whole run has to end.
    runtime_.doubt_run();
}

/// `other` says that versions of this node are superseded, and names writes that it never made. So
/// it is unknown whether a client has really seen the versions that `other` does not contain. They
/// are written once more, as siblings: a superseded one may return, but none is lost.
void LocalStore::write_again(Record& record, const Object& other) {
    const Actor own{runtime_.self(), record.own_birth};
    give_up_actor(record);
    std::vector<Sibling> hidden;
    std::erase_if(record.object.siblings, [&](const Sibling& sibling) {
        const bool is_hidden =
            sibling.dot.actor == own && other.clock.covers(sibling.dot) &&
            !std::ranges::binary_search(other.siblings, sibling.dot, {}, &Sibling::dot);
        if (is_hidden) hidden.push_back(sibling);
        return is_hidden;
    });
    if (hidden.empty()) return;
    record.own_birth = runtime_.random.bits();
    record.own_run = runtime_.run;
    std::uint64_t counter = 0;
    for (Sibling& sibling : hidden) {
        sibling.dot = {{runtime_.self(), record.own_birth}, ++counter};
        add_version(record.object, {}, std::move(sibling));
    }
    runtime_.counters.add("versions.written_again", counter);
}

Result<void> LocalStore::heed(const RecordLocation& slot, const Clock& claimed) {
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    if (!is_invented(slot, changing->record, claimed)) return {};
    // The claim may arrive late and already hide writes that were made since.
    write_again(changing->record, {claimed, {}});
    return store(slot, *changing, wire::encode(changing->record.object));
}

Result<void> LocalStore::check_stamp(std::uint64_t stamp) {
    if (runtime_.fence.takes(stamp)) return {};
    runtime_.counters.add("purge.refused");
    return fail(Code::busy, "the state is too old: tombstones may have been removed since");
}

Result<bool> LocalStore::merge_in(const RecordLocation& slot, const Object& object,
                                  BytesView encoded, std::uint64_t stamp) {
    if (const auto fresh = check_stamp(stamp); !fresh) return std::unexpected(fresh.error());
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    if (is_invented(slot, changing->record, object.clock)) write_again(changing->record, object);
    return merge_into(slot, *changing, object, encoded);
}

Result<bool> LocalStore::append(const RecordLocation& slot, const Object& object, BytesView encoded,
                                std::uint64_t stamp) {
    DYN_CHECK(slot.hint_for.is_none());
    // The state may name the reserved dot.
    if (reserved_.find(slot.row)) return merge_in(slot, object, encoded, stamp);
    if (const auto fresh = check_stamp(stamp); !fresh) return std::unexpected(fresh.error());
    Changing changing{.is_new = true, .is_appended = true};
    return merge_into(slot, changing, object, encoded);
}

Dot LocalStore::reserve_dot(const RecordLocation& slot, const Record& record) {
    const auto live = live_actor(record);
    const Actor actor = live ? *live : Actor{runtime_.self(), runtime_.random.bits()};
    const Dot dot{actor, record.object.clock.top(actor) + 1};
    reserved_.reserve(slot.row, dot, runtime_.run);
    return dot;
}

Result<bool> LocalStore::store_reserved(const RecordLocation& slot, const Object& object,
                                        BytesView encoded) {
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    // The actor was made for this write; the next ones go on with it.
    if (const ReservedDots::Reserved& reserved = *reserved_.find(slot.row);
        reserved.dot.counter == 1) {
        changing->record.own_birth = reserved.dot.actor.birth;
        changing->record.own_run = reserved.run;
        runtime_.counters.add("versions.new_actors");
    }
    return merge_into(slot, *changing, object, encoded);
}

Result<bool> LocalStore::merge_into(const RecordLocation& slot, Changing& changing,
                                    const Object& object, BytesView encoded) {
    Record& record = changing.record;
    if (!merge(record.object, object)) return false;
    // Usually the new state is newer than everything here, and need not be encoded again.
    const bool is_newer = record.object == object;
    Bytes joined;
    if (!is_newer) encoded = joined = wire::encode(record.object);
    const auto put = store(slot, changing, encoded);
    if (!put) return std::unexpected(put.error());
    if (runtime_.is_watched) note_catching_up(slot, record.object);
    shrink_hints(slot, changing, encoded);
    return true;
}

/// The next write may have left its hint at another node. Each hint is written again only when that
/// halves it. One that cannot be read stays as it is, and a put that fails also fails the commit.
void LocalStore::shrink_hints(const RecordLocation& slot, const Changing& changing,
                              BytesView encoded) {
    constexpr std::size_t min_gain_bytes = 40;
    if (hints_.empty() || !slot.hint_for.is_none() || changing.record.partial || changing.is_new ||
        known_object_bytes(changing.before).size() < 2 * encoded.size() + min_gain_bytes)
        return;
    for (const NodeId& owner : hint_owners()) {
        const RecordLocation hint{slot.partition, owner, slot.row};
        auto held = read_to_change(hint);
        if (!held || held->is_new || held->record.partial ||
            !changing.record.object.clock.covers(held->record.object.clock) ||
            !merge(held->record.object, changing.record.object))
            continue;
        runtime_.report(store(hint, *held, wire::encode(held->record.object)));
    }
}

CopyState LocalStore::records_state(std::uint16_t partition) const {
    const CopyState best = runtime_.fence.best_copy();
    if (runtime_.rebuilding.contains(partition) ||
        runtime_.storage.is_incomplete(Table::objects(partition)))
        return incomplete(best);
    const Routes& routes = runtime_.routes;
    const bool is_settled = routes.stable(partition) && routes.is_owner(runtime_.self(), partition);
    return best == CopyState::settled && !is_settled ? CopyState::whole : best;
}

CopyState LocalStore::registers_state(std::uint16_t partition) const {
    const bool is_lost =
        lost_registers_.may_contain(partition) || runtime_.storage.is_incomplete(Table::notes());
    return is_lost ? incomplete(runtime_.fence.best_copy()) : runtime_.fence.best_copy();
}

/// A copy that is filled as a whole learns nothing that the other owners have not told.
void LocalStore::note_catching_up(const RecordLocation& slot, const Object& object) {
    const Sibling* const last = newest(object);
    const Routes& routes = runtime_.routes;
    const NodeId& self = runtime_.self();
    const bool is_gained =
        !routes.stable(slot.partition) && routes.is_owner(self, slot.partition) &&
        !routes.is_synced(self, slot.partition) &&
        std::ranges::count(routes.lists(slot.partition).front().owners, self) == 0;
    const bool is_repair = last != nullptr && slot.hint_for.is_none() &&
                           may(CopyUse::answer, slot.partition) && !is_gained;
    changes_.push_back(
        {Bytes(slot.key()), true, 0, is_repair ? std::max<WallMs>(last->wall_ms, 1) : 0});
}

Result<bool> LocalStore::merge_given(const RecordLocation& slot, const Object& object,
                                     BytesView encoded, std::uint64_t stamp) {
    const auto stored = read(slot);
    if (!stored && stored.error().code != Code::corrupt) return std::unexpected(stored.error());
    if (stored) {
        const Record* const held = *stored;
        if (names_another(held->object, object))
            return fail(Code::refused,
                        "a version of the state has the dot of another value that is stored here; "
                        "the state does not come unchanged from this or another cluster");
        Object after = held->object;
        merge(after, object);
        if (auto fits = check_merged_bytes(after, runtime_.options); !fits)
            return std::unexpected(std::move(fits.error()));
        if (ObjectSize(after).siblings >
            std::max(runtime_.options.max_merged_siblings, ObjectSize(held->object).siblings))
            return fail(Code::object_full, "merging would make the object too large (" +
                                               std::to_string(after.siblings.size()) +
                                               " siblings); read it, merge, and put with the "
                                               "context");
    }
    return merge_in(slot, object, encoded, stamp);
}

/// An actor never outlives its process run, because the record may be restored from an old image.
Dot LocalStore::next_dot(Record& record) {
    if (!live_actor(record)) {
        record.own_birth = runtime_.random.bits();
        runtime_.counters.add("versions.new_actors");
    }
    record.own_run = runtime_.run;
    const Actor actor{runtime_.self(), record.own_birth};
    return {actor, record.object.clock.top(actor) + 1};
}

Result<LocalStore::Written> LocalStore::write(const RecordLocation& slot, const Clock& context,
                                              Sibling sibling, const RecentCalls& calls) {
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    Record& record = changing->record;
    const std::size_t entries_before = record.object.clock.size();

    // The context names writes of this node that were never made. So it does not show which of this
    // node's writes the client has read: they may have been made while the request was on its way.
    std::optional<Clock> credible;
    if (is_invented(slot, record, context)) {
        credible = without(context, {runtime_.self(), record.own_birth});
        give_up_actor(record);
    }
    const Clock& seen = credible ? *credible : context;
    const ObjectSize before(record.object);
    const bool counts = sibling.subtotal || has_counter(record.object);
    RecentCalls& known = record.object.replaced;
    if (!record.object.clock.covers(seen) || misses_a_call(record.object, calls))
        known.join(calls, std::max(known.forgotten_ms(), calls.forgotten_ms()));
    if (counts && !seen.empty()) {
        remember_calls(record.object, seen);
        supersede_counter(record.object, seen);
    }
    const WallMs written_ms = sibling.wall_ms;
    const Dot dot = next_dot(record);
    sibling.dot = dot;
    Clock replaced;
    if (sibling.subtotal) {
        auto next = next_subtotal(record.object, dot.actor, runtime_.time(), sibling);
        if (!next) return std::unexpected(next.error());
        replaced = std::move(*next);
    }

    if (runtime_.last_write_wins(slot.key())) {
        Clock all = seen;
        all.join(record.object.clock);
        if (const Sibling* held = newest(record.object))
            sibling.wall_ms = std::max(sibling.wall_ms, held->wall_ms + 1);
        add_version(record.object, all, std::move(sibling));
    } else {
        add_version(record.object, counts ? replaced : seen, std::move(sibling));
    }
    trim_for_write(runtime_, known, written_ms);
    if (grows_past_limits(before, ObjectSize(record.object), runtime_.options))
        return fail(Code::object_full,
                    "one more sibling would make the object too large (" +
                        std::to_string(before.siblings) +
                        " siblings); read it, merge, and put with the context" +
                        (counts ? "" : siblings_advice(slot.key(), runtime_.rule_of(slot.key()))));
    // The paper truncates clocks at ten entries; here they are only counted (section 4.4).
    if (record.object.clock.size() > 10 && entries_before <= 10)
        runtime_.counters.add("versions.large_clocks");
    Bytes encoded = wire::encode(record.object);
    if (const auto put = store(slot, *changing, encoded); !put) return std::unexpected(put.error());
    shrink_hints(slot, *changing, encoded);
    return Written{std::move(record.object), std::move(encoded), dot};
}

std::optional<Actor> LocalStore::live_actor(const Record& record) const {
    if (record.own_birth == 0 || record.own_run != runtime_.run ||
        reserved_.is_retired(record.own_birth))
        return std::nullopt;
    return Actor{runtime_.self(), record.own_birth};
}

Result<void> LocalStore::drop_all() {
    forget_seen();
    index_.forget();
    if (auto dropped = trees_.drop_all(); !dropped) return dropped;
    damaged_.clear();
    oversized_.clear();
    hints_.clear();
    for (std::uint32_t partition = 0; partition < runtime_.routes.partitions(); ++partition)
        if (auto dropped =
                runtime_.storage.drop(Table::objects(static_cast<std::uint16_t>(partition)));
            !dropped)
            return dropped;
    if (auto dropped = runtime_.storage.drop(Table::hints()); !dropped) return dropped;
    return runtime_.storage.drop(Table::reducible());
}

Result<void> LocalStore::drop_partition(std::uint16_t partition) {
    forget_seen();
    std::erase_if(damaged_, [&](const auto& entry) { return entry.second.partition == partition; });
    std::erase_if(oversized_,
                  [&](const auto& entry) { return entry.second.slot.partition == partition; });
    if (auto dropped = trees_.drop(partition); !dropped) return dropped;
    if (auto dropped = reducible_.drop(partition); !dropped) return dropped;
    return runtime_.storage.drop(Table::objects(partition));
}

Result<void> LocalStore::repair(const RecordLocation& slot, const Object& object) {
    auto changing = read_to_change(slot);
    if (!changing) return std::unexpected(changing.error());
    Record& record = changing->record;
    merge(record.object, object);
    record.partial = false;
    damaged_.erase(slot.row);
    if (record.object.empty()) return erase(slot, *changing);
    return store(slot, *changing, wire::encode(record.object));
}

Result<void> LocalStore::scan_objects(std::uint16_t partition, BytesView first_row,
                                      BytesView end_row, const VisitRow& visit) {
    return runtime_.storage.scan(Table::objects(partition), first_row, end_row, visit);
}

Result<StoredState> LocalStore::state_of(const RecordLocation& own) {
    if (runtime_.routes.serves(runtime_.self(), own.partition)) return read_state(own);
    // Partitions that this node served lately stay here until every owner has them; a new owner may
    // not have the key yet.
    const auto served = read(own);
    if (!served) return std::unexpected(served.error());
    Object kept = (*served)->object;
    for (const NodeId& owner : runtime_.routes.serving(own.partition)) {
        if (hints_counted_ && hints_held_for(owner) == 0) continue;
        const auto record = read({own.partition, owner, own.row});
        if (!record) return std::unexpected(record.error());
        merge(kept, (*record)->object);
    }
    return StoredState::of(kept);
}

Digest LocalStore::digest_of(const RecordLocation& own, BytesView state) {
    // What other nodes return is joined from several records.
    if (state.size() < StateDigests::large ||
        !runtime_.routes.serves(runtime_.self(), own.partition))
        return digest(state);
    if (const Digest* const known = digests_.find(own.row)) return *known;
    const Digest found = digest(state);
    digests_.note(own.row, found);
    return found;
}

bool LocalStore::holds_state(const RecordLocation& own, BytesView expected) const {
    const Digest* const known = digests_.find(own.row);
    return known && digest_bytes(*known) == expected &&
           runtime_.routes.serves(runtime_.self(), own.partition);
}

Result<bool> LocalStore::holds_data() {
    if (!hints_counted_)
        if (auto counted = count_hints(); !counted) return std::unexpected(counted.error());
    bool found = hints_held() > 0;
    for (std::uint32_t partition = 0; partition < runtime_.routes.partitions() && !found;
         ++partition) {
        const auto scanned = scan_objects(static_cast<std::uint16_t>(partition), {}, {},
                                          [&](BytesView, BytesView) { return !(found = true); });
        if (!scanned) return std::unexpected(scanned.error());
    }
    return found;
}

// ------------------------------------------------------------------------------------------- hints

// The hints that the local store keeps for other nodes (paper section 4.6).

Result<bool> LocalStore::erase_hint(const RecordLocation& slot, const Digest& expected) {
    DYN_CHECK(!slot.hint_for.is_none());
    const auto stored = runtime_.storage.get(slot.table(), slot.storage_key());
    if (!stored) return std::unexpected(stored.error());
    if (!stored->has_value()) return false;
    if (digest(**stored) != expected) return false;
    seen_.is_current = false;
    if (const auto erased = runtime_.storage.erase(slot.table(), slot.storage_key()); !erased)
        return std::unexpected(erased.error());
    forget_oversized(slot);
    const auto held = hints_.find(slot.hint_for);
    if (held != hints_.end() && --held->second == 0) hints_.erase(held);
    // Those who were told of the write here may have read the owners before it had arrived.
    if (runtime_.is_watched) changes_.push_back({Bytes(slot.key()), true});
    return true;
}

std::uint64_t LocalStore::hints_held() const {
    std::uint64_t held = 0;
    for (const auto& [owner, count] : hints_) held += count;
    return held;
}

std::uint64_t LocalStore::hints_held_for(const NodeId& owner) const {
    const auto at = hints_.find(owner);
    return at == hints_.end() ? 0 : at->second;
}

std::vector<NodeId> LocalStore::hint_owners() const {
    std::vector<NodeId> owners;
    for (const auto& [owner, count] : hints_) owners.push_back(owner);
    return owners;
}

Result<void> LocalStore::scan_hints(const NodeId& owner, BytesView first_row, BytesView end_row,
                                    const VisitRow& visit) {
    const Bytes prefix(owner.bytes());
    const Bytes end = end_row.empty() ? prefix_end(prefix) : prefix + Bytes(end_row);
    return runtime_.storage.scan(
        Table::hints(), prefix + Bytes(first_row), end,
        [&](BytesView key, BytesView value) { return visit(key.substr(owner_bytes), value); });
}

Result<void> LocalStore::count_hints() {
    hints_.clear();
    auto counted = runtime_.storage.scan(Table::hints(), {}, {}, [&](BytesView key, BytesView) {
        if (key.size() > owner_bytes + position_bytes)
            ++hints_[NodeId::from(key.substr(0, owner_bytes))];
        return true;
    });
    hints_counted_ = counted.has_value();
    return counted;
}

// ----------------------------------------------------------------------------------------- salvage

// What the local store does after the storage engine has salvaged a table.

Result<void> LocalStore::review(std::uint16_t partition) {
    forget_seen();
    timers_.forget_all();
    std::vector<Bytes> keys;
    std::vector<RecordLocation> damaged;
    std::vector<std::pair<RecordLocation, Changing>> reducibles;
    const auto scanned = scan_objects(partition, {}, {}, [&](BytesView row, BytesView bytes) {
        if (row.size() > position_bytes) keys.emplace_back(row.substr(position_bytes));
        auto record = decode_record(row, bytes);
        if (!record || record->partial) damaged.push_back({partition, {}, Bytes(row)});
        // A partial one too: its repair sets no timer for the versions that it already has.
        if (record && (dynamo::reducible(record->object) || first_end(record->object) != 0)) {
            for (Sibling& sibling : record->object.siblings) Bytes().swap(sibling.value);
            reducibles.emplace_back(RecordLocation{partition, {}, Bytes(row)},
                                    Changing{.record = std::move(*record)});
        }
        return true;
    });
    if (!scanned) return scanned;
    for (const RecordLocation& slot : damaged) note_damage(slot);
    runtime_.counters.add("storage.damaged_records", damaged.size());
    if (auto dropped = trees_.drop(partition); !dropped) return dropped;
    // Nothing is dropped first: a full disk commits that, and then refuses the new entries.
    std::set<BytesView> noted_rows;
    for (const auto& [slot, changing] : reducibles) {
        if (auto noted = note_reducible(slot, changing); !noted) return noted;
        noted_rows.insert(slot.row);
    }
    if (auto dropped = reducible_.drop(partition, noted_rows); !dropped) return dropped;
    // Records may be back that were erased.
    for (const Bytes& key : keys)
        if (auto listed = index_.insert(key); !listed) return listed;
    return {};
}

}  // namespace dynamo
