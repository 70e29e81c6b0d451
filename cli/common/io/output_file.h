// Writes a file so that it gets its name only when it is complete and on disk.
//
//   NAME.partial     while it is being written, locked by its writer; the next writer of NAME
//                    takes over what a killed one has left
//   NAME             replaced as a whole by keep(); links are followed and stay links
//   NAME.incomplete  what keep_incomplete() leaves, beside the old NAME
//
// "-" is standard output. Devices, pipes and /dev/fd/N are written to directly. A file that
// replaces another one keeps its owner, group and permissions. Call catch_interrupt() before
// open(), or a signal leaves the partial file behind.
//
// Threads: one owner
// Errors:  bad_request (exit 2) for a name that cannot be written, storage (exit 8) if the disk is
//          full or fails; the old file is then unchanged
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo::cli {

class OutputFile {
  public:
    /// Who can read a new file: only its owner, or everyone that the umask allows.
    enum class Readers : std::uint8_t { owner, by_umask };
    [[nodiscard]] static Result<OutputFile> open(const std::string& name,
                                                 Readers readers = Readers::by_umask);
    OutputFile(OutputFile&& other) noexcept;
    OutputFile& operator=(OutputFile&&) = delete;
    /// Removes the file unless keep() or keep_incomplete() was called.
    ~OutputFile();

    [[nodiscard]] Result<void> write(std::string_view bytes);
    /// The file is complete: gives it its name.
    [[nodiscard]] Result<void> keep();
    /// The file is incomplete: keeps it under another name, which is returned. Empty if it went to
    /// a pipe or a device.
    [[nodiscard]] Result<std::string> keep_incomplete();
    /// Removes the file of an earlier keep_incomplete().
    void remove_incomplete() const;

  private:
    explicit OutputFile(std::string name) : name_(std::move(name)) {}
    [[nodiscard]] Result<void> open_special();
    [[nodiscard]] Result<void> begin_beside(Readers readers);
    [[nodiscard]] Result<void> rename_to(const std::string& path);

    std::string name_;     ///< the name as given
    std::string path_;     ///< the path behind links; empty if written to directly
    std::string partial_;  ///< empty after the rename
    std::optional<struct stat> old_;
    int descriptor_ = -1;  ///< -1 for standard output
};

/// Returns whether OutputFile writes to `name` directly, without a partial file.
[[nodiscard]] bool is_written_directly(const std::string& name);

/// Makes the directory entry of a new or renamed file or directory durable. Returns false with the
/// reason in errno.
[[nodiscard]] bool sync_name(const std::string& path);

/// Copies owner and group from the old file, as far as this process may, and permissions, but never
/// gives access to more people.
void make_alike(int descriptor, const struct stat& old);

/// Returns the path behind `name` if that is a link; it need not exist.
[[nodiscard]] std::string behind_links(const std::string& name);

/// Returns an error from errno: "cannot write NAME: ...".
[[nodiscard]] std::unexpected<Error> cannot_write(const std::string& name,
                                                  const std::string& consequence = {});

/// Returns whether an error of cannot_write() is for lack of free space.
[[nodiscard]] bool is_disk_full(const Error& error);

}  // namespace dynamo::cli
