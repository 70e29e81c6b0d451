#include "cli/common/io/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <optional>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "cli/common/io/output_file.h"
#include "libdynamo/os/descriptor.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

constexpr std::string_view scratch_prefix = "dyn-siblings-";

std::unexpected<Error> system_error(const std::string& what, const std::string& path) {
    return fail(Code::bad_request, fmt::format("cannot {} {}: {}", what, path, strerror(errno)));
}

bool looks_like_token(std::string_view text) {
    // A token has a cluster, a position and a checksum, so shorter text is more likely a misspelt
    // file name.
    constexpr std::size_t shortest = 40;
    return text.size() >= shortest && std::ranges::all_of(text, [](unsigned char c) {
               return std::isalnum(c) != 0 || c == '-' || c == '_';
           });
}

}  // namespace

Result<std::string> read_stdin(std::size_t most) {
    return read_to_end(STDIN_FILENO, "stdin", most);
}

Result<void> write_file(const std::string& path, std::string_view octets) {
    // A signal must not leave the partial file. A pipe can block, so it stays interruptible.
    std::optional<DeferredInterrupt> deferred;
    if (!is_written_directly(path)) {
        deferred.emplace();
    }
    auto file = OutputFile::open(path);
    if (!file) {
        return std::unexpected(file.error());
    }
    if (const auto written = file->write(octets); !written) {
        return written;
    }
    return file->keep();
}

Result<void> remove_file(const std::string& path) {
    const std::string target = behind_links(path);
    struct stat status{};
    const bool stays = ::stat(target.c_str(), &status) == 0 && !S_ISREG(status.st_mode) &&
                       !S_ISDIR(status.st_mode);
    if (path != "-" && !stays && ::unlink(target.c_str()) != 0 && errno != ENOENT) {
        return system_error("remove", path);
    }
    return {};
}

Result<ContextSource> read_context(const std::string& file_or_token) {
    struct stat status{};
    if (::stat(file_or_token.c_str(), &status) != 0) {
        if (looks_like_token(file_or_token)) {
            const auto token = context_from_text(file_or_token);
            if (!token) {
                return std::unexpected(token.error());
            }
            return ContextSource{*token, false};
        }
        return fail(Code::bad_request,
                    fmt::format("there is no context file {}; dyn-get -C {} KEY writes one when it "
                                "succeeds",
                                file_or_token, shell_word(file_or_token, "FILE")));
    }
    constexpr std::size_t most = 1u << 20;
    const auto text = read_file(file_or_token, most);
    if (!text) {
        return std::unexpected(text.error());
    }
    const auto token = context_from_text(*text);
    if (!token || token->empty()) {
        return fail(Code::bad_context, fmt::format("{} does not hold a context", file_or_token));
    }
    return ContextSource{*token, true};
}

Result<void> write_context(const std::string& path, const ContextToken& token) {
    return write_file(path, to_text(token) + "\n");
}

void remove_abandoned_scratch(const std::filesystem::path& base) {
    using std::filesystem::directory_iterator;
    std::error_code error;
    for (directory_iterator at(base, error), end; !error && at != end; at.increment(error)) {
        if (!at->path().filename().native().starts_with(scratch_prefix)) {
            continue;
        }
        const Descriptor lock(
            ::open(at->path().c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
        struct stat status{};
        // A directory that is just being made is not locked yet.
        constexpr std::time_t settled = 60;
        if (::fstat(lock.get(), &status) == 0 && status.st_uid == ::geteuid() &&
            status.st_mtime + settled < std::time(nullptr) &&
            ::flock(lock.get(), LOCK_EX | LOCK_NB) == 0) {
            std::error_code ignored;
            std::filesystem::remove_all(at->path(), ignored);
        }
    }
}

Result<ScratchDirectory> ScratchDirectory::make() {
    std::error_code ignored;
    auto base = std::filesystem::temp_directory_path(ignored);
    base = base.empty() ? std::filesystem::path("/tmp") : base;
    static const bool swept = (remove_abandoned_scratch(base), true);
    static_cast<void>(swept);
    catch_interrupt();
    std::string name = base / (std::string(scratch_prefix) + "XXXXXX");
    if (!::mkdtemp(name.data())) {
        return cannot_write(name);
    }
    const int lock = ::open(name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    static_cast<void>(::flock(lock, LOCK_EX | LOCK_NB));
    return ScratchDirectory(name, lock);
}

ScratchDirectory::ScratchDirectory(ScratchDirectory&& other) noexcept
    : path_(std::exchange(other.path_, {})), lock_(std::exchange(other.lock_, -1)) {}

ScratchDirectory::~ScratchDirectory() {
    if (!path_.empty()) {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }
    if (lock_ >= 0) {
        ::close(lock_);
    }
}

Result<std::vector<std::string>> write_values(const std::filesystem::path& directory,
                                              const std::vector<std::string_view>& values) {
    std::error_code error;
    const bool made = std::filesystem::create_directories(directory, error);
    if (error) {
        errno = error.value();
        return cannot_write(directory.string());
    }
    // Any of its parents may be new too.
    for (auto level = directory; made && level.has_relative_path(); level = level.parent_path()) {
        if (!sync_name(level)) {
            return cannot_write(directory.string());
        }
    }
    std::vector<std::string> names;
    for (const std::string_view value : values) {
        names.push_back((directory / std::to_string(names.size() + 1)).string());
        if (const auto written = write_file(names.back(), value); !written) {
            // Remove incomplete output: it would look complete, and block the next attempt.
            for (const std::string& name : names) {
                ::unlink(name.c_str());
            }
            if (made) {
                ::rmdir(directory.c_str());
            }
            return std::unexpected(written.error());
        }
    }
    return names;
}

}  // namespace dynamo::cli
