// The key list of a table file (000012.keys beside 000012.sst) tells what damage to it has cost.
//
// A lost block may have replaced or erased any key in its range, and in a new file that range is
// wide. Without the list, all older rows in it would be in doubt. The list has
//
//     each data block     its place and checksum, so that it is found without the index
//     each row            its table, and 4 bytes of a hash of its key
//     vital updates       a whole copy: drops, vital notes (row_rules.h) and the count of commits
//
// It is made from the table file alone. A store opens without it, and older releases ignore it.
//
// Threads: a plain value
#pragma once

#include "daemon/storage/rocks/files/sorted_table.h"
#include "daemon/storage/row_rules.h"

namespace dynamo::rocks {

inline constexpr std::string_view key_list_suffix = ".keys";

/// It differs between files, so that two replicas do not confuse the same two keys.
[[nodiscard]] std::uint32_t hash_in_file(std::uint64_t number, BytesView key);
[[nodiscard]] bool is_vital(const Update& update, const RowRules& rules);

struct KeyList {
    struct Rows {
        Table table;
        std::vector<std::uint32_t> hashes;
    };
    struct Block {
        BlockPlace place;
        std::uint32_t checksum = 0;
        std::vector<Rows> rows;  ///< without the vital ones
    };
    std::uint64_t file_bytes = 0;
    std::vector<Block> blocks;
    std::vector<Update> vital;

    /// Returns none if it is missing or damaged.
    [[nodiscard]] static std::optional<KeyList> load(StoreDirectory& directory,
                                                     std::uint64_t number);
    /// Reads the table file and saves its list. Returns corrupt if that file is damaged or missing.
    [[nodiscard]] static Result<void> make(const std::filesystem::path& directory,
                                           std::uint64_t number, const RowRules& rules);
};

}  // namespace dynamo::rocks
