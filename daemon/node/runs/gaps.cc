#include "daemon/node/runs/gaps.h"

#include <algorithm>
#include <functional>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::size_t look_ups_per_seek = 4;
/// A run may begin at a record.
constexpr std::size_t free_seeks = 2;
/// Fewer rows say little about their density.
constexpr std::size_t min_rows_sampled = 64;
/// Chosen keys can lie close together, and must not cost the memory of a huge tree.
constexpr std::uint64_t max_runs_expected = 1024;

/// Positions are spread evenly, so the part of the partition that a run spans gives its size.
void expect_records(Trees& trees, std::span<const RecordLocation> run) {
    if (run.size() < min_rows_sampled) return;
    const std::uint64_t spanned =
        big_endian_at(run.back().row, 0) - big_endian_at(run.front().row, 0);
    const std::uint64_t whole = UINT64_MAX >> trees.partition_bits();
    const std::uint64_t runs = whole / std::max(spanned, whole / max_runs_expected);
    trees.expect(run.front().partition, runs * run.size());
}

}  // namespace

Gaps::Gaps(LocalStore& store, std::span<const RecordLocation> run)
    : store_(store),
      is_sorted_(std::ranges::adjacent_find(run, std::greater_equal(), &RecordLocation::row) ==
                 run.end()) {
    if (!run.empty()) end_ = run.back().row + '\0';
    if (is_sorted_) expect_records(store.trees(), run);
}

bool Gaps::contain(const RecordLocation& slot) {
    if (!is_sorted_) return false;
    if (!is_last_gap_ && slot.row > next_record_ &&
        seeks_ < free_seeks + found_ / look_ups_per_seek)
        seek(slot);
    const bool is_in_gap = is_last_gap_ || slot.row < next_record_;
    if (is_in_gap) ++found_;
    return is_in_gap;
}

void Gaps::seek(const RecordLocation& slot) {
    ++seeks_;
    next_record_.clear();
    const auto scanned =
        store_.scan_objects(slot.partition, slot.row, end_, [this](BytesView row, BytesView) {
            next_record_ = row;
            return false;
        });
    is_last_gap_ = scanned && next_record_.empty();
}

}  // namespace dynamo
