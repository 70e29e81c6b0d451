#include "daemon/storage/format/high_water.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <optional>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/input_file.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

constexpr std::size_t slot_bytes = 512;  // a sector: written as a whole or not at all
constexpr std::array<char, 8> slot_name = {'d', 'y', 'n', 'm', 'a', 'r', 'k', '1'};
constexpr std::size_t boot_bytes = 40;  // 36 characters of a UUID, the rest zero

// One slot as on the disk. The numbers have this machine's byte order: the file is only ever moved
// together with the environment, which has the same order.
struct Slot {
    std::array<char, 8> name{};
    std::uint64_t sequence = 0;
    std::array<char, boot_bytes> boot{};
    std::uint64_t written = 0;
    std::uint64_t synced = 0;
    std::uint64_t check = 0;

    [[nodiscard]] std::uint64_t sum() const {
        return checksum({reinterpret_cast<const char*>(this), offsetof(Slot, check)});
    }
};
static_assert(sizeof(Slot) <= slot_bytes);

std::array<char, boot_bytes> padded(BytesView boot) {
    std::array<char, boot_bytes> octets{};
    std::copy_n(boot.begin(), std::min(boot.size(), octets.size()), octets.begin());
    return octets;
}

std::optional<Slot> read_slot(BytesView content, std::size_t index) {
    if (content.size() < index * slot_bytes + sizeof(Slot)) return std::nullopt;
    Slot slot;
    std::memcpy(&slot, content.data() + index * slot_bytes, sizeof slot);
    if (slot.name != slot_name || slot.check != slot.sum()) return std::nullopt;
    return slot;
}

}  // namespace

HighWater::HighWater(std::filesystem::path file, Bytes boot, Descriptor handle)
    : file_(std::move(file)), boot_(std::move(boot)), handle_(std::move(handle)) {}

Result<std::unique_ptr<HighWater>> HighWater::open(std::filesystem::path file, Bytes boot) {
    const bool is_new = ::access(file.c_str(), F_OK) != 0;
    Descriptor handle(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (!handle.is_open()) return std::unexpected(system_error("open", file, errno));
    std::unique_ptr<HighWater> mark(
        new HighWater(std::move(file), std::move(boot), std::move(handle)));
    if (auto loaded = mark->load(); !loaded) return std::unexpected(loaded.error());
    if (is_new)
        if (auto synced = sync_directory(mark->file_.parent_path()); !synced)
            return std::unexpected(synced.error());
    return mark;
}

Result<std::optional<std::uint64_t>> HighWater::read(const std::filesystem::path& file,
                                                     Bytes boot) {
    HighWater mark(file, std::move(boot), Descriptor());
    const auto loaded = mark.load();
    if (!loaded && loaded.error().code != Code::corrupt) return std::unexpected(loaded.error());
    if (!loaded || mark.sequence_ == 0) return std::nullopt;
    return mark.must_reach_;
}

Result<void> HighWater::load() {
    auto content = read_stored_file(file_);
    if (!content) return std::unexpected(content.error());
    if (!*content || (*content)->empty()) return {};
    std::optional<Slot> newest;
    for (const std::size_t index : {0u, 1u}) {
        const auto slot = read_slot(**content, index);
        if (slot && (!newest || slot->sequence > newest->sequence)) newest = slot;
    }
    if (!newest)
        return fail(Code::corrupt,
                    file_.string() +
                        " is damaged, so it is unknown whether the log beside it is "
                        "complete; move that file away to continue with what the log has");
    sequence_ = newest->sequence;
    mark_ = {newest->written, newest->synced};
    const bool same_boot = !boot_.empty() && newest->boot == padded(boot_);
    must_reach_ = same_boot ? mark_.written : mark_.synced;
    return {};
}

Result<void> HighWater::begin(std::uint64_t commit) {
    {
        // Not the larger of the two: `os` commits that a power loss destroyed are gone, and their
        // numbers are used again.
        const std::lock_guard guard(lock_);
        mark_ = {commit, commit};
        if (!write_slot()) return std::unexpected(system_error("write", file_, errno));
    }
    return sync_file();
}

Result<void> HighWater::renew() {
    if (has_bad_block(file_)) (void)::unlink(file_.c_str());
    const Descriptor fresh(::open(file_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    // The number stays, because the helper thread may be syncing it.
    if (!fresh.is_open() || ::dup3(fresh.get(), handle_.get(), O_CLOEXEC) < 0)
        return std::unexpected(system_error("open", file_, errno));
    const auto saved = save(0);
    return saved ? sync_directory(file_.parent_path()) : saved;
}

bool HighWater::note(std::uint64_t commit, Durability durability) {
    const std::lock_guard guard(lock_);
    mark_.written = std::max(mark_.written, commit);
    if (durability == Durability::sync) mark_.synced = std::max(mark_.synced, commit);
    return write_slot();
}

Result<void> HighWater::save(std::uint64_t commit) {
    {
        const std::lock_guard guard(lock_);
        mark_.written = std::max(mark_.written, commit);
        mark_.synced = std::max(mark_.synced, commit);
        if (!write_slot()) return std::unexpected(system_error("write", file_, errno));
    }
    // Outside the lock, so that the owner can commit meanwhile.
    return sync_file();
}

Result<void> HighWater::sync_file() const {
    if (::fdatasync(handle_.get()) != 0) return std::unexpected(system_error("sync", file_, errno));
    return {};
}

bool HighWater::write_slot() {
    Slot slot{slot_name, ++sequence_, padded(boot_), mark_.written, mark_.synced, 0};
    slot.check = slot.sum();
    return write_all(handle_.get(), {reinterpret_cast<const char*>(&slot), sizeof slot},
                     static_cast<off_t>(sequence_ % 2 * slot_bytes));
}

Bytes boot_name() {
    const auto content = read_small_file("/proc/sys/kernel/random/boot_id");
    if (!content || !*content) return {};
    return (*content)->substr(0, (*content)->find('\n'));
}

}  // namespace dynamo
