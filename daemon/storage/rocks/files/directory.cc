#include "daemon/storage/rocks/files/directory.h"

#include <fcntl.h>
#include <rocksdb/file_checksum.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "daemon/fs/descriptors.h"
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
    if (!error_) error_ = found.error();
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
    InputFile file(*this, std::string(name));
    return file.read(0, file.size());
}

void StoreDirectory::note_error(std::string_view name, int number) {
    if (number == ENOENT || (number == EIO && on_io_error_ == OnIoError::skip)) return;
    if (!error_) error_ = system_error("read", path_ / name, number);
}

InputFile::InputFile(StoreDirectory& directory, std::string name)
    : directory_(directory),
      name_(std::move(name)),
      file_(open_file(directory.path() / name_, O_RDONLY)) {
    struct stat status{};
    if (file_.is_open() && ::fstat(file_.get(), &status) == 0)
        size_ = static_cast<std::uint64_t>(status.st_size);
    else
        directory_.note_error(name_, errno);
}

Bytes InputFile::read(std::uint64_t offset, std::uint64_t size) {
    constexpr std::size_t sector_bytes = 4096;
    if (offset >= size_) return {};
    Bytes bytes(std::min(size, size_ - offset), '\0');
    // After an error nobody uses the result, and each further one may take seconds.
    for (std::size_t done = 0; done < bytes.size() && !directory_.error();) {
        const ssize_t count = ::pread(file_.get(), &bytes[done], bytes.size() - done,
                                      static_cast<off_t>(offset + done));
        if (count == 0) break;
        if (count > 0) {
            done += static_cast<std::size_t>(count);
        } else if (errno != EINTR) {
            directory_.note_error(name_, errno);
            done += sector_bytes - (offset + done) % sector_bytes;
        }
    }
    return bytes;
}

Bytes InputFile::checksum() {
    constexpr std::uint64_t step_bytes = 1U << 20;
    const auto sum = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
    for (std::uint64_t offset = 0; offset < size_; offset += step_bytes) {
        const Bytes bytes = read(offset, step_bytes);
        sum->Update(bytes.data(), bytes.size());
    }
    sum->Finalize();
    return sum->GetChecksum();
}

}  // namespace dynamo::rocks
