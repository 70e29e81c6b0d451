// The names of a store's files, and the rows of its catalog (bdb/tables.h).
//
// Threads: thread-safe
#pragma once

#include <charconv>
#include <optional>
#include <string>

#include "daemon/storage/storage.h"

namespace dynamo {

inline constexpr std::string_view catalog_file = "catalog.db";
inline constexpr std::string_view commits_row = "commits";
inline constexpr std::string_view log_row_prefix = "log-";
inline constexpr std::string_view empty_suffix = " empty";
/// Ends the name of a table's file that recovery must not touch. The next open salvages it.
inline constexpr std::string_view hidden_suffix = ".damaged";

/// A place in the log: the number of its file in the upper half, the offset in the lower.
using Lsn = std::uint64_t;
[[nodiscard]] constexpr Lsn make_lsn(std::uint32_t file, std::uint32_t offset) {
    return Lsn{file} << 32U | offset;
}
[[nodiscard]] constexpr std::uint32_t log_file_of(Lsn lsn) {
    return static_cast<std::uint32_t>(lsn >> 32U);
}
/// Reads "3/5120".
[[nodiscard]] std::optional<Lsn> parse_lsn(BytesView text);

/// "objects-0017"
[[nodiscard]] std::string name_of(Table table);
[[nodiscard]] std::optional<Table> table_named(BytesView name);
/// "objects-0017.2.db"
[[nodiscard]] std::string file_name(Table table, std::uint32_t generation);

/// Returns whether the node can make the table's rows again.
[[nodiscard]] inline bool is_derived(Table table) {
    return table == Table::trees() || table == Table::reducible();
}

struct TableFile {
    Table table;
    std::uint32_t generation = 0;
};
/// Returns none if the name is not that of a table's file.
[[nodiscard]] std::optional<TableFile> parse_file_name(std::string_view name);

/// "log.0000000003"
[[nodiscard]] std::string log_file_name(std::uint32_t number);
[[nodiscard]] std::optional<std::uint32_t> parse_log_name(std::string_view name);

template <typename Number>
[[nodiscard]] std::optional<Number> number_from(BytesView text) {
    Number number{};
    const char* const end = std::to_address(text.end());
    const auto [stop, failed] = std::from_chars(std::to_address(text.begin()), end, number);
    if (failed != std::errc() || stop != end) return std::nullopt;
    return number;
}

}  // namespace dynamo
