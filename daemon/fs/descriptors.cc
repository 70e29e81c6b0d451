#include "daemon/fs/descriptors.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <mutex>

namespace dynamo {
namespace {

/// Opening the next log file needs one, a rollback that reads the log another, replacing a file
/// two.
constexpr std::size_t kept_aside = 8;

class Reserve {
  public:
    void fill() {
        if (missing_.load(std::memory_order_relaxed) == 0) return;
        const std::lock_guard hold(lock_);
        for (int& descriptor : descriptors_) {
            if (descriptor >= 0) continue;
            descriptor = ::open("/", O_PATH | O_CLOEXEC);
            if (descriptor < 0) return;
            --missing_;
        }
    }
    bool give_up_one() {
        const std::lock_guard hold(lock_);
        for (int& descriptor : descriptors_) {
            if (descriptor < 0) continue;
            (void)::close(descriptor);
            descriptor = -1;
            ++missing_;
            return true;
        }
        return false;
    }

  private:
    static std::array<int, kept_aside> nothing_yet() {
        std::array<int, kept_aside> descriptors{};
        descriptors.fill(-1);
        return descriptors;
    }

    std::mutex lock_;
    std::array<int, kept_aside> descriptors_ = nothing_yet();
    std::atomic<std::size_t> missing_ = kept_aside;
};

Reserve& reserve() {
    static Reserve instance;
    return instance;
}

}  // namespace

int open_file(const std::filesystem::path& path, int flags, mode_t mode) {
    for (;;) {
        const int descriptor = ::open(path.c_str(), flags | O_CLOEXEC, mode);
        if (descriptor >= 0 || errno != EINTR) return descriptor;
    }
}

int open_needed_file(const std::filesystem::path& path, int flags, mode_t mode) {
    for (;;) {
        const int descriptor = open_file(path, flags, mode);
        if (descriptor >= 0 || (errno != EMFILE && errno != ENFILE)) return descriptor;
        const int number = errno;
        // Another thread may take the released descriptor, so this is tried once for each.
        if (!reserve().give_up_one()) {
            errno = number;
            return -1;
        }
    }
}

void keep_descriptors_aside() { reserve().fill(); }

}  // namespace dynamo
