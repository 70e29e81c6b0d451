// How a store lies in RocksDB.
//
//     u8 kind of table, u16 partition, key     a row
//     ff                                       u64 number of commits, u64 number of the last one
//
// Each commit adds 1 to the count with a merge. So the two differ if a commit in the middle is
// lost, and the high-water mark shows if the last ones are.
//
// All tables share one column family: each further one would take a memtable of its own.
//
// Threads: thread-safe
#pragma once

#include <optional>

#include "daemon/storage/storage.h"

namespace dynamo::rocks {

inline constexpr std::size_t table_prefix_bytes = 3;
inline constexpr BytesView commits_key = "\xff";

[[nodiscard]] Bytes key_of(Table table, BytesView key = {});
/// Returns the first key behind those of the table.
[[nodiscard]] Bytes end_of(Table table);
/// Returns none for `commits_key`.
[[nodiscard]] std::optional<Table> table_of(BytesView key);

/// By default it has all keys.
struct KeyRange {
    Bytes first = {};
    Bytes end = "\xff\xff";  ///< left out

    [[nodiscard]] bool overlaps(Table table) const {
        return first < end && first < end_of(table) && end > key_of(table);
    }
};

struct Commits {
    std::uint64_t count = 0;
    std::uint64_t last = 0;

    [[nodiscard]] Bytes encode() const;
    /// A value that makes no sense gives a count that is too high.
    [[nodiscard]] static Commits decode(BytesView value);
};

/// What a table file or the log says of one key.
struct Update {
    /// RocksDB's numbers. `drop` erases the keys from `key` up to `value`.
    enum class Kind : std::uint8_t { erase = 0, put = 1, merge = 2, drop = 15 };
    Kind kind = Kind::put;
    /// Later updates have higher ones. A compaction sets it to 0 when no older update is left.
    std::uint64_t sequence = 0;
    Bytes key;
    Bytes value;

    [[nodiscard]] bool has_known_kind() const { return kind <= Kind::merge || kind == Kind::drop; }
};

}  // namespace dynamo::rocks
