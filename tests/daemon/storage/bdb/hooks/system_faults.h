// Makes system calls of the test's own program fail: this file's functions take the place of the C
// library's, for Berkeley DB as well.
//
// Threads: any; set between the operations that it is for
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>

namespace dynamo {

/// Asked before each pread, read, pwrite, write, ftruncate, fdatasync, syncfs and sync_file_range,
/// and with the descriptor -1 before each open, stat, rename, unlink and readdir. What it returns
/// fails the call, 0 does not.
using Fault = std::function<int(std::string_view call, int descriptor)>;

/// For as long as it lives.
class SystemFaults {
  public:
    explicit SystemFaults(Fault fault);
    SystemFaults(const SystemFaults&) = delete;
    SystemFaults& operator=(const SystemFaults&) = delete;
    ~SystemFaults();
};

/// While one exists, each read of the 4 KiB around `offset` in that file fails with EIO.
class BadBlock {
  public:
    BadBlock(const std::filesystem::path& path, std::uint64_t offset);
    BadBlock(const BadBlock&) = delete;
    BadBlock& operator=(const BadBlock&) = delete;
    ~BadBlock();

  private:
    int descriptor_;  // so that no other file gets the inode
};

/// "objects-0001.db" for a descriptor; empty when it has none.
[[nodiscard]] std::string name_of(int descriptor);

}  // namespace dynamo
