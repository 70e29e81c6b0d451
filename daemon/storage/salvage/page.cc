#include "daemon/storage/salvage/page.h"

#include <bit>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/files.h"
#include "daemon/fs/input_file.h"
#include "daemon/storage/format/checksum.h"

namespace dynamo {
namespace {

constexpr std::size_t page_checksum_at = 28;
/// The checksum of the first page covers only its first sector.
constexpr std::size_t meta_checksum_at = 492;
constexpr std::uint32_t btree_magic = 0x053162;
constexpr std::size_t sum_bytes = 4;

/// The checksum is computed with zeros in its own place.
bool has_checksum_at(BytesView bytes, std::size_t at) {
    if (bytes.size() < at + sum_bytes) return false;
    const std::uint32_t stored = native_at(bytes, at);
    std::uint32_t own_part = bdb_checksum(bytes.substr(at, sum_bytes));
    std::uint32_t power = 33;
    for (std::size_t places = bytes.size() - at - sum_bytes; places > 0;
         places /= 2, power *= power)
        if (places % 2 == 1) own_part *= power;
    return bdb_checksum(bytes) - own_part == stored;
}

}  // namespace

std::size_t Page::item_bytes() const {
    const std::size_t start = native_at<std::uint16_t>(bytes_, 22);
    // The end of a page of 64 KiB does not fit into 16 bits.
    return start == 0 ? 0 : bytes_.size() - std::min(start, bytes_.size());
}

std::optional<Page::Item> Page::item(std::size_t index) const {
    constexpr std::uint8_t on_page = 1;
    constexpr std::uint8_t on_overflow_pages = 3;
    constexpr std::uint8_t deleted = 0x80;
    constexpr std::size_t reference_bytes = 12;
    const std::size_t at = native_at<std::uint16_t>(bytes_, head_bytes + 2 * index);
    if (index >= entries() || at < head_bytes || at < bytes_.size() - item_bytes())
        return std::nullopt;
    const auto flags = native_at<std::uint8_t>(bytes_, at + 2);
    // An item has that flag only in the middle of an erase. The log says whether that was
    // committed.
    const auto kind = static_cast<std::uint8_t>(flags & ~deleted);
    Item item;
    if (kind == on_overflow_pages && at + reference_bytes <= bytes_.size()) {
        item.overflow = native_at(bytes_, at + 4);
        item.total_bytes = native_at(bytes_, at + 8);
        item.space_bytes = reference_bytes;
        return item.overflow == 0 ? std::nullopt : std::optional(item);
    }
    // An inner page has a page number and a count before each key.
    const std::size_t before = type() == Type::inner ? reference_bytes : 3;
    const std::size_t size = native_at<std::uint16_t>(bytes_, at);
    if (kind != on_page || at + before + size > bytes_.size()) return std::nullopt;
    item.bytes = bytes_.substr(at + before, size);
    item.space_bytes = (before + size + 3) / 4 * 4;
    return item;
}

BytesView Page::overflow_bytes() const {
    return bytes_.substr(std::min(head_bytes, bytes_.size()), native_at<std::uint16_t>(bytes_, 22));
}

bool Page::has_right_checksum() const {
    return type() == Type::meta
               ? has_checksum_at(bytes_.substr(0, min_page_bytes), meta_checksum_at)
               : has_checksum_at(bytes_, page_checksum_at);
}

std::vector<Bytes> Page::corrected() const {
    Bytes cleared(bytes_);
    if (cleared.size() < head_bytes) return {};
    cleared.replace(page_checksum_at, sum_bytes, sum_bytes, '\0');
    return corrections(cleared, native_at(bytes_, page_checksum_at));
}

bool Page::may_be_of(Table table, const RowRules& rules) const {
    if (type() != Type::leaf && type() != Type::inner) return true;
    // The first key of an inner page has no meaning.
    const auto key = item(type() == Type::inner ? 1 : 0);
    return !key || key->overflow != 0 || rules.may_hold(table, key->bytes);
}

std::optional<MetaPage> parse_meta_page(BytesView bytes) {
    const Page page(bytes);
    if (bytes.size() < min_page_bytes) return std::nullopt;
    const MetaPage meta{native_at(bytes, 20), native_at(bytes, 32), Bytes(bytes.substr(52, 20))};
    const bool is_valid = page.type() == Page::Type::meta && page.number() == 0 &&
                          native_at(bytes, 12) == btree_magic && page.has_right_checksum() &&
                          std::has_single_bit(meta.page_bytes) &&
                          meta.page_bytes >= min_page_bytes && meta.page_bytes <= max_page_bytes;
    return is_valid ? std::optional(meta) : std::nullopt;
}

Result<std::optional<MetaPage>> read_meta_page(const std::filesystem::path& path) {
    Result<Bytes> bytes;
    if (const auto file = InputFile::open(path))
        bytes = file->read(0, min_page_bytes);
    else
        bytes = std::unexpected(file.error());
    keep_descriptors_aside();
    if (!bytes) return std::unexpected(bytes.error());
    return parse_meta_page(*bytes);
}

}  // namespace dynamo
