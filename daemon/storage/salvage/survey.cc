#include "daemon/storage/salvage/survey.h"

#include "daemon/fs/files.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/format/high_water.h"
#include "daemon/storage/salvage/newest_page.h"

namespace dynamo {
namespace {

/// Reads a file whose rows have no checksums, and that the log does not repeat.
Result<SalvagedTable> read_plain(const std::filesystem::path& path, const RowRules& rules,
                                 const SkipUnreadable& skip) {
    const LogRows none{.horizon = UINT64_MAX};
    return salvage_table(
        {.file = {Table::journal(0)}, .path = path, .is_recovered = true}, rules,
        [&] { return &none; }, skip);
}

}  // namespace

Result<Survey> Survey::open(const std::filesystem::path& directory, const RowRules& rules,
                            const SkipUnreadable& skip) {
    Survey survey(directory, rules, skip);
    if (auto found = survey.find_files(); !found) return std::unexpected(found.error());
    const auto log = summarize_log(directory, skip);
    if (!log) return std::unexpected(log.error());
    auto loaded = or_skipped(CheckpointNote::load(directory), skip);
    if (!loaded) return std::unexpected(loaded.error());
    std::optional<CheckpointNote>& note = *loaded;
    // An older release has taken checkpoints since.
    if (note && log->horizon > note->horizon && log->first > note->start()) note.reset();
    const bool has_note = note.has_value();
    bool knows_tables = true;
    if (!has_note) {
        const auto is_intact =
            survey.read_catalog(note.emplace(CheckpointNote{.horizon = log->horizon}));
        if (!is_intact) return std::unexpected(is_intact.error());
        knows_tables = *is_intact;
    }
    PageVersions versions;
    if (auto read = or_skipped(versions.load(directory, &rules), skip); !read)
        return std::unexpected(read.error());
    survey.end_ = std::max(log->end, note->horizon);
    if (versions.origin() == PageVersions::Origin::elsewhere) {
        const auto newest = newest_page_in(directory, skip);
        if (!newest) return std::unexpected(newest.error());
        survey.has_unlogged_pages_ = *newest >= log->end && *newest > note->horizon;
    }
    if (auto read = survey.read_log(*log, *note, has_note); !read)
        return std::unexpected(read.error());
    if (!knows_tables) survey.log_.gap = std::max<Lsn>(survey.log_.gap, 1);

    for (const Table table : note->tables)
        survey.tables_.try_emplace(table, TableSource{.file = {table}});
    for (const auto& [table, logged] : survey.log_.tables)
        if (!survey.is_clean_) survey.tables_.try_emplace(table, TableSource{.file = {table}});
    versions.compare_horizon(note->horizon);
    for (auto& [table, source] : survey.tables_) {
        if (!source.path.empty())
            source.expected = versions.expected(file_name(table, source.file.generation));
        if (survey.is_clean_) source.expected.horizon = UINT64_MAX;
        source.is_recovered = survey.is_clean_;
        source.is_new = knows_tables && !note->tables.contains(table);
    }
    return survey;
}

/// A later generation is a copy that was not finished, until the earlier one is deleted.
Result<void> Survey::find_files() {
    const auto names = names_in(directory_);
    if (!names) return std::unexpected(names.error());
    for (std::string_view name : *names) {
        const auto path = directory_ / name;
        const bool is_hidden = name.ends_with(hidden_suffix);
        const auto file =
            parse_file_name(name.substr(0, name.size() - (is_hidden ? hidden_suffix.size() : 0)));
        if (!file) continue;
        const auto [known, is_first] = tables_.try_emplace(file->table, TableSource{*file, path});
        if (!is_first &&
            std::pair(file->generation, is_hidden) < std::pair(known->second.file.generation, true))
            known->second = {*file, path};
    }
    return {};
}

Result<bool> Survey::read_catalog(CheckpointNote& note) const {
    const auto catalog = read_plain(directory_ / catalog_file, *rules_, skip_);
    if (!catalog) return std::unexpected(catalog.error());
    if (!catalog->is_complete) return false;
    for (const auto& [name, value] : catalog->rows) {
        if (const auto table = table_named(name)) {
            if (!value.ends_with(empty_suffix)) note.tables.insert(*table);
        } else if (name.starts_with(log_row_prefix)) {
            note.journals = std::min(note.journals, parse_lsn(value).value_or(0));
        } else if (name == commits_row) {
            note.commits = number_from<std::uint64_t>(value.substr(0, value.find(' '))).value_or(0);
        }
    }
    return true;
}

Result<void> Survey::read_log(const LogSummary& log, const CheckpointNote& note, bool has_note) {
    const auto high_water =
        or_skipped(HighWater::read(directory_ / high_water_file, boot_name()), skip_);
    if (!high_water) return std::unexpected(high_water.error());
    const std::optional<std::uint64_t> mark = *high_water;
    const auto format = or_skipped(read_format(directory_), skip_);
    if (!format) return std::unexpected(format.error());
    const std::uint64_t logged = has_note ? log.commits.value_or(note.commits) : log.max_commits;
    const std::uint64_t commits =
        std::max({mark.value_or(0), log.commits.value_or(0), note.vital.commits});
    const bool ends_early = log.end <= note.horizon || (!mark && log.max_commits_before_damage);
    const bool is_short =
        ends_early || has_unlogged_pages_ || ((has_note || log.commits) && logged < commits);
    // Without a note, the catalog may be newer than the other files.
    const bool is_first_format = !has_note && format->version == format_without_journals;
    // Later releases leave that format only at a clean stop; the first one numbers no commits.
    const bool is_first_crash = is_first_format && !log.commits && log.has_later_commit;
    const bool is_checkpointed =
        has_note || (is_first_format && !is_first_crash) || log.is_at_checkpoint;
    is_clean_ = is_checkpointed && note.journals == UINT64_MAX && note.commits >= commits &&
                (mark || !ends_early) && !has_unlogged_pages_;
    if (!is_clean_ && log.first > note.start()) log_.gap = log.first;
    // Its log has only the bytes in which a row differs from the one before.
    if (is_first_crash) log_.gap = log.end;
    const LogQuery query{.horizon = note.horizon,
                         .start = is_clean_  ? UINT64_MAX
                                  : has_note ? note.start()
                                             : 0,
                         .commits = std::max(commits, log.max_commits),
                         .is_short = is_short,
                         .vital = has_note ? std::optional(note.vital) : std::nullopt,
                         .skip = skip_};
    const auto read = read_log_rows(directory_, query, *rules_, log_);
    return read && !is_clean_ ? read_old_journals() : read;
}

/// Format 1 kept its journals in tables.
Result<void> Survey::read_old_journals() {
    std::map<Bytes, Bytes, std::less<>> rows;
    for (const Table journal : {Table::journal(0), Table::journal(1)}) {
        if (auto logged = log_.tables.extract(journal))
            for (LoggedTable::Insert& row : logged.mapped().inserts)
                rows[row.key] = std::move(row.value);
        const auto source = tables_.extract(journal);
        if (!source) continue;
        auto read = read_plain(source.mapped().path, *rules_, skip_);
        if (!read) return std::unexpected(read.error());
        if (!read->is_complete && !read->rows.empty()) log_.gap = std::max<Lsn>(log_.gap, 1);
        rows.merge(read->rows);
    }
    LogRows old;
    for (const auto& [number, entries] : rows) old.add(entries, 1);
    for (auto& [table, logged] : old.tables) log_.tables[table].changes.merge(logged.changes);
    return {};
}

Result<SalvagedTable> Survey::salvage(Table table) const {
    return salvage_table(tables_.at(table), *rules_, [&] { return &log_; }, skip_);
}

}  // namespace dynamo
