#include "cli/common/io/output_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo::cli {
namespace {

constexpr mode_t permissions = 0777;

/// Returns N for /dev/fd/N and similar names. Opening such a file again would start at its
/// beginning and overwrite what the caller has written there.
std::optional<int> named_descriptor(std::string_view path) {
    if (path == "/dev/stdout" || path == "/dev/stderr") {
        return path == "/dev/stdout" ? STDOUT_FILENO : STDERR_FILENO;
    }
    for (const std::string_view folder : {"/dev/fd/", "/proc/self/fd/"}) {
        int number = -1;
        const char* end = path.data() + path.size();
        if (path.starts_with(folder) &&
            std::from_chars(path.data() + folder.size(), end, number).ptr == end) {
            return number;
        }
    }
    return std::nullopt;
}

/// Locks a file that was just opened, if the name still belongs to it and no other process writes
/// it.
bool take(int descriptor, const std::string& path) {
    struct stat opened{};
    struct stat named{};
    return ::flock(descriptor, LOCK_EX | LOCK_NB) == 0 && ::fstat(descriptor, &opened) == 0 &&
           ::lstat(path.c_str(), &named) == 0 && opened.st_ino == named.st_ino &&
           opened.st_dev == named.st_dev && S_ISREG(opened.st_mode) && opened.st_uid == ::geteuid();
}

struct Begun {
    std::string path;
    int descriptor = -1;
};

/// Creates and locks a file with this name, replacing one whose writer is dead. Returns none if
/// another process writes it, or if it cannot be created; errno has the reason.
int begin_one(const std::string& name, mode_t mode) {
    constexpr int tries = 5;  // other processes may be creating the same name
    for (int attempt = 0; attempt < tries; ++attempt) {
        const int made =
            ::open(name.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, mode);
        if (made < 0 && errno != EEXIST) {
            return made;
        }
        const int one =
            made >= 0 ? made : ::open(name.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        const bool ours = one >= 0 && take(one, name);
        if (ours && made >= 0) {
            return made;
        }
        if (ours) {
            ::unlink(name.c_str());
        }
        if (one >= 0) {
            ::close(one);
        }
    }
    errno = EEXIST;
    return -1;
}

/// Creates PATH.partial, or PATH.partial-2 and so on if other processes write the first ones.
/// Removes later ones that killed processes have left.
Begun begin_partial(const std::string& path, mode_t mode) {
    constexpr int most = 100;
    Begun begun;
    for (int number = 1; number <= most; ++number) {
        const std::string name =
            path + ".partial" + (number == 1 ? "" : fmt::format("-{}", number));
        if (begun.descriptor >= 0 && ::access(name.c_str(), F_OK) != 0) {
            break;
        }
        const int descriptor = begin_one(name, mode);
        if (descriptor >= 0 && begun.descriptor >= 0) {
            ::unlink(name.c_str());
            ::close(descriptor);
        } else if (descriptor >= 0) {
            begun = {name, descriptor};
        } else if (errno != EEXIST) {
            break;
        }
    }
    return begun;
}

}  // namespace

void make_alike(int descriptor, const struct stat& old) {
    mode_t mode = old.st_mode & permissions;
    if (::fchown(descriptor, old.st_uid, old.st_gid) != 0 &&
        ::fchown(descriptor, static_cast<uid_t>(-1), old.st_gid) != 0) {
        // If the group cannot be kept, it gets only the permissions of others.
        constexpr mode_t group = 070;
        constexpr mode_t others = 07;
        mode = (mode & ~group) | (mode & others) << 3;
    }
    static_cast<void>(::fchmod(descriptor, mode));
}

std::unexpected<Error> cannot_write(const std::string& name, const std::string& consequence) {
    constexpr std::array wrong_name = {ENOENT, ENOTDIR,      EACCES, EPERM, EISDIR, EEXIST,
                                       ELOOP,  ENAMETOOLONG, EROFS,  EBUSY, EBADF};
    const bool named_wrongly = std::ranges::find(wrong_name, errno) != wrong_name.end();
    return fail(named_wrongly ? Code::bad_request : Code::storage,
                fmt::format("cannot write {}: {}{}{}", name, strerror(errno),
                            consequence.empty() ? "" : "; ", consequence));
}

bool is_disk_full(const Error& error) {
    return error.code == Code::storage &&
           (error.message.contains(strerror(ENOSPC)) || error.message.contains(strerror(EDQUOT)));
}

bool sync_name(const std::string& path) {
    const auto parent = std::filesystem::path(path).parent_path() / ".";
    const Descriptor directory(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (directory.is_open()) {
        // Some network file systems cannot sync a directory.
        return ::fsync(directory.get()) == 0 || errno == EINVAL;
    }
    // A directory may take new files and still not be readable.
    const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    return !file.is_open() || ::syncfs(file.get()) == 0;
}

std::string behind_links(const std::string& name) {
    constexpr int most_links = 40;
    std::filesystem::path path = name;
    // A link in /proc can lead to a pipe, which has no path.
    for (int link = 0; link < most_links && !named_descriptor(path.native()) &&
                       !path.native().starts_with("/proc/");
         ++link) {
        std::error_code error;
        const auto next = std::filesystem::read_symlink(path, error);
        if (error) {
            break;
        }
        path = path.parent_path() / next;
    }
    return path;
}

bool is_written_directly(const std::string& name) {
    const std::string path = behind_links(name);
    struct stat status{};
    return name == "-" || named_descriptor(path) ||
           (::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode));
}

Result<OutputFile> OutputFile::open(const std::string& name, Readers readers) {
    OutputFile file(name);
    if (name.empty()) {
        return fail(Code::bad_request, "the name of the output file is empty");
    }
    if (name == "-") {
        return file;
    }
    file.path_ = behind_links(name);
    if (is_written_directly(name)) {
        const auto opened = file.open_special();
        return opened ? Result<OutputFile>(std::move(file)) : std::unexpected(opened.error());
    }
    if (struct stat status{}; ::stat(file.path_.c_str(), &status) == 0) {
        file.old_ = status;
    }
    const auto begun = file.begin_beside(readers);
    return begun ? Result<OutputFile>(std::move(file)) : std::unexpected(begun.error());
}

/// A device, pipe or descriptor is written to directly.
Result<void> OutputFile::open_special() {
    const std::string path = std::exchange(path_, {});
    const auto number = named_descriptor(path);
    do {
        descriptor_ = number ? ::fcntl(*number, F_DUPFD_CLOEXEC, 0)
                             : ::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOCTTY);
    } while (descriptor_ < 0 && errno == EINTR && !interrupted());
    if (descriptor_ < 0 && errno == EINTR) {
        return fail(Code::storage, "interrupted while waiting for a reader of " + name_);
    }
    return descriptor_ < 0 ? cannot_write(name_) : Result<void>();
}

Result<void> OutputFile::begin_beside(Readers readers) {
    // A read-only file is not replaced, as with cp(1).
    if (old_ && ::faccessat(AT_FDCWD, path_.c_str(), W_OK, AT_EACCESS) != 0) {
        return cannot_write(name_);
    }
    constexpr mode_t owner_only = 0600;
    constexpr mode_t as_umask_says = 0666;
    Begun begun =
        begin_partial(path_, old_ || readers == Readers::owner ? owner_only : as_umask_says);
    if (begun.descriptor < 0) {
        return cannot_write(
            name_,
            old_ && errno == EACCES
                ? "its directory must be writable too, because the new file is created there first"
                : "");
    }
    descriptor_ = begun.descriptor;
    partial_ = std::move(begun.path);
    return {};
}

OutputFile::OutputFile(OutputFile&& other) noexcept
    : name_(std::move(other.name_)),
      path_(std::move(other.path_)),
      partial_(std::exchange(other.partial_, {})),
      old_(other.old_),
      descriptor_(std::exchange(other.descriptor_, -1)) {}

OutputFile::~OutputFile() {
    if (!partial_.empty()) {
        ::unlink(partial_.c_str());
    }
    if (descriptor_ >= 0) {
        ::close(descriptor_);
    }
}

Result<void> OutputFile::write(std::string_view bytes) {
    if (descriptor_ < 0) {
        // run_tool() prints the reason
        return write_out(bytes) ? Result<void>() : fail(Code::storage, "");
    }
    while (!bytes.empty()) {
        const ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
        if (count < 0 && errno != EINTR) {
            return cannot_write(name_, old_ ? "the old file is unchanged" : "");
        }
        bytes.remove_prefix(count > 0 ? static_cast<std::size_t>(count) : 0);
    }
    return {};
}

Result<void> OutputFile::rename_to(const std::string& path) {
    if (old_) {
        make_alike(descriptor_, *old_);
    }
    if (::fsync(descriptor_) != 0 || ::rename(partial_.c_str(), path.c_str()) != 0) {
        return cannot_write(name_, old_ ? "the old file is unchanged" : "");
    }
    partial_.clear();
    return sync_name(path)
               ? Result<void>()
               : cannot_write(name_, "it is complete, but may not survive a power loss");
}

Result<void> OutputFile::keep() { return partial_.empty() ? Result<void>() : rename_to(path_); }

Result<std::string> OutputFile::keep_incomplete() {
    if (partial_.empty()) {
        return std::string();
    }
    const auto kept = rename_to(path_ + ".incomplete");
    return kept ? Result<std::string>(path_ + ".incomplete") : std::unexpected(kept.error());
}

void OutputFile::remove_incomplete() const {
    if (!path_.empty()) {
        ::unlink((path_ + ".incomplete").c_str());
    }
}

}  // namespace dynamo::cli
