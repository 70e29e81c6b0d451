#include "daemon/storage/format/table_files.h"

#include <array>
#include <cstdio>

namespace dynamo {
namespace {

constexpr std::string_view objects_prefix = "objects-";
constexpr std::string_view journal_prefix = "journal-";
constexpr std::string_view log_file_prefix = "log.";

}  // namespace

std::optional<Lsn> parse_lsn(BytesView text) {
    const auto slash = text.find('/');
    if (slash == BytesView::npos) return std::nullopt;
    const auto file = number_from<std::uint32_t>(text.substr(0, slash));
    const auto offset = number_from<std::uint32_t>(text.substr(slash + 1));
    return file && offset ? std::optional(make_lsn(*file, *offset)) : std::nullopt;
}

std::string name_of(Table table) {
    if (table.kind == Table::Kind::hints) return "hints";
    if (table.kind == Table::Kind::notes) return "notes";
    if (table.kind == Table::Kind::reducible) return "reducible";
    if (table.kind == Table::Kind::trees) return "trees";
    if (table.kind == Table::Kind::journal)
        return std::string(journal_prefix) + std::to_string(table.partition);
    std::array<char, 24> text{};
    (void)std::snprintf(text.data(), text.size(), "objects-%04u", unsigned{table.partition});
    return text.data();
}

std::string file_name(Table table, std::uint32_t generation) {
    const std::string name = name_of(table);
    return generation == 0 ? name + ".db" : name + "." + std::to_string(generation) + ".db";
}

std::optional<Table> table_named(BytesView name) {
    if (name == "hints") return Table::hints();
    if (name == "notes") return Table::notes();
    if (name == "reducible") return Table::reducible();
    if (name == "trees") return Table::trees();
    if (name == "journal-0") return Table::journal(0);
    if (name == "journal-1") return Table::journal(1);
    if (!name.starts_with(objects_prefix)) return std::nullopt;
    const auto partition = number_from<std::uint16_t>(name.substr(objects_prefix.size()));
    if (!partition) return std::nullopt;
    return Table::objects(*partition);
}

std::optional<TableFile> parse_file_name(std::string_view name) {
    const auto dot = name.find('.');
    const auto table = table_named(name.substr(0, dot));
    if (!table || !name.ends_with(".db")) return std::nullopt;
    const std::string_view rest = name.substr(dot + 1);
    if (rest == "db") return TableFile{*table, 0};
    const auto generation = number_from<std::uint32_t>(rest.substr(0, rest.size() - 3));
    return generation ? std::optional(TableFile{*table, *generation}) : std::nullopt;
}

std::string log_file_name(std::uint32_t number) {
    const std::string digits = std::to_string(number);
    return std::string(log_file_prefix) + std::string(10 - digits.size(), '0') + digits;
}

std::optional<std::uint32_t> parse_log_name(std::string_view name) {
    if (!name.starts_with(log_file_prefix)) return std::nullopt;
    return number_from<std::uint32_t>(name.substr(log_file_prefix.size()));
}

}  // namespace dynamo
