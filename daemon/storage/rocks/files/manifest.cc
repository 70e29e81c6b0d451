#include "daemon/storage/rocks/files/manifest.h"

#include <algorithm>
#include <utility>

#include "daemon/storage/rocks/files/coding.h"
#include "libdynamo/base/check.h"

namespace dynamo::rocks {
namespace {

/// Each record is an edit: a list of fields, which begin with one of these.
enum class Tag : std::uint16_t {
    comparator = 1,
    first_log = 2,
    next_number = 3,
    last_sequence = 4,
    compaction_cursor = 5,
    removed_file = 6,
    previous_log = 9,
    first_kept_log = 10,
    added_file = 103,
    max_column_family = 203,
    first_ignorable = 1U << 13,
};

ListedFile take_file(Decoder& in) {
    constexpr std::uint64_t last_field = 1;
    constexpr std::uint64_t checksum_field = 7;
    // The kind and sequence of a last key that is only the end of a drop.
    constexpr BytesView end_of_drop = "\x0f\xff\xff\xff\xff\xff\xff\xff";
    ListedFile file{.level = in.varint(), .number = in.varint(), .bytes = in.varint()};
    const BytesView first = in.sized();
    const BytesView last = in.sized();
    file.keys.first = first.substr(0, first.size() - end_of_drop.size());
    file.keys.end = last.substr(0, last.size() - end_of_drop.size());
    if (!last.ends_with(end_of_drop)) file.keys.end += '\0';
    in.varint();  // the first sequence
    file.last_sequence = in.varint();
    for (std::uint64_t field = in.varint(); field > last_field; field = in.varint()) {
        const BytesView value = in.sized();
        if (field == checksum_field) file.checksum = value;
    }
    return file;
}

}  // namespace

std::optional<Manifest> Manifest::load(StoreDirectory& directory) {
    std::optional<Manifest> newest;
    for (const std::string& name : directory.names()) {
        if (!name.starts_with(manifest_prefix) && name != manifest_copy_file) continue;
        auto found = load_one(directory, name);
        if (found && (!newest || std::pair(found->next_number_, found->content_.size()) >
                                     std::pair(newest->next_number_, newest->content_.size())))
            newest = std::move(found);
    }
    return newest;
}

std::optional<Manifest> Manifest::load_one(StoreDirectory& directory, const std::string& name) {
    Manifest found;
    found.content_ = directory.read_whole(name);
    const Records edits = decode_records(found.content_);
    if (edits.has_unknown_kind) directory.note_unknown(name, "a kind of record");
    if (edits.has_unknown_kind || edits.has_damage) return std::nullopt;
    for (const Record& edit : edits.intact) {
        const Edit result = found.apply(edit.bytes);
        if (result == Edit::unknown && edit.is_certain && found.has_comparator_)
            directory.note_unknown(name, "a field");
        if (result != Edit::applied) return std::nullopt;
    }
    // Only the last edit has the next number, so a manifest without one has lost its end.
    if (found.next_number_ == 0) return std::nullopt;
    return found;
}

bool Manifest::has_checksum_of(StoreDirectory& directory, std::uint64_t number) {
    const auto manifest = load(directory);
    if (!manifest || !manifest->lists(number)) return false;
    StoreFile file(directory, numbered(number, table_suffix));
    const ListedFile& listed = manifest->files_.at(number);
    return file.size() == listed.bytes && file.checksum() == listed.checksum;
}

Manifest::Edit Manifest::apply(BytesView edit) {
    Decoder in(edit);
    while (!in.is_at_end()) {
        const auto tag = static_cast<Tag>(in.varint());
        if (tag == Tag::added_file) {
            const ListedFile file = take_file(in);
            files_[file.number] = file;
        } else if (tag == Tag::removed_file) {
            in.varint();  // the level
            files_.erase(in.varint());
        } else if (tag == Tag::first_log) {
            first_log_ = std::max(first_log_, in.varint());
        } else if (tag == Tag::next_number) {
            next_number_ = in.varint();
        } else if (tag == Tag::last_sequence || tag == Tag::previous_log ||
                   tag == Tag::first_kept_log || tag == Tag::max_column_family) {
            in.varint();
        } else if (tag == Tag::compaction_cursor) {
            in.varint();
            in.sized();
        } else if (tag == Tag::comparator) {
            has_comparator_ = in.sized() == "leveldb.BytewiseComparator";
        } else if (tag >= Tag::first_ignorable) {
            in.sized();
        } else if (!in.has_failed()) {
            return Edit::unknown;
        }
    }
    return in.has_failed() ? Edit::damaged : Edit::applied;
}

std::vector<ListedFile> Manifest::files() const {
    std::vector<ListedFile> all;
    all.reserve(files_.size());
    for (const auto& [number, file] : files_) all.push_back(file);
    std::ranges::sort(all, {}, [](const ListedFile& file) {
        return std::pair(UINT64_MAX - file.level, file.last_sequence);
    });
    return all;
}

void Manifest::remove(std::uint64_t number) {
    DYN_CHECK(lists(number));
    Bytes edit;
    append_varint(edit, std::to_underlying(Tag::removed_file));
    append_varint(edit, files_.at(number).level);
    append_varint(edit, number);
    append_record(content_, edit);
    files_.erase(number);
}

Result<void> Manifest::save(const std::filesystem::path& directory) const {
    const std::string name = std::string(manifest_prefix) + "000001";
    if (auto saved = replace_file(directory / name, content_); !saved) return saved;
    return replace_file(directory / "CURRENT", name + "\n");
}

}  // namespace dynamo::rocks
