// Reads and writes whole files.
//
// Threads: any
// Errors:  bad_request (exit 2) with the file and the reason; storage (exit 8) if a disk is full or
//          fails
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"
#include "dynamo/types.h"
#include "libdynamo/os/read_file.h"

namespace dynamo::cli {

/// Reads stdin to its end, at most `most` bytes.
[[nodiscard]] Result<std::string> read_stdin(std::size_t most);

/// Replaces the whole file, or writes directly to a device or pipe (output_file.h).
[[nodiscard]] Result<void> write_file(const std::string& path, std::string_view octets);

/// Removes a file if it exists. If it is a link, removes the file behind it and keeps the link;
/// keeps devices and pipes.
[[nodiscard]] Result<void> remove_file(const std::string& path);

/// A context from a file or from the command line. An existing file has precedence.
struct ContextSource {
    ContextToken token;
    bool from_file = false;
};
[[nodiscard]] Result<ContextSource> read_context(const std::string& file_or_token);
[[nodiscard]] Result<void> write_context(const std::string& path, const ContextToken& token);

/// A new directory under $TMPDIR that is removed with its contents at the end, also after Ctrl-C.
/// Making one also removes those of killed processes.
class ScratchDirectory {
  public:
    [[nodiscard]] static Result<ScratchDirectory> make();
    ScratchDirectory(ScratchDirectory&& other) noexcept;
    ScratchDirectory& operator=(ScratchDirectory&&) = delete;
    ~ScratchDirectory();
    [[nodiscard]] const std::filesystem::path& path() const { return path_; }

  private:
    ScratchDirectory(std::filesystem::path path, int lock) : path_(std::move(path)), lock_(lock) {}
    std::filesystem::path path_;
    int lock_;  ///< locked while the process lives
};

/// Removes the scratch directories that killed processes have left in `base`.
void remove_abandoned_scratch(const std::filesystem::path& base);

/// Writes values to DIRECTORY/1, 2, ... and returns the names in order; all or none.
[[nodiscard]] Result<std::vector<std::string>> write_values(
    const std::filesystem::path& directory, const std::vector<std::string_view>& values);

}  // namespace dynamo::cli
