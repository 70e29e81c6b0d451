#include "daemon/storage/bdb/repair.h"

#include <unistd.h>

#include "daemon/fs/input_file.h"
#include "daemon/storage/bdb/dbt.h"

namespace dynamo {
namespace {

/// The rows go into the new file and into the log, and pages are not full.
constexpr std::uint64_t space_factor = 3;

}  // namespace

Result<std::vector<Table>> BdbRepair::hidden_tables() {
    const std::filesystem::path& directory = environment_.options().directory;
    const auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    std::vector<Table> tables;
    for (const std::string& hidden : *names) {
        if (!hidden.ends_with(hidden_suffix)) continue;
        const std::string name = hidden.substr(0, hidden.size() - hidden_suffix.size());
        const auto file = parse_file_name(name);
        if (!file) continue;
        // Recovery makes a file again that was created since the checkpoint.
        const auto is_made_again = file_exists(directory / name);
        if (!is_made_again) return std::unexpected(is_made_again.error());
        if (name != tables_.file_of(file->table) || !tables_.is_filled(file->table) ||
            *is_made_again) {
            (void)::unlink((directory / hidden).c_str());
            environment_.versions().forget_damage(name);
            if (!*is_made_again) environment_.versions().truncated(name, 0);
            continue;
        }
        hidden_[file->table] = directory / hidden;
        tables.insert(file->table == Table::notes() ? tables.begin() : tables.end(), file->table);
    }
    return tables;
}

void BdbRepair::remove_hidden() {
    for (const auto& [table, path] : std::exchange(hidden_, {})) (void)::unlink(path.c_str());
}

Result<Salvage> BdbRepair::rewrite(Table table, const Position& position) {
    Result<SalvagedTable> salvaged =
        SalvagedTable{.is_complete = !is_derived(table) || !tables_.is_filled(table)};
    if (!is_derived(table) && tables_.is_filled(table)) {
        auto cached = read_cached(table, position.transaction);
        salvaged = cached ? std::move(*cached) : read_file(table, position);
    }
    if (!salvaged) return std::unexpected(salvaged.error());
    std::uint64_t bytes = 0;
    for (const auto& [key, value] : salvaged->rows) bytes += key.size() + value.size();
    const std::string name = tables_.file_of(table);
    if (free_bytes_at(environment_.options().directory).value_or(UINT64_MAX) < space_factor * bytes)
        return fail(Code::storage_full, name + " in " + environment_.place() +
                                            " is damaged, and its salvage needs " +
                                            std::to_string(space_factor * bytes) +
                                            " free bytes; free space on that disk");
    report(table, *salvaged);
    if (auto written = write(table, *salvaged, position.transaction); !written)
        return std::unexpected(written.error());
    environment_.versions().forget_damage(name);
    return salvaged->is_complete ? Salvage::all_keys : Salvage::incomplete;
}

std::optional<SalvagedTable> BdbRepair::read_cached(Table table, DbTxn* transaction) {
    Db* const db = tables_.if_open(table);
    Dbc* cursor = nullptr;
    if (db == nullptr || db->cursor(transaction, &cursor, 0) != 0) return std::nullopt;
    SalvagedTable read;
    Dbt key;
    Dbt value;
    int code = 0;
    while ((code = cursor->get(&key, &value, DB_NEXT)) == 0)
        read.rows.emplace_hint(read.rows.end(), view_of(key), view_of(value));
    (void)cursor->close();
    return code == DB_NOTFOUND ? std::optional(std::move(read)) : std::nullopt;
}

Result<SalvagedTable> BdbRepair::read_file(Table table, const Position& position) {
    const StorageOptions& options = environment_.options();
    const std::string name = tables_.file_of(table);
    const bool is_hidden = hidden_.contains(table);
    Db* const db = tables_.if_open(table);
    // A table that is closed may still have pages in the cache.
    int code = db != nullptr ? db->sync(0) : environment_.handle().memp_sync(nullptr);
    // Another file may be missing. The log has whatever could not be written.
    const bool is_written = code == 0;
    if (code == 0 || code == ENOENT) code = environment_.handle().log_flush(nullptr);
    if (code != 0) return std::unexpected(environment_.error(code, "write out " + name));

    const TableSource source{.file = *parse_file_name(name),
                             .path = is_hidden ? hidden_.at(table) : options.directory / name,
                             .expected = environment_.versions().expected(name),
                             .is_recovered = !is_hidden && is_written};
    LogQuery query{.horizon = position.horizon,
                   .start = UINT64_MAX,
                   .commits = position.commits,
                   .running = position.transaction->id(),
                   .last = position.last,
                   .only = table};
    const auto loaded = CheckpointNote::load(options.directory);
    if (!loaded) return std::unexpected(loaded.error());
    const std::optional<CheckpointNote>& note = *loaded;
    // Recovery has taken a checkpoint that says nothing of a hidden file.
    if (note && !notes_.is_loaded()) {
        query.horizon = note->horizon;
        query.vital = note->vital;
    }
    LogRows log;
    if (!source.is_recovered) {
        // The file lacks the changes since the checkpoint, so a gap among them costs rows.
        query.start = note ? note->start() : 0;
        const auto numbers = log_files(options.directory);
        if (!numbers) return std::unexpected(numbers.error());
        if (note && !numbers->empty() && numbers->front() > log_file_of(query.start))
            log.gap = make_lsn(numbers->front(), 0);
    }
    return salvage_table(source, *options.rules, [&]() -> Result<const LogRows*> {
        if (auto read = read_log_rows(options.directory, query, *options.rules, log); !read)
            return std::unexpected(read.error());
        if (notes_.is_loaded()) log.vital = notes_.present();
        return &log;
    });
}

Result<void> BdbRepair::write(Table table, const SalvagedTable& salvaged, DbTxn* transaction) {
    auto file = tables_.make_file(table);
    if (!file) return std::unexpected(file.error());
    // First, so that a rollback deletes the file.
    Db& db = *file->handle;
    if (auto replaced = tables_.replace(transaction, table, *file, BdbTables::Deletion::at_once);
        !replaced)
        return replaced;
    for (const auto& [key, value] : salvaged.rows) {
        Dbt key_dbt = dbt_of(key);
        Dbt value_dbt = dbt_of(value);
        if (const int code = db.put(transaction, &key_dbt, &value_dbt, 0))
            return std::unexpected(environment_.error(code, "write " + tables_.file_of(table)));
    }
    return {};
}

void BdbRepair::report(Table table, const SalvagedTable& salvaged) {
    const std::string name = tables_.file_of(table);
    const auto path = environment_.options().directory / name;
    const auto faults = environment_.versions().damaged();
    std::error_code ignored;
    const bool is_there = hidden_.contains(table) || std::filesystem::exists(path, ignored);
    std::string text =
        path.string() + (!is_there               ? " is missing"
                         : faults.contains(name) ? " is damaged (" + faults.at(name) + ")"
                                                 : " is damaged");
    if (is_derived(table))
        return environment_.notice(StorageNotice::warning,
                                   text + "; it is made again from the records");
    text += "; salvaged rows: " + std::to_string(salvaged.rows.size() - salvaged.damaged_rows);
    if (salvaged.is_complete && salvaged.damaged_rows == 0)
        return environment_.notice(StorageNotice::warning, text + ", and none is lost");
    if (salvaged.damaged_rows > 0)
        text += ", damaged rows: " + std::to_string(salvaged.damaged_rows);
    if (!salvaged.is_complete) text += ", and some may be missing";
    const std::filesystem::path kept = environment_.place() + std::string(damaged_files_suffix);
    if (is_there && prepare_directory(kept)) {
        std::filesystem::remove(kept / name, ignored);
        std::filesystem::create_hard_link(hidden_.contains(table) ? hidden_.at(table) : path,
                                          kept / name, ignored);
        if (!ignored) text += "; the file is kept in " + kept.string();
    }
    environment_.notice(StorageNotice::error, text);
}

}  // namespace dynamo
