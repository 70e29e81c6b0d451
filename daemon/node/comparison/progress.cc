#include "daemon/node/comparison/progress.h"

#include <algorithm>

#include "libdynamo/base/check.h"

namespace dynamo {

void Progress::on_ring() {
    const Routes& routes = runtime_.routes;
    Entries entries;
    for (const std::uint16_t partition : routes.served_by(runtime_.self()))
        for (const NodeId& owner : routes.serving(partition)) {
            if (owner == runtime_.self()) continue;
            const Entry* known = find(partition, owner);
            entries.emplace(Pair{partition, owner},
                            known ? *known : Entry{.since = runtime_.now.instant});
        }
    entries_ = std::move(entries);
    std::erase_if(handed_over_, [&](const auto& entry) {
        return routes.serves(runtime_.self(), entry.first.first);
    });
}

void Progress::rolled_back() {
    if (undoes_ != runtime_.outbox.commits) return;
    for (auto& [pair, before] : std::exchange(before_, {}))
        if (Entry* entry = find(pair.first, pair.second)) *entry = std::move(before);
}

void Progress::given_up() {
    unstored_ = Unstored::urgent;
    before_.clear();
    for (auto& [pair, entry] : entries_) entry = {.since = runtime_.now.instant};
}

void Progress::started(const Turn& turn) {
    DYN_CHECK(turn.is_of_keys || !is_busy(turn.partition));
    if (!turn.is_of_keys) busy_.insert(turn.partition);
    running_.push_back(turn);
}

void Progress::ended(const Turn& turn) {
    if (!turn.is_of_keys) busy_.erase(turn.partition);
    const auto erased = std::erase(running_, turn);
    DYN_CHECK(erased == 1);
}

bool Progress::has_wanted() const {
    return std::ranges::any_of(wanted_, [this](const Pair& pair) { return !is_busy(pair.first); });
}

std::optional<Turn> Progress::take_wanted() {
    for (auto next = wanted_.begin(); next != wanted_.end();) {
        const Pair pair = *next++;
        if (is_busy(pair.first)) continue;
        wanted_.erase(pair);
        if (entries_.contains(pair)) return Turn{pair.first, pair.second, Purpose::heal};
    }
    return std::nullopt;
}

void Progress::compared(std::uint16_t partition, const NodeId& peer, Mark began, bool whole,
                        std::uint64_t differences) {
    DYN_CHECK(began != 0 && began <= last_);
    Entry* entry = find(partition, peer);
    if (!entry) return;
    if (std::exchange(undoes_, runtime_.outbox.commits) != runtime_.outbox.commits) before_.clear();
    before_.try_emplace({partition, peer}, *entry);
    entry->compared = std::max(entry->compared, began);
    if (whole) entry->copied = std::max(entry->copied, began);
    entry->since = runtime_.now.instant;
    entry->differences = differences;
    entry->resumes = 0;
}

void Progress::note_time(const Turn& turn, WallMs began_ms) {
    if (Entry* entry = find(turn.partition, turn.partner)) entry->as_of_ms = began_ms;
    // An operator may repair all, and then restart the nodes.
    unstored_ =
        std::max(unstored_, turn.purpose == Purpose::job ? Unstored::urgent : Unstored::routine);
}

void Progress::handed_over(std::uint16_t partition, const NodeId& peer, Mark began) {
    DYN_CHECK(began != 0 && began <= last_);
    handed_over_[{partition, peer}] = began;
}

void Progress::abandoned(std::uint16_t partition, const NodeId& peer, Mark began, Bytes row) {
    Entry* entry = find(partition, peer);
    if (!entry) return;
    entry->resume = std::move(row);
    entry->resumes = began;
}

std::pair<Progress::Mark, Bytes> Progress::resume(std::uint16_t partition, const NodeId& peer,
                                                  Mark mark) {
    const Entry* entry = find(partition, peer);
    if (entry && entry->resumes > mark) return {entry->resumes, entry->resume};
    return {begin(), {}};
}

bool Progress::has_compared(std::uint16_t partition, const NodeId& peer, Mark mark) const {
    const auto at = entries_.find({partition, peer});
    return at != entries_.end() && at->second.compared > mark;
}

bool Progress::has_copied(std::uint16_t partition, const NodeId& peer, Mark mark) const {
    const auto at = entries_.find({partition, peer});
    return at != entries_.end() && at->second.copied > mark;
}

bool Progress::has_handed_over(std::uint16_t partition, const NodeId& peer, Mark mark) const {
    const auto at = handed_over_.find({partition, peer});
    return at != handed_over_.end() && at->second > mark;
}

Progress::Entry* Progress::find(std::uint16_t partition, const NodeId& peer) {
    const auto at = entries_.find({partition, peer});
    return at == entries_.end() ? nullptr : &at->second;
}

}  // namespace dynamo
