#include "daemon/node/recovery/salvages.h"

#include <algorithm>

#include "libdynamo/base/check.h"

namespace dynamo {
namespace {

constexpr Duration retry_interval = std::chrono::milliseconds(250);

}  // namespace

Instant Salvages::wake_at() const {
    const bool has_work = std::ranges::any_of(stores_.all(), [](const LocalStore* store) {
        return !store->storage().salvaged().empty();
    });
    return has_work || !lost_alone_.empty() ? retry_at_ : Instant::max();
}

void Salvages::tick() {
    if (!has_looked_for_lost_ && !rebuilds_.notes_unread()) find_lost_alone();
    if (runtime_.now.instant < wake_at()) return;
    const auto handled = handle_all();
    retry_at_ = runtime_.now.instant + (handled ? Duration(1) : retry_interval);
    if (!handled)
        runtime_.log_rarely("salvage", Severity::error,
                            "a salvage cannot be noted: " + handled.error().message);
}

void Salvages::rolled_back() {
    handled_.clear();
    listed_.clear();
    // The next commit would fail too, and with it the requests that share it.
    retry_at_ = runtime_.now.instant + retry_interval;
}

Result<void> Salvages::handle_all() {
    if (rebuilds_.notes_unread()) return fail(Code::storage, "the notes cannot be read");
    if (auto noted = note_losses(); !noted) return noted;
    for (LocalStore* store : stores_.all()) {
        // A copy, because each step below changes the notes.
        for (const auto& [table, salvage] : std::map(store->storage().salvaged())) {
            Result<void> done;
            if (table == Table::reducible())
                done = list_reducible(*store);
            else if (const auto commit = noted_in(*store, table, salvage);
                     commit && *commit < runtime_.outbox.commits)
                done = finish(*store, table);
            if (!done) return done;
        }
    }
    return review_lost_alone();
}

void Salvages::find_lost_alone() {
    has_looked_for_lost_ = true;
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        if (runtime_.losses.is_lost(partition) && runtime_.routes.serving(partition).size() == 1)
            lost_alone_.push_back(partition);
}

/// One partition in each step, because all records have to be read.
Result<void> Salvages::review_lost_alone() {
    if (lost_alone_.empty()) return {};
    auto reviewed = stores_.of(lost_alone_.back()).review(lost_alone_.back());
    if (reviewed) lost_alone_.pop_back();
    return reviewed;
}

std::optional<std::uint64_t> Salvages::noted_in(const LocalStore& store, Table table,
                                                Salvage salvage) const {
    const auto known = handled_.find({&store, table});
    if (known == handled_.end() || known->second.first != salvage) return std::nullopt;
    return known->second.second;
}

Result<void> Salvages::note_losses() {
    std::set<std::uint16_t> incomplete;
    decltype(handled_) fresh;
    for (LocalStore* store : stores_.all()) {
        for (const auto& [table, salvage] : std::map(store->storage().salvaged())) {
            if (table == Table::reducible() || noted_in(*store, table, salvage)) continue;
            fresh[{store, table}] = {salvage, runtime_.outbox.commits};
            if (salvage != Salvage::incomplete) continue;
            if (auto noted = note_loss(*store, table, incomplete); !noted) return noted;
        }
    }
    if (fresh.empty()) return {};
    // Dots and promises of this run may be among the lost rows.
    runtime_.begin_run();
    // It also stores the losses of registers and hints.
    if (runtime_.is_in_ring)
        if (auto begun = begin_rebuilds_(incomplete); !begun) return begun;
    for (const auto& [note, state] : fresh) handled_[note] = state;
    return {};
}

Result<void> Salvages::note_loss(LocalStore& store, Table table,
                                 std::set<std::uint16_t>& incomplete) {
    const Routes& routes = runtime_.routes;
    if (table == Table::notes()) {
        lose_registers();
        // The notes of earlier losses may be among the lost rows.
        return store.lost_registers().read(store.storage());
    }
    for (std::uint16_t partition = 0; partition < routes.partitions(); ++partition) {
        if (table == Table::hints() && &stores_.of(partition) == &store)
            runtime_.note_lost_hints(partition);
        if (table == Table::objects(partition) && routes.serves(runtime_.self(), partition))
            incomplete.insert(partition);
    }
    return {};
}

/// What is derived from the rows is made last: the note looks the same after a second salvage.
Result<void> Salvages::finish(LocalStore& store, Table table) {
    // The engine's note is the only trace of a loss until the node has stored its own.
    DYN_CHECK(handled_.contains({&store, table}));
    Result<void> done;
    if (table == Table::trees()) store.index().forget();
    if (table == Table::hints())
        done = store.count_hints();
    else if (table == Table::trees())
        done = store.trees().drop_all();
    else if (table.kind == Table::Kind::objects && table.partition < runtime_.routes.partitions())
        done = stores_.of(table.partition).review(table.partition);
    if (done) done = store.storage().erase(Table::notes(), salvaged_key(table));
    if (!done) return done;
    handled_.erase({&store, table});
    runtime_.counters.add("storage.salvaged_tables");
    return {};
}

/// One partition in each step, because all records have to be read.
Result<void> Salvages::list_reducible(LocalStore& store) {
    std::uint16_t& next = listed_[&store];
    const std::uint16_t partitions = runtime_.routes.partitions();
    while (next < partitions && &stores_.of(next) != &store) ++next;
    if (next < partitions) {
        auto reviewed = store.review(next);
        if (reviewed) ++next;
        return reviewed;
    }
    listed_.erase(&store);
    runtime_.counters.add("storage.salvaged_tables");
    return store.storage().erase(Table::notes(), salvaged_key(Table::reducible()));
}

/// On all shards, because rows may have moved between them since the salvage.
void Salvages::lose_registers() {
    for (const std::uint16_t partition : runtime_.routes.served_by(runtime_.self()))
        stores_.of(partition).lost_registers().add(partition);
}

}  // namespace dynamo
