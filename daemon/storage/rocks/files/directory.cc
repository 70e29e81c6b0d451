#include "daemon/storage/rocks/files/directory.h"

#include <rocksdb/file_checksum.h>

#include <algorithm>

#include "daemon/fs/bad_blocks.h"
#include "daemon/storage/format/table_files.h"

namespace dynamo::rocks {

std::string numbered(std::uint64_t number, std::string_view suffix) {
    constexpr std::size_t min_digits = 6;
    std::string name = std::to_string(number);
    if (name.size() < min_digits) name.insert(0, min_digits - name.size(), '0');
    return name.append(suffix);
}

std::optional<std::uint64_t> number_in(std::string_view name, std::string_view suffix) {
    if (!name.ends_with(suffix)) return std::nullopt;
    name.remove_suffix(suffix.size());
    return number_from<std::uint64_t>(name);
}

bool leaves_room_for_log(const std::filesystem::path& directory, std::uint64_t bytes) {
    constexpr std::uint64_t max_kept_bytes = 8U << 20;
    constexpr std::uint64_t share_of_disk = 32;
    const std::uint64_t kept =
        std::min(max_kept_bytes, disk_bytes_at(directory).value_or(0) / share_of_disk);
    return free_bytes_at(directory).value_or(UINT64_MAX) >= kept + bytes;
}

std::vector<std::string> StoreDirectory::names() {
    auto found = names_in(path_);
    if (found) return std::move(*found);
    note_error(found.error());
    return {};
}

std::vector<std::uint64_t> StoreDirectory::numbers(std::string_view suffix) {
    std::vector<std::uint64_t> found;
    for (const std::string& name : names())
        if (const auto number = number_in(name, suffix)) found.push_back(*number);
    std::ranges::sort(found);
    return found;
}

Bytes StoreDirectory::read_whole(std::string_view name) {
    StoreFile file(*this, name);
    return file.read(0, file.size());
}

void StoreDirectory::note_unknown(std::string_view name, std::string_view what) {
    note_error({Code::refused, (path_ / name).string() + " is intact, but has " +
                                   std::string(what) +
                                   " that this release does not know; use the release of Dynamo "
                                   "that wrote it, or a later one"});
}

StoreFile::StoreFile(StoreDirectory& directory, std::string_view name)
    : directory_(directory),
      name_(name),
      file_(InputFile::open(directory.path_ / name, directory.skip_)) {
    if (!file_) directory_.note_error(file_.error());
}

Bytes StoreFile::read(std::uint64_t offset, std::uint64_t bytes) {
    // After an error nobody uses the result, and each further one may take seconds.
    if (offset >= size() || directory_.error()) return {};
    auto content = file_->read(offset, std::min(bytes, size() - offset));
    if (content) return std::move(*content);
    directory_.note_error(content.error());
    return {};
}

bool StoreFile::has_bad_block() const { return dynamo::has_bad_block(directory_.path_ / name_); }

Bytes StoreFile::checksum() {
    constexpr std::uint64_t step_bytes = 1U << 20;
    const auto sum = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
    for (std::uint64_t offset = 0; offset < size(); offset += step_bytes) {
        const Bytes bytes = read(offset, step_bytes);
        sum->Update(bytes.data(), bytes.size());
    }
    sum->Finalize();
    return sum->GetChecksum();
}

}  // namespace dynamo::rocks
