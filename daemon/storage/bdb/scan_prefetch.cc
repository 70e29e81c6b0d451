#include "daemon/storage/bdb/scan_prefetch.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

namespace dynamo {
namespace {

/// Linux cuts a longer request to the device's read-ahead, of which this is the default.
constexpr off_t prefetch_step_bytes = 128 << 10;
/// More may leave the system's cache before the scan needs it.
constexpr off_t max_prefetched_bytes = 128 << 20;
constexpr std::chrono::seconds prefetch_expires_after{30};

}  // namespace

void ScanPrefetch::step(std::uint16_t partition, Db& table) {
    Progress& progress = files_[partition];
    const auto now = std::chrono::steady_clock::now();
    const bool has_expired = now >= progress.expires;
    int descriptor = -1;
    if ((!has_expired && progress.next >= progress.end) || table.fd(&descriptor) != 0) return;
    if (has_expired) {
        struct stat file{};
        if (::fstat(descriptor, &file) != 0) return;
        progress = {now + prefetch_expires_after, 0, std::min(file.st_size, max_prefetched_bytes)};
    }
    (void)::posix_fadvise(descriptor, progress.next, prefetch_step_bytes, POSIX_FADV_WILLNEED);
    progress.next += prefetch_step_bytes;
}

}  // namespace dynamo
