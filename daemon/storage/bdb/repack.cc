#include "daemon/storage/bdb/repack.h"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "daemon/fs/files.h"
#include "daemon/storage/bdb/dbt.h"
#include "daemon/storage/bdb/hooks/system.h"
#include "daemon/storage/format/table_files.h"

namespace dynamo {
namespace {

/// Smaller files are left as they are.
constexpr std::uint64_t least_file_bytes = 256u << 10;
/// Pages that an estimate is made from: enough for some 6 % of the file.
constexpr std::uint64_t pages_in_sample = 64;
/// All requests wait for a step, so it ends after this many times StorageOptions::slow_read.
constexpr int slow_reads_per_step = 40;
/// Hints come and go in bulk, and are in one file.
constexpr std::size_t looks_per_hints = 8;
constexpr std::size_t max_tables_skipped = 32;
/// Rows and bytes that are copied at once.
constexpr std::size_t rows_at_once = 256;
constexpr std::size_t bytes_at_once = 256u << 10;
/// A copied row takes space in the new file, and in the log until after the next checkpoint; and so
/// does what is written meanwhile.
constexpr std::uint64_t log_copies = 4;

/// A copy is full of rows, and the next new rows split its pages into halves. So a file that is
/// half empty is usual, and only with more than that a copy saves space for long. `wants_all`: a
/// quarter is enough.
bool is_worth_it(std::uint64_t all_bytes, std::uint64_t used_bytes, bool wants_all) {
    return wants_all ? used_bytes < all_bytes / 4 * 3 : used_bytes < all_bytes / 5 * 2;
}

/// Returns how many bytes of a page are in use. Its head is the same in all B-trees (db_page.h).
std::uint64_t used_bytes_of(const char* page, std::uint64_t page_bytes) {
    constexpr std::uint64_t head_bytes = 32;
    constexpr char unused = 0;
    constexpr char leaf = 5;
    const auto half = [page](std::size_t at) {
        std::uint16_t number = 0;
        std::memcpy(&number, page + at, sizeof number);
        return number;
    };
    const char type = page[25];
    // A page that was not written yet has no number.
    if (type == unused) return half(8) == 0 && half(10) == 0 ? page_bytes : 0;
    if (type != leaf) return page_bytes;
    const std::uint64_t end_of_gap = half(22) == 0 ? page_bytes : half(22);
    const std::uint64_t begin_of_gap = head_bytes + half(20) * sizeof(std::uint16_t);
    return page_bytes - (end_of_gap - std::min(begin_of_gap, end_of_gap));
}

}  // namespace

Error BdbRepack::error(int code, Table table) const {
    return environment_.error(code, "copy " + tables_.file_of(table));
}

BdbRepack::Clock::time_point BdbRepack::end_of_step(bool is_short) const {
    if (is_short) return Clock::time_point::max();
    return Clock::now() + slow_reads_per_step * environment_.options().slow_read;
}

Result<std::optional<BdbRepack::Space>> BdbRepack::estimate(Sample& sample, Db& db,
                                                            Clock::time_point until) {
    const Table table = sample.table;
    u_int32_t page_bytes = 0;
    db_pgno_t last = 0;
    (void)db.get_pagesize(&page_bytes);
    DbMpoolFile& file = *db.get_mpf();
    if (const int code = file.get_last_pgno(&last)) return std::unexpected(error(code, table));
    const std::uint64_t pages = std::uint64_t{last} + 1;
    const std::uint64_t looks = std::min(pages, pages_in_sample);
    for (const std::uint64_t before = sample.pages; sample.pages < looks; ++sample.pages) {
        if (sample.pages > before && Clock::now() >= until) return std::nullopt;
        const std::uint64_t look = sample.pages;
        const std::uint64_t first = look * pages / looks;
        const std::uint64_t end = (look + 1) * pages / looks;
        auto number = static_cast<db_pgno_t>(first + random_.below(end - first));
        void* page = nullptr;
        const int code = sparing_unsynced_pages(
            [&] { return file.get(&number, nullptr, 0, static_cast<void*>(&page)); });
        if (code == DB_PAGE_NOTFOUND) {  // it was never written
            sample.used_bytes += page_bytes;
            continue;
        }
        if (code != 0) return std::unexpected(error(code, table));
        sample.used_bytes += used_bytes_of(static_cast<const char*>(page), page_bytes);
        // These pages must not drive others out of the cache.
        if (const int failed = file.put(page, DB_PRIORITY_VERY_LOW, 0))
            return std::unexpected(error(failed, table));
    }
    return Space{pages * page_bytes, sample.used_bytes * pages / sample.pages};
}

bool BdbRepack::is_copying(std::uint64_t room) const {
    return is_valid() && room >= log_copies * bytes_at_once;
}

bool BdbRepack::may_have_gaps(Table table) const {
    if (table.kind == Table::Kind::journal || tables_.is_dense(table)) return false;
    std::error_code failed;
    const auto bytes = std::filesystem::file_size(
        environment_.options().directory / tables_.file_of(table), failed);
    return !failed && bytes >= least_file_bytes;
}

std::optional<Table> BdbRepack::next_table() {
    if (++looks_ % looks_per_hints == 0 && may_have_gaps(Table::hints())) return Table::hints();
    for (std::size_t left = max_tables_skipped; left > 0; --left) {
        const auto found = tables_.filled_from(next_);
        next_ = found ? found->second + 1 : 0;
        if (!found) break;
        if (may_have_gaps(found->first)) return found->first;
    }
    return std::nullopt;
}

Result<bool> BdbRepack::await_file() {
    Copy& copy = *copy_;
    if (tables_.is_being_made(file_name(copy.table, copy.file.generation))) return true;
    const auto opened = tables_.open_ordered(copy.table, copy.file);
    copy.is_void = !opened;
    return opened ? Result<bool>(true) : std::unexpected(opened.error());
}

Result<bool> BdbRepack::look(std::uint64_t room, bool is_short) {
    if (copy_ && !copy_->is_void && !copy_->file.handle) return await_file();
    if (copy_) {  // it is void, or there is no room
        tables_.remove(copy_->table, std::move(copy_->file));
        copy_.reset();
    }
    auto sample = std::exchange(sample_, std::nullopt);
    if (!sample || !may_have_gaps(sample->table)) {
        const auto next = next_table();
        if (!next) return false;
        sample = Sample{.table = *next};
    }
    const Table table = sample->table;
    const bool is_at_rest = tables_.quiet_for(table) >= environment_.options().at_rest_after;
    const auto db = tables_.to_read(table);
    if (!db) return std::unexpected(db.error());
    const auto estimated = estimate(*sample, **db, end_of_step(is_short));
    if (!estimated) return std::unexpected(estimated.error());
    const std::optional<Space>& space = *estimated;
    if (!space) {
        sample_ = sample;
        return true;
    }
    const bool wants_all = is_short || is_at_rest;
    if (!is_worth_it(space->all, space->used, wants_all)) {
        if (wants_all) tables_.note_dense(table);
        return false;
    }
    std::uint64_t needed = log_copies * space->used;
    // Then checkpoints keep up with the copy (BdbHelper::reclaim_log()).
    if (is_short) needed = std::min(needed, space->used + environment_.bytes_per_log_file());
    if (room < needed) return false;
    copy_.emplace(Copy{.table = table, .file = tables_.order_file(table)});
    return true;
}

Result<void> BdbRepack::copy_some(DbTxn* transaction, bool is_short) {
    const Clock::time_point until = end_of_step(is_short);
    const PutOffLogSync writing;
    Copy& copy = *copy_;
    const auto db = tables_.to_read(copy.table);
    if (!db) return std::unexpected(db.error());
    Dbc* cursor = nullptr;
    if (const int code = (*db)->cursor(transaction, &cursor, 0))
        return std::unexpected(error(code, copy.table));
    Dbt key = dbt_of(copy.last);
    Dbt value;
    int code = cursor->get(&key, &value, copy.last.empty() ? DB_FIRST : DB_SET_RANGE);
    if (code == 0 && !copy.last.empty() && view_of(key) == copy.last)
        code = cursor->get(&key, &value, DB_NEXT);
    std::size_t rows = 0;
    std::size_t bytes = 0;
    while (code == 0 && rows < rows_at_once && bytes < bytes_at_once) {
        if (rows > 0 && Clock::now() >= until) break;
        const SpareUnsyncedPages copying;
        code = copy.file.handle->put(transaction, &key, &value, 0);
        if (code != 0) break;
        ++rows;
        bytes += key.get_size() + value.get_size();
        copy.next_last = view_of(key);
        code = cursor->get(&key, &value, DB_NEXT);
    }
    (void)cursor->close();
    if (code == 0) return {};
    if (code != DB_NOTFOUND) {
        copy.is_void = true;
        return std::unexpected(error(code, copy.table));
    }
    auto replaced = tables_.replace(transaction, copy.table, copy.file, BdbTables::Deletion::later);
    copy.is_table = replaced.has_value();
    copy.is_void = !copy.is_table;
    return replaced;
}

bool BdbRepack::has(Table table, BytesView key) const {
    return is_valid() && copy_->table == table && key <= copy_->last;
}

Result<void> BdbRepack::also_put(DbTxn* transaction, Table table, BytesView key, BytesView value) {
    if (!has(table, key)) return {};
    copy_->file.is_dense = false;
    Dbt key_dbt = dbt_of(key);
    Dbt value_dbt = dbt_of(value);
    const int code = copy_->file.handle->put(transaction, &key_dbt, &value_dbt, 0);
    if (code == 0) return {};
    copy_->is_void = true;
    return std::unexpected(error(code, table));
}

Result<void> BdbRepack::also_erase(DbTxn* transaction, Table table, BytesView key) {
    if (!has(table, key)) return {};
    copy_->file.is_dense = false;
    Dbt key_dbt = dbt_of(key);
    const int code = copy_->file.handle->del(transaction, &key_dbt, 0);
    if (code == 0 || code == DB_NOTFOUND) return {};
    copy_->is_void = true;
    return std::unexpected(error(code, table));
}

void BdbRepack::dropped(Table table) {
    if (copy_ && copy_->table == table) copy_->is_void = true;
}

void BdbRepack::committed() {
    if (!copy_) return;
    if (copy_->is_table) return copy_.reset();
    copy_->last = copy_->next_last;
}

void BdbRepack::rolled_back() {
    if (!copy_) return;
    // Its file is gone.
    if (copy_->is_table) return copy_.reset();
    copy_->next_last = copy_->last;
}

}  // namespace dynamo
