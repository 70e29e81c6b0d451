#include "daemon/shell/data_dir/mirrored_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <functional>
#include <numeric>
#include <sstream>
#include <system_error>
#include <utility>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/files.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

constexpr std::size_t checksum_digits = 16;

std::string checksum_text(BytesView content) { return fmt::format("{:016x}", checksum(content)); }

/// One of the two files as it is on the disk.
struct Copy {
    std::string name;
    std::string fault;  ///< "is missing" and so on; empty if the file is intact
    bool is_missing = false;
    std::optional<Error> read_error;
    Bytes file;
    unsigned format = 0;   ///< 0 if the first line is damaged
    std::string checksum;  ///< as the first line says
    Bytes content;

    [[nodiscard]] bool is_intact() const { return fault.empty(); }
};

Copy read_copy(const std::filesystem::path& path, std::string_view title, unsigned max_format) {
    // The page cache would hide damage until the next boot. The file is synced, so all its pages
    // can be dropped.
    if (const Descriptor cached(open_file(path, O_RDONLY)); cached.is_open())
        (void)::posix_fadvise(cached.get(), 0, 0, POSIX_FADV_DONTNEED);
    Copy copy;
    copy.name = path.string();
    auto file = read_small_file(path);
    if (!file || !*file) {
        if (!file) copy.read_error = file.error();
        copy.is_missing = file.has_value();
        copy.fault = file ? "is missing" : fmt::format("is unreadable ({})", file.error().message);
        return copy;
    }
    copy.file = std::move(**file);
    if (const auto line_end = copy.file.find('\n'); line_end != Bytes::npos) {
        std::istringstream line(copy.file.substr(0, line_end));
        std::string found_title;
        line >> found_title >> copy.format >> copy.checksum;
        if (!line || found_title != title) copy.format = 0;
        copy.content = copy.file.substr(line_end + 1);
    }
    if (copy.format == 0 || copy.format > max_format ||
        copy.checksum != checksum_text(copy.content))
        copy.fault = "is damaged";
    return copy;
}

/// The checksum does not cover the format. If the other copy is intact, a higher format counts only
/// with intact content of its own.
bool has_newer_format(const Copy& copy, const Copy& other, unsigned max_format) {
    return copy.format > max_format &&
           (!other.is_intact() ||
            (copy.checksum == checksum_text(copy.content) && copy.content != other.content));
}

/// Returns whether a damaged file held another version than the intact one. Flipped bits change few
/// digits of the checksum, and other content changes nearly all.
bool was_other_version(const Copy& damaged, const Copy& intact) {
    if (damaged.format == 0 || damaged.content == intact.content ||
        damaged.checksum.size() != checksum_digits ||
        damaged.checksum.find_first_not_of("0123456789abcdef") != std::string::npos)
        return false;
    const std::size_t changed_digits = std::inner_product(
        damaged.checksum.begin(), damaged.checksum.end(), intact.checksum.begin(), std::size_t{0},
        std::plus<>(), std::not_equal_to<>());
    return changed_digits > checksum_digits / 2;
}

}  // namespace

MirroredFile::MirroredFile(const std::filesystem::path& path, unsigned max_format, Ballast ballast)
    : first_(path),
      second_(path.string() + ".copy"),
      title_("dynamo-" + path.filename().string()),
      max_format_(max_format),
      ballast_(std::move(ballast)) {}

bool MirroredFile::has_second_copy() const {
    std::error_code unknown;
    return std::filesystem::exists(second_, unknown);
}

Result<std::optional<Bytes>> MirroredFile::load(Compare compare) {
    format_ = 0;
    // It is not damaged, and may be the newer one: an operator has copied it here as root.
    if (::faccessat(AT_FDCWD, first_.c_str(), R_OK, AT_EACCESS) != 0 && errno == EACCES)
        return std::unexpected(system_error("read", first_, EACCES));
    const Copy first = read_copy(first_, title_, max_format_);
    const Copy second = read_copy(second_, title_, max_format_);
    if (first.is_missing && second.is_missing) return std::nullopt;
    for (const auto& [copy, other] : {std::pair(&first, &second), std::pair(&second, &first)})
        if (has_newer_format(*copy, *other, max_format_))
            return fail(Code::storage,
                        fmt::format("{} has format {}, and this dynamod knows formats up to {}; "
                                    "start the newer dynamod that wrote it",
                                    copy->name, copy->format, max_format_));
    // The copy may be intact, and the remedies for damage would replace it.
    if (first.read_error && !second.is_intact()) return std::unexpected(*first.read_error);
    if (second.read_error && !first.is_intact()) return std::unexpected(*second.read_error);
    if (!first.is_intact() && (!second.is_intact() || was_other_version(first, second)))
        return fail(Code::corrupt,
                    fmt::format("{} {}, and {} {}", first.name, first.fault, second.name,
                                second.is_intact() ? "is out of date" : second.fault));
    Newer newer = first.is_intact() ? Newer::first : Newer::second;
    if (first.is_intact() && second.is_intact() && first.content != second.content)
        newer = compare(first.content, second.content);
    if (newer == Newer::neither)
        return fail(Code::corrupt,
                    fmt::format("{} and {} are intact, but one comes from another data directory "
                                "(move that one away)",
                                first.name, second.name));
    const Copy& newest = newer == Newer::first ? first : second;
    format_ = newest.format;
    content_ = newest.content;
    return newest.content;
}

Bytes MirroredFile::file_at(const std::filesystem::path& path) const {
    return fmt::format("{} {} {}\n{}", title_, path == first_ ? format_ : 1,
                       checksum_text(content_), content_);
}

Result<void> MirroredFile::save(BytesView content, unsigned format) {
    format_ = format;
    content_ = content;
    auto saved = write(first_);
    if (saved) saved = write(second_) ? sync_directory(first_.parent_path()) : remove_second_copy();
    if (saved) ballast_.lay();
    return saved;
}

Result<void> MirroredFile::scrub(std::vector<Damage>& found) {
    if (format_ == 0) return {};
    for (const auto* path : {&first_, &second_}) {
        const Copy copy = read_copy(*path, title_, max_format_);
        if (copy.file == file_at(*path)) continue;
        const auto what =
            fmt::format("{} {}", copy.name, copy.is_intact() ? "is out of date" : copy.fault);
        auto written = write(*path);
        if (written) written = sync_directory(path->parent_path());
        if (written) {
            found.push_back({what + "; it was restored, and nothing is lost", true});
            continue;
        }
        const Error error{written.error().code,
                          what + ", and cannot be restored: " + written.error().message};
        if (path == &first_ || !remove_second_copy()) return std::unexpected(error);
        found.push_back({error.message, false});
    }
    return {};
}

Result<void> MirroredFile::write(const std::filesystem::path& path) {
    auto written = put_in_place(path, file_at(path));
    // These files cannot wait until there is free space, and they change rarely.
    if (!written && written.error().code == Code::storage_full && ballast_.release())
        written = put_in_place(path, file_at(path));
    return written;
}

/// An outdated copy is worse than none: after damage to the first file the node would go back to
/// it.
Result<void> MirroredFile::remove_second_copy() const {
    if (::unlink(second_.c_str()) != 0 && errno != ENOENT)
        return std::unexpected(system_error("remove", second_, errno));
    return sync_directory(second_.parent_path());
}

}  // namespace dynamo
