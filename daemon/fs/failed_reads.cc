#include "daemon/fs/failed_reads.h"

#include <utility>

#include "daemon/fs/input_file.h"

namespace dynamo {

void FailedReads::add(const std::filesystem::path& file, std::uint64_t offset, std::size_t size,
                      Error error) {
    const std::lock_guard hold(lock_);
    reads_.insert_or_assign(file, Read{offset, size, std::move(error)});
}

std::optional<Error> FailedReads::any() const {
    const std::lock_guard hold(lock_);
    if (reads_.empty()) return std::nullopt;
    return reads_.begin()->second.error;
}

void FailedReads::retry() {
    // A disk may try a bad sector for seconds, and serve nothing else meanwhile.
    constexpr int pause_factor = 20;
    if (std::chrono::steady_clock::now() < next_retry_) return;
    std::unique_lock hold(lock_);
    const auto reads = reads_;
    hold.unlock();
    for (const auto& [file, read] : reads) {
        const auto began = std::chrono::steady_clock::now();
        if (!read_from_disk(file, read.offset, read.size)) {
            next_retry_ = began + (std::chrono::steady_clock::now() - began) * pause_factor;
            return;
        }
        const std::lock_guard erasing(lock_);
        if (reads_.at(file).offset == read.offset) reads_.erase(file);
    }
}

}  // namespace dynamo
