// Reads the rows of a table from its file, page by page, whatever is damaged.
//
// It does not follow the tree: inner pages are not needed. Free pages, free space and old versions
// of pages are not read, because they hold rows that were replaced or erased. Leaves are linked, so
// a leaf that is lost shows in the links of its neighbours.
//
// Shape:   all rows in memory
// Threads: one owner at a time
#pragma once

#include <functional>
#include <map>
#include <set>

#include "daemon/storage/salvage/page_versions.h"

namespace dynamo {

struct FoundRow {
    enum class Trust : std::uint8_t {
        name,      ///< only the key is known
        doubtful,  ///< it verifies, but may not be the last version
        sure,
    };
    Trust trust = Trust::name;
    Lsn lsn = 0;
    Bytes value;
};

struct FoundRows {
    static constexpr std::uint32_t unknown_leaf = 0;
    std::map<Bytes, FoundRow, std::less<>> rows;
    std::set<std::uint32_t> lost_leaves;  ///< of which rows are missing
    bool has_leaf = false;
    bool has_unsure_rows = false;  ///< a row without a checksum is from a damaged page
    std::size_t damaged_pages = 0;
    Lsn newest = 0;  ///< of all intact pages

    /// Keeps the newer row, and a value rather than a name.
    void add(Bytes key, FoundRow row);
};

/// Returns up to `size` bytes of the file.
using ReadAt = std::function<Bytes(std::uint64_t offset, std::size_t size)>;

class TableReader {
  public:
    TableReader(ReadAt read, std::uint64_t file_bytes, Table table, const ExpectedPages& expected,
                const RowRules& rules);

    /// Reads all leaves that are not older than `since`.
    void read_leaves(Lsn since, FoundRows& found) const;
    /// Reads a leaf that comes from the log.
    void read_logged(BytesView page, FoundRows& found) const;

  private:
    enum class State : std::uint8_t { lost, outdated, damaged, intact };
    struct Place {
        State state = State::lost;
        bool is_leaf = false;
        std::uint32_t at = 0;  ///< where the page is; it may be in the place of another
    };
    struct Leaf {
        std::vector<std::pair<Bytes, FoundRow>> rows;
        std::size_t intact = 0;
        bool has_all_keys = true;
        bool has_unchecked = false;
    };

    [[nodiscard]] std::uint32_t find_page_size() const;
    void classify(std::uint32_t number);
    [[nodiscard]] Bytes read_page(std::uint32_t at) const;
    /// Returns what a damaged page may have been.
    [[nodiscard]] std::vector<Bytes> corrected(std::uint32_t number) const;
    [[nodiscard]] Bytes content_of(const Page::Item& item, std::size_t attempt) const;
    [[nodiscard]] Leaf parse(const Page& page) const;
    void read_damaged(std::uint32_t number, FoundRows& found) const;
    void keep(const Page& page, Leaf leaf, FoundRow::Trust trust, FoundRows& found) const;
    void follow_links(const Page& page, FoundRows& found) const;

    ReadAt read_;
    Table table_;
    const ExpectedPages& expected_;
    const RowRules& rules_;
    std::uint64_t file_bytes_;
    std::uint32_t page_bytes_;
    std::vector<Place> pages_;
    std::size_t damaged_pages_ = 0;
    Lsn newest_ = 0;
};

}  // namespace dynamo
