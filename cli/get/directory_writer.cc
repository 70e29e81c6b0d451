#include "cli/get/directory_writer.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>

#include "cli/common/io/output_file.h"

namespace dynamo::cli {
namespace {

constexpr mode_t as_umask_says = 0666;
constexpr mode_t permissions = 0777;

/// Whether the file holds exactly these bytes.
bool holds(int file, std::string_view bytes) {
    std::array<char, 65536> chunk;
    for (;;) {
        const ssize_t count = ::read(file, chunk.data(), chunk.size());
        if (count == 0) {
            return bytes.empty();
        }
        if (count < 0 || !bytes.starts_with({chunk.data(), static_cast<std::size_t>(count)})) {
            return false;
        }
        bytes.remove_prefix(static_cast<std::size_t>(count));
    }
}

bool write_whole(int file, std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t count = ::write(file, bytes.data(), bytes.size());
        if (count < 0 && errno != EINTR) {
            return false;
        }
        bytes.remove_prefix(count > 0 ? static_cast<std::size_t>(count) : 0);
    }
    return true;
}

/// Writes a file that gets its name when it is complete. `old`: the file that it replaces, if any.
/// Returns false with the reason in errno.
bool replace(int parent, const std::string& name, std::string_view bytes, const struct stat* old) {
    const std::string partial = fmt::format(".dyn-get-{}.partial", ::getpid());
    // An earlier process with this number may have left one.
    ::unlinkat(parent, partial.c_str(), 0);
    const Descriptor file(::openat(parent, partial.c_str(),
                                   O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW,
                                   as_umask_says));
    if (file.is_open() && old != nullptr) {
        make_alike(file.get(), *old);
    }
    if (file.is_open() && write_whole(file.get(), bytes) &&
        ::renameat(parent, partial.c_str(), parent, name.c_str()) == 0) {
        return true;
    }
    const int reason = errno;
    ::unlinkat(parent, partial.c_str(), 0);
    errno = reason;
    return false;
}

}  // namespace

std::string wrong_file_name(std::string_view name) {
    if (name.empty()) {
        return "it is the prefix itself, so no name is left for the file";
    }
    if (name.starts_with('/')) {
        return "the name of its file would begin with /; end the prefix with /";
    }
    if (name.find('\0') != std::string_view::npos) {
        return "a file name cannot have a NUL";
    }
    for (std::size_t begin = 0; begin <= name.size();) {
        const auto end = std::min(name.find('/', begin), name.size());
        const std::string_view part = name.substr(begin, end - begin);
        if (part.empty() || part == "." || part == "..") {
            return fmt::format("'{}' cannot be a part of a file name", part);
        }
        begin = end + 1;
    }
    return "";
}

std::unexpected<Error> DirectoryWriter::cannot_write_here(const std::string& name) const {
    return cannot_write(std::filesystem::path(path_) / name,
                        errno == ENOTDIR || errno == ELOOP
                            ? "a part of its path is a file or a link, which is not followed"
                            : "");
}

Result<void> DirectoryWriter::open(const std::string& directory) {
    path_ = directory;
    std::error_code error;
    std::filesystem::create_directories(directory, error);
    root_ = Descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return root_.is_open() ? Result<void>() : cannot_write(directory);
}

Result<bool> DirectoryWriter::write(const std::string& name, std::string_view bytes) {
    if (const std::string wrong = wrong_file_name(name); !wrong.empty()) {
        return fail(Code::bad_request, wrong);
    }
    Descriptor parent(::dup(root_.get()));
    std::size_t begin = 0;
    for (auto end = name.find('/'); end != std::string::npos; end = name.find('/', begin)) {
        const std::string part = name.substr(begin, end - begin);
        ::mkdirat(parent.get(), part.c_str(), permissions);
        const int next =
            ::openat(parent.get(), part.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (next < 0) {
            return cannot_write_here(name);
        }
        parent.close();
        parent = Descriptor(next);
        begin = end + 1;
    }
    const std::string last = name.substr(begin);
    const Descriptor old(
        ::openat(parent.get(), last.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    struct stat status{};
    const bool there = ::fstatat(parent.get(), last.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 &&
                       S_ISREG(status.st_mode);
    if (there && static_cast<std::size_t>(status.st_size) == bytes.size() &&
        holds(old.get(), bytes)) {
        return false;
    }
    // A read-only file is not replaced, as with cp(1).
    if ((there && ::faccessat(parent.get(), last.c_str(), W_OK, AT_EACCESS) != 0) ||
        !replace(parent.get(), last, bytes, there ? &status : nullptr)) {
        return cannot_write_here(name);
    }
    return true;
}

Result<void> DirectoryWriter::sync() const {
    return ::syncfs(root_.get()) == 0 ? Result<void>() : cannot_write(path_);
}

}  // namespace dynamo::cli
