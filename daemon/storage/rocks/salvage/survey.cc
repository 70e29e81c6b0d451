#include "daemon/storage/rocks/salvage/survey.h"

#include <algorithm>

#include "daemon/storage/rocks/database.h"
#include "libdynamo/base/check.h"

namespace dynamo::rocks {

Result<StoreSurvey> StoreSurvey::open(const StorageOptions& options, const SkipUnreadable& skip) {
    StoreSurvey survey(options, skip);
    const auto note = or_skipped(CheckpointNote::load(options.directory), skip);
    if (!note) return std::unexpected(note.error());
    survey.note_ = *note;
    const auto acknowledged = or_skipped(acknowledged_commits(options.directory), skip);
    if (!acknowledged) return std::unexpected(acknowledged.error());
    survey.acknowledged_ = *acknowledged;
    survey.manifest_ = Manifest::load(survey.directory_);
    survey.read_sources();
    if (survey.manifest_ && !survey.add_unlisted_files(*survey.manifest_)) {
        survey.manifest_.reset();
        survey.read_sources();
    }
    if (const auto& error = survey.directory_.error()) return std::unexpected(*error);
    return survey;
}

void StoreSurvey::read_sources() {
    sources_.clear();
    if (manifest_) {
        for (const ListedFile& file : manifest_->files())
            sources_.push_back(Source::of_file(directory_, file));
        sources_.push_back(Source::of_logs(directory_, manifest_->first_log()));
    } else {
        for (const std::uint64_t number : directory_.numbers(table_suffix))
            sources_.push_back(Source::of_file(directory_, {.number = number}));
        sources_.push_back(Source::of_logs(directory_, 0));
        // It stands for the files that are missing.
        sources_.back().holes.emplace_back();
    }
    count_commits();
    // A lost note may have said of any partition that it is incomplete.
    const bool knows_notes =
        !has_hole_in_notes() || (note_ && note_->vital.commits == last_commit_);
    has_gap_ = !acknowledged_ || whole_commits_ < last_commit_ || !knows_notes;
}

/// Each source counts the commits that it has, and those follow each other.
void StoreSurvey::count_commits() {
    std::vector<Commits> runs;
    for (const Source& source : sources_)
        for (const auto& [sequence, run] : source.commits) runs.push_back(run);
    const auto commits_before = [](const Commits& run) { return run.last - run.count; };
    std::ranges::sort(runs, {}, commits_before);
    whole_commits_ = 0;
    last_commit_ = acknowledged_.value_or(0);
    for (const Commits& run : runs) {
        if (commits_before(run) <= whole_commits_)
            whole_commits_ = std::max(whole_commits_, run.last);
        last_commit_ = std::max(last_commit_, run.last);
    }
    DYN_CHECK(whole_commits_ <= last_commit_);
}

/// A crash leaves files that the manifest does not list yet, or not any more, and nothing needs
/// them. But in a copy of a running store they may have taken the place of one that is missing.
/// Returns false if such a file shows that the manifest is from another time.
bool StoreSurvey::add_unlisted_files(const Manifest& manifest) {
    const std::vector<std::uint64_t> numbers = directory_.numbers(table_suffix);
    // A compaction deletes a file with its key list. One that has left its list was lost.
    const bool may_be_compacted = std::ranges::any_of(sources_, [&](const Source& source) {
        return !source.holes.empty() && !std::ranges::binary_search(numbers, source.number);
    });
    if (!may_be_compacted && !has_gap_) return true;
    const auto is_needed = [&](const Source& source) {
        // Any file that was being written lacks its index.
        if (source.is_carved) return false;
        if (may_be_compacted && !source.tables.empty()) return true;
        return std::ranges::any_of(
            source.commits, [&](const auto& run) { return run.second.last > whole_commits_; });
    };
    for (const std::uint64_t number : numbers) {
        if (manifest.lists(number)) continue;
        Source file = Source::of_file(directory_, {.number = number});
        // A gap stays reported: nothing proves that the file has all rows of its commits.
        if (is_interrupted_flush(file, manifest))
            sources_.insert(sources_.end() - 1, std::move(file));
        else if (is_needed(file))
            return false;
    }
    return !is_needed(Source::of_logs(directory_, 0, manifest.first_log()));
}

/// A flush begins a new log, writes its file, lists it, and only then deletes the old log. The
/// commits of that file follow those of all others.
bool StoreSurvey::is_interrupted_flush(const Source& file, const Manifest& manifest) {
    if (!file.holes.empty() || file.commits.empty()) return false;
    std::uint64_t flushed = 0;
    for (const Source& source : sources().first(sources_.size() - 1)) {
        if (!source.holes.empty()) return false;
        for (const auto& [sequence, run] : source.commits) flushed = std::max(flushed, run.last);
    }
    const auto earlier_logs = std::ranges::count_if(
        directory_.numbers(log_suffix),
        [&](std::uint64_t log) { return log >= manifest.first_log() && log < file.number; });
    const Commits& first = file.commits.begin()->second;
    return earlier_logs >= 2 && first.last - first.count == flushed;
}

bool StoreSurvey::has_hole_in_notes() const {
    return std::ranges::any_of(sources_,
                               [](const Source& one) { return one.has_hole_in(Table::notes()); });
}

std::set<Table> StoreSurvey::tables() const {
    std::set<Table> found{Table::hints(), Table::notes(), Table::reducible(), Table::trees()};
    for (std::uint16_t partition = options_.first_partition; partition < options_.partitions;
         ++partition)
        found.insert(Table::objects(partition));
    for (const Source& source : sources_)
        for (const auto& [table, part] : source.tables) found.insert(table);
    return found;
}

Result<MergedTable> StoreSurvey::read(Table table) {
    const auto order =
        manifest_ ? SourceOrder::older_updates_first : SourceOrder::older_files_first;
    MergedTable merged = merge_table(table, sources_, order, directory_, *options_.rules);
    if (const auto& error = directory_.error()) return std::unexpected(*error);
    if (table != Table::notes()) return merged;
    // Nobody repairs a single note.
    for (auto& [key, row] : merged.rows)
        if (row.state == MergedRow::State::lost) row = {};
    if (note_ && (note_->commits > whole_commits_ || has_hole_in_notes()))
        add_vital_notes(note_->vital, merged);
    return merged;
}

/// The file `checkpoint` has a copy of them, which is newer than some rows and older than others.
void StoreSurvey::add_vital_notes(const VitalNotes& copy, MergedTable& notes) const {
    std::uint64_t copied_sequence = 0;
    for (const Source& source : sources_)
        for (const auto& [sequence, run] : source.commits)
            if (run.last <= copy.commits) copied_sequence = std::max(copied_sequence, sequence);
    const bool is_current = copy.commits == last_commit_ && !has_gap_;
    for (auto& [key, row] : notes.rows) {
        const BytesView note = BytesView(key).substr(table_prefix_bytes);
        if (is_current && options_.rules->is_vital(note) && !copy.rows.contains(note)) row = {};
    }
    for (const auto& [key, value] : copy.rows) {
        MergedRow& row = notes.rows[key_of(Table::notes(), key)];
        const bool is_sure =
            row.state == MergedRow::State::present && copy.commits <= whole_commits_;
        if (is_sure || (row.sequence > copied_sequence && !is_current)) continue;
        if (row.has_value() && has_gap_)
            row.value = options_.rules->merge(Table::notes(), key, row.value, value);
        else
            row.value = value;
        row.state = MergedRow::State::present;
        row.is_in_intact_file = false;
    }
}

}  // namespace dynamo::rocks
