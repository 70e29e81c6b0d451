#include "daemon/fs/hidden_cause.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>

namespace dynamo {
namespace {

std::filesystem::path nearest_existing(const std::filesystem::path& path) {
    std::error_code unknown;
    auto found = std::filesystem::absolute(path, unknown);
    while (found.has_relative_path() && !std::filesystem::exists(found, unknown))
        found = found.parent_path();
    return found;
}

std::string user_text(uid_t user) { return user == 0 ? "root" : "user " + std::to_string(user); }

std::string foreign_owner(const std::filesystem::path& path) {
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0 || status.st_uid == ::geteuid() ||
        ::faccessat(AT_FDCWD, path.c_str(), R_OK | W_OK, AT_EACCESS) == 0)
        return {};
    return "; " + path.string() + " belongs to " + user_text(status.st_uid) +
           ", but this process runs as " + user_text(::geteuid()) +
           "; give the daemon's files to that user with chown -R";
}

}  // namespace

std::string hidden_cause(const std::filesystem::path& path, int error_number) {
    if (error_number == EDQUOT) return "; the quota is full: raise it, or free space on that disk";
    if (error_number != ENOSPC && error_number != EACCES) return {};
    const auto place = nearest_existing(path);
    if (error_number == ENOSPC) {
        // A step that fails removes the files that it has made.
        constexpr fsfilcnt_t few = 4;
        struct statvfs disk{};
        return ::statvfs(place.c_str(), &disk) == 0 && disk.f_files > 0 && disk.f_favail <= few &&
                       disk.f_bavail > 0
                   ? "; the disk has space but no inodes (df -i); remove files there, or give it "
                     "more inodes"
                   : "; free space on that disk, which is full";
    }
    std::string cause = foreign_owner(place);
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator entry(place, error), end;
         cause.empty() && !error && entry != end; entry.increment(error))
        cause = foreign_owner(entry->path());
    return cause;
}

}  // namespace dynamo
