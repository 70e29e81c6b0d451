#include "daemon/fs/durable.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <sstream>
#include <string_view>
#include <system_error>
#include <vector>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/files.h"

namespace dynamo {
namespace {

/// The files that the disk did not take, and the reason.
struct Lost {
    std::vector<std::string> files;
    int number = 0;
};

/// Repeats a sync that was interrupted.
int repeat(int (*sync)(int), int descriptor) {
    for (;;) {
        const int result = sync(descriptor);
        if (result == 0 || errno != EINTR) return result;
    }
}

Result<Lost> ask_each(const std::filesystem::path& directory, const std::vector<std::string>& names,
                      int (*sync)(int)) {
    Lost lost;
    for (const std::string& name : names) {
        const auto path = directory / name;
        struct stat status{};
        if (::lstat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) continue;
        const Descriptor file(open_needed_file(path, O_RDONLY | O_NOFOLLOW));
        if (!file.is_open()) return std::unexpected(system_error("open", path, errno));
        if (repeat(sync, file.get()) == 0) continue;
        lost.number = errno;
        lost.files.push_back(name);
    }
    return lost;
}

/// Drops the kernel's copies in memory, so that neither this process nor the next one reads data
/// that is not on the disk.
void forget_cached(const std::filesystem::path& directory, const std::vector<std::string>& names) {
    for (const std::string& name : names) {
        const Descriptor file(open_needed_file(directory / name, O_RDONLY | O_NOFOLLOW));
        if (file.is_open()) (void)::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
    }
}

std::string name_of_file(int descriptor) {
    const std::string link = "/proc/self/fd/" + std::to_string(descriptor);
    std::array<char, 4096> path{};
    const ssize_t length = ::readlink(link.c_str(), path.data(), path.size());
    return length > 0 ? std::string(path.data(), static_cast<std::size_t>(length)) : "a file";
}

[[noreturn]] void end_after_lost_write(int descriptor, const std::string& file, int number) {
    const std::string message =
        "the disk did not take " + file + ": " + std::generic_category().message(number) +
        (number == ENOSPC ? "; free space on that disk" : "") + "; the device is " +
        device_of(file) + ", and its content is uncertain";
    // The kernel keeps the data in memory and counts it as written. The next start has to see what
    // is on the disk.
    (void)::posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
    end_process(message);
}

}  // namespace

Result<Synced> sync_files(const std::filesystem::path& directory,
                          bool (*matters)(std::string_view name)) {
    const Descriptor handle(open_needed_file(directory, O_RDONLY | O_DIRECTORY));
    if (!handle.is_open()) return std::unexpected(system_error("open", directory, errno));
    const bool all_taken = repeat(&::syncfs, handle.get()) == 0;
    auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    std::erase_if(*names, [matters](const std::string& name) { return !matters(name); });
    // After a failure it is unknown how far the sync got.
    const bool is_synced = all_taken && tells_failed_writes(handle.get());
    const auto lost = ask_each(directory, *names, is_synced ? &wait_for_writes : &::fdatasync);
    if (!lost) return std::unexpected(lost.error());
    if (!lost->files.empty()) {
        forget_cached(directory, *names);
        return fail(Code::corrupt,
                    "the disk " + device_of(directory) + " did not take all that was written to " +
                        (directory / lost->files.front()).string() +
                        (lost->files.size() == 1
                             ? ""
                             : " and " + std::to_string(lost->files.size() - 1) + " more files") +
                        ": " + std::generic_category().message(lost->number));
    }
    if (all_taken) return Synced::all;
    if (auto synced = sync_directory(directory); !synced) return std::unexpected(synced.error());
    return Synced::but_others_lost;
}

bool tells_failed_writes(int descriptor) {
    constexpr std::array<std::uint32_t, 5> telling = {
        EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC, TMPFS_MAGIC};
    struct statfs status{};
    return ::fstatfs(descriptor, &status) == 0 &&
           std::ranges::find(telling, static_cast<std::uint32_t>(status.f_type)) != telling.end();
}

int wait_for_writes(int descriptor) {
    return ::sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE);
}

int write_out(int descriptor, std::uint64_t steps) {
    struct stat status{};
    if (::fstat(descriptor, &status) != 0) return -1;
    const off_t step = status.st_size / static_cast<off_t>(steps) + 1;
    constexpr unsigned flags = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    for (off_t at = 0; at < status.st_size; at += step)
        if (::sync_file_range(descriptor, at, step, flags) != 0 && errno != EINTR) return -1;
    return 0;
}

std::string device_of(const std::filesystem::path& path) {
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0) return "under " + path.string();
    std::string number =
        std::to_string(major(status.st_dev)) + ":" + std::to_string(minor(status.st_dev));
    // "36 35 98:0 /mnt1 /mnt2 rw,noatime master:1 - ext3 /dev/root rw", see proc(5).
    std::ifstream mounts("/proc/self/mountinfo");
    for (std::string line; std::getline(mounts, line);) {
        std::istringstream words(line);
        std::string id;
        std::string parent;
        std::string device;
        words >> id >> parent >> device;
        const auto behind = line.find(" - ");
        if (device != number || behind == std::string::npos) continue;
        std::istringstream rest(line.substr(behind + 3));
        std::string type;
        std::string source;
        if (rest >> type >> source) return source;
    }
    return number;
}

void end_process(int descriptor, int number) {
    end_after_lost_write(descriptor, name_of_file(descriptor), number);
}

void end_process(const std::filesystem::path& path, int number) {
    end_after_lost_write(open_file(path, O_RDONLY), path.string(), number);
}

void end_process(const std::string& cause) {
    const std::string message = "fatal: " + cause +
                                ", so the process ends here. Check the disk, then start again: "
                                "recovery keeps every complete write\n";
    // Uses no stream and runs no destructor: other threads must not acknowledge any request now.
    (void)!::write(STDERR_FILENO, message.data(), message.size());
    ::_exit(disk_failed_exit);
}

}  // namespace dynamo
