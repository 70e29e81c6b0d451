#include "daemon/storage/bdb/journal.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/storage/bdb/dbt.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/format/log_record.h"
#include "daemon/storage/row_rules.h"

namespace dynamo {
namespace {

static_assert(LogRecord::type == DB_user_BEGIN + 1);
constexpr Lsn none_needed = std::numeric_limits<Lsn>::max();
/// The library refuses a record that is larger than a log file, which has 1 MiB on a small disk.
constexpr std::size_t max_repeated_value_bytes = 512u << 10;

}  // namespace

Result<void> BdbJournal::open() {
    extent_ = committed_ = {tables_.log_starts(), tables_.log_end()};
    note_oldest();
    has_marked_ = oldest_ != none_needed;
    const auto format = read_format(environment_.options().directory);
    if (!format) return std::unexpected(format.error());
    kept_format_ = format->version >= format_with_ends ? format->version : 0;
    has_named_calls_ = format->has_named_calls;
    return {};
}

Result<void> BdbJournal::lock_out_older_releases(unsigned format) {
    if (format == format_with_named_calls) {
        if (has_named_calls_) return {};
        auto marked = write_format(environment_.options().directory, {this->format(), true});
        has_named_calls_ = marked.has_value();
        return marked;
    }
    if (kept_format_ >= format) return {};
    if (format == format_with_journals) {
        if (has_marked_) return {};
        auto marked = write_format(environment_.options().directory, {format, has_named_calls_});
        has_marked_ = marked.has_value();
        return marked;
    }
    auto marked = write_format(environment_.options().directory, {format, has_named_calls_});
    if (marked) kept_format_ = format;
    return marked;
}

Result<void> BdbJournal::restore_format() const {
    return write_format(environment_.options().directory, {format(), has_named_calls_});
}

Result<void> BdbJournal::close() {
    if (kept_format_ != 0 || !has_marked_ || oldest_ != none_needed) return {};
    return write_format(environment_.options().directory,
                        {format_without_journals, has_named_calls_});
}

Result<DbLsn> BdbJournal::write(std::uint64_t commit, std::uint16_t journal, BytesView key,
                                BytesView value) {
    record_.clear();
    LogRecord{commit, written_, journal, key, value}.append_to(record_);
    const Dbt record = dbt_of(record_);
    DbLsn place;
    if (const int code = environment_.handle().log_put(&place, &record, 0))
        return std::unexpected(environment_.error(code, "write the journal"));
    ++written_;
    extent_.end = place;
    return place;
}

Result<void> BdbJournal::put(DbTxn* transaction, std::uint64_t commit, std::uint16_t journal,
                             BytesView key, BytesView value) {
    if (auto marked = lock_out_older_releases(format_with_journals); !marked) return marked;
    const auto place = write(commit, journal, key, value);
    if (!place) return std::unexpected(place.error());
    if (extent_.starts.at(journal)) return {};
    extent_.starts.at(journal) = *place;
    return tables_.set_log_start(transaction, journal, *place);
}

Result<void> BdbJournal::repeat(std::uint64_t commit, Table table, Entry change, BytesView key,
                                BytesView value) {
    if (table != Table::hints() && table != Table::notes()) return {};
    Bytes entry;
    // A salvage finds a large value in the library's own records, as it does for an object. That
    // takes a checksum in the value, which vital notes lack.
    if (value.size() > max_repeated_value_bytes &&
        (table == Table::hints() || !environment_.options().rules->is_vital(key)))
        append_entry(entry, Entry::direct, 0, key, {});
    else
        append_entry(entry, change, 0, key, value);
    append_seal(entry);
    const auto place = write(
        commit, table == Table::hints() ? LogRecord::of_hints : LogRecord::of_notes, {}, entry);
    return place ? Result<void>{} : std::unexpected(place.error());
}

Result<void> BdbJournal::fill_file(std::uint64_t commit, std::uint32_t number) {
    const Bytes filler(64u << 10, '\0');
    while (!extent_.end || extent_.end->file <= number)
        if (const auto place = write(commit, LogRecord::no_journal, {}, filler); !place)
            return std::unexpected(place.error());
    return {};
}

Result<void> BdbJournal::drop(DbTxn* transaction, std::uint16_t journal) {
    if (!std::exchange(extent_.starts.at(journal), std::nullopt)) return {};
    return tables_.set_log_start(transaction, journal, std::nullopt);
}

Result<void> BdbJournal::write_first_record(std::uint64_t commit) {
    if (written_ > 0) return {};
    const auto place = write(commit, LogRecord::no_journal, {}, {});
    return place ? Result<void>{} : std::unexpected(place.error());
}

Result<std::optional<DbLsn>> BdbJournal::before_commit(std::uint64_t commit) {
    if (auto written = write_first_record(commit); !written)
        return std::unexpected(written.error());
    const bool is_empty =
        std::ranges::none_of(extent_.starts, [](const auto& start) { return start.has_value(); });
    return is_empty ? std::nullopt : extent_.end;
}

void BdbJournal::committed() {
    written_ = 0;
    committed_ = extent_;
    note_oldest();
}

void BdbJournal::rolled_back() {
    written_ = 0;
    extent_ = committed_;
}

void BdbJournal::note_oldest() {
    Lsn oldest = none_needed;
    for (const auto& start : committed_.starts)
        if (start) oldest = std::min(oldest, make_lsn(start->file, start->offset));
    oldest_ = oldest;
}

Result<void> BdbJournal::scan(std::uint16_t journal, BytesView first, std::uint64_t last,
                              const Storage::Visit& visit) const {
    if (!extent_.starts.at(journal)) return {};
    DbLsn place = *extent_.starts.at(journal);
    std::vector<std::pair<Bytes, Bytes>> rows;  // of one commit
    const auto show = [&] {
        const bool goes_on = std::ranges::all_of(rows, [&](const auto& row) {
            return BytesView(row.first) < first || visit(row.first, row.second);
        });
        rows.clear();
        return goes_on;
    };

    LogCursor cursor(environment_.handle());
    Dbt bytes;
    std::uint64_t commit = 0;
    int code = cursor.get(place, bytes, DB_SET);
    bool is_whole = false;
    for (; code == 0; code = cursor.get(place, bytes, DB_NEXT)) {
        is_whole =
            is_whole || (place.file == extent_.end->file && place.offset == extent_.end->offset);
        const auto record = LogRecord::parse(view_of(bytes));
        if (!record || record->commit > last) continue;
        if (record->commit != commit) {
            if (!show()) return {};
        } else if (record->which == 0) {
            rows.clear();
        }
        commit = record->commit;
        if (record->journal == journal) rows.emplace_back(record->key, record->value);
    }
    if (code != DB_NOTFOUND)
        return std::unexpected(environment_.error_of_file(code, "read a journal from the log"));
    // When it opens the log, the library takes a damaged record of the last file for the end.
    if (!is_whole)
        return fail(Code::corrupt, "the log in " + environment_.place() +
                                       " is damaged: a journal in it is not whole");
    (void)show();
    return {};
}

}  // namespace dynamo
