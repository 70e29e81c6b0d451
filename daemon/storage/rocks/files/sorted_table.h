// Reads a table file of RocksDB (*.sst) one block at a time. Each block has its own checksum.
//
//     data blocks │ filters │ index │ drops │ properties │ list of the meta blocks │ footer
//
// It knows the variant that database.cc chooses: format 5, LZ4, XXH3, an index of two levels. It
// also knows that variant in format 6, which release 0.14.0 wrote with RocksDB 9. There the footer
// has a part of each checksum, so no block of such a file is found without its footer.
//
// Threads: one owner at a time
// Errors:  none or false for damage; read errors and unknown content are the directory's
#pragma once

#include <functional>
#include <map>

#include "daemon/storage/rocks/files/directory.h"
#include "daemon/storage/rocks/files/keys.h"

namespace dynamo::rocks {

inline constexpr std::uint32_t written_table_format = 5;

struct BlockPlace {
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
};

/// How the checksums of one file's blocks are made.
struct BlockChecksums {
    std::uint32_t seed = 0;  ///< from format 6 on; with it, a checksum depends on the offset

    /// `block` includes its trailer. Returns its checksum, or none if that is wrong.
    [[nodiscard]] std::optional<std::uint32_t> verify(BytesView block, std::uint64_t offset) const;
};

class SortedTable {
  public:
    SortedTable(StoreDirectory& directory, std::uint64_t number)
        : file_(directory, numbered(number, table_suffix)) {}

    [[nodiscard]] StoreFile& file() { return file_; }
    /// Returns none if the footer is damaged, or of an unknown variant.
    [[nodiscard]] std::optional<BlockChecksums> checksums();
    /// Returns whether the footer is one that this release writes.
    [[nodiscard]] bool has_written_format() { return footer().format == written_table_format; }
    /// Returns whether the footer and the index are of a known variant, unless they are damaged.
    [[nodiscard]] bool has_known_layout();
    /// Returns them as the index has them, in the order of their keys.
    [[nodiscard]] std::optional<std::vector<BlockPlace>> data_blocks();
    [[nodiscard]] std::optional<std::vector<Update>> drops();
    /// Checks the footer, the top of the index and the meta blocks, which takes a few reads.
    [[nodiscard]] bool has_intact_metadata();
    /// Visits the updates of a block, and returns its checksum.
    [[nodiscard]] std::optional<std::uint32_t> read(
        BlockPlace place, const std::function<void(const Update&)>& visit);

  private:
    struct Block {
        Bytes entries;
        std::uint32_t checksum = 0;
    };
    struct Footer {
        std::optional<std::uint32_t> format;  ///< none unless the variant is known
        BlockChecksums checksums;
        BlockPlace meta_blocks;
        std::optional<BlockPlace> index;  ///< in format 6 it is one of the meta blocks
    };
    using Entries = std::map<Bytes, Bytes>;

    [[nodiscard]] std::optional<Block> read_block(BlockPlace place);
    [[nodiscard]] std::optional<Entries> read_entries(BlockPlace place);
    [[nodiscard]] const Footer& footer();
    [[nodiscard]] std::optional<BlockPlace> index();
    [[nodiscard]] bool add_indexed(BlockPlace index, std::vector<BlockPlace>& places);

    StoreFile file_;
    std::optional<Footer> footer_;
};

}  // namespace dynamo::rocks
