#include "daemon/storage/format/checkpoint_note.h"

#include "daemon/fs/input_file.h"
#include "daemon/storage/journal_entries.h"

namespace dynamo {

/// Four numbers, then journal entries: `drop` names a table, `put` has a note.
Result<std::optional<CheckpointNote>> CheckpointNote::load(const std::filesystem::path& directory) {
    constexpr std::size_t numbers_bytes = 32;
    const auto content = read_stored_file(directory / checkpoint_note_file);
    if (!content) return std::unexpected(content.error());
    auto left = *content ? without_seal(**content) : std::nullopt;
    if (!left || left->size() < numbers_bytes) return std::nullopt;
    CheckpointNote note{.commits = number_at(*left, 0),
                        .horizon = number_at(*left, 8),
                        .journals = number_at(*left, 16),
                        .vital = {.commits = number_at(*left, 24)}};
    left->remove_prefix(numbers_bytes);
    while (const auto entry = first_entry(*left)) {
        left->remove_prefix(entry->bytes());
        if (entry->kind == Entry::put)
            note.vital.rows.emplace(entry->key, entry->value);
        else if (const auto table = table_named(entry->key))
            note.tables.insert(*table);
    }
    return left->empty() ? std::optional(std::move(note)) : std::nullopt;
}

Result<void> CheckpointNote::save(const std::filesystem::path& directory) const {
    Bytes content;
    for (const std::uint64_t number : {commits, horizon, journals, vital.commits})
        append_number(content, number);
    for (const Table table : tables) append_entry(content, Entry::drop, 0, name_of(table), {});
    for (const auto& [key, value] : vital.rows) append_entry(content, Entry::put, 0, key, value);
    append_seal(content);
    return replace_file(directory / checkpoint_note_file, content);
}

}  // namespace dynamo
