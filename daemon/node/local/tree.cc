#include "daemon/node/local/tree.h"

#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

std::uint64_t position_of_row(BytesView row) {
    DYN_CHECK(row.size() >= position_bytes);
    return big_endian_at(row, 0);
}

Bytes row_at(std::uint64_t position) {
    Bytes row;
    append_big_endian(row, position);
    return row;
}

/// Returns `count` bits of the position, from `skipped` on.
std::uint64_t bits(std::uint64_t position, unsigned skipped, unsigned count) {
    return count == 0 ? 0 : position << skipped >> (64 - count);
}

}  // namespace

void append_sum(Bytes& out, const TreeSum& sum) {
    append_big_endian(out, sum.high);
    append_big_endian(out, sum.low);
}

Tree::Tree(unsigned partition_bits, unsigned depth)
    : partition_bits_(partition_bits), depth_(depth), leaves_(std::size_t{1} << depth) {
    DYN_CHECK(depth <= max_tree_depth && partition_bits + depth <= 64);
}

std::uint32_t node_over(unsigned partition_bits, unsigned level, BytesView row) {
    return static_cast<std::uint32_t>(bits(position_of_row(row), partition_bits, level));
}

TreeSum Tree::node(unsigned level, std::uint32_t index) const {
    DYN_CHECK(level <= depth_ && index < std::uint32_t{1} << level);
    const std::size_t under = std::size_t{1} << (depth_ - level);
    TreeSum sum;
    for (std::size_t i = 0; i < under; ++i) sum += leaves_[index * under + i];
    return sum;
}

RowRange rows_under(unsigned partition_bits, std::uint16_t partition, unsigned level,
                    std::uint32_t index) {
    const unsigned used = partition_bits + level;
    if (used == 0) return {row_at(0), {}};
    const std::uint64_t node = std::uint64_t{partition} << level | index;
    const bool is_last = index + 1 == std::uint32_t{1} << level;
    return {row_at(node << (64 - used)), is_last ? Bytes{} : row_at((node + 1) << (64 - used))};
}

}  // namespace dynamo
