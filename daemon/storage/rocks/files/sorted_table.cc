#include "daemon/storage/rocks/files/sorted_table.h"

#include <lz4.h>
#include <rocksdb/compression_type.h>
#include <rocksdb/table.h>

#include "daemon/storage/rocks/files/coding.h"
#include "libdynamo/base/hash.h"

namespace dynamo::rocks {
namespace {

/// Behind each block: u8 compression, u32 checksum.
constexpr std::size_t block_trailer_bytes = 5;
/// Behind each key: u8 kind, u56 sequence.
constexpr std::size_t key_trailer_bytes = 8;
constexpr std::size_t footer_bytes = 53;
constexpr std::uint64_t max_block_bytes = 2 * max_row_value_bytes;

BlockPlace take_place(Decoder& in) { return {in.varint(), in.varint()}; }

/// Returns nothing if the bytes make no sense.
Bytes uncompress(BytesView stored, std::uint64_t compression) {
    if (compression == rocksdb::kNoCompression) return Bytes(stored);
    Decoder in(stored);
    const std::uint64_t size = in.varint();
    if (compression != rocksdb::kLZ4Compression || in.is_at_end() || size > max_block_bytes)
        return {};
    Bytes plain(size, '\0');
    const int made = LZ4_decompress_safe(
        in.rest().data(), plain.data(), static_cast<int>(in.rest().size()), static_cast<int>(size));
    if (made != std::ssize(plain)) return {};
    return plain;
}

/// An entry stores only what its key does not share with the one before, which is in `key`.
/// Returns its value.
BytesView take_entry(Decoder& in, Bytes& key) {
    const std::uint64_t shared_bytes = in.varint();
    const std::uint64_t own_bytes = in.varint();
    const std::uint64_t value_bytes = in.varint();
    if (shared_bytes > key.size()) {
        in.fail();
        return {};
    }
    key.resize(shared_bytes);
    key += in.bytes(own_bytes);
    return in.bytes(value_bytes);
}

}  // namespace

std::optional<SortedTable::Block> SortedTable::read_block(BlockPlace place) {
    constexpr std::uint64_t compression_factor = 0x6b9083d9;
    constexpr std::size_t offset_bytes = 4;
    if (place.bytes > max_block_bytes) return std::nullopt;
    const Bytes bytes = file_.read(place.offset, place.bytes + block_trailer_bytes);
    Decoder in(bytes);
    const BytesView stored = in.bytes(place.bytes);
    const std::uint64_t compression = in.fixed(1);
    const auto sum =
        static_cast<std::uint32_t>(checksum(stored) ^ (compression * compression_factor));
    if (in.fixed(sizeof sum) != sum || in.has_failed()) return std::nullopt;
    Bytes entries = uncompress(stored, compression);
    // The block ends with offsets for a binary search, and their number.
    if (entries.size() < offset_bytes) return std::nullopt;
    Decoder count(BytesView(entries).substr(entries.size() - offset_bytes));
    const std::uint64_t end_bytes = (count.fixed(offset_bytes) + 1) * offset_bytes;
    if (end_bytes > entries.size()) return std::nullopt;
    entries.resize(entries.size() - end_bytes);
    return Block{std::move(entries), sum};
}

/// It has no checksum. If it is damaged, those of its blocks fail.
SortedTable::Footer SortedTable::read_footer() {
    if (file_.size() < footer_bytes) return {};
    const Bytes bytes = file_.read(file_.size() - footer_bytes, footer_bytes);
    Decoder in(bytes);
    in.fixed(1);  // the kind of checksum
    return {take_place(in), take_place(in)};
}

bool SortedTable::add_indexed(BlockPlace index, std::vector<BlockPlace>& places) {
    const auto block = read_block(index);
    if (!block) return false;
    Decoder in(block->entries);
    while (!in.is_at_end()) {
        // Here keys share nothing, and values have no length.
        if (in.varint() != 0) return false;
        in.sized();
        places.push_back(take_place(in));
    }
    return !in.has_failed();
}

std::optional<std::vector<BlockPlace>> SortedTable::data_blocks() {
    std::vector<BlockPlace> parts;
    if (!add_indexed(read_footer().index, parts)) return std::nullopt;
    std::vector<BlockPlace> blocks;
    for (const BlockPlace part : parts)
        if (!add_indexed(part, blocks)) return std::nullopt;
    return blocks;
}

std::optional<std::vector<Update>> SortedTable::drops() {
    const auto list = read_block(read_footer().meta_blocks);
    if (!list) return std::nullopt;
    std::vector<Update> found;
    const auto add = [&](const Update& drop) { found.push_back(drop); };
    Decoder in(list->entries);
    for (Bytes name; !in.is_at_end();) {
        Decoder value(take_entry(in, name));
        if (name == "rocksdb.range_del" && !read(take_place(value), add)) return std::nullopt;
    }
    if (in.has_failed()) return std::nullopt;
    return found;
}

bool SortedTable::has_intact_metadata() {
    using namespace std::string_view_literals;
    constexpr BytesView version_and_magic = "\x05\0\0\0\xf7\xcf\xf4\x85\xb7\x41\xe2\x88"sv;
    if (file_.size() < footer_bytes) return false;
    const Bytes bytes = file_.read(file_.size() - footer_bytes, footer_bytes);
    if (!bytes.starts_with(rocksdb::kXXH3) || !bytes.ends_with(version_and_magic)) return false;
    const Footer footer = read_footer();
    const auto list = read_block(footer.meta_blocks);
    if (!list || !read_block(footer.index)) return false;
    Decoder in(list->entries);
    for (Bytes name; !in.is_at_end();) {
        Decoder value(take_entry(in, name));
        if ((name == "rocksdb.properties" || name == "rocksdb.range_del") &&
            !read_block(take_place(value)))
            return false;
    }
    return !in.has_failed();
}

std::optional<std::uint32_t> SortedTable::read(BlockPlace place,
                                               const std::function<void(const Update&)>& visit) {
    const auto block = read_block(place);
    if (!block) return std::nullopt;
    Decoder in(block->entries);
    Update update;
    for (Bytes key; !in.is_at_end();) {
        update.value = take_entry(in, key);
        if (in.has_failed() || key.size() < key_trailer_bytes) return std::nullopt;
        Decoder parts(key);
        update.key = parts.bytes(key.size() - key_trailer_bytes);
        update.kind = static_cast<Update::Kind>(parts.fixed(1));
        update.sequence = parts.fixed(key_trailer_bytes - 1);
        visit(update);
    }
    return block->checksum;
}

}  // namespace dynamo::rocks
