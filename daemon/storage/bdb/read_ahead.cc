#include "daemon/storage/bdb/read_ahead.h"

#include <algorithm>

#include "daemon/storage/bdb/dbt.h"
#include "daemon/storage/bdb/hooks/system.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

/// The rest of a large value is left to the owner: it may not need all large values at once.
constexpr std::size_t most_value_bytes = 64u << 10;

void read_row(Db& table, std::uint64_t position) {
    thread_local Bytes room(most_value_bytes, '\0');
    Dbc* cursor = nullptr;
    if (table.cursor(nullptr, &cursor, 0) != 0) return;
    Bytes first;
    append_big_endian(first, position);
    Dbt key = dbt_of(first);
    Dbt value(room.data(), static_cast<u_int32_t>(room.size()));
    value.set_flags(DB_DBT_USERMEM | DB_DBT_PARTIAL);
    value.set_ulen(static_cast<u_int32_t>(room.size()));
    value.set_dlen(static_cast<u_int32_t>(room.size()));
    const SpareUnsyncedPages reading;
    (void)cursor->get(&key, &value, DB_SET_RANGE);
    (void)cursor->close();
}

}  // namespace

void BdbReadAhead::add(Db& table, std::uint64_t position) {
    if (take_row()) wanted_.push_back({&table, position});
}

void BdbReadAhead::read() {
    // Many clients may want the same row.
    std::ranges::sort(wanted_);
    const auto repeated = std::ranges::unique(wanted_);
    wanted_.erase(repeated.begin(), repeated.end());
    read_rows(wanted_.size(),
              [this](std::size_t at) { read_row(*wanted_[at].table, wanted_[at].position); });
    wanted_.clear();
}

}  // namespace dynamo
