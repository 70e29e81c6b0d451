// Makes system calls of the test's own program fail: this file's functions take the place of the C
// library's, for Berkeley DB as well.
//
// Threads: any; set between the operations that it is for
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace dynamo {

/// Asked before each pread, read, pwrite, write, fdatasync, syncfs, sync_file_range and readdir;
/// the descriptor is -1 for the last one. What it returns fails the call, 0 does not.
using Fault = std::function<int(std::string_view call, int descriptor)>;

/// For as long as it lives.
class SystemFaults {
  public:
    explicit SystemFaults(Fault fault);
    SystemFaults(const SystemFaults&) = delete;
    SystemFaults& operator=(const SystemFaults&) = delete;
    ~SystemFaults();
};

/// "objects-0001.db" for a descriptor; empty when it has none.
[[nodiscard]] std::string name_of(int descriptor);

}  // namespace dynamo
