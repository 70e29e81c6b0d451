#include "daemon/node/gc/tombstone_count.h"

#include <algorithm>
#include <utility>

namespace dynamo {

std::uint64_t TombstoneCount::look(const LocalStores& stores, WallMs now) {
    constexpr std::size_t slice_rows = 4096;
    for (std::size_t left = slice_rows; left > 0;) {
        const auto next = stores.next_reducible(partition_).value_or(std::nullopt);
        if (!next) {
            partition_ = 0;
            row_.clear();
            return last_ = std::exchange(counted_, 0);
        }
        const Bytes first = *next == partition_ ? row_ : Bytes{};
        partition_ = *next + 1U;
        row_.clear();
        (void)stores.of(*next).reducible().scan(*next, first, {},
                                                [&](BytesView row, const Reducible::Entry& entry) {
                                                    if (left == 0) {
                                                        partition_ = *next;
                                                        row_ = row;
                                                        return false;
                                                    }
                                                    --left;
                                                    counted_ += entry.due <= now ? 1 : 0;
                                                    return true;
                                                });
    }
    return std::max(last_, counted_);
}

}  // namespace dynamo
