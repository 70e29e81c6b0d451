#include "daemon/node/index/key_index.h"

#include <algorithm>

#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

// A slice takes a millisecond or two.
constexpr std::size_t index_slice_rows = 1024;
constexpr std::size_t index_slice_bytes = 1U << 20;
constexpr Duration after_failed_slice = std::chrono::milliseconds(250);

}  // namespace

void KeyIndex::insert(BytesView key) {
    if (state_ != State::building && state_ != State::complete) return;
    keys_.insert(key);
    check_size();
}

void KeyIndex::erase(BytesView key) { keys_.erase(key); }

void KeyIndex::forget() {
    state_ = State::none;
    keys_ = {};
}

void KeyIndex::check_size() {
    if (keys_.bytes() <= runtime_.share_of(runtime_.options.max_index_bytes)) return;
    state_ = State::too_large;
    keys_ = {};
    runtime_.log(Severity::warning,
                 "the index of keys needs more than half of --cache-size, so listings by prefix "
                 "read all records; raise it and restart");
}

const SortedKeys* KeyIndex::want() {
    if (state_ == State::none) {
        state_ = State::building;
        partition_ = 0;
        row_.clear();
        build_slice();
    }
    return state_ == State::complete ? &keys_ : nullptr;
}

std::optional<std::vector<Bytes>> KeyIndex::rows_with(BytesView prefix, std::size_t max) {
    const SortedKeys* const keys = want();
    if (keys == nullptr) return std::nullopt;
    std::vector<Bytes> rows;
    keys->scan(prefix, [&](BytesView key) {
        if (!key.starts_with(prefix)) return false;
        rows.emplace_back(key);
        return rows.size() <= max;
    });
    if (rows.size() > max) return std::nullopt;
    for (Bytes& row : rows) row.insert(0, position_of(row).prefix());
    std::ranges::sort(rows);
    return rows;
}

void KeyIndex::tick() {
    if (!is_building() || runtime_.now.instant < next_slice_) return;
    next_slice_ = runtime_.throttle.ready(BackgroundThrottle::Kind::trees, runtime_.now.instant);
    if (runtime_.now.instant >= next_slice_) build_slice();
}

void KeyIndex::build_slice() {
    std::size_t rows = 0;
    std::size_t bytes = 0;
    bool is_full = false;
    const auto visit = [&](BytesView row, BytesView record) {
        is_full = rows == index_slice_rows || bytes > index_slice_bytes;
        if (is_full) {
            row_ = row;
            return false;
        }
        ++rows;
        bytes += row.size() + record.size();
        if (row.size() > position_bytes) keys_.insert(row.substr(position_bytes));
        return true;
    };
    next_slice_ = runtime_.now.instant + Duration(1);
    while (partition_ < runtime_.routes.partitions()) {
        const Table table = Table::objects(static_cast<std::uint16_t>(partition_));
        if (!runtime_.storage.scan(table, Bytes(row_), visit)) {
            next_slice_ = runtime_.now.instant + after_failed_slice;
            break;
        }
        if (is_full) break;
        ++partition_;
        row_.clear();
    }
    runtime_.throttle.spend(BackgroundThrottle::Kind::trees, rows, bytes, runtime_.now.instant);
    if (partition_ == runtime_.routes.partitions()) state_ = State::complete;
    check_size();
}

}  // namespace dynamo
