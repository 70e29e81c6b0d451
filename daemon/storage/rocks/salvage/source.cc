#include "daemon/storage/rocks/salvage/source.h"

#include <algorithm>
#include <set>

#include "daemon/storage/rocks/files/key_list.h"
#include "daemon/storage/rocks/files/records.h"
#include "daemon/storage/rocks/salvage/carving.h"

namespace dynamo::rocks {
namespace {

/// A compaction copies a drop into each of its files, where it counts only for that file's keys.
void keep_in_memory(Source& source, const Update& update, const KeyRange& keys) {
    if (update.kind == Update::Kind::drop)
        source.drops.push_back(
            {{std::max(update.key, keys.first), std::min(update.value, keys.end)},
             update.sequence});
    else if (const auto table = table_of(update.key))
        source.tables[*table].updates.push_back(update);
    else
        source.commits[update.sequence] = Commits::decode(update.value);
}

void read_by_list(Source& source, SortedTable& file, const KeyList& list, const KeyRange& keys) {
    for (const Update& update : list.vital) keep_in_memory(source, update, keys);
    for (const KeyList::Block& block : list.blocks) {
        const bool is_intact = file.read(block.place, [](const Update&) {}) == block.checksum;
        for (const auto& [table, hashes] : block.rows) {
            Source::Part& part = source.tables[table];
            if (is_intact)
                part.blocks.push_back(block.place);
            else
                part.lost_hashes.insert(part.lost_hashes.end(), hashes.begin(), hashes.end());
        }
    }
    for (auto& [table, part] : source.tables) std::ranges::sort(part.lost_hashes);
}

void read_by_index(Source& source, SortedTable& file, const KeyRange& keys) {
    auto places = file.data_blocks();
    const auto drops = file.drops();
    if (!places || !drops) source.holes.push_back(keys);
    for (const Update& drop : drops.value_or(std::vector<Update>{}))
        keep_in_memory(source, drop, keys);
    source.is_carved = !places;
    if (!places) places = carve_data_blocks(file, keys);
    Bytes last_key = keys.first;
    bool is_in_hole = false;
    for (const BlockPlace place : *places) {
        std::set<Table> tables;
        const auto visit = [&](const Update& update) {
            if (!update.has_known_kind()) file.file().note_unknown("a kind of update");
            if (is_in_hole) source.holes.push_back({last_key, update.key});
            is_in_hole = false;
            last_key = update.key;
            if (const auto table = table_of(update.key))
                tables.insert(*table);
            else
                keep_in_memory(source, update, keys);
        };
        if (!file.read(place, visit)) is_in_hole = true;
        for (const Table table : tables) source.tables[table].blocks.push_back(place);
    }
    if (is_in_hole) source.holes.push_back({last_key, keys.end});
}

}  // namespace

Source Source::of_file(StoreDirectory& directory, const ListedFile& file) {
    SortedTable table(directory, file.number);
    Source source{.number = file.number};
    source.is_intact =
        table.file().size() == file.bytes && table.file().checksum() == file.checksum;
    if (source.is_intact && !table.has_known_layout()) {
        table.file().note_unknown("a table format");
        return source;
    }
    // The zeros of a bad block may happen to be right, but the file still has to be replaced.
    if (table.file().has_bad_block()) source.is_intact = false;
    std::optional<KeyList> list;
    if (!source.is_intact) list = KeyList::load(directory, file.number);
    // After a crash an older release may have given the number to another file.
    if (list && (file.bytes == 0 || list->file_bytes == file.bytes))
        read_by_list(source, table, *list, file.keys);
    else
        read_by_index(source, table, file.keys);
    // Bad memory can damage a block before the file's checksum is taken.
    if (!source.holes.empty()) source.is_intact = false;
    return source;
}

Source Source::of_logs(StoreDirectory& directory, std::uint64_t first, std::uint64_t end) {
    std::map<std::uint64_t, Update> updates;  // by sequence
    for (const std::uint64_t number : directory.numbers(log_suffix)) {
        if (number < first || number >= end) continue;
        const std::string name = numbered(number, log_suffix);
        const Records records = decode_records(directory.read_whole(name));
        if (records.has_unknown_kind) directory.note_unknown(name, "a kind of record");
        if (records.intact.empty()) continue;
        // After a power loss, recovery ends at the first hole. The log keeps the commits behind it,
        // which nobody has acknowledged, and the next log uses their sequences again.
        updates.erase(updates.lower_bound(first_sequence(records.intact.front().bytes)),
                      updates.end());
        for (const Record& record : records.intact) {
            const auto commit = decode_commit(record.bytes);
            if (!commit && record.is_certain) directory.note_unknown(name, "a kind of update");
            if (!commit) continue;
            for (const Update& update : *commit) updates[update.sequence] = update;
        }
    }
    Source source;
    while (!updates.empty()) keep_in_memory(source, updates.extract(updates.begin()).mapped(), {});
    return source;
}

bool Source::has_hole_in(Table table) const {
    return std::ranges::any_of(holes, [&](const KeyRange& hole) { return hole.overlaps(table); });
}

bool Source::touches(Table table) const {
    return tables.contains(table) || has_hole_in(table) ||
           std::ranges::any_of(drops, [&](const Drop& drop) { return drop.keys.overlaps(table); });
}

}  // namespace dynamo::rocks
