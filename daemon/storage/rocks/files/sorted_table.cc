#include "daemon/storage/rocks/files/sorted_table.h"

#include <lz4.h>
#include <rocksdb/compression_type.h>
#include <rocksdb/table.h>

#include <algorithm>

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

BlockPlace place_in(BytesView value) {
    Decoder in(value);
    return take_place(in);
}

/// Returns nothing if the bytes make no sense.
Bytes uncompress(BytesView stored, std::uint64_t compression) {
    if (compression == rocksdb::kNoCompression) return Bytes(stored);
    Decoder in(stored);
    const std::uint64_t size = in.varint();
    if (in.is_at_end() || size > max_block_bytes) return {};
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

std::optional<std::uint32_t> BlockChecksums::verify(BytesView block, std::uint64_t offset) const {
    constexpr std::uint64_t compression_factor = 0x6b9083d9;
    constexpr unsigned half_bits = 32;
    if (block.size() < block_trailer_bytes) return std::nullopt;
    Decoder in(block);
    const BytesView stored = in.bytes(block.size() - block_trailer_bytes);
    auto sum = static_cast<std::uint32_t>(checksum(stored) ^ (in.fixed(1) * compression_factor));
    if (seed != 0) sum += seed ^ static_cast<std::uint32_t>(offset + (offset >> half_bits));
    return in.fixed(sizeof sum) == sum ? std::optional(sum) : std::nullopt;
}

std::optional<SortedTable::Block> SortedTable::read_block(BlockPlace place) {
    constexpr std::size_t offset_bytes = 4;
    if (place.bytes > max_block_bytes) return std::nullopt;
    const Bytes bytes = file_.read(place.offset, place.bytes + block_trailer_bytes);
    if (bytes.size() < place.bytes + block_trailer_bytes) return std::nullopt;
    const auto sum = footer().checksums.verify(bytes, place.offset);
    if (!sum) return std::nullopt;
    Decoder in(bytes);
    const BytesView stored = in.bytes(place.bytes);
    const std::uint64_t compression = in.fixed(1);
    if (compression != rocksdb::kNoCompression && compression != rocksdb::kLZ4Compression) {
        file_.note_unknown("a kind of compression");
        return std::nullopt;
    }
    Bytes entries = uncompress(stored, compression);
    // The block ends with offsets for a binary search, and their number.
    if (entries.size() < offset_bytes) return std::nullopt;
    Decoder count(BytesView(entries).substr(entries.size() - offset_bytes));
    const std::uint64_t end_bytes = (count.fixed(offset_bytes) + 1) * offset_bytes;
    if (end_bytes > entries.size()) return std::nullopt;
    entries.resize(entries.size() - end_bytes);
    return Block{std::move(entries), *sum};
}

std::optional<SortedTable::Entries> SortedTable::read_entries(BlockPlace place) {
    const auto block = read_block(place);
    if (!block) return std::nullopt;
    Entries entries;
    Decoder in(block->entries);
    for (Bytes name; !in.is_at_end();) {
        const BytesView value = take_entry(in, name);
        entries.emplace(name, value);
    }
    if (in.has_failed()) return std::nullopt;
    return entries;
}

/// Its places are taken even if the rest is damaged. If they are wrong, no block has its checksum.
///
///     format 5    u8 kind of checksum, the places of the list of meta blocks and of the index
///     format 6    u8 kind of checksum, a mark, u32 checksum, u32 seed, u32 size of that list
///     both        padding, u32 format, a magic number
const SortedTable::Footer& SortedTable::footer() {
    using namespace std::string_view_literals;
    constexpr BytesView magic = "\xf7\xcf\xf4\x85\xb7\x41\xe2\x88";
    constexpr BytesView mark_of_seed = "\x3e\0\x7a\0"sv;
    constexpr std::uint32_t format_with_seed = 6;
    constexpr std::size_t field_bytes = 4;
    if (footer_) return *footer_;
    Footer& found = footer_.emplace();
    if (file_.size() < footer_bytes) return found;
    const std::uint64_t offset = file_.size() - footer_bytes;
    const Bytes bytes = file_.read(offset, footer_bytes);
    Decoder in(bytes);
    const bool has_known_checksum = in.fixed(1) == rocksdb::kXXH3;
    std::uint32_t format = written_table_format;
    if (in.rest().starts_with(mark_of_seed)) {
        format = format_with_seed;
        in.bytes(mark_of_seed.size() + field_bytes);
        found.checksums.seed = static_cast<std::uint32_t>(in.fixed(field_bytes));
        const std::uint64_t list_bytes = in.fixed(field_bytes);
        found.meta_blocks = {offset - block_trailer_bytes - list_bytes, list_bytes};
    } else {
        found.meta_blocks = take_place(in);
        found.index = take_place(in);
    }
    Bytes end;
    append_fixed(end, format, field_bytes);
    if (has_known_checksum && bytes.ends_with(end.append(magic))) found.format = format;
    return found;
}

std::optional<BlockPlace> SortedTable::index() {
    if (footer().index) return footer().index;
    const auto list = read_entries(footer().meta_blocks);
    if (!list || !list->contains("rocksdb.index")) return std::nullopt;
    return place_in(list->at("rocksdb.index"));
}

std::optional<BlockChecksums> SortedTable::checksums() {
    return footer().format ? std::optional(footer().checksums) : std::nullopt;
}

bool SortedTable::has_known_layout() {
    if (!footer().format) return false;
    auto list = read_entries(footer().meta_blocks);
    auto properties = list ? read_entries(place_in((*list)["rocksdb.properties"])) : std::nullopt;
    return !properties || Decoder((*properties)["rocksdb.block.based.table.index.type"]).fixed(1) ==
                              rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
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
    if (const auto top = index(); !top || !add_indexed(*top, parts)) return std::nullopt;
    std::vector<BlockPlace> blocks;
    for (const BlockPlace part : parts)
        if (!add_indexed(part, blocks)) return std::nullopt;
    return blocks;
}

std::optional<std::vector<Update>> SortedTable::drops() {
    const auto list = read_entries(footer().meta_blocks);
    if (!list) return std::nullopt;
    std::vector<Update> found;
    const auto add = [&](const Update& drop) { found.push_back(drop); };
    const auto place = list->find("rocksdb.range_del");
    if (place != list->end() && !read(place_in(place->second), add)) return std::nullopt;
    return found;
}

bool SortedTable::has_intact_metadata() {
    const auto list = read_entries(footer().meta_blocks);
    const auto top = index();
    if (!footer().format || !list || !top || !read_block(*top)) return false;
    return std::ranges::all_of(*list, [this](const auto& entry) {
        const auto& [name, place] = entry;
        return (name != "rocksdb.properties" && name != "rocksdb.range_del") ||
               read_block(place_in(place));
    });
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
