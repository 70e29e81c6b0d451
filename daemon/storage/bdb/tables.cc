#include "daemon/storage/bdb/tables.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <optional>
#include <ranges>
#include <system_error>

#include "daemon/storage/bdb/dbt.h"
#include "daemon/storage/bdb/hooks/system.h"
#include "daemon/storage/format/table_files.h"

namespace dynamo {
namespace {

constexpr std::size_t most_open = 512;
/// Indexes in the list of files before those of the partitions.
constexpr std::size_t hints_index = 0;
constexpr std::size_t notes_index = 1;
constexpr std::size_t reducible_index = 2;
constexpr std::size_t trees_index = 3;
constexpr std::size_t first_journal_index = 4;
constexpr std::size_t first_objects_index = 6;

/// "3/5120"
std::string text_of(const DbLsn& place) {
    return std::to_string(place.file) + "/" + std::to_string(place.offset);
}

std::optional<DbLsn> place_from(BytesView text) {
    const auto lsn = parse_lsn(text);
    if (!lsn) return std::nullopt;
    DbLsn place;
    place.file = log_file_of(*lsn);
    place.offset = static_cast<u_int32_t>(*lsn);
    return place;
}

std::size_t index_of(Table table) {
    switch (table.kind) {
        case Table::Kind::hints:
            return hints_index;
        case Table::Kind::notes:
            return notes_index;
        case Table::Kind::reducible:
            return reducible_index;
        case Table::Kind::trees:
            return trees_index;
        case Table::Kind::journal:
            return first_journal_index + table.partition;
        case Table::Kind::objects:
            break;
    }
    return first_objects_index + table.partition;
}

Table table_at(std::size_t index) {
    if (index == hints_index) return Table::hints();
    if (index == notes_index) return Table::notes();
    if (index == reducible_index) return Table::reducible();
    if (index == trees_index) return Table::trees();
    if (index < first_objects_index)
        return Table::journal(static_cast<std::uint16_t>(index - first_journal_index));
    return Table::objects(static_cast<std::uint16_t>(index - first_objects_index));
}

}  // namespace

void BdbTables::CloseDb::operator()(Db* db) const {
    --*open;
    // Nothing is written here: the log has all changes, and checkpoints write them.
    (void)db->close(DB_NOSYNC);
    delete db;
}

BdbTables::BdbTables(BdbEnvironment& environment)
    : environment_(environment), file_work_(environment) {
    files_.resize(first_objects_index + environment.options().partitions);
}

Result<void> BdbTables::open() {
    auto catalog = open_file(std::string(catalog_file), true);
    if (!catalog) return std::unexpected(catalog.error());
    catalog_ = std::move(*catalog);
    if (auto read = read_catalog(); !read) return read;
    // Without any commit, leftover files cannot be told from tables whose catalog was lost, and
    // there is little to gain.
    if (commits_ > 0) remove_leftovers();
    return {};
}

Result<void> BdbTables::read_catalog() {
    Dbc* cursor = nullptr;
    if (const int code = catalog_->cursor(nullptr, &cursor, 0))
        return std::unexpected(environment_.error(code, "read the catalog"));
    Result<void> result;
    Dbt name;
    Dbt value;
    int code = 0;
    while (result && (code = cursor->get(&name, &value, DB_NEXT)) == 0)
        result = read_row(view_of(name), view_of(value));
    (void)cursor->close();
    if (code != 0 && code != DB_NOTFOUND)
        return std::unexpected(environment_.error(code, "read the catalog"));
    return result;
}

Result<void> BdbTables::read_row(BytesView name, BytesView value) {
    if (name == commits_row) {
        const auto space = value.find(' ');
        const auto commits = number_from<std::uint64_t>(value.substr(0, space));
        if (space != BytesView::npos) log_end_ = place_from(value.substr(space + 1));
        if (commits && log_end_.has_value() == (space != BytesView::npos)) {
            commits_ = *commits;
            return {};
        }
    } else if (name.starts_with(log_row_prefix)) {
        const auto journal = number_from<std::uint16_t>(name.substr(log_row_prefix.size()));
        const auto place = place_from(value);
        if (journal && *journal < log_starts_.size() && place) {
            log_starts_.at(*journal) = place;
            return {};
        }
    } else if (const auto table = table_named(name)) {
        const bool empty = value.ends_with(empty_suffix);
        if (empty) value.remove_suffix(empty_suffix.size());
        if (const auto generation = number_from<std::uint32_t>(value)) {
            file(*table).generation = file(*table).newest = *generation;
            file(*table).filled = !empty;
            if (!empty) filled_.insert(*table);
            return {};
        }
    }
    return fail(Code::corrupt, "the catalog in " + environment_.place() + " has a row '" +
                                   std::string(name) + "' that is invalid");
}

Result<void> BdbTables::make_all() {
    for (std::size_t index = 0; index < files_.size(); ++index) {
        const Table table = table_at(index);
        if (table.kind == Table::Kind::objects &&
            table.partition < environment_.options().first_partition)
            continue;
        if (auto made = open_handle(table, files_[index]); !made) return made;
    }
    return {};
}

void BdbTables::remove_leftovers() {
    const auto names = names_in(environment_.options().directory);
    if (!names) return environment_.notice(StorageNotice::warning, names.error().message);
    for (const std::string& name : *names) {
        if (!name.ends_with(".db")) continue;
        const auto table = table_named(name.substr(0, name.find('.')));
        if (table && name != file_of(*table)) environment_.remove_file(name);
    }
}

void BdbTables::prepare_dropped() {
    for (std::size_t index = 0; index < files_.size(); ++index)
        if (!files_[index].filled && files_[index].generation > 0)
            file_work_.make(file_of(table_at(index)));
}

void BdbTables::remove_later(DbHandle handle, std::string name) {
    file_work_.remove(std::move(name), [handle = std::move(handle)]() mutable { handle.reset(); });
}

Result<void> BdbTables::write_row(DbTxn* transaction, BytesView name, BytesView value) {
    Dbt name_dbt = dbt_of(name);
    Dbt value_dbt = dbt_of(value);
    const SpareUnsyncedPages writing;
    if (const int code = catalog_->put(transaction, &name_dbt, &value_dbt, 0))
        return std::unexpected(
            environment_.error(code, "write " + std::string(name) + " to the catalog"));
    return {};
}

Result<void> BdbTables::set_commits(DbTxn* transaction, std::uint64_t commits,
                                    const std::optional<DbLsn>& log_end) {
    std::string text = std::to_string(commits);
    if (log_end) text += " " + text_of(*log_end);
    return write_row(transaction, commits_row, text);
}

Result<void> BdbTables::set_log_start(DbTxn* transaction, std::uint16_t journal,
                                      std::optional<DbLsn> start) {
    const std::string name = std::string(log_row_prefix) + std::to_string(journal);
    if (start) return write_row(transaction, name, text_of(*start));
    Dbt name_dbt = dbt_of(name);
    if (const int code = catalog_->del(transaction, &name_dbt, 0); code != 0 && code != DB_NOTFOUND)
        return std::unexpected(environment_.error(code, "erase " + name + " from the catalog"));
    return {};
}

BdbTables::File& BdbTables::file(Table table) {
    const std::size_t index = index_of(table);
    if (index >= files_.size()) files_.resize(index + 1);
    return files_[index];
}

std::string BdbTables::file_of(Table table) const {
    const std::size_t index = index_of(table);
    return file_name(table, index < files_.size() ? files_[index].generation : 0);
}

int BdbTables::try_to_open(const std::string& name, bool create, DbHandle& db) {
    db = DbHandle(new Db(&environment_.handle(), 0), CloseDb{&open_});
    ++open_;
    // In an environment that has given up the handle is null, and the library would use it all the
    // same.
    int code = db->get_DB() ? 0 : DB_RUNRECOVERY;
    if (code == 0 && create) code = db->set_flags(DB_CHKSUM);
    if (code == 0 && create) code = db->set_pagesize(environment_.options().page_bytes);
    const u_int32_t flags = DB_AUTO_COMMIT | DB_THREAD | (create ? u_int32_t{DB_CREATE} : 0);
    if (code == 0) code = db->open(nullptr, name.c_str(), nullptr, DB_BTREE, flags, 0600);
    return code;
}

Result<BdbTables::DbHandle> BdbTables::open_file(const std::string& name, bool create) {
    file_work_.claim(name);
    if (open_ >= most_open) (void)close_idle();
    const auto path = environment_.options().directory / name;
    std::error_code unknown;
    const bool exists = std::filesystem::file_size(path, unknown) > 0 && !unknown;
    if (exists) {
        const auto is_own = environment_.has_own_first_page(name);
        if (!is_own) return std::unexpected(is_own.error());
        if (!*is_own)
            return std::unexpected(
                environment_.error_of_file(EINVAL, "read the first page of " + name));
    }
    for (;;) {
        DbHandle db;
        const auto open = [&] { return try_to_open(name, create, db); };
        // To create a file the library needs its syncs of the log.
        const int code = exists ? sparing_unsynced_pages(open) : open();
        if (code == 0) {
            environment_.note_first_page(name);
            return db;
        }
        db.reset();
        if ((code == EMFILE || code == ENFILE) && close_idle()) continue;
        // No hook sees how the library reads the first page.
        if (code == EIO) environment_.page_guard().note_failed_read(name, 0, min_page_bytes, code);
        // A file with a damaged first page is no longer a file of the library, and a missing file
        // had rows.
        return std::unexpected(environment_.error_of_file(code, "open " + name));
    }
}

bool BdbTables::close_idle() {
    // Closes several, so that not every open has to search for one.
    constexpr std::size_t at_once = 16;
    const PutOffSync closing;
    std::size_t closed = 0;
    for (std::size_t looked = 0; looked < files_.size() && closed < at_once; ++looked) {
        closed_last_ = (closed_last_ + 1) % files_.size();
        File& file = files_[closed_last_];
        if (!file.handle || file.used == turn_) continue;
        file.handle.reset();
        ++closed;
    }
    return closed > 0;
}

Result<void> BdbTables::open_handle(Table table, File& file) {
    auto handle = open_file(file_name(table, file.generation), !file.filled);
    if (!handle) return std::unexpected(handle.error());
    file.handle = std::move(*handle);
    return {};
}

Result<Db*> BdbTables::to_read(Table table) {
    const std::size_t index = index_of(table);
    if (index >= files_.size() || !files_[index].filled) return nullptr;
    File& found = files_[index];
    found.used = turn_;
    if (!found.handle)
        if (auto opened = open_handle(table, found); !opened)
            return std::unexpected(opened.error());
    return found.handle.get();
}

Result<Db*> BdbTables::to_erase(Table table) {
    const auto db = to_read(table);
    if (db && *db != nullptr) note_change(file(table));
    return db;
}

void BdbTables::note_change(File& file) {
    file.is_dense = false;
    file.is_changed = true;
}

Result<Db*> BdbTables::to_write(DbTxn* transaction, Table table) {
    File& found = file(table);
    found.used = turn_;
    note_change(found);
    if (!found.handle)
        if (auto opened = open_handle(table, found); !opened)
            return std::unexpected(opened.error());
    if (!found.filled) {
        const std::string generation = std::to_string(found.generation);
        if (auto written = write_row(transaction, name_of(table), generation); !written)
            return std::unexpected(written.error());
        found.filled = true;
        changes_.push_back({.table = table, .dropped = false});
    }
    return found.handle.get();
}

Result<void> BdbTables::drop(DbTxn* transaction, Table table) {
    File& found = file(table);
    if (!found.filled) return {};
    const std::uint32_t next = found.newest + 1;
    const std::string row = std::to_string(next) + std::string(empty_suffix);
    if (auto written = write_row(transaction, name_of(table), row); !written) return written;
    changes_.push_back({.table = table, .dropped = true, .before = std::move(found)});
    found = File{.generation = next, .newest = next};
    return {};
}

Result<void> BdbTables::adopt(Table table, std::uint32_t generation) {
    return write_row(nullptr, name_of(table), std::to_string(generation));
}

BdbTables::NewFile BdbTables::order_file(Table table) {
    const std::uint32_t generation = ++file(table).newest;
    file_work_.make(file_name(table, generation));
    return {.generation = generation, .handle = {}};
}

Result<void> BdbTables::open_ordered(Table table, NewFile& file) {
    auto handle = open_file(file_name(table, file.generation), true);
    if (!handle) return std::unexpected(handle.error());
    file.handle = std::move(*handle);
    return {};
}

Result<BdbTables::NewFile> BdbTables::make_file(Table table) {
    File& present = file(table);
    auto handle = open_file(file_name(table, present.newest + 1), true);
    if (!handle) return std::unexpected(handle.error());
    return NewFile{++present.newest, std::move(*handle)};
}

Result<void> BdbTables::replace(DbTxn* transaction, Table table, NewFile& file, Deletion deletion) {
    const std::string generation = std::to_string(file.generation);
    if (auto written = write_row(transaction, name_of(table), generation); !written) return written;
    File& present = this->file(table);
    File next{.generation = file.generation,
              .newest = present.newest,
              .filled = true,
              .handle = std::move(file.handle),
              .used = turn_,
              .is_dense = file.is_dense};
    changes_.push_back(
        {.table = table, .dropped = true, .before = std::move(present), .deletion = deletion});
    present = std::move(next);
    return {};
}

void BdbTables::remove(Table table, NewFile file) {
    remove_later(std::move(file.handle), file_name(table, file.generation));
}

std::chrono::steady_clock::duration BdbTables::quiet_for(Table table) {
    File& found = file(table);
    const auto now = std::chrono::steady_clock::now();
    if (std::exchange(found.is_changed, false)) found.quiet_since = now;
    return now - found.quiet_since;
}

std::optional<std::pair<Table, std::size_t>> BdbTables::filled_from(std::size_t index) const {
    for (; index < files_.size(); ++index)
        if (files_[index].filled) return std::pair(table_at(index), index);
    return std::nullopt;
}

bool BdbTables::deletes_at_once() const {
    return std::ranges::find(changes_, Deletion::at_once, &Change::deletion) != changes_.end();
}

std::set<Table> BdbTables::committed_tables() const {
    const std::lock_guard hold(filled_lock_);
    return filled_;
}

void BdbTables::committed() {
    settled();
    for (Change& change : changes_) {
        {
            const std::lock_guard hold(filled_lock_);
            if (file(change.table).filled)
                filled_.insert(change.table);
            else
                filled_.erase(change.table);
        }
        if (!change.dropped) continue;
        std::string name = file_name(change.table, change.before.generation);
        if (change.deletion == Deletion::later) {
            remove_later(std::move(change.before.handle), std::move(name));
        } else {
            change.before.handle.reset();
            environment_.remove_file(name);
        }
        if (!file(change.table).handle) file_work_.make(file_of(change.table));
    }
    changes_.clear();
}

void BdbTables::rolled_back() {
    settled();
    for (Change& change : std::views::reverse(changes_)) {
        File& present = file(change.table);
        if (!change.dropped) {
            // The file stays, empty and open, for the next write.
            present.filled = false;
            continue;
        }
        if (present.handle) {
            present.handle.reset();
            environment_.remove_file(file_name(change.table, present.generation));
        }
        present = std::move(change.before);
    }
    changes_.clear();
}

}  // namespace dynamo
