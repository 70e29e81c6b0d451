#include "daemon/node/local/local_stores.h"

#include <algorithm>
#include <set>

namespace dynamo {

std::size_t LocalStores::rebuilding() const {
    return static_cast<std::size_t>(std::ranges::count_if(
        runtime_.routes.served_by(runtime_.self()),
        [this](std::uint16_t partition) { return of(partition).is_rebuilding(partition); }));
}

std::uint64_t LocalStores::hints_held() const {
    std::uint64_t held = 0;
    for (const LocalStore* store : stores_) held += store->hints_held();
    return held;
}

std::uint64_t LocalStores::hints_held_for(const NodeId& owner) const {
    std::uint64_t held = 0;
    for (const LocalStore* store : stores_) held += store->hints_held_for(owner);
    return held;
}

std::vector<NodeId> LocalStores::hint_owners() const {
    std::set<NodeId> owners;
    for (const LocalStore* store : stores_)
        for (const NodeId& owner : store->hint_owners()) owners.insert(owner);
    return {owners.begin(), owners.end()};
}

bool LocalStores::hints_counted() const {
    return std::ranges::all_of(stores_, &LocalStore::hints_counted);
}

Result<void> LocalStores::scan_hints(const NodeId& owner, BytesView first_row,
                                     const LocalStore::VisitRow& visit) const {
    bool goes_on = true;
    for (LocalStore* store : stores_) {
        auto scanned = store->scan_hints(
            owner, first_row, {},
            [&](BytesView row, BytesView record) { return goes_on = visit(row, record); });
        if (!scanned || !goes_on) return scanned;
    }
    return {};
}

Result<bool> LocalStores::holds_data() const {
    for (LocalStore* store : stores_)
        if (auto holds = store->holds_data(); !holds || *holds) return holds;
    return false;
}

Result<void> LocalStores::drop_all() const {
    for (LocalStore* store : stores_)
        if (auto dropped = store->drop_all(); !dropped) return dropped;
    return {};
}

Result<std::optional<std::uint16_t>> LocalStores::next_reducible(std::uint32_t from) const {
    for (const LocalStore* store : stores_)
        if (auto next = store->reducible().next(from); !next || *next) return next;
    return std::nullopt;
}

bool LocalStores::knows_lost_registers() const {
    return std::ranges::all_of(
        stores_, [](LocalStore* store) { return store->lost_registers().is_known(); });
}

bool LocalStores::has_unnoted_registers() const {
    return std::ranges::any_of(
        stores_, [](LocalStore* store) { return store->lost_registers().has_unnoted(); });
}

Result<void> LocalStores::read_lost_registers() const {
    for (LocalStore* store : stores_)
        if (auto read = store->lost_registers().read(store->storage()); !read) return read;
    return {};
}

Result<void> LocalStores::note_lost_registers() const {
    for (LocalStore* store : stores_)
        if (auto noted = store->lost_registers().note(store->storage()); !noted) return noted;
    return {};
}

}  // namespace dynamo
