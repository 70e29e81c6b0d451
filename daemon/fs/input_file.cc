#include "daemon/fs/input_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/descriptors.h"

namespace dynamo {

Result<InputFile> InputFile::open(const std::filesystem::path& path, const SkipUnreadable& skip) {
    InputFile input;
    input.path_ = path;
    input.skip_ = skip;
    Descriptor file(open_needed_file(path, O_RDONLY));
    struct stat status{};
    if (file.is_open() && ::fstat(file.get(), &status) == 0) {
        input.file_ = std::move(file);
        input.size_ = static_cast<std::uint64_t>(status.st_size);
    } else if (errno == EIO && skip) {
        skip(system_error("read", path, EIO));
    } else if (errno != ENOENT) {
        return std::unexpected(system_error("read", path, errno));
    }
    return input;
}

Result<Bytes> InputFile::read(std::uint64_t offset, std::size_t size) const {
    if (is_missing()) return Bytes{};
    Bytes bytes(size, '\0');
    std::size_t done = 0;
    bool has_failed = false;
    while (done < size) {
        // One bad block may fail a long read as a whole.
        const std::size_t rest_of_block = disk_block_bytes - (offset + done) % disk_block_bytes;
        const std::size_t wanted = has_failed ? std::min(size - done, rest_of_block) : size - done;
        const ssize_t count =
            read_all(file_.get(), bytes.data() + done, wanted, static_cast<off_t>(offset + done));
        if (count >= 0) {
            done += static_cast<std::size_t>(count);
            if (static_cast<std::size_t>(count) < wanted) break;
        } else if (!skip_) {
            auto repeated = repeat_read(path_, offset, size, AtBadBlock::go_on);
            if (!repeated) return std::unexpected(repeated.error());
            return std::move(repeated->bytes);
        } else if (has_failed) {
            skip_(system_error("read", path_, errno));
            done += wanted;
        } else {
            has_failed = true;
        }
    }
    bytes.resize(done);
    return bytes;
}

Result<std::optional<Bytes>> read_stored_file(const std::filesystem::path& path) {
    auto content = read_small_file(path);
    if (content) return content;
    auto repeated = repeat_read(path, 0, SIZE_MAX, AtBadBlock::go_on);
    if (!repeated || repeated->bytes.empty()) return content;
    return std::move(repeated->bytes);
}

ssize_t read_all(int descriptor, char* bytes, std::size_t size, off_t offset) {
    std::size_t done = 0;
    while (done < size) {
        const ssize_t count =
            ::pread(descriptor, bytes + done, size - done, offset + static_cast<off_t>(done));
        if (count == 0) break;
        if (count > 0)
            done += static_cast<std::size_t>(count);
        else if (errno != EINTR)
            return -1;
    }
    return static_cast<ssize_t>(done);
}

Result<std::optional<Bytes>> read_from_disk(const std::filesystem::path& path, std::uint64_t offset,
                                            std::size_t size) {
    std::size_t capacity = size + disk_block_bytes;
    const auto memory = std::make_unique_for_overwrite<char[]>(capacity);
    void* begin = memory.get();
    auto* const bytes = static_cast<char*>(std::align(disk_block_bytes, size, begin, capacity));
    for (const int flags : {O_RDONLY | O_DIRECT, O_RDONLY}) {
        const Descriptor file(open_file(path, flags));
        if (file.is_open() && flags == O_RDONLY)
            (void)::posix_fadvise(file.get(), static_cast<off_t>(offset), static_cast<off_t>(size),
                                  POSIX_FADV_DONTNEED);
        const ssize_t count =
            file.is_open() ? read_all(file.get(), bytes, size, static_cast<off_t>(offset)) : -1;
        if (count >= 0) return Bytes(bytes, static_cast<std::size_t>(count));
        if (errno == ENOENT) return std::nullopt;
        if (errno != EINVAL) break;
    }
    return std::unexpected(system_error("read", path, errno));
}

Result<bool> file_exists(const std::filesystem::path& path) {
    struct stat status{};
    if (::stat(path.c_str(), &status) == 0) return true;
    if (errno == ENOENT) return false;
    return std::unexpected(system_error("look at", path, errno));
}

}  // namespace dynamo
