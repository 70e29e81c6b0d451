// A page of one of Berkeley DB's B-trees, read without the library (its src/dbinc/db_page.h).
//
//     u64 LSN | u32 number, previous, next | u16 entries, start of items | u8 level, type |
//     checksum u16 offset of each item ──►        free        ◄── items: u16 size, u8 type, bytes
//
// On a leaf, keys and values alternate. A large item is only a reference to a chain of overflow
// pages. Any bytes may be given: nothing is read outside of them.
//
// Threads: thread-safe
#pragma once

#include <filesystem>
#include <optional>
#include <vector>

#include "daemon/storage/format/table_files.h"
#include "daemon/storage/row_rules.h"
#include "daemon/storage/salvage/correction.h"

namespace dynamo {

inline constexpr std::size_t min_page_bytes = 512;
inline constexpr std::size_t max_page_bytes = 65536;

class Page {
  public:
    enum class Type : std::uint8_t { free = 0, inner = 3, leaf = 5, overflow = 7, meta = 9 };
    static constexpr std::size_t head_bytes = 32;

    struct Item {
        BytesView bytes;             ///< if it is on this page
        std::uint32_t overflow = 0;  ///< otherwise its first page
        std::uint32_t total_bytes = 0;
        std::size_t space_bytes = 0;  ///< that it takes on this page
    };

    explicit Page(BytesView bytes) : bytes_(bytes) {}

    [[nodiscard]] Lsn lsn() const { return make_lsn(native_at(bytes_, 0), native_at(bytes_, 4)); }
    [[nodiscard]] std::uint32_t number() const { return native_at(bytes_, 8); }
    [[nodiscard]] std::uint32_t previous() const { return native_at(bytes_, 12); }
    [[nodiscard]] std::uint32_t next() const { return native_at(bytes_, 16); }
    [[nodiscard]] std::size_t entries() const { return native_at<std::uint16_t>(bytes_, 20); }
    [[nodiscard]] Type type() const { return Type{native_at<std::uint8_t>(bytes_, 25)}; }
    /// Returns the bytes that the items of a leaf take together.
    [[nodiscard]] std::size_t item_bytes() const;
    /// Returns none if the index or the item is invalid, or lies in the free space, which has
    /// remains of old rows.
    [[nodiscard]] std::optional<Item> item(std::size_t index) const;
    /// Returns an overflow page's part of its item.
    [[nodiscard]] BytesView overflow_bytes() const;

    /// Returns whether it looks like a page that was never written; the library does not check it.
    [[nodiscard]] bool is_blank() const {
        return lsn() == 0 && number() == 0 && type() == Type::free;
    }
    [[nodiscard]] bool has_right_checksum() const;
    /// Returns what the page may have been, if one byte is wrong. Their checksums are cleared.
    [[nodiscard]] std::vector<Bytes> corrected() const;
    /// Returns whether its keys can be of the table.
    [[nodiscard]] bool may_be_of(Table table, const RowRules& rules) const;

  private:
    BytesView bytes_;
};

struct MetaPage {
    std::uint32_t page_bytes = 0;
    std::uint32_t last_page = 0;
    Bytes id;  ///< by which the library tells files apart, in its cache and in the log
};
/// Returns none unless the bytes begin with the intact first page of a B-tree.
[[nodiscard]] std::optional<MetaPage> parse_meta_page(BytesView bytes);
[[nodiscard]] Result<std::optional<MetaPage>> read_meta_page(const std::filesystem::path& path);

}  // namespace dynamo
