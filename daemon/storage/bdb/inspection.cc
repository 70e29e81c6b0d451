#include "daemon/storage/bdb/inspection.h"

#include <cerrno>
#include <cstdio>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/input_file.h"
#include "daemon/storage/format/checkpoint_note.h"
#include "daemon/storage/format/high_water.h"
#include "daemon/storage/salvage/newest_page.h"

namespace dynamo {
namespace {

/// The library gives this magic number to a placeholder while it removes a file.
constexpr std::uint32_t placeholder_magic = 0x030800;

using VisitFile =
    std::function<void(const std::string& name, BytesView first_sector, std::uint64_t bytes)>;

Result<void> visit_tables(const std::filesystem::path& directory, const VisitFile& visit) {
    const auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    for (const std::string& name : *names) {
        if (name != catalog_file && !parse_file_name(name)) continue;
        const auto file = InputFile::open(directory / name);
        if (!file) return std::unexpected(file.error());
        const auto first = file->read(0, min_page_bytes);
        if (!first) return std::unexpected(first.error());
        visit(name, *first, file->size());
    }
    return {};
}

}  // namespace

Result<LogSummary> check_log(const std::filesystem::path& directory) {
    auto log = summarize_log(directory);
    if (!log) return std::unexpected(log.error());
    const auto loaded = CheckpointNote::load(directory);
    if (!loaded) return std::unexpected(loaded.error());
    const std::optional<CheckpointNote>& note = *loaded;
    const auto mark = HighWater::read(directory / high_water_file, boot_name());
    if (!mark) return std::unexpected(mark.error());
    const std::uint64_t acknowledged =
        std::max(mark->value_or(log->commits.value_or(0)), note ? note->vital.commits : 0);
    const auto lost = [&](const std::string& what) {
        return fail(Code::corrupt, "the log in " + directory.string() + " " + what);
    };
    if (log->end == 0) return lost("is missing");
    // Also where it has no record: the library reads and writes there.
    const auto numbers = log_files(directory);
    if (!numbers) return std::unexpected(numbers.error());
    for (const std::uint32_t number : *numbers)
        if (has_bad_block(directory / log_file_name(number)))
            return lost("has a bad block in " + log_file_name(number));
    if (log->max_commits_before_damage.value_or(UINT64_MAX) < acknowledged)
        return lost("is damaged");
    if (log->commits && log->max_commits < acknowledged)
        return lost("ends at commit " + std::to_string(log->max_commits) + ", but commit " +
                    std::to_string(acknowledged) + " was acknowledged");
    if (note && log->horizon < note->horizon) return lost("has lost its last checkpoint");
    if (note && log->horizon == note->horizon && log->first > note->start())
        return lost("has lost its first file");
    return log;
}

Result<void> check_copy(const std::filesystem::path& directory, const LogSummary& log) {
    const auto newest = newest_page_in(directory);
    if (!newest) return std::unexpected(newest.error());
    if (*newest < log.end) return {};
    return fail(Code::corrupt, "the tables in " + directory.string() +
                                   " are newer than the log, as in a copy of a running node");
}

Result<void> check_table_files(const std::filesystem::path& directory, const LogSummary& log,
                               PageVersions& versions) {
    std::map<Bytes, std::string> names;  // by id
    return visit_tables(directory, [&](const std::string& name, BytesView first,
                                       std::uint64_t bytes) {
        const auto meta = parse_meta_page(first);
        if (!meta) {
            if (native_at(first, 12) != placeholder_magic)
                versions.note_damage(name, "its first page is damaged");
            return;
        }
        const auto logged = log.files.find(name);
        // Recovery would skip the changes of the file, or apply those of another one.
        const auto first_name = names.emplace(meta->id, name).first;
        // A leftover of the same table is removed unread.
        const bool is_unique = first_name->second.starts_with(name.substr(0, name.find('.') + 1));
        const bool is_logged = logged != log.files.end();
        if (!is_unique || (is_logged && !log.is_at_checkpoint && logged->second.id != meta->id))
            versions.note_damage(name, "its first page may be of another file");
        if (!is_unique)
            versions.note_damage(first_name->second, "its first page may be of another file");
        if (is_logged && logged->second.kept_pages != UINT32_MAX)
            versions.truncated(
                name, std::uint64_t{std::max(logged->second.kept_pages, 1u)} * meta->page_bytes);
        // After a crash the first page may count pages that were never written.
        const std::uint64_t pages = std::min<std::uint64_t>(
            std::uint64_t{meta->last_page} + 1, versions.expected(name).versions.size());
        if (bytes % meta->page_bytes != 0 ||
            bytes / meta->page_bytes < std::max<std::uint64_t>(pages, 2))
            versions.note_damage(name, "it is cut");
    });
}

Result<bool> hide_damaged_files(const std::filesystem::path& directory,
                                const PageVersions& versions) {
    bool has_hidden = false;
    for (const auto& [name, what] : versions.damaged()) {
        const auto path = directory / name;
        if (name == catalog_file)
            return fail(Code::corrupt, path.string() + " is damaged: " + what);
        const auto hidden = path.string() + std::string(hidden_suffix);
        if (std::rename(path.c_str(), hidden.c_str()) == 0)
            has_hidden = true;
        else if (errno != ENOENT)
            return std::unexpected(system_error("rename", path, errno));
    }
    if (has_hidden)
        if (auto synced = sync_directory(directory); !synced)
            return std::unexpected(synced.error());
    return has_hidden;
}

Result<std::map<std::string, MetaPage>> settle_table_files(const std::filesystem::path& directory,
                                                           PageVersions& versions) {
    std::map<std::string, MetaPage> first_pages;
    const auto visited =
        visit_tables(directory, [&](const std::string& name, BytesView first, std::uint64_t bytes) {
            const auto meta = parse_meta_page(first);
            if (!meta) return;
            first_pages[name] = *meta;
            versions.settle(name, meta->page_bytes, bytes);
            if (meta->last_page >= bytes / meta->page_bytes)
                versions.note_damage(name, "it is cut");
        });
    if (!visited) return std::unexpected(visited.error());
    return first_pages;
}

}  // namespace dynamo
