#include "daemon/node/runtime/unsynced.h"

#include <algorithm>
#include <ranges>
#include <span>

#include "libdynamo/base/check.h"

namespace dynamo {

void Unsynced::note_record(std::uint64_t position) {
    records_.push_back({position});
    ++changes_[position];
    ++by_range_[range_of(position)];
}

bool Unsynced::has_in(std::uint16_t partition, std::uint16_t partitions) const {
    DYN_CHECK(partition < partitions);
    const std::size_t first = partition * by_range_.size() / partitions;
    const std::size_t count = std::max<std::size_t>(by_range_.size() / partitions, 1);
    return std::ranges::any_of(std::span(by_range_).subspan(first, count),
                               [](std::uint32_t changes) { return changes > 0; });
}

/// A transaction that needs no sync may still rest on an earlier one that does.
void Unsynced::close(std::uint64_t commit) {
    awaited_ = std::max(awaited_, commit);
    for (std::deque<Note>* notes : {&records_, &copies_})
        for (Note& note : *notes | std::views::reverse) {
            if (note.commit != not_committed) break;
            note.commit = awaited_;
        }
}

void Unsynced::advance(std::uint64_t synced) {
    DYN_CHECK(synced >= synced_);
    synced_ = synced;
    for (; !records_.empty() && records_.front().commit <= synced_; records_.pop_front()) {
        --by_range_[range_of(records_.front().subject)];
        const auto changes = changes_.find(records_.front().subject);
        if (--changes->second == 0) changes_.erase(changes);
    }
}

std::optional<std::uint64_t> Unsynced::take_durable_copy() {
    if (copies_.empty() || copies_.front().commit > synced_) return std::nullopt;
    const std::uint64_t operation = copies_.front().subject;
    copies_.pop_front();
    return operation;
}

}  // namespace dynamo
