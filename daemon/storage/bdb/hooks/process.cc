#include "daemon/storage/bdb/hooks/process.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string>
#include <system_error>

#include "daemon/fs/durable.h"

namespace dynamo {
namespace {

std::string name_of_file(int descriptor) {
    const std::string link = "/proc/self/fd/" + std::to_string(descriptor);
    std::array<char, 4096> path{};
    const ssize_t length = ::readlink(link.c_str(), path.data(), path.size());
    return length > 0 ? std::string(path.data(), static_cast<std::size_t>(length)) : "a file";
}

// The library passes its hook only a descriptor.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local bool without_sync = false;

}  // namespace

WithoutSync::WithoutSync() { without_sync = true; }

WithoutSync::~WithoutSync() { without_sync = false; }

bool WithoutSync::is_in_force() { return without_sync; }

int sync_or_end(int descriptor, int (*sync)(int)) {
    while (sync(descriptor) != 0) {
        if (errno != EINTR) end_process(descriptor, errno);
    }
    return 0;
}

void end_process(int descriptor, int number) {
    const std::string file = name_of_file(descriptor);
    const std::string message = "fatal: the disk did not take " + file + ": " +
                                std::generic_category().message(number) +
                                (number == ENOSPC ? "; free space on that disk" : "") +
                                "; the device is " + device_of(file) +
                                ", and its content is uncertain, so the process ends here. Check "
                                "the disk, then start again: recovery keeps every complete "
                                "write\n";
    // Uses no stream and runs no destructor: other threads must not acknowledge any request now.
    (void)!::write(STDERR_FILENO, message.data(), message.size());
    // The kernel keeps the data in memory and counts it as written. The next start has to see what
    // is on the disk.
    (void)::posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
    ::_exit(disk_failed_exit);
}

}  // namespace dynamo
