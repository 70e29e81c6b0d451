// Writes files below one directory, and never outside of it.
//
// Names come from keys, which anybody may have chosen. A name with an empty part, "." or ".." is
// refused, and links below the directory are not followed.
//
// Shape:   a file is replaced as a whole and keeps its permissions; one with the same bytes is not
//          touched
// Threads: one owner
// Errors:  bad_request for a name that cannot be written, storage if the disk is full or fails
#pragma once

#include <string>
#include <string_view>

#include "dynamo/error.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo::cli {

class DirectoryWriter {
  public:
    /// Opens the directory, and makes it if it does not exist.
    [[nodiscard]] Result<void> open(const std::string& directory);
    /// Writes the file with this relative name, and makes its directories. Returns whether anything
    /// was changed.
    [[nodiscard]] Result<bool> write(const std::string& name, std::string_view bytes);
    /// Waits until all files are on disk.
    [[nodiscard]] Result<void> sync() const;

  private:
    /// Returns an error from errno for this file.
    [[nodiscard]] std::unexpected<Error> cannot_write_here(const std::string& name) const;

    std::string path_;
    Descriptor root_;
};

/// Returns why a key cannot be the name of a file below a directory; empty if it can.
[[nodiscard]] std::string wrong_file_name(std::string_view name);

}  // namespace dynamo::cli
