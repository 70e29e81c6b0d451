#include "daemon/storage/rocks/salvage/carving.h"

#include <rocksdb/compression_type.h>

#include "daemon/storage/rocks/files/coding.h"

namespace dynamo::rocks {
namespace {

/// Entries, then u32 offsets of some of them, the first of which is 0, then the number of those.
void skip_plain_block(Decoder& in) {
    constexpr BytesView first_offset("\0\0\0\0", 4);
    std::uint64_t entries = 0;
    std::uint64_t key_bytes = 0;
    for (; !in.is_at_end() && !in.rest().starts_with(first_offset); ++entries) {
        const std::uint64_t shared_bytes = in.varint();
        const std::uint64_t own_bytes = in.varint();
        const std::uint64_t value_bytes = in.varint();
        if (shared_bytes > key_bytes || own_bytes == 0) in.fail();
        key_bytes = shared_bytes + own_bytes;
        in.bytes(own_bytes);
        in.bytes(value_bytes);
    }
    in.bytes(first_offset.size());
    for (std::uint64_t offsets = 1; offsets <= entries; ++offsets)
        if (in.fixed(first_offset.size()) == offsets) return;
    in.fail();
}

constexpr std::uint64_t nibble_values = 16;

/// The highest value of the nibble, and of each byte, says that another byte follows.
std::uint64_t take_lz4_length(Decoder& in, std::uint64_t nibble) {
    std::uint64_t length = nibble;
    for (bool has_more = nibble == nibble_values - 1; has_more;) {
        const std::uint64_t byte = in.fixed(1);
        length += byte;
        has_more = byte == UINT8_MAX;
    }
    return length;
}

/// The plain size, then literals and matches in turn. liblz4 has no safe call that finds their end.
void skip_lz4_block(Decoder& in) {
    constexpr std::uint64_t min_match_bytes = 4;
    const std::uint64_t size = in.varint();
    std::uint64_t made = 0;
    while (!in.has_failed()) {
        const std::uint64_t token = in.fixed(1);
        made += in.bytes(take_lz4_length(in, token / nibble_values)).size();
        if (made == size) return;
        const std::uint64_t distance = in.fixed(2);
        if (made > size || distance == 0 || distance > made) in.fail();
        made += min_match_bytes + take_lz4_length(in, token % nibble_values);
    }
}

/// Returns the size of the block that the bytes seem to begin with.
std::optional<std::uint64_t> guess_block_size(BytesView bytes) {
    // The first key shares nothing, and no plain size is 0.
    const bool is_plain = bytes.starts_with('\0');
    Decoder in(bytes);
    if (is_plain)
        skip_plain_block(in);
    else
        skip_lz4_block(in);
    if (!in.rest().starts_with(is_plain ? rocksdb::kNoCompression : rocksdb::kLZ4Compression))
        return std::nullopt;
    return bytes.size() - in.rest().size();
}

/// The index and the properties are blocks too, but their keys end in no kind and sequence.
bool is_data_block(SortedTable& table, BlockPlace place, const KeyRange& keys) {
    constexpr std::uint64_t max_sequence = std::uint64_t{1} << 48;
    bool has_only_rows = true;
    const auto check = [&](const Update& update) {
        if (update.kind > Update::Kind::merge || update.sequence > max_sequence ||
            update.key < keys.first || update.key >= keys.end)
            has_only_rows = false;
    };
    return table.read(place, check) && has_only_rows;
}

}  // namespace

std::vector<BlockPlace> carve_data_blocks(SortedTable& table, const KeyRange& keys) {
    const Bytes file = table.file().read(0, table.file().size());
    std::vector<BlockPlace> blocks;
    for (std::uint64_t offset = 0; offset < file.size();) {
        const auto size = guess_block_size(BytesView(file).substr(offset));
        if (size && is_data_block(table, {offset, *size}, keys)) {
            blocks.push_back({offset, *size});
            offset += *size;
        } else {
            ++offset;
        }
    }
    return blocks;
}

}  // namespace dynamo::rocks
