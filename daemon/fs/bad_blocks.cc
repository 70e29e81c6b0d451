#include "daemon/fs/bad_blocks.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <mutex>
#include <set>
#include <thread>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/input_file.h"

namespace dynamo {
namespace {

/// Longer than a link to a disk needs for a reset, and about as long as a disk tries a bad sector.
constexpr std::chrono::milliseconds first_proof_time{10'000};
constexpr std::chrono::milliseconds later_proof_time{100};
constexpr std::chrono::milliseconds max_proof_pause{200};
constexpr unsigned min_proof_series = 4;
constexpr std::size_t max_witness_files = 16;

constexpr const char* bad_block_attribute = "user.dynamo.bad-block";

std::optional<std::chrono::milliseconds>& time_limit_of_this_thread() {
    static thread_local std::optional<std::chrono::milliseconds> limit;
    return limit;
}

/// The marks that the file system did not take.
class MarksInMemory {
  public:
    void add(const std::filesystem::path& path) {
        const std::lock_guard hold(lock_);
        if (const auto file = identity_of(path)) files_.insert(*file);
    }
    [[nodiscard]] bool contains(const std::filesystem::path& path) {
        const std::lock_guard hold(lock_);
        const auto file = files_.empty() ? std::nullopt : identity_of(path);
        return file && files_.contains(*file);
    }

  private:
    using Identity = std::array<std::uint64_t, 5>;

    /// It includes the time of birth, because a new file may get the inode of a deleted one.
    static std::optional<Identity> identity_of(const std::filesystem::path& path) {
        struct statx file{};
        if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &file) != 0)
            return std::nullopt;
        return Identity{file.stx_dev_major, file.stx_dev_minor, file.stx_ino,
                        static_cast<std::uint64_t>(file.stx_btime.tv_sec), file.stx_btime.tv_nsec};
    }

    std::mutex lock_;  // guards what follows
    std::set<Identity> files_;
};

MarksInMemory& marks_in_memory() {
    static MarksInMemory instance;
    return instance;
}

/// A block that is read past the kernel's cache. The cache would hide a failing disk, and fails all
/// blocks of a large page for one of them.
class DiskBlock {
  public:
    DiskBlock(std::filesystem::path path, std::uint64_t number)
        : path_(std::move(path)), number_(number) {}

    [[nodiscard]] Result<Bytes> read() const {
        auto bytes = read_from_disk(path_, number_ * disk_block_bytes, disk_block_bytes);
        if (!bytes) return std::unexpected(bytes.error());
        if (!*bytes) return std::unexpected(system_error("read", path_, ENOENT));
        return std::move(**bytes);
    }

  private:
    std::filesystem::path path_;
    std::uint64_t number_;
};

/// A hole of a file reads as zeros without the disk, so it says nothing about the disk.
bool has_data(BytesView bytes) { return bytes.find_first_not_of('\0') != BytesView::npos; }

/// Returns a block whose reads show that the disk works, or none if the disk also fails elsewhere.
std::optional<DiskBlock> find_witness(const std::filesystem::path& path, std::uint64_t suspect,
                                      std::uint64_t file_bytes) {
    const std::uint64_t last = (file_bytes - 1) / disk_block_bytes;
    // The distant blocks come first, because a bad block often has bad neighbours.
    bool has_failed = false;
    for (const std::uint64_t number :
         {std::uint64_t{0}, last, last / 2, suspect - 1, suspect + 1}) {
        if (number == suspect || number > last) continue;
        DiskBlock block(path, number);
        const auto bytes = block.read();
        if (bytes && has_data(*bytes)) return block;
        has_failed = has_failed || !bytes;
    }
    if (has_failed) return std::nullopt;
    const std::filesystem::path directory = path.parent_path();
    std::size_t files = 0;
    for (const std::string& name : names_in(directory).value_or(std::vector<std::string>{})) {
        std::error_code unknown;
        if (name == path.filename() || !std::filesystem::is_regular_file(directory / name, unknown))
            continue;
        DiskBlock block(directory / name, 0);
        if (has_data(block.read().value_or(Bytes{}))) return block;
        if (++files == max_witness_files) break;
    }
    return std::nullopt;
}

/// Returns the bytes of a block, or none if the block is bad.
Result<std::optional<Bytes>> read_or_prove_bad(const std::filesystem::path& path,
                                               std::uint64_t number, std::uint64_t file_bytes) {
    const DiskBlock suspect(path, number);
    auto bytes = suspect.read();
    if (bytes) return std::move(*bytes);
    const auto witness = find_witness(path, number, file_bytes);
    if (!witness) return std::unexpected(bytes.error());
    const auto proof_time = has_bad_block(path) ? later_proof_time : first_proof_time;
    const auto began = std::chrono::steady_clock::now();
    const auto has_lasted = [began](std::chrono::milliseconds time) {
        return std::chrono::steady_clock::now() - began >= time;
    };
    std::chrono::milliseconds pause{1};
    for (unsigned series = 1;; ++series) {
        // The series differ in length, or errors that come at regular intervals could all hit the
        // suspect.
        for (unsigned attempt = 0; attempt <= series % min_proof_series; ++attempt) {
            if (bytes = suspect.read(); bytes) return std::move(*bytes);
            if (has_lasted(first_proof_time)) break;
        }
        if (!witness->read() || !witness->read()) return std::unexpected(bytes.error());
        // One slow read can use up the time, so one series is never enough.
        if (series > 1 && has_lasted(series < min_proof_series ? first_proof_time : proof_time))
            break;
        std::this_thread::sleep_for(pause);
        pause = std::min(2 * pause, max_proof_pause);
    }
    // The witness may only have shown that an outage is over.
    if (bytes = suspect.read(); bytes) return std::move(*bytes);
    mark_bad_block(path);
    return std::nullopt;
}

}  // namespace

Result<RepeatedRead> repeat_read(const std::filesystem::path& path, std::uint64_t offset,
                                 std::size_t size, AtBadBlock then) {
    // A file that cannot be opened says nothing about its blocks.
    const Descriptor file(open_needed_file(path, O_RDONLY));
    struct stat status{};
    if (!file.is_open() || ::fstat(file.get(), &status) != 0)
        return std::unexpected(system_error("read", path, errno));
    if (S_ISDIR(status.st_mode)) return std::unexpected(system_error("read", path, EISDIR));
    const auto file_bytes = static_cast<std::uint64_t>(status.st_size);
    const std::uint64_t end = std::min(file_bytes, offset + size);
    RepeatedRead read;
    const auto began = std::chrono::steady_clock::now();
    const auto limit = time_limit_of_this_thread();
    for (std::uint64_t at = offset; at < end;) {
        if (read.has_bad_block && then == AtBadBlock::stop) break;
        // Zeros in place of the rest would destroy blocks that may be intact.
        if (read.has_bad_block && limit && std::chrono::steady_clock::now() - began >= *limit)
            return std::unexpected(system_error("read", path, EIO));
        const auto block = read_or_prove_bad(path, at / disk_block_bytes, file_bytes);
        if (!block) return std::unexpected(block.error());
        const std::size_t within = at % disk_block_bytes;
        const std::size_t wanted = std::min<std::uint64_t>(end - at, disk_block_bytes - within);
        if (*block)
            read.bytes.append(**block, std::min(within, (*block)->size()), wanted);
        else
            read.bytes.append(wanted, '\0');
        read.has_bad_block = read.has_bad_block || !*block;
        at += wanted;
        // The file was truncated meanwhile.
        if (read.bytes.size() < at - offset) break;
    }
    return read;
}

void limit_repeated_reads_of_this_thread(std::chrono::milliseconds limit) {
    time_limit_of_this_thread() = limit;
}

bool has_bad_block(const std::filesystem::path& path) {
    return ::getxattr(path.c_str(), bad_block_attribute, nullptr, 0) >= 0 ||
           marks_in_memory().contains(path);
}

void mark_bad_block(const std::filesystem::path& path) {
    if (::setxattr(path.c_str(), bad_block_attribute, "", 0, 0) != 0) marks_in_memory().add(path);
}

}  // namespace dynamo
