#include "daemon/fs/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/hidden_cause.h"

namespace dynamo {
namespace {

Result<struct statvfs> measure(const std::filesystem::path& directory) {
    struct statvfs status{};
    if (::statvfs(directory.c_str(), &status) != 0)
        return std::unexpected(system_error("measure the free space of", directory, errno));
    return status;
}

}  // namespace

Error system_error(std::string_view doing, const std::filesystem::path& path, int number) {
    const bool full = number == ENOSPC || number == EDQUOT;
    return {full ? Code::storage_full : Code::storage,
            "cannot " + std::string(doing) + " " + path.string() + ": " +
                std::generic_category().message(number) + hidden_cause(path, number)};
}

Result<void> prepare_directory(const std::filesystem::path& directory) {
    const bool is_new = ::mkdir(directory.c_str(), 0700) == 0;
    if (!is_new && errno != EEXIST)
        return std::unexpected(system_error("create the directory", directory, errno));
    // A parent may allow new entries and still not be readable.
    if (const auto parent = directory / ".."; is_new && ::access(parent.c_str(), R_OK) == 0)
        if (auto synced = sync_directory(parent); !synced) return synced;
    struct stat status{};
    if (::stat(directory.c_str(), &status) != 0)
        return std::unexpected(system_error("look at", directory, errno));
    if (!S_ISDIR(status.st_mode))
        return std::unexpected(system_error("use as a directory", directory, ENOTDIR));
    if (::faccessat(AT_FDCWD, directory.c_str(), R_OK | X_OK, AT_EACCESS) != 0)
        return std::unexpected(system_error("read the directory", directory, errno));
    if (::faccessat(AT_FDCWD, directory.c_str(), W_OK, AT_EACCESS) != 0)
        return std::unexpected(system_error("write to the directory", directory, errno));
    return {};
}

Result<std::vector<std::string>> names_in(const std::filesystem::path& directory) {
    std::vector<std::string> names;
    std::error_code error;
    // A range-based loop over the entries would throw when the disk fails.
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error))
        names.push_back(entry->path().filename().string());
    if (error) return std::unexpected(system_error("list", directory, error.value()));
    return names;
}

Result<std::optional<Bytes>> read_small_file(const std::filesystem::path& path) {
    const Descriptor file(open_needed_file(path, O_RDONLY));
    if (!file.is_open()) {
        if (errno == ENOENT) return std::nullopt;
        return std::unexpected(system_error("read", path, errno));
    }
    Bytes content;
    char block[4096];
    for (;;) {
        const ssize_t count = ::read(file.get(), block, sizeof block);
        if (count == 0) return content;
        if (count > 0)
            content.append(block, static_cast<std::size_t>(count));
        else if (errno != EINTR)
            return std::unexpected(system_error("read", path, errno));
    }
}

Result<void> replace_file(const std::filesystem::path& path, BytesView content) {
    if (auto placed = put_in_place(path, content); !placed) return placed;
    return sync_directory(path.parent_path());
}

Result<void> put_in_place(const std::filesystem::path& path, BytesView content) {
    std::filesystem::path beside = path;
    beside += ".new";
    {
        const Descriptor file(open_needed_file(beside, O_WRONLY | O_CREAT | O_TRUNC));
        if (!file.is_open()) return std::unexpected(system_error("make", beside, errno));
        if (!write_all(file.get(), content, 0) || ::fsync(file.get()) != 0) {
            const int number = errno;
            (void)::unlink(beside.c_str());
            return std::unexpected(system_error("write", beside, number));
        }
    }
    if (::rename(beside.c_str(), path.c_str()) != 0) {
        const int number = errno;
        (void)::unlink(beside.c_str());
        return std::unexpected(system_error("replace", path, number));
    }
    return {};
}

Result<void> sync_directory(const std::filesystem::path& directory) {
    const Descriptor handle(open_needed_file(directory, O_RDONLY | O_DIRECTORY));
    if (!handle.is_open() || ::fsync(handle.get()) != 0)
        return std::unexpected(system_error("sync the directory", directory, errno));
    return {};
}

Result<std::uint64_t> free_bytes_at(const std::filesystem::path& directory) {
    const auto status = measure(directory);
    if (!status) return std::unexpected(status.error());
    return std::uint64_t{status->f_bavail} * status->f_frsize;
}

Result<std::uint64_t> disk_bytes_at(const std::filesystem::path& directory) {
    const auto status = measure(directory);
    if (!status) return std::unexpected(status.error());
    return std::uint64_t{status->f_blocks} * status->f_frsize;
}

bool write_all(int descriptor, BytesView bytes, off_t offset, std::size_t* taken) {
    // Errors that may pass, on a network file system for example, are tried again a few times.
    int attempts = 5;
    while (!bytes.empty()) {
        const ssize_t count = ::pwrite(descriptor, bytes.data(), bytes.size(), offset);
        if (count < 0 && errno == EINTR) continue;
        if (count < 0 && (errno == EAGAIN || errno == EBUSY || errno == EIO) && --attempts > 0)
            continue;
        if (count < 0) return false;
        bytes.remove_prefix(static_cast<std::size_t>(count));
        offset += count;
        if (taken != nullptr) *taken += static_cast<std::size_t>(count);
    }
    return true;
}

}  // namespace dynamo
