// What an engine has to know about rows to salvage them. The node, which makes the rows, knows it.
//
// Threads: thread-safe
#pragma once

#include <algorithm>
#include <span>

#include "daemon/storage/storage.h"

namespace dynamo {

/// The value of a row of which only the key is left. It fails the checksum of every record.
inline constexpr BytesView damaged_value = "damaged";

class RowRules {
  public:
    enum class Verdict : std::uint8_t {
        intact,     ///< its own checksum is right
        unchecked,  ///< it has no checksum
        key_only,   ///< the key is one of this table, but the value is damaged
        foreign,    ///< no row of this table
    };

    virtual ~RowRules() = default;

    /// Returns whether the table can have a key that begins like this. Called for each page read.
    [[nodiscard]] virtual bool may_hold(Table table, BytesView key) const = 0;
    [[nodiscard]] virtual Verdict check(Table table, BytesView key, BytesView value) const = 0;
    /// Returns the row to keep if changes between these two values may be lost.
    [[nodiscard]] virtual Bytes merge(Table table, BytesView key, BytesView earlier,
                                      BytesView later) const = 0;
    /// Returns what a vital note becomes if erased rows may have come back.
    [[nodiscard]] virtual Bytes outdated(BytesView /*note*/, BytesView value) const {
        return Bytes(value);
    }
    /// Returns the prefixes of the notes of which there may be many, in ascending order. All others
    /// are *vital*: small, few, and kept twice.
    [[nodiscard]] virtual std::span<const BytesView> bulk_notes() const = 0;

    [[nodiscard]] bool is_vital(BytesView note) const {
        return std::ranges::none_of(bulk_notes(),
                                    [&](BytesView bulk) { return note.starts_with(bulk); });
    }
};

}  // namespace dynamo
