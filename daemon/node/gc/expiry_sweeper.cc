#include "daemon/node/gc/expiry_sweeper.h"

#include <algorithm>
#include <iterator>

#include "daemon/node/local/partition_key.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo {
namespace {

constexpr Duration sweep_interval = std::chrono::milliseconds(500);
constexpr WallMs sweep_retry_ms = 10'000;
// A step takes a millisecond or two.
constexpr std::size_t max_swept_positions = 128;
constexpr std::size_t max_swept_bytes = 1U << 20;
constexpr std::size_t max_scanned_rows = 1024;

}  // namespace

void ExpirySweeper::tick() {
    const Instant now = runtime_.now.instant;
    if (now < next_step_) return;
    has_work_ = false;
    next_step_ = now + sweep_interval;
    const WallMs by = runtime_.expired_by();
    // To drop a value takes room in the log first.
    if (by == 0 || runtime_.load.refuse_deletes || !store_.hints_counted()) return;
    // A retry that was set under a wrong time would come late by as much.
    if (by + sweep_retry_ms < postponed_by_) {
        postponed_by_ = 0;
        store_.timers().forget_all();
    }
    if (due_.empty()) std::ranges::copy(store_.timers().take_due(by), std::back_inserter(due_));
    if (due_.empty()) scan_some(by);
    if (!due_.empty()) sweep_some(by);
}

void ExpirySweeper::rolled_back() {
    due_.clear();
    scan_.reset();
    store_.timers().forget_all();
    // The next commit would fail too, and with it the requests that share it.
    next_step_ = runtime_.now.instant + sweep_interval;
}

void ExpirySweeper::sweep_some(WallMs by) {
    std::size_t bytes = 0;
    for (std::size_t left = max_swept_positions;
         left > 0 && bytes < max_swept_bytes && !due_.empty(); --left) {
        const std::uint64_t position = due_.front();
        due_.pop_front();
        const auto read = sweep(position, by);
        bytes += read.value_or(0);
        if (read) continue;
        postponed_by_ = std::max(postponed_by_, by);
        store_.timers().add(position, by + sweep_retry_ms);
        runtime_.log_rarely("sweep", Severity::error,
                            "an expired value cannot be dropped: " + read.error().message);
    }
    has_work_ = true;
    next_step_ = runtime_.now.instant + Duration(1);
}

Result<std::vector<RecordLocation>> ExpirySweeper::find(std::uint64_t position, WallMs by) {
    const std::uint16_t partition = runtime_.routes.partition_of({position});
    Bytes prefix;
    append_big_endian(prefix, position);
    const Bytes end = prefix_end(prefix);
    std::vector<RecordLocation> found;
    auto scanned = store_.reducible().scan(partition, prefix, end,
                                           [&](BytesView row, const Reducible::Entry& entry) {
                                               if (entry.due > by)
                                                   store_.timers().add(position, entry.due);
                                               else
                                                   found.push_back({partition, {}, Bytes(row)});
                                               return true;
                                           });
    for (const NodeId& owner : store_.hint_owners()) {
        if (!scanned) break;
        scanned = store_.scan_hints(owner, prefix, end, [&](BytesView row, BytesView) {
            found.push_back({partition, owner, Bytes(row)});
            return true;
        });
    }
    if (!scanned) return std::unexpected(scanned.error());
    return found;
}

Result<std::size_t> ExpirySweeper::sweep(std::uint64_t position, WallMs by) {
    const auto found = find(position, by);
    if (!found) return std::unexpected(found.error());
    std::size_t bytes = 0;
    for (const RecordLocation& slot : *found) {
        const auto swept = store_.drop_expired(slot, by);
        if (!swept) return std::unexpected(swept.error());
        bytes += swept->bytes_read;
        if (swept->next_end == by + 1) postponed_by_ = std::max(postponed_by_, by);
        if (swept->next_end != 0) store_.timers().add(position, swept->next_end);
    }
    return bytes;
}

void ExpirySweeper::scan_some(WallMs by) {
    if (!scan_ && store_.timers().take_missing(by)) scan_ = Scan{};
    if (!scan_) return;
    const Instant now = runtime_.now.instant;
    const Instant ready = runtime_.throttle.ready(BackgroundThrottle::Kind::trees, now);
    if (ready <= now) {
        const bool is_at_hints = scan_->partition >= runtime_.routes.partitions();
        if (!(is_at_hints ? scan_hints(*scan_) : scan_records(*scan_, by))) return;
        if (is_at_hints && scan_->next.empty()) scan_.reset();
    }
    has_work_ = true;
    next_step_ = std::max(ready, now + Duration(1));
}

Result<void> ExpirySweeper::scan_records(Scan& scan, WallMs by) {
    const auto next = store_.reducible().next(scan.partition);
    if (!next) return std::unexpected(next.error());
    if (*next != scan.partition) scan = {next->value_or(runtime_.routes.partitions())};
    if (!*next) return {};
    std::size_t rows = 0;
    Scan after{scan.partition + 1};
    const auto visit = [&](BytesView row, const Reducible::Entry& entry) {
        if (rows++ == max_scanned_rows) {
            after = {scan.partition, Bytes(row)};
            return false;
        }
        if (row.size() <= position_bytes) return true;
        if (entry.due > by)
            store_.timers().add(big_endian_at(row, 0), entry.due);
        else
            due_.push_back(big_endian_at(row, 0));
        return true;
    };
    if (auto scanned = store_.reducible().scan(**next, scan.next, {}, visit); !scanned)
        return scanned;
    // An entry is about as long as a key, and costs less than a record.
    constexpr std::size_t bytes_per_entry = 64;
    runtime_.throttle.spend(BackgroundThrottle::Kind::trees, due_.size(), rows * bytes_per_entry,
                            runtime_.now.instant);
    scan = std::move(after);
    return {};
}

Result<void> ExpirySweeper::scan_hints(Scan& scan) {
    std::size_t bytes = 0;
    Bytes next;
    const auto visit = [&](BytesView key, BytesView record) {
        if (due_.size() == max_scanned_rows || bytes > max_swept_bytes) {
            next = key;
            return false;
        }
        bytes += record.size();
        if (key.size() > owner_bytes + position_bytes)
            due_.push_back(big_endian_at(key, owner_bytes));
        return true;
    };
    if (auto scanned = store_.storage().scan(Table::hints(), scan.next, {}, visit); !scanned)
        return scanned;
    runtime_.throttle.spend(BackgroundThrottle::Kind::trees, due_.size(), bytes,
                            runtime_.now.instant);
    scan.next = std::move(next);
    return {};
}

}  // namespace dynamo
