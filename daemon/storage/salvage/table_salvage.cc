#include "daemon/storage/salvage/table_salvage.h"

#include <algorithm>

#include "daemon/fs/input_file.h"

namespace dynamo {
namespace {

using Trust = FoundRow::Trust;
using Change = LoggedTable::Change;

/// Puts what the log says over the rows of the pages.
class Overlay {
  public:
    Overlay(const TableSource& source, const RowRules& rules, const LogRows& log, FoundRows& found)
        : source_(source), table_(source.file.table), rules_(rules), log_(log), found_(found) {}

    void apply(const LoggedTable& logged, const TableReader& reader) {
        if (log_.horizon != UINT64_MAX) add_page_changes(logged, reader);
        for (const auto& [key, change] : logged.changes)
            if (!is_final(key)) apply(logged, key, change);
    }

  private:
    [[nodiscard]] bool is_final(BytesView key) const {
        const auto row = found_.rows.find(key);
        return source_.is_recovered && row != found_.rows.end() && row->second.trust == Trust::sure;
    }

    void add_page_changes(const LoggedTable& logged, const TableReader& reader) {
        FoundRows more;
        for (const Bytes& page : logged.split_pages)
            if (Page(page).lsn() >= logged.dropped) reader.read_logged(page, more);
        for (const LoggedTable::Insert& row : logged.inserts) {
            if (row.lsn < logged.dropped || row.key.empty()) continue;
            const auto verdict = rules_.check(table_, row.key, row.value);
            if (verdict == RowRules::Verdict::foreign)
                more.lost_leaves.insert(FoundRows::unknown_leaf);
            else
                more.add(row.key, verdict == RowRules::Verdict::key_only
                                      ? FoundRow{}
                                      : FoundRow{Trust::doubtful, row.lsn, row.value});
        }
        for (auto& [key, row] : more.rows)
            if (!is_final(key)) found_.add(key, std::move(row));
        found_.has_leaf = found_.has_leaf || more.has_leaf;
        found_.lost_leaves.merge(more.lost_leaves);
        std::erase_if(found_.lost_leaves, [&](std::uint32_t page) {
            return logged.known_pages.contains({source_.file.generation, page});
        });
    }

    void apply(const LoggedTable& logged, const Bytes& key, const Change& change) {
        FoundRow& row = found_.rows[key];
        const bool has_value = row.trust != Trust::name;
        // The page may have a later change, whose record is lost.
        const bool may_be_older = has_value && change.lsn < log_.gap;
        if (change.kind == Change::Kind::put) {
            row = {
                Trust::sure, change.lsn,
                may_be_older ? rules_.merge(table_, key, change.value, row.value) : change.value};
        } else if (change.kind == Change::Kind::erase) {
            if (!may_be_older || row.lsn < change.lsn) found_.rows.erase(key);
        } else if (change.lsn >= log_.horizon) {
            find_large(logged, key, change, row);
        }
    }

    /// The value was logged in the same transaction, without its key if it replaced another.
    void find_large(const LoggedTable& logged, const Bytes& key, const Change& change,
                    FoundRow& row) const {
        if (row.lsn < change.begun) row = {};
        // A later leaf proves nothing: its overflow page may still have the value before.
        auto at =
            std::ranges::lower_bound(logged.inserts, change.begun, {}, &LoggedTable::Insert::lsn);
        for (; at != logged.inserts.end() && at->lsn < change.lsn; ++at) {
            if (rules_.check(table_, key, at->value) != RowRules::Verdict::intact) continue;
            const bool may_be_older = row.trust != Trust::name && at->lsn < row.lsn &&
                                      (change.lsn < log_.gap || source_.is_recovered);
            if (may_be_older)
                row = {Trust::sure, row.lsn, rules_.merge(table_, key, at->value, row.value)};
            else
                row = {Trust::sure, at->lsn, at->value};
        }
    }

    const TableSource& source_;
    Table table_;
    const RowRules& rules_;
    const LogRows& log_;
    FoundRows& found_;
};

bool has_all_leaves(const FoundRows& found) { return found.has_leaf && found.lost_leaves.empty(); }

bool is_whole(const FoundRows& found) {
    return has_all_leaves(found) && !found.has_unsure_rows &&
           std::ranges::all_of(found.rows,
                               [](const auto& row) { return row.second.trust == Trust::sure; });
}

/// Without their second copy none is kept: a node that misses one of them takes all its data for
/// incomplete only if it misses them all.
void replace_vital_notes(FoundRows& found, const RowRules& rules, const LogRows& log) {
    if (!log.vital && found.damaged_pages == 0 && found.has_leaf) return;
    std::erase_if(found.rows, [&](const auto& row) { return rules.is_vital(row.first); });
    if (!log.vital) return;
    for (const auto& [key, value] : log.vital->rows) found.rows[key] = {Trust::sure, 0, value};
}

SalvagedTable result_of(FoundRows found, Table table, bool is_complete) {
    SalvagedTable result{
        .is_complete = is_complete, .damaged_pages = found.damaged_pages, .newest = found.newest};
    while (!found.rows.empty()) {
        auto row = found.rows.extract(found.rows.begin());
        const bool is_name = row.mapped().trust == Trust::name;

        // Only records can stand for a value that is lost.
        if (is_name && table.kind != Table::Kind::objects && table != Table::hints()) {
            result.is_complete = false;
            continue;
        }
        result.damaged_rows += is_name ? 1 : 0;
        result.rows.emplace_hint(result.rows.end(), std::move(row.key()),
                                 is_name ? Bytes(damaged_value) : std::move(row.mapped().value));
    }
    return result;
}

Result<SalvagedTable> salvage_rows(const TableReader& reader, const TableSource& source,
                                   const RowRules& rules, const GetLogRows& get_log) {
    const Table table = source.file.table;
    FoundRows found;
    reader.read_leaves(0, found);
    if (source.is_recovered && is_whole(found)) return result_of(std::move(found), table, true);

    const auto log = get_log();
    if (!log) return std::unexpected(log.error());
    const auto at = (*log)->tables.find(table);
    const LoggedTable none;
    const LoggedTable& logged = at == (*log)->tables.end() ? none : at->second;
    const bool is_unchanged = found.damaged_pages == 0 && has_all_leaves(found) &&
                              found.newest < (*log)->horizon && logged.changed < (*log)->start;
    // The file of a table that was dropped may still be there.
    if (!source.is_recovered && logged.dropped > (*log)->horizon)
        reader.read_leaves(logged.dropped, found = {});
    Overlay(source, rules, **log, found).apply(logged, reader);
    if (table == Table::notes()) replace_vital_notes(found, rules, **log);
    // The log has every row of a table that was empty when it begins.
    const bool is_all_logged =
        (*log)->horizon != UINT64_MAX && (source.is_new || logged.dropped > (*log)->horizon);
    const bool is_complete = (*log)->gap == 0 && (is_all_logged || has_all_leaves(found));
    SalvagedTable result = result_of(std::move(found), table, is_complete);
    result.is_unchanged = is_unchanged;
    return result;
}

}  // namespace

Result<SalvagedTable> salvage_table(const TableSource& source, const RowRules& rules,
                                    const GetLogRows& get_log, const SkipUnreadable& skip) {
    const auto file = InputFile::open(source.path, skip);
    if (!file) return std::unexpected(file.error());
    // The reader takes what it does not get for lost, so one failed read voids its result.
    std::optional<Error> failure;
    const auto read = [&](std::uint64_t offset, std::size_t size) {
        if (failure) return Bytes{};
        auto bytes = file->read(offset, size);
        if (!bytes) failure = bytes.error();
        return std::move(bytes).value_or(Bytes{});
    };
    const TableReader reader(read, file->size(), source.file.table, source.expected, rules);
    auto salvaged = salvage_rows(reader, source, rules, get_log);
    if (failure) return std::unexpected(*failure);
    return salvaged;
}

}  // namespace dynamo
