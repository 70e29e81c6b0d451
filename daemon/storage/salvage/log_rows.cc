#include "daemon/storage/salvage/log_rows.h"

#include <algorithm>
#include <utility>

#include "daemon/storage/format/log_record.h"
#include "daemon/storage/journal_entries.h"
#include "daemon/storage/salvage/page.h"
#include "daemon/storage/salvage/transactions.h"

namespace dynamo {
namespace {

using Change = LoggedTable::Change;

void add_entry(LoggedTable& table, const JournalEntry& entry, Lsn lsn, Lsn begun) {
    table.changed = lsn;
    if (entry.kind == Entry::drop) {
        table.changes.clear();
        table.dropped = lsn;
        return;
    }
    Change change{Change::Kind::large, {}, lsn, begun};
    const bool is_direct = entry.kind == Entry::direct;
    if (!is_direct || !entry.value.empty()) {
        const Entry kind = is_direct ? static_cast<Entry>(entry.value.front()) : entry.kind;
        change.kind = kind == Entry::put ? Change::Kind::put : Change::Kind::erase;
        change.value = entry.value.substr(is_direct ? 1 : 0);
    }
    table.changes.insert_or_assign(Bytes(entry.key), std::move(change));
}

class Collector {
  public:
    Collector(const LogQuery& query, const RowRules& rules, LogRows& rows)
        : query_(query), rules_(rules), rows_(rows) {}

    void take(const LogPiece& piece);
    void finish();

  private:
    struct Pending {
        Table table;
        Lsn lsn = 0;
        Bytes entry;
    };
    // What these two mean depends on how their transactions end.
    struct ErasedRow {
        Table table;
        std::uint32_t transaction = 0;
        LoggedTable::Insert row;
    };
    struct FreedPage {
        TableFile file;
        std::uint32_t transaction = 0;
        Lsn lsn = 0;
        std::uint32_t number = 0;
    };
    void take_own(const LogRecord& record, Lsn lsn);
    void commit();
    void follow_note(const JournalEntry& entry);
    void take_gap(const LogPiece& piece);
    void carve(const LogPiece& piece);
    void register_file(BytesView record);
    void take_page_change(BytesView record, Lsn lsn);
    void take_item(LoggedTable& table, BytesView record, Lsn lsn);
    void take_removal(Table table, BytesView record, Lsn lsn);
    void settle_transactions();
    [[nodiscard]] bool wants(Table table) const { return !query_.only || table == *query_.only; }

    const LogQuery& query_;
    const RowRules& rules_;
    LogRows& rows_;
    std::uint64_t commit_ = 0;
    std::vector<Pending> pending_;  ///< of that commit
    Lsn begun_ = 0;
    Lsn last_own_ = 0;
    Lsn end_ = 0;
    std::map<std::uint32_t, TableFile> files_;  ///< by the library's number
    /// Records about files whose names come later: a checkpoint names all open files.
    std::map<std::uint32_t, std::vector<std::pair<Lsn, Bytes>>> unnamed_;
    Bytes overflow_;  ///< of the next item
    Bytes key_;       ///< of the next value
    LoggedTransactions transactions_;
    std::vector<ErasedRow> erased_;
    std::vector<FreedPage> freed_;
    Bytes removed_overflow_;                ///< of the next item that is removed
    std::optional<ErasedRow> half_erased_;  ///< its key is removed, and its value is next
};

void Collector::take(const LogPiece& piece) {
    if (!piece.is_record()) {
        if (piece.kind == LogPiece::Kind::gap || query_.is_short) take_gap(piece);
        return;
    }
    end_ = piece.end;
    if (const auto own = LogRecord::parse(piece.bytes)) return take_own(*own, piece.lsn);
    transactions_.take(piece);
    if (piece.type() == LogType::register_file) return register_file(piece.bytes);
    if (piece.lsn >= query_.horizon) take_page_change(piece.bytes, piece.lsn);
}

/// The rule of BdbJournal::scan().
void Collector::take_own(const LogRecord& record, Lsn lsn) {
    if (record.commit != commit_) {
        commit();
        begun_ = last_own_;
    } else if (record.which == 0) {
        pending_.clear();
    }
    commit_ = record.commit;
    last_own_ = lsn;
    if (record.journal > LogRecord::of_notes || record.value.size() < seal_bytes) return;
    BytesView left = record.value.substr(0, record.value.size() - seal_bytes);
    while (const auto entry = first_entry(left)) {
        const Table table = record.journal == LogRecord::of_notes ? Table::notes()
                            : record.journal == LogRecord::of_hints
                                ? Table::hints()
                                : Table::objects(entry->partition);
        if (wants(table)) pending_.push_back({table, lsn, Bytes(left.substr(0, entry->bytes()))});
        left.remove_prefix(entry->bytes());
    }
}

void Collector::commit() {
    for (const Pending& one : std::exchange(pending_, {})) {
        if (commit_ > query_.commits) break;
        const JournalEntry entry = *first_entry(one.entry);
        add_entry(rows_.tables[one.table], entry, one.lsn, begun_);
        if (one.table == Table::notes()) follow_note(entry);
    }
}

void Collector::follow_note(const JournalEntry& entry) {
    if (!rows_.vital || commit_ <= query_.vital->commits || !rules_.is_vital(entry.key)) return;
    auto& notes = rows_.vital->rows;
    const auto known = notes.find(entry.key);
    if (entry.kind == Entry::drop)
        notes.clear();
    else if (entry.kind == Entry::erase)
        notes.erase(Bytes(entry.key));
    else if (rows_.gap == 0 || known == notes.end())
        notes[Bytes(entry.key)] = entry.value;
    else
        known->second = rules_.merge(Table::notes(), entry.key, known->second, entry.value);
}

void Collector::take_gap(const LogPiece& piece) {
    commit();
    overflow_.clear();
    key_.clear();
    removed_overflow_.clear();
    half_erased_.reset();
    transactions_.take_gap();
    // The tables have what was in such a gap, so all earlier records may be outdated.
    if (piece.lsn < query_.start) {
        rows_.tables.clear();
        erased_.clear();
        freed_.clear();
    }
    if (piece.end > query_.start) {
        rows_.gap = piece.end;
        carve(piece);
    } else if (piece.end > query_.horizon) {
        rows_.horizon = UINT64_MAX;
    }
}

/// One record of a journal may have hundreds of rows, and most of them are still intact.
void Collector::carve(const LogPiece& piece) {
    for (BytesView left = piece.bytes; !left.empty();) {
        const auto entry = first_entry(left);
        const Table table = Table::objects(entry ? entry->partition : 0);
        const bool is_row =
            entry && entry->kind == Entry::put && entry->key.size() <= max_row_key_bytes &&
            rules_.may_hold(table, entry->key) &&
            rules_.check(table, entry->key, entry->value) == RowRules::Verdict::intact;
        left.remove_prefix(is_row ? entry->bytes() : 1);
        if (!is_row || !wants(table)) continue;
        // The bytes may come from an earlier part of the log.
        LoggedTable& logged = rows_.tables[table];
        const auto known = logged.changes.find(entry->key);
        const Bytes value = known != logged.changes.end() && known->second.kind == Change::Kind::put
                                ? rules_.merge(table, entry->key, known->second.value, entry->value)
                                : Bytes(entry->value);
        add_entry(logged, {Entry::put, table.partition, entry->key, value}, piece.lsn, piece.lsn);
    }
}

void Collector::register_file(BytesView record) {
    const auto [name, id, number] = Registration::parse(record);
    files_[number] = parse_file_name(name).value_or(TableFile{Table::trees(), 0});
    for (const auto& [lsn, earlier] : std::exchange(unnamed_[number], {}))
        take_page_change(earlier, lsn);
}

void Collector::take_page_change(BytesView record, Lsn lsn) {
    constexpr std::size_t fields = LogRecord::library_bytes;
    const auto type = LogType{native_at(record, 0)};
    const bool is_item = type == LogType::overflow || type == LogType::add_or_remove;
    const bool is_split = type == LogType::split || type == LogType::reverse_split;
    if (!is_item && !is_split && type != LogType::free_empty_page) return;
    const std::uint32_t number = native_at(record, is_item ? fields + 4 : fields);
    const auto file = files_.find(number);
    if (file == files_.end()) return (void)unnamed_[number].emplace_back(lsn, record);
    const auto [table, generation] = file->second;
    if (!wants(table) || table == Table::trees()) return;
    LoggedTable& logged = rows_.tables[table];
    logged.changed = lsn;
    if (is_item) {
        take_item(logged, record, lsn);
        take_removal(table, record, lsn);
        return;
    }
    if (type == LogType::free_empty_page)
        return freed_.push_back(
            {file->second, LoggedTransactions::id_in(record), lsn, native_at(record, fields + 4)});
    // u32 file, flags | left page, LSN | right page, LSN | index | next, LSN | parent, LSN, index
    // In a reverse split only: u32 file, page
    std::size_t at = fields + (type == LogType::split ? 64 : 8);
    const BytesView page = sized_field(record, at);
    if (Page(page).type() != Page::Type::leaf) return;
    logged.split_pages.emplace_back(page);
    if (type == LogType::reverse_split) return;
    for (const std::uint32_t target :
         {native_at(record, fields + 8), native_at(record, fields + 20), Page(page).number()})
        logged.known_pages.emplace(generation, target);
}

/// u32 operation << 8 | type of page, u32 file, page | ...
void Collector::take_item(LoggedTable& table, BytesView record, Lsn lsn) {
    constexpr std::size_t fields = LogRecord::library_bytes;
    constexpr std::uint32_t add_to_leaf = 0x0105;
    constexpr std::uint32_t add_overflow_page = 0x0307;
    const std::uint32_t operation = native_at(record, fields);
    std::size_t at = fields + 20;
    if (operation == add_overflow_page) {
        // ... u32 previous page, next page | bytes
        if (native_at(record, fields + 12) == 0) overflow_.clear();
        overflow_ += sized_field(record, at);
    } else if (operation == add_to_leaf) {
        // ... u32 index, size | head | bytes, unless they are on overflow pages
        const BytesView head = sized_field(record, at);
        const BytesView bytes = sized_field(record, at);
        Bytes item = bytes.empty() && head.size() > 3 ? std::exchange(overflow_, {}) : Bytes(bytes);
        if (native_at(record, fields + 12) % 2 == 0)
            key_ = std::move(item);
        else
            table.inserts.push_back({lsn, std::exchange(key_, {}), std::move(item)});
    }
}

/// The fields are those of take_item(). An erase removes the key, and then the value, which has
/// moved to the key's even index. A value alone, at its odd index, is removed to be replaced.
void Collector::take_removal(Table table, BytesView record, Lsn lsn) {
    constexpr std::size_t fields = LogRecord::library_bytes;
    constexpr std::uint32_t remove_from_leaf = 0x0205;
    constexpr std::uint32_t remove_overflow_page = 0x0407;
    constexpr std::uint8_t on_overflow_pages = 3;
    const std::uint32_t operation = native_at(record, fields);
    std::size_t at = fields + 20;
    const BytesView removed = sized_field(record, at);
    if (operation == remove_overflow_page) {
        if (native_at(record, fields + 12) == 0) removed_overflow_.clear();
        removed_overflow_ += removed;
    }
    if (operation != remove_from_leaf || native_at(record, fields + 12) % 2 != 0 ||
        removed.size() < 3)
        return;
    // u16 size | u8 flag and type | bytes
    Bytes item = std::exchange(removed_overflow_, {});
    if ((native_at<std::uint8_t>(removed, 2) & 0x7fU) != on_overflow_pages)
        item = removed.substr(3, native_at<std::uint16_t>(removed, 0));
    const std::uint32_t transaction = LoggedTransactions::id_in(record);
    if (!half_erased_ || half_erased_->transaction != transaction || half_erased_->table != table) {
        half_erased_ = {table, transaction, {lsn, std::move(item), {}}};
        return;
    }
    half_erased_->row.value = std::move(item);
    erased_.push_back(std::move(*half_erased_));
    half_erased_.reset();
}

void Collector::settle_transactions() {
    transactions_.finish(query_.running);
    for (const auto& [file, transaction, lsn, number] : freed_)
        if (!transactions_.is_undone(transaction, lsn))
            rows_.tables[file.table].known_pages.emplace(file.generation, number);
    for (auto& [table, transaction, row] : erased_)
        if (transactions_.is_undone(transaction, row.lsn))
            rows_.tables[table].inserts.push_back(std::move(row));
    for (auto& [table, logged] : rows_.tables)
        std::ranges::sort(logged.inserts, {}, &LoggedTable::Insert::lsn);
}

void Collector::finish() {
    commit();
    if (query_.is_short || end_ < query_.last)
        take_gap({LogPiece::Kind::gap, end_, UINT64_MAX, {}});
    settle_transactions();
}

}  // namespace

void LogRows::add(BytesView entries, Lsn lsn) {
    BytesView left = without_seal(entries).value_or(BytesView{});
    while (const auto entry = first_entry(left)) {
        add_entry(tables[Table::objects(entry->partition)], *entry, lsn, lsn);
        left.remove_prefix(entry->bytes());
    }
}

Result<void> read_log_rows(const std::filesystem::path& directory, const LogQuery& query,
                           const RowRules& rules, LogRows& rows) {
    rows.start = query.start;
    rows.horizon = query.horizon;
    rows.vital = query.vital;
    Collector collector(query, rules, rows);
    auto read =
        read_log(directory, [&](const LogPiece& piece) { collector.take(piece); }, query.skip);
    collector.finish();
    return read;
}

}  // namespace dynamo
