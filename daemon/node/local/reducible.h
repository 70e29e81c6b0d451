// Lists the records from which something can be removed now or later: tombstones, unneeded clock
// entries, versions that end. The tombstone collector reads this list
// (daemon/node/gc/tombstone_collector.h).
//
//     table reducible   row = 2 bytes of partition + the record's row
//                       value = u64, the fence number when the record last changed
//                               (+ u64, when its first version ends, if there is nothing else)
//
// An entry is written with its record, in one transaction. A missing entry only means that a
// tombstone stays.
//
// Threads: event loop only
// Errors:  those of storage
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>

#include "daemon/storage/storage.h"
#include "libdynamo/base/time.h"

namespace dynamo {

class Reducible {
  public:
    explicit Reducible(Storage& storage) : storage_(storage) {}

    struct Entry {
        std::uint64_t since = 0;  ///< the fence number when the record last changed
        WallMs due = 0;           ///< nothing can be removed before
        bool operator==(const Entry&) const = default;
    };
    [[nodiscard]] Result<void> note(std::uint16_t partition, BytesView row, const Entry& entry);
    [[nodiscard]] Result<void> forget(std::uint16_t partition, BytesView row);
    [[nodiscard]] Result<std::optional<Entry>> find(std::uint16_t partition, BytesView row) const;
    /// Removes all entries of one partition, except those of the rows in `kept`.
    [[nodiscard]] Result<void> drop(std::uint16_t partition, const std::set<BytesView>& kept = {});
    /// Visits the rows of one partition from `first` on, in order, until `visit` returns false; it
    /// must not write.
    using Visit = std::function<bool(BytesView row, const Entry& entry)>;
    [[nodiscard]] Result<void> scan(std::uint16_t partition, BytesView first, BytesView end,
                                    const Visit& visit) const;
    /// Returns the first partition from `from` on that has entries; none if there is none.
    [[nodiscard]] Result<std::optional<std::uint16_t>> next(std::uint32_t from) const;

  private:
    Storage& storage_;
};

}  // namespace dynamo
