// A file that reserves disk space, deleted when a full disk would keep recovery from writing.
//
// Recovery has to write before it can report that the disk is full, and fails every time while it
// is. Without the ballast it succeeds: the daemon starts, refuses writes, and can move data to
// other nodes.
//
// Threads: one owner at a time
// Errors:  none; on a disk that is too small or too full the store runs without a ballast
#pragma once

#include <cstdint>
#include <filesystem>

namespace dynamo {

class Ballast {
  public:
    Ballast(std::filesystem::path directory, std::uint64_t bytes);

    /// Deletes the file when less than its own size is free. Returns true when it did.
    bool release_if_full();
    /// Deletes the file. Returns true when there was one.
    bool release();
    /// Creates the file when at least 8 times its size is free; keeps one that exists.
    void lay();

  private:
    std::filesystem::path directory_;
    std::filesystem::path file_;
    std::uint64_t bytes_;
};

}  // namespace dynamo
