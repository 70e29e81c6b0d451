#include "libdynamo/admin/run_listing.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>
#include <utility>
#include <vector>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

/// Fewer keys say little about the size of their partition.
constexpr std::size_t min_keys_sampled = 100;
/// Keys can be chosen to lie close together, and no tree is that deep.
constexpr unsigned max_run_level = 10;

std::string without_tag(const std::string& cursor) { return cursor.substr(0, cursor.find('.')); }

/// Returns the position at which a range begins, if the ring is cut into 2^bits of them.
std::uint64_t start_of_range(std::uint64_t range, unsigned bits) {
    return bits == 0 ? 0 : range << (64 - bits);
}

std::uint64_t position_of_place(const ListingPlace& place, unsigned partition_bits) {
    Bytes position = place.row;
    position.resize(sizeof(std::uint64_t));
    return std::max(start_of_range(place.partition, partition_bits), big_endian(position));
}

}  // namespace

Result<KeyPage> RunListing::keys(const KeyQuery& query) {
    if (runs_) return page_of_run(query);
    auto page = client_.keys(query);
    if (page && page->keys.size() >= min_keys_sampled && !page->cursor.empty())
        begin_runs(query, *page);
    return page;
}

/// Client::keys() has accepted or made the cursor.
ListingPlace RunListing::place_at(const std::string& cursor) const {
    Listing query;
    query.cursor = without_tag(cursor);
    return place_of(query, ring_->partitions).value_or(ListingPlace{});
}

/// Positions are spread evenly, so the part of a partition that the page spans gives its size.
void RunListing::begin_runs(const KeyQuery& query, const KeyPage& page) {
    const auto ring = client_.cached_ring();
    if (!ring) return;
    ring_ = *ring;
    const auto bits = static_cast<unsigned>(std::countr_zero(ring_->partitions));
    const std::uint64_t spanned = position_of_place(place_at(page.cursor), bits) -
                                  position_of_place(place_at(query.cursor), bits);
    if (spanned == 0) return;
    const double pages =
        std::ldexp(1.0, static_cast<int>(64 - bits)) / static_cast<double>(spanned);
    PartitionSize size{.records = pages * static_cast<double>(page.keys.size())};
    for (const KeyInfo& info : page.keys)
        size.bytes += pages * static_cast<double>(info.key.size() + info.bytes);
    const auto level = RunReader::level_for(size);
    if (!level || *level > max_run_level) return;
    std::vector<unsigned> partitions(ring_->partitions);
    std::iota(partitions.begin(), partitions.end(), 0U);
    runs_.emplace(client_, *ring_, std::move(partitions), *level, query.r,
                  RunReader::Content::counts);
}

Result<KeyPage> RunListing::page_of_run(const KeyQuery& query) {
    const unsigned level = runs_->level();
    const auto partition_bits = static_cast<unsigned>(std::countr_zero(ring_->partitions));
    const unsigned bits = partition_bits + level;
    const ListingPlace place = place_at(query.cursor);
    const std::uint64_t position = position_of_place(place, partition_bits);
    const std::uint64_t range = bits == 0 ? 0 : position >> (64 - bits);
    const auto node = static_cast<std::uint32_t>(range & ((1ULL << level) - 1));

    const bool is_at_start =
        position == start_of_range(range, bits) && place.row.size() <= sizeof(std::uint64_t);
    Result<KeyPage> page;
    if (auto run = is_at_start ? runs_->take(place.partition, node) : std::nullopt) {
        page->keys = std::move(*run);
    } else {
        KeyQuery within = query;
        within.partition = place.partition;
        within.tree_level = level;
        within.tree_node = node;
        within.cursor = without_tag(query.cursor);
        page = client_.keys(within);
        if (!page) return page;
    }
    page->cursor = without_tag(page->cursor);
    if (page->cursor.empty() && (range + 1) >> bits == 0) {
        ListingPlace next{static_cast<unsigned>((range + 1) >> level), {}};
        append_big_endian(next.row, start_of_range(range + 1, bits));
        page->cursor = to_text(next);
    }
    if (!page->cursor.empty()) page->cursor += query.cursor.substr(query.cursor.find('.'));
    return page;
}

}  // namespace dynamo
