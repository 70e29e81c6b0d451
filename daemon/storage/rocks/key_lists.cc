#include "daemon/storage/rocks/key_lists.h"

#include <algorithm>
#include <set>

#include "daemon/storage/rocks/files/key_list.h"

namespace dynamo::rocks {
namespace {

std::optional<std::uint64_t> table_number(const std::filesystem::path& path) {
    return number_in(path.filename().string(), table_suffix);
}

}  // namespace

void KeyLists::renew(rocksdb::DB& database, Renew which) {
    std::vector<rocksdb::LiveFileMetaData> files;
    database.GetLiveFilesMetaData(&files);
    const std::vector<std::uint64_t> present = StoreDirectory(directory_).numbers(key_list_suffix);
    std::set<std::uint64_t> unlisted(present.begin(), present.end());
    // If a listed file is missing, its list tells what is lost.
    for (const rocksdb::LiveFileMetaData& file : files) unlisted.erase(file.file_number);
    for (const std::uint64_t number : unlisted) (void)remove_if_orphan(number);
    for (const rocksdb::LiveFileMetaData& file : files) {
        if (is_stopped_) return;
        if (which == Renew::missing && std::ranges::binary_search(present, file.file_number))
            continue;
        StoreDirectory directory(directory_);
        const auto list = KeyList::load(directory, file.file_number);
        if (!list || list->file_bytes != file.size) make(file.file_number);
    }
}

void KeyLists::OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) {
    if (const auto number = table_number(file.file_path); number && file.status.ok()) make(*number);
}

void KeyLists::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& file) {
    if (const auto number = table_number(file.file_path)) (void)remove_if_orphan(*number);
}

void KeyLists::make(std::uint64_t number) {
    const auto made = KeyList::make(directory_, number, rules_);
    // A compaction may have removed the file meanwhile.
    if (remove_if_orphan(number) || made) return;
    events_->warn_rarely("key list", "a key list is missing: " + made.error().message +
                                         "; dyn-repair scrub tries again");
}

bool KeyLists::remove_if_orphan(std::uint64_t number) const {
    std::error_code failed;
    if (std::filesystem::exists(directory_ / numbered(number, table_suffix), failed) || failed)
        return false;
    std::filesystem::remove(directory_ / numbered(number, key_list_suffix), failed);
    return true;
}

}  // namespace dynamo::rocks
