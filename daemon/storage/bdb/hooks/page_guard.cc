#include "daemon/storage/bdb/hooks/page_guard.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <utility>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/descriptors.h"
#include "daemon/fs/input_file.h"
#include "daemon/storage/bdb/hooks/process.h"
#include "daemon/storage/bdb/hooks/system.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

constexpr std::array<char, 8> guard_name = {'d', 'y', 'n', 'p', 'a', 'g', 'e', '2'};
constexpr std::size_t most_page_bytes = 65536;
constexpr std::size_t most_name_bytes = 64;

}  // namespace

// A slot's header, as in the file.
struct BdbPageGuard::Header {
    std::array<char, 8> name;
    std::array<char, 64> boot;
};

struct BdbPageGuard::Slot {
    std::uint32_t marked;  // while the page is in flight: the checksum; otherwise 0
    std::uint32_t size;    // the checksum covers this and everything after it
    std::uint64_t offset;
    std::array<char, most_name_bytes> file;
    std::array<char, most_page_bytes> page;

    [[nodiscard]] bool is_marked() const { return marked != 0; }
    [[nodiscard]] bool is_whole() const { return marked == seal(); }
    [[nodiscard]] std::uint32_t seal() const {
        const std::size_t bytes =
            offsetof(Slot, page) - offsetof(Slot, size) + std::min<std::size_t>(size, page.size());
        const auto* const first = reinterpret_cast<const char*>(this) + offsetof(Slot, size);
        return static_cast<std::uint32_t>(checksum({first, bytes})) | 1u;
    }
    [[nodiscard]] std::string file_name() const {
        return {file.data(), ::strnlen(file.data(), file.size())};
    }
    /// The part that is in use.
    [[nodiscard]] BytesView bytes() const {
        return {reinterpret_cast<const char*>(this),
                offsetof(Slot, page) + std::min<std::size_t>(size, page.size())};
    }
};

namespace {

constexpr std::size_t header_bytes = 4096;

/// The kernel writes this much at once: an interrupted write ends between two such blocks.
constexpr std::size_t cut_bytes = 4096;

/// Returns -1 if it is unknown.
off_t length_of(int file) {
    struct stat status{};
    return ::fstat(file, &status) == 0 ? status.st_size : -1;
}

}  // namespace

/// Returns whether the file may have a part of the held page.
Result<bool> BdbPageGuard::is_write_begun(const std::filesystem::path& path, const Slot& held,
                                          bool same_boot) {
    const auto file = InputFile::open(path);
    if (!file) return std::unexpected(file.error());
    // Beyond the end of the file, the write had not begun, or the page was freed since.
    if (file->size() <= held.offset) return false;
    if (same_boot) return true;
    const std::size_t size = std::min<std::size_t>(held.size, cut_bytes);
    const auto there = file->read(held.offset, size);
    if (!there) return std::unexpected(there.error());
    return *there == BytesView(held.page.data(), size);
}

BdbPageGuard::BdbPageGuard(std::filesystem::path directory, Descriptor file)
    : directory_(std::move(directory)),
      file_(std::move(file)),
      slots_(std::make_unique<Slot[]>(slot_count)) {}

BdbPageGuard::~BdbPageGuard() { leave_directory(directory_); }

off_t BdbPageGuard::place_of(const Slot& held) const {
    const auto index = static_cast<std::size_t>(&held - slots_.get());
    return static_cast<off_t>(header_bytes + index * sizeof(Slot));
}

bool BdbPageGuard::mark(Slot& held) {
    held.marked = held.seal();
    if (write_all(file_.get(), held.bytes(), place_of(held))) return true;
    held.marked = 0;
    return false;
}

void BdbPageGuard::unmark(Slot& held) {
    held.marked = 0;
    const BytesView none(reinterpret_cast<const char*>(&held), sizeof held.marked);
    // If its mark stayed, the next open would write this page over a later one.
    if (!write_all(file_.get(), none, place_of(held))) end_process(file_.get(), errno);
}

Result<std::unique_ptr<BdbPageGuard>> BdbPageGuard::open(const std::filesystem::path& directory,
                                                         const Bytes& boot) {
    constexpr std::size_t bytes = header_bytes + slot_count * sizeof(Slot);
    const auto path = directory / "pages-in-flight";
    auto content = read_stored_file(path);
    if (!content) return std::unexpected(content.error());
    if (*content && has_bad_block(path))
        if (auto replaced = replace_file(path, **content); !replaced)
            return std::unexpected(replaced.error());
    Descriptor file(open_needed_file(path, O_RDWR | O_CREAT));
    if (!file.is_open()) return std::unexpected(system_error("open", path, errno));
    // All blocks are reserved now, because the slots are needed when the disk is full.
    if (const int number = ::posix_fallocate(file.get(), 0, bytes))
        return std::unexpected(system_error("make room for", path, number));
    std::unique_ptr<BdbPageGuard> guard(new BdbPageGuard(directory, std::move(file)));

    Header present{guard_name, {}};
    std::copy_n(boot.begin(), std::min(boot.size(), present.boot.size()), present.boot.begin());
    const BytesView header(reinterpret_cast<const char*>(&present), sizeof present);
    const Bytes held = *content ? std::move(**content) : Bytes();
    const bool same_boot = !boot.empty() && held.starts_with(header);
    if (held.size() >= bytes)
        std::memcpy(guard->slots_.get(), held.data() + header_bytes, slot_count * sizeof(Slot));
    if (auto restored = guard->restore(same_boot); !restored)
        return std::unexpected(restored.error());
    if (!same_boot && !write_all(guard->file_.get(), header, 0))
        return std::unexpected(system_error("write", path, errno));
    guard_directory(directory, *guard);
    return guard;
}

/// After a restart of the machine a slot may be older than the page on the disk, because neither
/// was synced. If both begin with the same bytes, they are one version of the page: its log
/// sequence number and checksum are at the beginning.
Result<void> BdbPageGuard::restore(bool same_boot) {
    for (std::size_t index = 0; index < slot_count; ++index) {
        Slot& held = slots_[index];
        if (!held.is_marked()) continue;
        // A damaged slot is ignored.
        if (!held.is_whole()) {
            unmark(held);
            continue;
        }
        const auto path = directory_ / held.file_name();
        const Descriptor file(open_needed_file(path, O_RDWR));
        if (!file.is_open() && errno != ENOENT)
            return std::unexpected(system_error("open", path, errno));
        const BytesView page(held.page.data(), std::min<std::size_t>(held.size, held.page.size()));
        const auto is_begun = is_write_begun(path, held, same_boot);
        if (!is_begun) return std::unexpected(is_begun.error());
        if (*is_begun && !write_all(file.get(), page, static_cast<off_t>(held.offset)))
            return std::unexpected(system_error("restore a page of", path, errno));
        unmark(held);
    }
    return {};
}

BdbPageGuard::Slot* BdbPageGuard::take() {
    const std::lock_guard hold(lock_);
    for (std::size_t index = 0; index < slot_count; ++index) {
        if (busy_[index] || slots_[index].is_marked()) continue;
        busy_[index] = true;
        return &slots_[index];
    }
    return nullptr;
}

void BdbPageGuard::give_back(const Slot& held) {
    const std::lock_guard hold(lock_);
    busy_[static_cast<std::size_t>(&held - slots_.get())] = false;
}

bool BdbPageGuard::forget_older(const std::string& file, off_t offset) {
    const std::lock_guard hold(lock_);
    bool any = false;
    for (std::size_t index = 0; index < slot_count; ++index) {
        Slot& older = slots_[index];
        if (busy_[index] || !older.is_marked() ||
            older.offset != static_cast<std::uint64_t>(offset) || older.file_name() != file)
            continue;
        unmark(older);
        any = true;
    }
    return any;
}

BdbPageGuard::Slot* BdbPageGuard::hold(const std::string& file, BytesView page, off_t offset) {
    if (page.size() > most_page_bytes || file.size() >= most_name_bytes) return nullptr;
    Slot* const held = take();
    if (held == nullptr) return nullptr;
    held->size = static_cast<std::uint32_t>(page.size());
    held->offset = static_cast<std::uint64_t>(offset);
    held->file.fill('\0');
    std::copy(file.begin(), file.end(), held->file.begin());
    std::copy(page.begin(), page.end(), held->page.begin());
    if (mark(*held)) return held;
    give_back(*held);
    return nullptr;
}

ssize_t BdbPageGuard::write(int descriptor, const std::string& file, BytesView page, off_t offset) {
    Slot* const held = hold(file, page, offset);
    // If a full disk cut an older write of this page, that slot is no longer needed. If a kill
    // leaves both marked, either is good: the log is ahead of each, and no checkpoint relies on a
    // page that was cut.
    const bool was_cut = held != nullptr && forget_older(file, offset);
    std::size_t taken = 0;
    std::shared_lock writing(length_lock_);
    const bool written = write_all(descriptor, page, offset, &taken);
    const int number = written ? 0 : errno;
    if (written) versions_.wrote(file, static_cast<std::uint64_t>(offset), page);
    writing.unlock();
    last_failure_ = number;
    const bool is_whole_or_gone = written || (taken > 0 && take_back(descriptor, offset, taken));
    // Without a slot, the older one was needed until here. If it stayed marked, a kill would
    // restore it over a page that the next checkpoint relies on.
    if (is_whole_or_gone && held == nullptr) forget_older(file, offset);
    if (held != nullptr) {
        // If the disk took nothing, the page is unchanged. Keeping the mark then would soon use up
        // every slot on a full disk.
        if (is_whole_or_gone || (taken == 0 && !was_cut)) unmark(*held);
        give_back(*held);
    }
    errno = number;
    return written ? static_cast<ssize_t>(page.size()) : -1;
}

/// The library truncates only what it has written whole (mp_method.c, last_flushed_pgno).
bool BdbPageGuard::take_back(int descriptor, off_t offset, std::size_t taken) {
    const std::lock_guard alone(length_lock_);
    return length_of(descriptor) == offset + static_cast<off_t>(taken) &&
           ::ftruncate(descriptor, offset) == 0;
}

int BdbPageGuard::truncate(int descriptor, const std::string& file, off_t length) {
    const std::lock_guard alone(length_lock_);
    if (::ftruncate(descriptor, length) != 0) return -1;
    forget(file, length);
    return 0;
}

ssize_t BdbPageGuard::write_log(int descriptor, BytesView bytes, off_t offset) {
    log_bytes_ += bytes.size();
    if (write_all(descriptor, bytes, offset)) return static_cast<ssize_t>(bytes.size());
    if (serving_) end_process(descriptor, errno);
    return -1;
}

std::optional<RepeatedRead> BdbPageGuard::repeat_failed_read(const std::string& file, off_t offset,
                                                             std::size_t size, int number) {
    const bool is_log = file.starts_with("log.");
    // A page with a bad block is damaged as a whole.
    auto read = repeat_read(directory_ / file, static_cast<std::uint64_t>(offset), size,
                            is_log ? AtBadBlock::go_on : AtBadBlock::stop);
    // Recovery would cut the log at the zeros. The next start finds the mark, and rebuilds.
    if (read && (!read->has_bad_block || serving_ || !is_log)) return std::move(*read);
    note_failed_read(file, offset, size, number);
    return std::nullopt;
}

void BdbPageGuard::note_failed_read(const std::string& file, off_t offset, std::size_t size,
                                    int number) {
    const auto path = directory_ / file;
    failed_reads_.add(path, static_cast<std::uint64_t>(offset), size,
                      system_error("read", path, number));
    if (!serving_) is_recovery_void_ = true;
}

void BdbPageGuard::note_failed_call(std::string_view doing, const std::string& file, int number) {
    if (number != EIO) return;
    has_failed_call_ = true;
    if (serving_) return;
    const auto path = directory_ / file;
    failed_reads_.add(path, 0, 0, system_error(doing, path, number));
    is_recovery_void_ = true;
}

void BdbPageGuard::forget(const std::string& file, off_t from) {
    versions_.truncated(file, static_cast<std::uint64_t>(from));
    const std::lock_guard hold(lock_);
    for (std::size_t index = 0; index < slot_count; ++index)
        if (!busy_[index] && slots_[index].is_marked() && slots_[index].file_name() == file &&
            slots_[index].offset >= static_cast<std::uint64_t>(from))
            unmark(slots_[index]);
}

}  // namespace dynamo
