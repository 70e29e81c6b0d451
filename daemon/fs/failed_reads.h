// Remembers reads that the disk has failed, until they succeed again.
//
// So a failing disk stays in the node's health although no request meets it, and an outage leaves
// it as soon as it is over. A single bad block is not noted here: it is damage (bad_blocks.h).
//
// Shape:   the last failed read of each file
// Threads: thread-safe; one thread calls retry()
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>

#include "dynamo/error.h"

namespace dynamo {

class FailedReads {
  public:
    void add(const std::filesystem::path& file, std::uint64_t offset, std::size_t size,
             Error error);
    /// Returns the error of one of the reads; none if there is none.
    [[nodiscard]] std::optional<Error> any() const;
    /// Repeats the reads until one fails, and forgets those that succeed or whose file is deleted.
    /// It waits for the disk, so it is not for a thread that serves requests.
    void retry();

  private:
    struct Read {
        std::uint64_t offset = 0;
        std::size_t size = 0;
        Error error;
    };

    std::chrono::steady_clock::time_point next_retry_;
    mutable std::mutex lock_;  // guards what follows
    std::map<std::filesystem::path, Read> reads_;
};

}  // namespace dynamo
