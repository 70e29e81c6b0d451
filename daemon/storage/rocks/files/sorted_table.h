// Reads a table file of RocksDB (*.sst) one block at a time. Each block has its own checksum.
//
//     data blocks │ filters │ index │ drops │ properties │ list of the meta blocks │ footer
//
// It knows the one variant that database.cc chooses: format 5, LZ4, XXH3, an index of two levels.
//
// Threads: one owner at a time
// Errors:  none or false for damage; read errors are the directory's
#pragma once

#include <functional>

#include "daemon/storage/rocks/files/directory.h"
#include "daemon/storage/rocks/files/keys.h"

namespace dynamo::rocks {

struct BlockPlace {
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
};

class SortedTable {
  public:
    SortedTable(StoreDirectory& directory, std::uint64_t number)
        : file_(directory, numbered(number, table_suffix)) {}

    [[nodiscard]] StoreFile& file() { return file_; }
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
        BlockPlace meta_blocks;
        BlockPlace index;
    };
    [[nodiscard]] std::optional<Block> read_block(BlockPlace place);
    [[nodiscard]] Footer read_footer();
    [[nodiscard]] bool add_indexed(BlockPlace index, std::vector<BlockPlace>& places);

    StoreFile file_;
};

}  // namespace dynamo::rocks
