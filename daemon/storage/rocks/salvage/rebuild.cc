#include "daemon/storage/rocks/salvage/rebuild.h"

#include <rocksdb/write_batch.h>

#include <algorithm>

#include "daemon/storage/format/format.h"
#include "daemon/storage/rocks/compatibility.h"
#include "daemon/storage/rocks/database.h"
#include "daemon/storage/rocks/file_system.h"
#include "daemon/storage/rocks/files/key_list.h"
#include "daemon/storage/rocks/salvage/survey.h"
#include "libdynamo/base/check.h"

namespace dynamo::rocks {
namespace {

Result<void> link_or_copy(const std::filesystem::path& from,
                          const std::filesystem::path& directory) {
    const auto to = directory / from.filename();
    std::error_code failed;
    std::filesystem::create_hard_link(from, to, failed);
    if (failed) std::filesystem::copy_file(from, to, failed);
    if (failed) return std::unexpected(system_error("make", to, failed.value()));
    return {};
}

/// All files are written anew for damage that no checksum shows, if there is room for that.
bool keeps_files(const StoreSurvey& survey, const std::filesystem::path& target, Rebuild how) {
    const auto& manifest = survey.manifest();
    if (!manifest) return false;
    const std::vector<ListedFile> files = manifest->files();
    if (how == Rebuild::damaged_files ||
        !std::ranges::all_of(survey.sources().first(files.size()), &Source::is_intact))
        return true;
    std::uint64_t bytes = 0;
    for (const ListedFile& file : files) bytes += file.bytes;
    return !leaves_room_for_log(target, 2 * bytes);
}

class StoreRebuild {
  public:
    StoreRebuild(StoreSurvey& survey, StorageOptions target, bool keeps_files)
        : survey_(survey), options_(std::move(target)), keeps_files_(keeps_files) {}

    [[nodiscard]] Result<void> begin(const std::filesystem::path& from) {
        if (auto begun = begin_making(options_.directory); !begun) return begun;
        if (const auto& manifest = survey_.manifest(); manifest && keeps_files_)
            if (auto linked = link_files(*manifest, from); !linked) return linked;
        rocksdb::Options settings = settings_for(options_, *environment_);
        settings.create_if_missing = !keeps_files_;
        // It would free nothing while the old store has the same files.
        settings.disable_auto_compactions = keeps_files_;
        rocksdb::DB* opened = nullptr;
        const rocksdb::Status status = rocksdb::DB::Open(settings, options_.directory, &opened);
        database_.reset(opened);
        return result_of(status);
    }

    [[nodiscard]] Result<Rebuilt> run() {
        DYN_CHECK(database_ != nullptr);
        for (const Table table : survey_.tables()) {
            if (table == Table::notes()) continue;
            if (auto added = add_table(table); !added) return std::unexpected(added.error());
        }
        // The notes come last: they tell what has become of the other tables.
        auto done = add_notes();
        if (done) done = finish();
        if (!done) return std::unexpected(done.error());
        return rebuilt_;
    }

  private:
    using State = MergedRow::State;

    [[nodiscard]] Result<void> result_of(const rocksdb::Status& status) const {
        if (status.ok()) return {};
        return std::unexpected(error_of(status, "write to", options_.directory));
    }

    [[nodiscard]] Result<void> link_files(Manifest manifest,
                                          const std::filesystem::path& from) const {
        for (const Source& source : survey_.sources()) {
            if (!manifest.lists(source.number)) continue;
            if (!source.is_intact) {
                if (options_.log)
                    options_.log(StorageNotice::warning,
                                 (from / numbered(source.number, table_suffix)).string() +
                                     " is damaged or missing");
                manifest.remove(source.number);
                continue;
            }
            auto linked =
                link_or_copy(from / numbered(source.number, table_suffix), options_.directory);
            if (!linked) return linked;
            // One that is missing is made again.
            (void)link_or_copy(from / numbered(source.number, key_list_suffix), options_.directory);
        }
        return manifest.save(options_.directory);
    }

    [[nodiscard]] bool is_kept_whole(Table table) const {
        return keeps_files_ && std::ranges::none_of(survey_.sources(), [&](const Source& source) {
                   return !source.is_intact && source.touches(table);
               });
    }

    /// It may have a row for each record, too many for the memory. The node makes it again.
    void drop_derived(Table table) {
        DYN_CHECK(is_derived(table));
        batch_.DeleteRange(key_of(table), end_of(table));
        incomplete_.insert(table);
    }

    [[nodiscard]] Result<void> add_table(Table table) {
        if (is_derived(table)) {
            if (survey_.has_gap() || !is_kept_whole(table)) drop_derived(table);
            return {};
        }
        if (survey_.has_gap()) incomplete_.insert(table);
        if (is_kept_whole(table)) return {};
        const auto merged = survey_.read(table);
        if (!merged) return std::unexpected(merged.error());
        if (!merged->is_complete) incomplete_.insert(table);
        for (const auto& [key, row] : merged->rows) {
            if (row.state == State::lost) ++rebuilt_.damaged_rows;
            if (row.state == State::in_hole) rebuilt_.is_outdated = true;
        }
        return write_rows(*merged);
    }

    [[nodiscard]] Result<void> add_notes() {
        auto notes = survey_.read(Table::notes());
        if (!notes) return std::unexpected(notes.error());
        if (!notes->is_complete || survey_.has_gap() || rebuilt_.is_outdated)
            incomplete_.insert(Table::notes());
        for (auto& [key, row] : notes->rows) {
            const BytesView note = BytesView(key).substr(table_prefix_bytes);
            if (!options_.rules->is_vital(note)) {
                if (row.state == State::in_hole) row = {};
            } else if (rebuilt_.is_outdated && row.has_value()) {
                row = {State::present, options_.rules->outdated(note, row.value)};
            }
        }
        for (const Table table : incomplete_) {
            notes->rows[key_of(Table::notes(), salvaged_key(table))] = {
                State::present, Bytes(1, static_cast<char>(Salvage::incomplete))};
            if (!is_derived(table)) ++rebuilt_.incomplete_tables;
        }
        return write_rows(*notes);
    }

    [[nodiscard]] Result<void> write_rows(const MergedTable& merged) {
        constexpr std::size_t max_batch_bytes = 1U << 20;
        ++rebuilt_.rewritten_tables;
        for (const auto& [key, row] : merged.rows) {
            if (keeps_files_ && row.is_in_intact_file) continue;
            if (row.has_value())
                batch_.Put(key, row.value);
            else if (row.state == State::lost)
                batch_.Put(key, damaged_value);
            else if (keeps_files_)
                batch_.Delete(key);
            if (batch_.GetDataSize() < max_batch_bytes) continue;
            if (auto written = write_batch(); !written) return written;
        }
        return {};
    }

    [[nodiscard]] Result<void> write_batch() {
        rocksdb::WriteOptions how;
        // After a crash the rebuild begins again.
        how.disableWAL = true;
        const rocksdb::Status status = database_->Write(how, &batch_);
        batch_.Clear();
        return result_of(status);
    }

    [[nodiscard]] Result<void> finish() {
        // The count goes on: the linked files have their parts of it.
        const std::uint64_t commits = survey_.last_commit() + 1;
        batch_.Put(commits_key, Commits{commits, commits}.encode());
        auto done = write_batch();
        if (done) done = result_of(database_->Flush({}));
        database_.reset();
        if (done)
            done = CheckpointNote{.commits = commits, .horizon = closed_horizon}.save(
                options_.directory);
        if (done) done = finish_making(options_.directory, format_with_rocksdb);
        return done;
    }

    StoreSurvey& survey_;
    StorageOptions options_;
    bool keeps_files_;
    std::unique_ptr<rocksdb::Env> environment_ = guarded_environment();
    std::unique_ptr<rocksdb::DB> database_;
    rocksdb::WriteBatch batch_;
    std::set<Table> incomplete_;
    Rebuilt rebuilt_;
};

Result<SalvagedTable> salvage_rows(StoreSurvey& survey, Table table) {
    auto merged = survey.read(table);
    if (!merged) return std::unexpected(merged.error());
    SalvagedTable salvaged{.is_complete = merged->is_complete};
    for (auto& [key, row] : merged->rows) {
        if (row.state == MergedRow::State::erased) continue;
        if (row.state == MergedRow::State::lost) {
            row.value = damaged_value;
            ++salvaged.damaged_rows;
        }
        salvaged.rows.emplace(key.substr(table_prefix_bytes), std::move(row.value));
    }
    return salvaged;
}

}  // namespace

Result<Remains> remains_of(const StorageOptions& options, const SkipUnreadable& skip) {
    auto opened = StoreSurvey::open(options, skip);
    if (!opened) return std::unexpected(opened.error());
    const auto survey = std::make_shared<StoreSurvey>(std::move(*opened));
    return Remains{survey->tables(), survey->has_gap(),
                   [survey](Table table) { return salvage_rows(*survey, table); },
                   "a table file is missing, or a part of the log is lost"};
}

Result<Rebuilt> rebuild(const StorageOptions& options, const std::filesystem::path& target,
                        Rebuild how) {
    // The new store gets the intact files, so the library has to read them.
    const auto environment = guarded_environment();
    auto usable = check_library();
    if (usable)
        usable = check_table_formats(settings_for(options, *environment), options.directory);
    if (!usable) return std::unexpected(usable.error());
    auto survey = StoreSurvey::open(options, {});
    if (!survey) return std::unexpected(survey.error());
    if (auto made = prepare_directory(target); !made) return std::unexpected(made.error());
    StorageOptions fresh = options;
    fresh.directory = target;
    StoreRebuild work(*survey, std::move(fresh), keeps_files(*survey, target, how));
    if (auto begun = work.begin(options.directory); !begun) return std::unexpected(begun.error());
    return work.run();
}

}  // namespace dynamo::rocks
