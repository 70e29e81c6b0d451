// The row of a journal: changes of tables, one after the other, and a checksum.
//
//     entry:  u8 kind | u16 partition | u16 key size | u32 value size | key | value
//
// Threads: thread-safe
#pragma once

#include <optional>

#include "daemon/storage/storage.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {

enum class Entry : std::uint8_t {
    put = 1,
    erase = 2,
    /// Written to the engine's table: earlier changes of this row are void. The value is only for a
    /// salvage: a byte with `put` or `erase` and the row's value, or nothing if that is large.
    direct = 3,
    drop = 4,
};

struct JournalEntry {
    static constexpr std::size_t head_bytes = 1 + 2 + 2 + 4;

    Entry kind = Entry::put;
    std::uint16_t partition = 0;
    BytesView key;
    BytesView value;

    [[nodiscard]] std::size_t bytes() const { return head_bytes + key.size() + value.size(); }
};
static_assert(max_row_key_bytes <= UINT16_MAX);

inline void append_entry(Bytes& out, Entry entry, std::uint16_t partition, BytesView key,
                         BytesView value) {
    const auto sizes = std::uint64_t{partition} | key.size() << 16U | value.size() << 32U;
    out += static_cast<char>(entry);
    append_number(out, sizes);
    out += key;
    out += value;
}

/// Returns the entry that `bytes` begin with; none if there is none.
[[nodiscard]] inline std::optional<JournalEntry> first_entry(BytesView bytes) {
    if (bytes.size() < JournalEntry::head_bytes) return std::nullopt;
    const auto kind = static_cast<Entry>(bytes[0]);
    const std::uint64_t sizes = number_at(bytes, 1);
    const std::size_t key_size = sizes >> 16U & UINT16_MAX;
    const std::size_t value_size = sizes >> 32U;
    bytes.remove_prefix(JournalEntry::head_bytes);
    if (kind < Entry::put || kind > Entry::drop || key_size + value_size > bytes.size())
        return std::nullopt;
    return JournalEntry{kind, static_cast<std::uint16_t>(sizes), bytes.substr(0, key_size),
                        bytes.substr(key_size, value_size)};
}

inline constexpr std::size_t seal_bytes = 8;
inline void append_seal(Bytes& bytes) { append_number(bytes, checksum(bytes)); }
/// Returns the bytes without their checksum; none if that is wrong.
[[nodiscard]] inline std::optional<BytesView> without_seal(BytesView bytes) {
    if (bytes.size() < seal_bytes) return std::nullopt;
    const BytesView body = bytes.substr(0, bytes.size() - seal_bytes);
    return number_at(bytes, body.size()) == checksum(body) ? std::optional(body) : std::nullopt;
}

}  // namespace dynamo
