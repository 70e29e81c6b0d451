#include "daemon/node/index/key_index.h"

#include <algorithm>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {
namespace {

// A slice takes a millisecond or two.
constexpr std::size_t index_slice_rows = 512;
constexpr std::size_t index_slice_bytes = 1U << 20;
/// Clients ask again much sooner while they wait.
constexpr Duration index_awaited_for = std::chrono::seconds(2);
/// Without the rate limit, this leaves requests most of the time.
constexpr Duration between_awaited_slices = std::chrono::milliseconds(5);
constexpr Duration after_failed_slice = std::chrono::milliseconds(250);

constexpr BytesView index_keys = "\xff\xffk";
constexpr BytesView index_complete = "c";
constexpr char index_building = 'b';
constexpr std::size_t index_partition_bytes = 2;

Bytes index_entry(BytesView key) { return Bytes(index_keys).append(key); }

}  // namespace

Result<bool> KeyIndex::exists() {
    if (state_ != State::unknown) return state_ != State::none;
    const auto stored = runtime_.storage.get(Table::trees(), index_row);
    if (!stored) return std::unexpected(stored.error());
    const Bytes note = stored->value_or(Bytes{});
    state_ = note == index_complete ? State::complete : State::none;
    if (note.size() > index_partition_bytes && note.front() == index_building) {
        state_ = State::building;
        run_ = {static_cast<std::uint32_t>(big_endian(note.substr(1, index_partition_bytes))),
                note.substr(1 + index_partition_bytes)};
    }
    return state_ != State::none;
}

bool KeyIndex::is_damaged() const { return runtime_.storage.salvaged().contains(Table::trees()); }

Result<void> KeyIndex::insert(BytesView key) {
    const auto is_there = exists();
    if (!is_there) return std::unexpected(is_there.error());
    return *is_there ? runtime_.storage.put(Table::trees(), index_entry(key), {}) : Result<void>{};
}

Result<void> KeyIndex::erase(BytesView key) {
    const auto is_there = exists();
    if (!is_there) return std::unexpected(is_there.error());
    return *is_there ? runtime_.storage.erase(Table::trees(), index_entry(key)) : Result<void>{};
}

void KeyIndex::forget() {
    state_ = State::unknown;
    run_ = {};
}

bool KeyIndex::want() {
    const auto is_there = exists();
    if (!is_there || is_damaged()) return false;
    if (!*is_there && !runtime_.load.refuse_writes && note_progress()) build_slice();
    return state_ == State::complete;
}

Result<void> KeyIndex::scan(BytesView first, BytesView end, bool is_reversed,
                            const std::function<bool(BytesView)>& visit) {
    const Bytes low = index_entry(first);
    const Bytes high = end.empty() ? prefix_end(index_keys) : index_entry(end);
    const auto take = [&](BytesView row, BytesView) {
        return visit(row.substr(index_keys.size()));
    };
    auto scanned = is_reversed ? runtime_.storage.scan_reverse(Table::trees(), low, high, take)
                               : runtime_.storage.scan(Table::trees(), low, high, take);
    if (scanned && is_damaged())
        return fail(Code::busy, "the index of keys was damaged, and is built again");
    return scanned;
}

std::optional<std::vector<Bytes>> KeyIndex::rows_with(BytesView prefix, std::size_t max) {
    std::vector<Bytes> rows;
    const auto take = [&](BytesView key) {
        rows.emplace_back(key);
        return rows.size() <= max;
    };
    if (!want() || !scan(prefix, prefix_end(prefix), false, take) || rows.size() > max)
        return std::nullopt;
    for (Bytes& row : rows) row.insert(0, position_of(row).prefix());
    std::ranges::sort(rows);
    return rows;
}

void KeyIndex::hurry() { awaited_until_ = runtime_.now.instant + index_awaited_for; }

void KeyIndex::tick() {
    const Instant now = runtime_.now.instant;
    if (now < next_slice_ || !exists().value_or(false) || !is_building()) return;
    if (runtime_.load.refuse_writes)
        next_slice_ = now + after_failed_slice;
    else if (now >= awaited_until_)
        next_slice_ = runtime_.throttle.ready(BackgroundThrottle::Kind::trees, now);
    if (now >= next_slice_) build_slice();
}

void KeyIndex::build_slice() {
    Result<void> done;
    if (!run_.is_read) done = read_slice();
    if (done && run_.is_read) done = write_slice();
    const Instant now = runtime_.now.instant;
    if (!done)
        next_slice_ = now + after_failed_slice;
    else if (now < awaited_until_ && !runtime_.throttle.is_free(BackgroundThrottle::Kind::trees))
        next_slice_ = now + between_awaited_slices;
    else
        next_slice_ = now + Duration(1);
}

Result<void> KeyIndex::read_slice() {
    std::size_t rows = 0;
    std::size_t bytes = 0;
    bool is_full = false;
    const auto visit = [&](BytesView row, BytesView record) {
        is_full = rows == index_slice_rows || bytes > index_slice_bytes;
        if (is_full) {
            run_.row = row;
            return false;
        }
        ++rows;
        bytes += row.size() + record.size();
        if (row.size() > position_bytes) run_.keys.insert(row.substr(position_bytes));
        return true;
    };
    while (run_.partition < runtime_.routes.partitions()) {
        const Table table = Table::objects(static_cast<std::uint16_t>(run_.partition));
        if (auto read = runtime_.storage.scan(table, Bytes(run_.row), {}, visit); !read)
            return read;
        if (is_full) break;
        ++run_.partition;
        run_.row.clear();
    }
    if (runtime_.now.instant >= awaited_until_)
        runtime_.throttle.spend(BackgroundThrottle::Kind::trees, rows, bytes, runtime_.now.instant);
    run_.is_read =
        !is_full || run_.keys.bytes() > runtime_.share_of(runtime_.options.max_index_bytes);
    return {};
}

Result<void> KeyIndex::write_slice() {
    Result<void> done;
    std::size_t rows = 0;
    std::optional<Bytes> next;
    run_.keys.scan(run_.next_key, [&](BytesView key) {
        if (rows++ == index_slice_rows)
            next = key;
        else
            done = runtime_.storage.put(Table::trees(), index_entry(key), {});
        return done && !next;
    });
    if (!done) return done;
    if (next) {
        run_.next_key = std::move(*next);
        return {};
    }
    run_ = {run_.partition, std::move(run_.row)};
    return note_progress();
}

Result<void> KeyIndex::note_progress() {
    const bool is_complete = is_building() && run_.partition >= runtime_.routes.partitions();
    Bytes note(1, index_building);
    append_big_endian(note, run_.partition, index_partition_bytes);
    note += run_.row;
    auto noted =
        runtime_.storage.put(Table::trees(), index_row, is_complete ? index_complete : note);
    if (noted) state_ = is_complete ? State::complete : State::building;
    return noted;
}

}  // namespace dynamo
