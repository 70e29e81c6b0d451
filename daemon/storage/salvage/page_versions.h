// Knows which version of each page the disk must return, and checks pages as they are read.
//
// The library's checksum says only that a page was written some time, somewhere. But each version
// of a page has its own LSN. So a list of LSNs shows a lost write, and a page of another file. The
// list is saved after checkpoints, in the file `page-versions`. It is a cache: without it, pages
// are checked for all but their version until they are next read.
//
// A page may have been written after the list was saved. Its LSN is then at least the *horizon*,
// where the recovery from that checkpoint begins.
//
// Shape:   8 bytes per page
// Threads: thread-safe
// Errors:  storage, when the list cannot be read or saved
#pragma once

#include <map>
#include <mutex>

#include "daemon/storage/salvage/page.h"

namespace dynamo {

inline constexpr std::string_view page_versions_file = "page-versions";

/// The versions of one file's pages.
struct ExpectedPages {
    /// With this bit, any later version is right too.
    static constexpr Lsn or_later = Lsn{1} << 63U;

    std::uint32_t page_bytes = 0;
    std::vector<Lsn> versions;  ///< by page; 0: it may never have been written
    Lsn horizon = UINT64_MAX;

    [[nodiscard]] Lsn of(std::uint64_t page) const {
        return page < versions.size() ? versions[page] : 0;
    }
    [[nodiscard]] bool accepts(std::uint64_t page, Lsn lsn) const;
};

class PageVersions {
  public:
    /// Returns false if the directory has no intact list.
    [[nodiscard]] Result<bool> load(const std::filesystem::path& directory, const RowRules* rules);
    /// Where the loaded list was saved: beside these files, or beside those that they are copies
    /// of.
    enum class Origin : std::uint8_t { unknown, here, elsewhere };
    [[nodiscard]] Origin origin() const;
    /// All pages with an LSN below `horizon` must be on the disk.
    [[nodiscard]] Result<void> save(const std::filesystem::path& directory, Lsn horizon) const;
    /// Recovery has begun at `horizon`, or is not needed. If the list is older, pages have changed
    /// that recovery does not read.
    void compare_horizon(Lsn horizon);
    /// Recovery is done, and the file has so many bytes: all its pages were written.
    void settle(const std::string& file, std::uint32_t page_bytes, std::uint64_t file_bytes);

    /// Returns what is wrong with a page of `page_bytes` at `offset`, of which the disk has
    /// returned `bytes`; empty if nothing is.
    [[nodiscard]] std::string_view check(const std::string& file, std::uint64_t offset,
                                         std::size_t page_bytes, BytesView bytes);
    /// The file comes from another store, whose list had these versions.
    void adopt(const std::string& file, ExpectedPages pages);
    void wrote(const std::string& file, std::uint64_t offset, BytesView page);
    /// The file ends at `offset` now; with 0 it is gone.
    void truncated(const std::string& file, std::uint64_t offset);

    [[nodiscard]] ExpectedPages expected(const std::string& file) const;
    [[nodiscard]] std::size_t bytes() const;

    /// Files wait here for their salvage, with what was wrong.
    void note_damage(const std::string& file, const std::string& what);
    [[nodiscard]] std::map<std::string, std::string> damaged() const;
    void forget_damage(const std::string& file);

  private:
    const RowRules* rules_ = nullptr;
    mutable std::mutex lock_;  // guards what follows
    std::map<std::string, ExpectedPages> files_;
    std::map<std::string, std::string> damaged_;
    Origin origin_ = Origin::unknown;
};

}  // namespace dynamo
