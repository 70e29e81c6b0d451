#include "daemon/storage/salvage/page_versions.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "daemon/fs/input_file.h"
#include "daemon/storage/format/high_water.h"
#include "daemon/storage/journal_entries.h"

namespace dynamo {
namespace {

/// The page was written, in some version.
constexpr Lsn any_version = ExpectedPages::or_later;

/// Earlier releases skip this entry, because it is too short for a file.
constexpr std::string_view origin_entry = "origin";

/// Returns what no copy of the store shares with it. The mark changes with each commit, so even an
/// incremental copy replaces that file. A new file may get the inode of a deleted one.
Bytes origin_of(const std::filesystem::path& directory) {
    const auto path = directory / high_water_file;
    struct statx file{};
    if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &file) != 0) return {};
    constexpr std::uint64_t nanoseconds = 1'000'000'000;
    const auto born = static_cast<std::uint64_t>(file.stx_btime.tv_sec) * nanoseconds;
    Bytes origin;
    append_number(origin, file.stx_ino + born + file.stx_btime.tv_nsec);
    return origin;
}

void set_version(ExpectedPages& file, std::uint64_t offset, BytesView page) {
    file.page_bytes = static_cast<std::uint32_t>(page.size());
    const std::size_t number = offset / page.size();
    if (number >= file.versions.size()) file.versions.resize(number + 1);
    file.versions[number] = Page(page).lsn();
}

}  // namespace

bool ExpectedPages::accepts(std::uint64_t page, Lsn lsn) const {
    const Lsn version = of(page);
    if ((version & or_later) != 0) return lsn >= (version & ~or_later);
    return version == 0 || lsn == version || lsn >= horizon;
}

/// Each file is a journal entry: its name, then horizon, page size and versions.
Result<bool> PageVersions::load(const std::filesystem::path& directory, const RowRules* rules) {
    const std::lock_guard hold(lock_);
    rules_ = rules;
    files_.clear();
    origin_ = Origin::unknown;
    const auto content = read_stored_file(directory / page_versions_file);
    if (!content) return std::unexpected(content.error());
    const auto entries = *content ? without_seal(**content) : std::nullopt;
    BytesView left = entries.value_or(BytesView{});
    while (const auto entry = first_entry(left)) {
        left.remove_prefix(entry->bytes());
        if (entry->key == origin_entry)
            origin_ = entry->value == origin_of(directory) ? Origin::here : Origin::elsewhere;
        if (entry->value.size() < 16) continue;
        ExpectedPages& file = files_[std::string(entry->key)];
        file.horizon = number_at(entry->value, 0);
        file.page_bytes = static_cast<std::uint32_t>(number_at(entry->value, 8));
        for (std::size_t at = 16; at + 8 <= entry->value.size(); at += 8)
            file.versions.push_back(number_at(entry->value, at));
    }
    return entries.has_value();
}

PageVersions::Origin PageVersions::origin() const {
    const std::lock_guard hold(lock_);
    return origin_;
}

Result<void> PageVersions::save(const std::filesystem::path& directory, Lsn horizon) const {
    std::vector<std::string> names;
    {
        const std::lock_guard hold(lock_);
        for (const auto& [name, file] : files_) names.push_back(name);
    }
    Bytes content;
    if (const Bytes origin = origin_of(directory); !origin.empty())
        append_entry(content, Entry::put, 0, origin_entry, origin);
    // File by file, because reads wait for the lock.
    for (const std::string& name : names) {
        const ExpectedPages file = expected(name);
        Bytes value;
        append_number(value, horizon);
        append_number(value, file.page_bytes);
        // A later version may not be on the disk yet, or be undone.
        for (const Lsn version : file.versions)
            append_number(value,
                          (version & ~ExpectedPages::or_later) < horizon ? version : any_version);
        append_entry(content, Entry::put, 0, name, value);
    }
    append_seal(content);
    return replace_file(directory / page_versions_file, content);
}

void PageVersions::compare_horizon(Lsn horizon) {
    const std::lock_guard hold(lock_);
    for (auto& [name, file] : files_)
        for (Lsn& version : file.versions)
            if (file.horizon != horizon && version != 0) version |= ExpectedPages::or_later;
}

void PageVersions::settle(const std::string& file, std::uint32_t page_bytes,
                          std::uint64_t file_bytes) {
    const std::lock_guard hold(lock_);
    ExpectedPages& pages = files_[file];
    pages.horizon = UINT64_MAX;
    pages.page_bytes = page_bytes;
    pages.versions.resize(file_bytes / page_bytes);
    std::ranges::replace(pages.versions, Lsn{0}, any_version);
}

std::string_view PageVersions::check(const std::string& file, std::uint64_t offset,
                                     std::size_t page_bytes, BytesView bytes) {
    const Page page(bytes);
    const std::uint64_t number = offset / page_bytes;
    const bool is_there = bytes.size() == page_bytes && !page.is_blank();
    if (is_there) {
        if (!page.has_right_checksum()) return "has a wrong checksum";
        if (page.number() != number) return "is in the wrong place";
        const auto table = rules_ ? parse_file_name(file) : std::nullopt;
        if (table && !page.may_be_of(table->table, *rules_)) return "is of another file";
    }
    const std::lock_guard hold(lock_);
    ExpectedPages& pages = files_[file];
    if (!is_there)
        return pages.of(number) == 0 ? "" : bytes.size() < page_bytes ? "is missing" : "is zeros";
    if (!pages.accepts(number, page.lsn())) return "is an old version, or of another file";
    set_version(pages, offset, bytes);
    return {};
}

void PageVersions::adopt(const std::string& file, ExpectedPages pages) {
    const std::lock_guard hold(lock_);
    files_[file] = std::move(pages);
}

void PageVersions::wrote(const std::string& file, std::uint64_t offset, BytesView page) {
    if (page.size() < min_page_bytes) return;
    const std::lock_guard hold(lock_);
    set_version(files_[file], offset, page);
}

void PageVersions::truncated(const std::string& file, std::uint64_t offset) {
    const std::lock_guard hold(lock_);
    const auto at = files_.find(file);
    if (offset == 0) damaged_.erase(file);
    if (at == files_.end()) return;
    if (offset == 0 || at->second.page_bytes == 0)
        files_.erase(at);
    else
        at->second.versions.resize(
            std::min<std::size_t>(at->second.versions.size(), offset / at->second.page_bytes));
}

ExpectedPages PageVersions::expected(const std::string& file) const {
    const std::lock_guard hold(lock_);
    const auto at = files_.find(file);
    return at == files_.end() ? ExpectedPages{} : at->second;
}

std::size_t PageVersions::bytes() const {
    const std::lock_guard hold(lock_);
    std::size_t pages = 0;
    for (const auto& [name, file] : files_) pages += file.versions.size();
    return pages * sizeof(Lsn);
}

void PageVersions::note_damage(const std::string& file, const std::string& what) {
    const std::lock_guard hold(lock_);
    damaged_.try_emplace(file, what);
}

std::map<std::string, std::string> PageVersions::damaged() const {
    const std::lock_guard hold(lock_);
    return damaged_;
}

void PageVersions::forget_damage(const std::string& file) {
    const std::lock_guard hold(lock_);
    damaged_.erase(file);
}

}  // namespace dynamo
