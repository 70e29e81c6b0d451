#include "daemon/storage/rocks/files/key_list.h"

#include <cerrno>
#include <utility>

#include "daemon/storage/journal_entries.h"
#include "daemon/storage/rocks/files/coding.h"
#include "libdynamo/base/hash.h"

namespace dynamo::rocks {
namespace {

constexpr std::uint64_t key_list_version = 1;
constexpr std::size_t hash_bytes = sizeof(std::uint32_t);

void append_block(Bytes& out, const KeyList::Block& block) {
    append_varint(out, block.place.offset);
    append_varint(out, block.place.bytes);
    append_fixed(out, block.checksum, hash_bytes);
    append_varint(out, block.rows.size());
    for (const KeyList::Rows& rows : block.rows) {
        out += key_of(rows.table);
        append_varint(out, rows.hashes.size() * hash_bytes);
        for (const std::uint32_t hash : rows.hashes) append_fixed(out, hash, hash_bytes);
    }
}

KeyList::Block take_block(Decoder& in) {
    KeyList::Block block{.place = {in.varint(), in.varint()},
                         .checksum = static_cast<std::uint32_t>(in.fixed(hash_bytes))};
    for (std::uint64_t left = in.varint(); left > 0 && !in.has_failed(); --left) {
        KeyList::Rows& rows = block.rows.emplace_back();
        rows.table = table_of(in.bytes(table_prefix_bytes)).value_or(Table{});
        for (Decoder hashes(in.sized()); !hashes.is_at_end();)
            rows.hashes.push_back(static_cast<std::uint32_t>(hashes.fixed(hash_bytes)));
    }
    return block;
}

/// Returns the list as it is saved; none if the table file is damaged.
std::optional<Bytes> encode_list(StoreDirectory& directory, std::uint64_t number,
                                 const RowRules& rules) {
    SortedTable source(directory, number);
    if (!source.has_known_layout()) return std::nullopt;
    const auto places = source.data_blocks();
    auto drops = source.drops();
    if (!places || !drops) return std::nullopt;
    std::vector<Update> vital = std::move(*drops);
    Bytes out;
    for (const std::uint64_t field :
         {key_list_version, number, source.file().size(), places->size()})
        append_varint(out, field);
    for (const BlockPlace place : *places) {
        std::vector<KeyList::Rows> rows;
        const auto sum = source.read(place, [&](const Update& update) {
            const auto table = table_of(update.key);
            if (!table || is_vital(update, rules)) {
                vital.push_back(update);
                return;
            }
            if (rows.empty() || rows.back().table != *table) rows.push_back({*table, {}});
            rows.back().hashes.push_back(hash_in_file(number, update.key));
        });
        if (!sum) return std::nullopt;
        append_block(out, {place, *sum, std::move(rows)});
    }
    for (const Update& update : vital) {
        append_varint(out, std::to_underlying(update.kind));
        append_varint(out, update.sequence);
        append_sized(out, update.key);
        append_sized(out, update.value);
    }
    append_seal(out);
    return out;
}

}  // namespace

std::uint32_t hash_in_file(std::uint64_t number, BytesView key) {
    return static_cast<std::uint32_t>(checksum(key, number));
}

bool is_vital(const Update& update, const RowRules& rules) {
    const auto table = table_of(update.key);
    if (!table || update.kind == Update::Kind::drop) return true;
    return *table == Table::notes() &&
           rules.is_vital(BytesView(update.key).substr(table_prefix_bytes));
}

std::optional<KeyList> KeyList::load(StoreDirectory& directory, std::uint64_t number) {
    const Bytes content = directory.read_whole(numbered(number, key_list_suffix));
    Decoder in(without_seal(content).value_or(BytesView{}));
    if (in.varint() != key_list_version) return std::nullopt;
    if (in.varint() != number) return std::nullopt;
    KeyList list{.file_bytes = in.varint()};
    for (std::uint64_t left = in.varint(); left > 0 && !in.has_failed(); --left)
        list.blocks.push_back(take_block(in));
    while (!in.is_at_end())
        list.vital.push_back({static_cast<Update::Kind>(in.varint()), in.varint(),
                              Bytes(in.sized()), Bytes(in.sized())});
    if (in.has_failed()) return std::nullopt;
    return list;
}

Result<void> KeyList::make(const std::filesystem::path& directory, std::uint64_t number,
                           const RowRules& rules) {
    StoreDirectory files(directory);
    const auto content = encode_list(files, number, rules);
    if (const auto& error = files.error()) return std::unexpected(*error);
    if (!content)
        return fail(Code::corrupt, (directory / numbered(number, table_suffix)).string() +
                                       " is damaged, or has an unknown format");
    const auto path = directory / numbered(number, key_list_suffix);
    if (!leaves_room_for_log(directory, content->size()))
        return std::unexpected(system_error("write", path, ENOSPC));
    return replace_file(path, *content);
}

}  // namespace dynamo::rocks
