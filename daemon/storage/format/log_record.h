// The records that the engine adds to Berkeley DB's log (bdb/journal.h).
//
// Threads: thread-safe
#pragma once

#include <optional>

#include "libdynamo/base/numbers.h"

namespace dynamo {

struct LogRecord {
    /// Berkeley DB leaves types from DB_user_BEGIN (10000) on to applications. Its recovery reads
    /// the first 16 bytes of each record: type, transaction, and place of the transaction's record
    /// before. It passes over records of applications without a transaction (__db_dispatch in
    /// db_dispatch.c).
    static constexpr std::uint32_t type = 10001;
    static constexpr std::size_t library_bytes = 16;
    /// u64 commit | u32 which | u16 journal | u16 key size
    static constexpr std::size_t head_bytes = library_bytes + 8 + 4 + 2 + 2;
    /// Journals 0 and 1 are a buffer's. These repeat changes of a table, for a salvage.
    static constexpr std::uint16_t of_hints = 2;
    static constexpr std::uint16_t of_notes = 3;
    /// The journal of a record that only counts a commit, or makes earlier records void.
    static constexpr std::uint16_t no_journal = UINT16_MAX;

    std::uint64_t commit = 0;
    std::uint32_t which = 0;
    std::uint16_t journal = 0;
    BytesView key;
    BytesView value;

    /// Returns none for a record of the library.
    [[nodiscard]] static std::optional<LogRecord> parse(BytesView bytes) {
        if (bytes.size() < head_bytes || static_cast<std::uint32_t>(number_at(bytes, 0)) != type)
            return std::nullopt;
        const std::uint64_t rest = number_at(bytes, library_bytes + 8);
        const std::size_t key_size = rest >> 48U;
        if (key_size > bytes.size() - head_bytes) return std::nullopt;
        return LogRecord{.commit = number_at(bytes, library_bytes),
                         .which = static_cast<std::uint32_t>(rest),
                         .journal = static_cast<std::uint16_t>(rest >> 32U),
                         .key = bytes.substr(head_bytes, key_size),
                         .value = bytes.substr(head_bytes + key_size)};
    }

    void append_to(Bytes& out) const {
        append_number(out, std::uint64_t{type});  // and transaction 0
        append_number(out, std::uint64_t{0});
        append_number(out, commit);
        append_number(out, std::uint64_t{which} | std::uint64_t{journal} << 32U |
                               std::uint64_t{key.size()} << 48U);
        out.append(key).append(value);
    }
};

}  // namespace dynamo
