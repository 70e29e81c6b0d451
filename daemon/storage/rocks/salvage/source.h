// What is left of one table file, or of the logs, and what is lost with the rest.
//
// Shape:   16 bytes for each block of a table file; all updates of the logs
// Threads: a plain value
#pragma once

#include <map>

#include "daemon/storage/rocks/files/manifest.h"
#include "daemon/storage/rocks/files/sorted_table.h"

namespace dynamo::rocks {

struct Source {
    struct Part {
        std::vector<BlockPlace> blocks;          ///< intact ones
        std::vector<Update> updates;             ///< those that are in memory
        std::vector<std::uint32_t> lost_hashes;  ///< sorted; as in key_list.h
    };
    struct Drop {
        KeyRange keys;
        std::uint64_t sequence = 0;
    };

    std::uint64_t number = 0;  ///< of the table file
    bool is_intact = false;    ///< it has the checksum that the manifest has of it
    bool is_carved = false;    ///< its blocks were found without an index (carving.h)
    std::map<Table, Part> tables;
    std::vector<Drop> drops;
    std::map<std::uint64_t, Commits> commits;  ///< by sequence
    /// Updates are lost in these, and their keys are unknown.
    std::vector<KeyRange> holes;

    /// Without a manifest, `file` has only its number.
    [[nodiscard]] static Source of_file(StoreDirectory& directory, const ListedFile& file);
    [[nodiscard]] static Source of_logs(StoreDirectory& directory, std::uint64_t first,
                                        std::uint64_t end = UINT64_MAX);

    [[nodiscard]] bool has_hole_in(Table table) const;
    [[nodiscard]] bool touches(Table table) const;
};

}  // namespace dynamo::rocks
