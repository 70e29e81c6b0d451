#include "daemon/node/recovery/rebuilds.h"

#include <algorithm>
#include <utility>

#include "daemon/node/local/notes.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/ring/partition_set.h"

namespace dynamo {
namespace {

/// The rebuilding partitions with OwnCopy::kept, whose end reports no loss.
constexpr std::string_view kept_row = "rebuilding-kept";
constexpr std::string_view copies_row = "copies";
constexpr std::size_t copies_head_bytes = sizeof(std::uint64_t) + 1;
/// Notes that could not be read or written are tried again after this time.
constexpr Duration notes_again = std::chrono::seconds(1);

OwnCopy noted_own_copy(const std::optional<Bytes>& kept, const Routes& routes,
                       std::uint16_t partition) {
    return kept && kept->size() == set_bytes(routes.partitions()) && is_in(*kept, partition)
               ? OwnCopy::kept
               : OwnCopy::lost;
}

}  // namespace

Result<void> Rebuilds::on_ring(RingAdoption came) {
    if (!runtime_.is_in_ring) {
        rebuilds_.clear();
        runtime_.rebuilding.clear();
        runtime_.catching_up.clear();
        notes_unread_ = notes_due_ = false;
        is_new_ = runtime_.routes.number() == 0;
        was_out_ = true;
        return {};
    }
    // Before any read, which may fail: without this note the next start takes the storage for lost.
    if (std::exchange(is_new_, false))
        (void)runtime_.node_notes().put(Table::notes(), formed_row, "1");
    Result<void> read;
    const bool comes_in = std::exchange(was_out_, false);
    if (std::exchange(notes_unread_, false) || came == RingAdoption::at_start)
        read = read_notes();
    else if (comes_in || !rebuilds_.empty() || !stores_.knows_lost_registers())
        notes_due_ = true;
    else
        runtime_.outbox.seals = true;  // with several shards the loop would wait for the notes
    if (read && !stores_.knows_lost_registers()) read = stores_.read_lost_registers();
    if (!read) {
        wait_for_notes();
        return read;
    }
    // There may be other owners to copy from.
    for (auto& [partition, rebuild] : rebuilds_) start_over(rebuild);
    (void)end_rebuilds();
    close_to_reads();
    tell();
    return notes_due_ ? write_notes() : Result<void>{};
}

void Rebuilds::on_lists() {
    // Data of an older list that has ended does not have to be copied any more.
    if (!notes_unread_ && end_rebuilds()) close_to_reads();
}

void Rebuilds::on_ring_ahead(RingAhead ahead) {
    ahead_ = ahead;
    // The note goes when the rebuilds that it stands for are noted.
    if (notes_unread_ || (ahead == RingAhead::nothing && notes_due_)) return;
    if (!write_copies()) notes_due_ = runtime_.is_in_ring;
}

// --------------------------------------------------------------------------- the notes in storage

/// It vouches for no data, so it needs no order among the shards.
Result<void> Rebuilds::write_copies() {
    if (ahead_ == RingAhead::nothing && !may_have_copies_note_) return {};
    copies_noted_in_ = runtime_.outbox.commits;
    may_have_copies_note_ = true;
    if (ahead_ == RingAhead::nothing) {
        auto erased = runtime_.storage.erase(Table::notes(), copies_row);
        may_have_copies_note_ = !erased;
        return erased;
    }
    Bytes copies(set_bytes(runtime_.routes.partitions()), '\0');
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        if (!transfer_.lacks(partition) && !rebuilds_.contains(partition))
            put_in(copies, partition);
    Bytes note;
    append_number(note, runtime_.routes.fingerprint());
    note += static_cast<char>(ahead_ == RingAhead::replaces_line);
    return runtime_.storage.put(Table::notes(), copies_row, note + copies);
}

Result<bool> Rebuilds::read_copies() {
    const auto noted = runtime_.storage.get(Table::notes(), copies_row);
    if (!noted) return std::unexpected(noted.error());
    if (!noted->has_value()) return false;
    may_have_copies_note_ = notes_due_ = true;
    const BytesView note = **noted;
    if (note.size() < copies_head_bytes) return false;
    const Routes& routes = runtime_.routes;
    // The set is empty ahead of a node's first ring.
    const BytesView copies = note.substr(copies_head_bytes);
    const bool is_whole = copies.size() == set_bytes(routes.partitions());
    for (const std::uint16_t partition : routes.owned_by(runtime_.self()))
        if (routes.stable(partition) && !(is_whole && is_in(copies, partition)))
            add(partition, OwnCopy::kept);
    return note[copies_head_bytes - 1] != 0 && number_at(note, 0) != routes.fingerprint();
}

/// It is unknown whether the stored copies are complete, so none of them answers a read.
void Rebuilds::wait_for_notes() {
    notes_unread_ = true;
    for (LocalStore* store : stores_.all()) store->lost_registers().doubt();
    notes_at_ =
        runtime_.now.instant + std::min<Duration>(runtime_.options.exchange_interval, notes_again);
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        runtime_.rebuilding.insert(partition);
}

Result<void> Rebuilds::read_notes() {
    if (auto read = runtime_.losses.read(runtime_.storage); !read) return read;
    const auto formed = runtime_.storage.get(Table::notes(), formed_row);
    if (!formed) return std::unexpected(formed.error());
    const auto noted = runtime_.storage.get(Table::notes(), rebuilding_row);
    if (!noted) return std::unexpected(noted.error());
    const auto kept = runtime_.storage.get(Table::notes(), kept_row);
    if (!kept) return std::unexpected(kept.error());
    const auto is_replaced = read_copies();
    if (!is_replaced) return std::unexpected(is_replaced.error());
    if (*is_replaced) lose_all();
    const std::size_t size = set_bytes(runtime_.routes.partitions());
    const bool lost = !formed->has_value() || (noted->has_value() && (*noted)->size() != size);
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        if (lost || (noted->has_value() && is_in(**noted, partition)))
            add(partition,
                lost ? OwnCopy::lost : noted_own_copy(*kept, runtime_.routes, partition));
    if (!lost) return {};
    if (!formed->has_value()) lose_registers_and_hints();
    notes_due_ = true;
    runtime_.counters.add("storage.losses");
    std::string told =
        "the ring names this node a member, but its storage has no record of that: "
        "the data that was stored here is lost";
    if (runtime_.routes.members().size() == 1)
        told += ", and there is no other member to rebuild it from";
    runtime_.log(Severity::error, std::move(told));
    return {};
}

void Rebuilds::lose_registers_and_hints() {
    for (std::uint16_t partition = 0; partition < runtime_.routes.partitions(); ++partition)
        runtime_.note_lost_hints(partition);
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        stores_.of(partition).lost_registers().add_unknown(partition);
}

Result<void> Rebuilds::write_notes() {
    // First, because a copy that is not rebuilding answers "absent" unless its loss is stored.
    notes_due_ = true;
    if (auto stored = runtime_.store_losses(); !stored) return stored;
    auto noted = rebuilds_.empty() ? runtime_.node_notes().erase(Table::notes(), rebuilding_row)
                                   : runtime_.node_notes().put(
                                         Table::notes(), rebuilding_row,
                                         set_of_keys(rebuilds_, runtime_.routes.partitions()));
    auto kept = rebuilds_;
    std::erase_if(kept, [](const auto& entry) { return entry.second.own == OwnCopy::lost; });
    if (noted)
        noted = kept.empty()
                    ? runtime_.node_notes().erase(Table::notes(), kept_row)
                    : runtime_.node_notes().put(Table::notes(), kept_row,
                                                set_of_keys(kept, runtime_.routes.partitions()));
    if (noted) noted = stores_.note_lost_registers();
    if (noted) noted = write_copies();
    // Last, because the next start takes it to mean that all losses are noted.
    if (noted) noted = runtime_.node_notes().put(Table::notes(), formed_row, "1");
    notes_due_ = !noted;
    return noted;
}

bool Rebuilds::tick() {
    if (runtime_.now.instant < wake_at()) return false;
    notes_at_ =
        runtime_.now.instant + std::min<Duration>(runtime_.options.exchange_interval, notes_again);
    if (notes_unread_) {
        const auto read = on_ring(RingAdoption::at_start);
        if (!read) runtime_.log(Severity::error, "notes cannot be read: " + read.error().message);
        return !notes_unread_;
    }
    if (const auto written = write_notes(); !written)
        runtime_.log(Severity::error, "notes cannot be written: " + written.error().message);
    return false;
}

// ------------------------------------------------------------------------------ what is incomplete

void Rebuilds::start_over(Rebuild& rebuild) const {
    rebuild.mark = progress_.mark();
    rebuild.attempts = 0;
}

void Rebuilds::add(std::uint16_t partition, OwnCopy own) {
    DYN_CHECK(partition < runtime_.routes.partitions());
    const auto [at, is_new] = rebuilds_.try_emplace(partition, Rebuild{.own = own});
    if (own == OwnCopy::lost) at->second.own = own;
    if (is_new) start_over(at->second);
}

/// Ends rebuilds of partitions that are not served any more, or are complete by the present lists.
bool Rebuilds::end_rebuilds() {
    // Without the notes it is unknown what else a copy lacks.
    DYN_CHECK(!notes_unread_);
    const auto& served = runtime_.routes.served_by(runtime_.self());
    for (auto& [partition, rebuild] : rebuilds_) {
        const std::uint64_t base = runtime_.routes.base(partition);
        // An owner that was still copying when it was compared may be in the oldest list by now.
        if (std::exchange(rebuild.base, base) != base) start_over(rebuild);
    }
    const auto ended = std::erase_if(rebuilds_, [&](const auto& entry) {
        if (!std::ranges::binary_search(served, entry.first)) {
            // The other copy of a write may have been a hint that is lost too.
            if (entry.second.own == OwnCopy::lost) runtime_.note_restored(entry.first, true);
            return true;
        }
        if (!is_rebuilt(entry.first, entry.second)) return false;
        tell_if_lost(entry.first, entry.second);
        return true;
    });
    if (ended > 0) notes_due_ = true;
    return ended > 0;
}

bool Rebuilds::is_rebuilt(std::uint16_t partition, const Rebuild& rebuild) const {
    return is_learnt(
        runtime_, partition, rebuild.own,
        [&](const NodeId& owner) { return progress_.has_copied(partition, owner, rebuild.mark); },
        [&](const NodeId& owner) {
            return progress_.has_compared(partition, owner, rebuild.mark);
        });
}

void Rebuilds::rolled_back() {
    if (copies_noted_in_ == runtime_.outbox.commits) {
        may_have_copies_note_ = true;
        notes_due_ = runtime_.is_in_ring;
    }
    if (!runtime_.is_in_ring || notes_unread_) return;
    // What was merged in this step is gone. Storage notes what had to be rebuilt before the step.
    for (auto& [partition, rebuild] : rebuilds_) start_over(rebuild);
    const auto formed = runtime_.storage.get(Table::notes(), formed_row);
    const auto noted = runtime_.storage.get(Table::notes(), rebuilding_row);
    const auto kept = runtime_.storage.get(Table::notes(), kept_row);
    if (!formed || !noted || !kept || !stores_.read_lost_registers()) {
        notes_due_ = true;
        return wait_for_notes();
    }
    if (!formed->has_value()) {
        notes_due_ = true;
        return;
    }
    const bool whole =
        !noted->has_value() || (*noted)->size() == set_bytes(runtime_.routes.partitions());
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        if (!whole || (noted->has_value() && is_in(**noted, partition)))
            add(partition,
                whole ? noted_own_copy(*kept, runtime_.routes, partition) : OwnCopy::lost);
    // If there is no owner to copy from, there is nothing to wait for.
    (void)end_rebuilds();
    // What this step began to rebuild is not noted, and the new ring may not be either.
    notes_due_ = notes_due_ || !rebuilds_.empty();
    close_to_reads();
}

void Rebuilds::lose_all() {
    lose_registers_and_hints();
    rebuilds_.clear();
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        add(partition, OwnCopy::lost);
}

Result<void> Rebuilds::given_up() {
    lose_all();
    close_to_reads();
    return write_notes();
}

Result<void> Rebuilds::begin(const std::set<std::uint16_t>& partitions, OwnCopy own) {
    for (const std::uint16_t partition : partitions) {
        // What was compared so far may be among the lost rows.
        if (own == OwnCopy::lost) rebuilds_.erase(partition);
        add(partition, own);
    }
    notes_due_ = true;
    // It is not known yet what else has to be rebuilt: no reads are answered, and the notes stay
    // unchanged.
    if (notes_unread_) return {};
    (void)end_rebuilds();
    close_to_reads();
    tell();
    runtime_.outbox.sync = true;  // the ring says that this node has all of it
    return write_notes();
}

void Rebuilds::compared(std::uint16_t partition) {
    const auto at = rebuilds_.find(partition);
    if (at == rebuilds_.end() || notes_unread_) return;
    // Its next source comes before other partitions, so that it answers reads soon.
    next_ = std::min(next_, partition);
    if (!is_rebuilt(partition, at->second)) return;
    tell_if_lost(partition, at->second);
    rebuilds_.erase(at);
    runtime_.rebuilding.erase(partition);
    runtime_.catching_up.erase(partition);
    transfer_.on_rebuilt();
    notes_due_ = true;
    if (rebuilds_.empty()) runtime_.log(Severity::info, "all partitions are rebuilt");
}

void Rebuilds::close_to_reads() {
    runtime_.rebuilding.clear();
    for (const auto& [partition, rebuild] : rebuilds_) runtime_.rebuilding.insert(partition);
    runtime_.catching_up.clear();
    for (const auto& [partition, rebuild] : rebuilds_)
        if (rebuild.own == OwnCopy::kept) runtime_.catching_up.insert(partition);
    transfer_.on_rebuilt();
}

void Rebuilds::tell() const {
    if (rebuilds_.empty()) return;
    runtime_.log(Severity::warning,
                 std::to_string(rebuilds_.size()) +
                     " partitions are being rebuilt from their other owners; until "
                     "then they are not read from here");
}

/// The other owners take this copy for complete from now on, and get the loss with it.
void Rebuilds::tell_if_lost(std::uint16_t partition, const Rebuild& rebuild) const {
    if (rebuild.own != OwnCopy::lost) return;
    runtime_.note_restored(partition, is_covered(runtime_, partition, [&](const NodeId& owner) {
                               return progress_.has_copied(partition, owner, rebuild.mark);
                           }));
}

// ---------------------------------------------------------------------------- what to compare next

std::optional<Progress::Mark> Rebuilds::mark(std::uint16_t partition) const {
    const auto at = rebuilds_.find(partition);
    return at == rebuilds_.end() ? std::nullopt : std::optional(at->second.mark);
}

std::optional<Turn> Rebuilds::next() {
    auto at = rebuilds_.lower_bound(next_);
    for (std::size_t looked = 0; looked < rebuilds_.size(); ++looked, ++at) {
        if (at == rebuilds_.end()) at = rebuilds_.begin();
        auto& [partition, rebuild] = *at;
        if (progress_.is_busy(partition)) continue;
        const auto owners = runtime_.routes.serving(partition);
        const std::size_t from = rebuild.attempts++;
        for (std::size_t i = 0; i < owners.size(); ++i) {
            const NodeId& owner = owners[(from + i) % owners.size()];
            if (owner == runtime_.self() || !failure_detector_.healthy(owner) ||
                progress_.has_compared(partition, owner, rebuild.mark))
                continue;
            next_ = partition;
            return Turn{partition, owner, Purpose::rebuild};
        }
    }
    return std::nullopt;
}

}  // namespace dynamo
