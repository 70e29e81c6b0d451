// Makes a new store from what is left of one that the library cannot recover.
#include <unistd.h>

#include <ranges>

#include "daemon/storage/bdb/bdb.h"
#include "daemon/storage/bdb/storage.h"
#include "daemon/storage/salvage/survey.h"

namespace dynamo {
namespace {

/// What becomes of each table.
struct Plan {
    std::vector<TableFile> adopted;  ///< their files are linked into the new store
    std::vector<Table> rewritten;
    Lsn end = 0;  ///< no page is newer
};

bool is_as_named(const TableSource& source) {
    return source.path.filename() == file_name(source.file.table, source.file.generation);
}

Result<Plan> plan_for(const Survey& survey, Rebuild how, bool is_end_known) {
    Plan plan{.end = survey.end()};
    for (const auto& [table, source] : survey.tables()) {
        if (table.kind == Table::Kind::journal || (is_derived(table) && !survey.is_clean()))
            continue;
        // A table that is empty needs no file, and damage in others is found when it is read.
        if (survey.is_clean() && source.is_new) continue;
        // Only the old store has the second copy of the notes.
        bool stays =
            how == Rebuild::damaged_files && is_as_named(source) && table != Table::notes();
        if (stays && !(survey.is_clean() && is_end_known)) {
            const auto read = survey.salvage(table);
            if (!read) return std::unexpected(read.error());
            stays = survey.is_clean() ? read->damaged_pages == 0 : read->is_unchanged;
            plan.end = std::max(plan.end, read->newest);
        }
        if (stays)
            plan.adopted.push_back(source.file);
        else if (!is_derived(table))
            plan.rewritten.push_back(table);
    }
    return plan;
}

Result<void> link_files(const Plan& plan, const Survey& survey,
                        const std::filesystem::path& target) {
    PageVersions versions;
    for (const TableFile& file : plan.adopted) {
        const TableSource& source = survey.tables().at(file.table);
        const auto path = target / source.path.filename();
        (void)::unlink((target / file_name(file.table, 0)).c_str());
        if (::link(source.path.c_str(), path.c_str()) != 0) {
            std::error_code failed;
            std::filesystem::copy_file(source.path, path, failed);
            if (failed) return std::unexpected(system_error("make", path, failed.value()));
        }
        versions.adopt(path.filename(), source.expected);
    }
    const auto log = summarize_log(target);
    return log ? versions.save(target, log->horizon) : std::unexpected(log.error());
}

/// A gap in the log may have had changes of any table, also of one that has left no trace.
std::map<Table, Salvage> after_gap(const Survey& survey, const StorageOptions& options) {
    std::map<Table, Salvage> notes{{Table::hints(), Salvage::incomplete},
                                   {Table::notes(), Salvage::incomplete}};
    for (std::uint16_t partition = options.first_partition; partition < options.partitions;
         ++partition)
        notes[Table::objects(partition)] = Salvage::incomplete;
    for (const auto& [table, source] : survey.tables())
        if (table.kind == Table::Kind::objects && !source.is_new)
            notes[table] = Salvage::incomplete;
    return notes;
}

Result<void> copy_rows(Table table, const SalvagedTable& salvaged, Storage& storage) {
    constexpr std::size_t commit_bytes = 4U << 20;
    std::size_t bytes = 0;
    for (const auto& [key, value] : salvaged.rows) {
        if (auto put = storage.put(table, key, value); !put) return put;
        bytes += key.size() + value.size();
        if (bytes < commit_bytes) continue;
        if (auto done = storage.commit(Durability::os); !done) return done;
        bytes = 0;
    }
    return storage.commit(Durability::os);
}

Result<void> note_salvages(const std::map<Table, Salvage>& notes, Storage& storage) {
    for (const auto& [table, salvage] : notes) {
        if (storage.is_incomplete(table)) continue;
        auto put =
            storage.put(Table::notes(), salvaged_key(table), Bytes(1, static_cast<char>(salvage)));
        if (!put) return put;
    }
    return storage.commit(Durability::sync);
}

Result<Rebuilt> fill(const Plan& plan, const Survey& survey, const StorageOptions& options,
                     Storage& storage) {
    Rebuilt rebuilt;
    auto notes = survey.has_gap() || !survey.knows_notes() ? after_gap(survey, options)
                                                           : std::map<Table, Salvage>{};
    for (const Table table : plan.rewritten) {
        const auto salvaged = survey.salvage(table);
        if (!salvaged) return std::unexpected(salvaged.error());
        if (auto copied = copy_rows(table, *salvaged, storage); !copied)
            return std::unexpected(copied.error());
        if (!salvaged->is_complete) notes[table] = Salvage::incomplete;
        if (salvaged->damaged_rows > 0) notes.try_emplace(table, Salvage::all_keys);
        rebuilt.damaged_rows += salvaged->damaged_rows;
    }
    rebuilt.rewritten_tables = plan.rewritten.size();
    rebuilt.incomplete_tables = static_cast<std::size_t>(
        std::ranges::count(notes | std::views::values, Salvage::incomplete));
    for (const Table table : {Table::reducible(), Table::trees()})
        if (std::ranges::find(plan.adopted, table, &TableFile::table) == plan.adopted.end())
            notes[table] = Salvage::incomplete;
    if (auto done = note_salvages(notes, storage); !done) return std::unexpected(done.error());
    return rebuilt;
}

}  // namespace

Result<Rebuilt> rebuild_bdb(const StorageOptions& options, const std::filesystem::path& target,
                            Rebuild how) {
    const auto survey = Survey::open(options.directory, *options.rules);
    if (!survey) return std::unexpected(survey.error());
    const auto note = CheckpointNote::load(options.directory);
    if (!note) return std::unexpected(note.error());
    const auto old_format = read_format(options.directory);
    if (!old_format) return std::unexpected(old_format.error());
    const auto plan = plan_for(*survey, how, note->has_value());
    if (!plan) return std::unexpected(plan.error());
    StorageOptions fresh = options;
    fresh.directory = target;
    fresh.ballast_bytes = 0;
    // The library refuses a page that is newer than the end of its log.
    auto made = prepare_directory(target);
    if (made) made = make_environment(fresh, log_file_of(plan->end) + 2, plan->adopted);
    if (made) made = link_files(*plan, *survey, target);
    if (!made) return std::unexpected(made.error());

    const auto storage = open_bdb(fresh);
    if (!storage) return std::unexpected(storage.error());
    const auto rebuilt = fill(*plan, *survey, options, **storage);
    if (!rebuilt) return rebuilt;
    const unsigned format = old_format->version;
    const unsigned needed =
        format == 0 || rebuilt->incomplete_tables > 0 ? format_with_losses : format;
    if (needed >= format_with_ends)
        if (auto locked = (*storage)->lock_out_older_releases(needed); !locked)
            return std::unexpected(locked.error());
    return rebuilt;
}

}  // namespace dynamo
