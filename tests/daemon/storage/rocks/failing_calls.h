// Makes file calls of the test's own program fail. These functions take the place of the C
// library's, also for RocksDB. Syncs do nothing here but fail, so that many runs are quick.
//
// Threads: any
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string_view>

namespace dynamo {

struct FileCall {
    /// open, create, read, write, sync, truncate, rename, unlink, stat or list
    std::string_view name;
    std::filesystem::path path;
    std::uint64_t offset = 0;  ///< of a read
    std::size_t size = 0;      ///< of a read
};

/// Returned in place of an error number, it lets a read succeed with one wrong byte.
inline constexpr int wrong_byte = -1;

/// While it lives, `error_for` is asked before each call on a path in the directory, by one thread
/// at a time. It returns the error number, or 0 to let the call work.
class FailingCalls {
  public:
    FailingCalls(const std::filesystem::path& directory,
                 std::function<int(const FileCall& call)> error_for);
    FailingCalls(const FailingCalls&) = delete;
    FailingCalls& operator=(const FailingCalls&) = delete;
    ~FailingCalls();
};

}  // namespace dynamo
