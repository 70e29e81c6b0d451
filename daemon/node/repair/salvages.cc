#include "daemon/node/repair/salvages.h"

#include <algorithm>

namespace dynamo {
namespace {

constexpr Duration retry_interval = std::chrono::milliseconds(250);

}  // namespace

Instant Salvages::wake_at() const {
    const bool has_work = std::ranges::any_of(stores_.all(), [](const LocalStore* store) {
        return !store->storage().salvaged().empty();
    });
    return has_work ? retry_at_ : Instant::max();
}

void Salvages::tick() {
    if (runtime_.now.instant < wake_at()) return;
    const auto handled = handle_all();
    retry_at_ = runtime_.now.instant + (handled ? Duration(1) : retry_interval);
    if (!handled)
        runtime_.log_rarely("salvage", Severity::error,
                            "a salvage cannot be noted: " + handled.error().message);
}

Result<void> Salvages::handle_all() {
    if (anti_entropy_.notes_unread()) return fail(Code::storage, "the notes cannot be read");
    std::set<std::uint16_t> incomplete;
    decltype(handled_) fresh;
    for (LocalStore* store : stores_.all()) {
        // A copy, because each step below may change the notes.
        for (const auto& [table, salvage] : std::map(store->storage().salvaged())) {
            if (table == Table::reducible()) {
                if (auto listed = list_reducible(*store); !listed) return listed;
                continue;
            }
            const auto known = handled_.find({store, table});
            if (known == handled_.end() || known->second.first != salvage) {
                if (auto done = handle(*store, table, salvage, incomplete); !done) return done;
                fresh[{store, table}] = {salvage, runtime_.outbox.commits};
            } else if (known->second.second < runtime_.outbox.commits) {
                if (auto erased = store->storage().erase(Table::notes(), salvaged_key(table));
                    !erased)
                    return erased;
                handled_.erase(known);
            }
        }
    }
    if (fresh.empty()) return {};
    // Dots and promises of this run may be among the lost rows.
    runtime_.begin_run();
    // It also stores the losses of registers and hints.
    if (runtime_.routes.find(runtime_.self()))
        if (auto begun = anti_entropy_.rebuild(incomplete, OwnCopy::lost); !begun) return begun;
    for (const auto& [note, state] : fresh) handled_[note] = state;
    return {};
}

Result<void> Salvages::handle(LocalStore& store, Table table, Salvage salvage,
                              std::set<std::uint16_t>& incomplete) {
    runtime_.counters.add("storage.salvaged_tables");
    const bool is_incomplete = salvage == Salvage::incomplete;
    const std::uint16_t partitions = runtime_.routes.partitions();
    switch (table.kind) {
        case Table::Kind::objects:
            if (table.partition >= partitions) return {};
            if (is_incomplete && runtime_.routes.serves(runtime_.self(), table.partition))
                incomplete.insert(table.partition);
            return stores_.of(table.partition).review(table.partition);
        case Table::Kind::notes:
            if (is_incomplete) lose_registers();
            return {};
        case Table::Kind::hints:
            for (std::uint16_t partition = 0; is_incomplete && partition < partitions; ++partition)
                if (&stores_.of(partition) == &store) runtime_.note_lost_hints(partition);
            return store.count_hints();
        case Table::Kind::trees:
            return store.trees().drop_all();
        case Table::Kind::reducible:
        case Table::Kind::journal:
            break;
    }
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
