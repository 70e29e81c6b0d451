#include "tests/fuzz/salvage_entries.h"

#include <fstream>
#include <utility>

#include "daemon/storage/format/checksum.h"
#include "daemon/storage/salvage/survey.h"
#include "tests/daemon/shell/temporary_directory.h"
#include "tests/daemon/storage/checked_rows.h"

namespace dynamo::fuzz {
namespace {

void set_number(Bytes& bytes, std::size_t at, std::uint32_t number) {
    std::memcpy(&bytes[at], &number, sizeof number);
}

Bytes with_page_sums(BytesView input) {
    Bytes file(input);
    for (std::size_t at = 0; at + min_page_bytes <= file.size(); at += min_page_bytes) {
        const std::size_t sum_at = at + (at == 0 ? 492 : 28);
        set_number(file, sum_at, 0);
        set_number(file, sum_at, bdb_checksum(BytesView(file).substr(at, min_page_bytes)));
    }
    return file;
}

std::string run_table_once(BytesView file) {
    const CheckedRows rules;
    const ExpectedPages unknown;
    const auto read = [&](std::uint64_t offset, std::size_t size) {
        return Bytes(file.substr(std::min<std::size_t>(offset, file.size()), size));
    };
    FoundRows found;
    TableReader(read, file.size(), Table::objects(1), unknown, rules).read_leaves(0, found);
    for (const auto& [key, row] : found.rows) {
        const auto verdict = rules.check(Table::objects(1), key, row.value);
        if (verdict == RowRules::Verdict::foreign) return "a row of another table";
        if (row.trust != FoundRow::Trust::name && verdict != RowRules::Verdict::intact)
            return "a value that does not verify";
    }
    return "";
}

Bytes with_record_sums(BytesView input) {
    constexpr std::size_t record_head_bytes = 12;
    Bytes file(input);
    for (std::uint32_t at = 0, before = 0;;) {
        const std::uint32_t size = native_at(file, at + 4);
        if (size < record_head_bytes || size > file.size() - at) return file;
        const BytesView body =
            BytesView(file).substr(at + record_head_bytes, size - record_head_bytes);
        set_number(file, at, before);
        set_number(file, at + 8, bdb_checksum(body) ^ before ^ size);
        before = std::exchange(at, at + size);
    }
}

std::string run_log_once(BytesView file) {
    Lsn end = make_lsn(1, 0);
    bool is_in_order = true;
    read_log_file(file, 1, true, [&](const LogPiece& piece) {
        is_in_order = is_in_order && piece.lsn == end && piece.end > piece.lsn;
        end = piece.end;
    });
    const std::size_t read_bytes = end - make_lsn(1, 0);
    if (!is_in_order || read_bytes > file.size()) return "pieces that do not follow each other";
    if (file.find_first_not_of('\0', read_bytes) != BytesView::npos) return "bytes left unread";

    static const TemporaryDirectory directory;
    std::ofstream(directory / log_file_name(1), std::ios::binary) << file;
    const CheckedRows rules;
    const auto survey = Survey::open(directory.path(), rules);
    if (!survey) return survey.error().message;
    for (const auto& [table, source] : survey->tables()) {
        const auto salvaged = survey->salvage(table);
        if (!salvaged) return salvaged.error().message;
        if (salvaged->is_complete) return "complete, although only a log is left";
    }
    return "";
}

}  // namespace

std::string run_table(BytesView input) {
    const std::string wrong = run_table_once(input);
    return wrong.empty() ? run_table_once(with_page_sums(input)) : wrong;
}

std::string run_log(BytesView input) {
    const std::string wrong = run_log_once(input);
    return wrong.empty() ? run_log_once(with_record_sums(input)) : wrong;
}

std::vector<Seed> table_seeds() { return {{"zeros", Bytes(2 * min_page_bytes, '\0')}}; }

std::vector<Seed> log_seeds() { return {{"empty", empty_log_file(1u << 20U)}}; }

}  // namespace dynamo::fuzz
