// Reads parts of a file, and keeps a failed read apart from a file that is short or missing.
//
// A bad block (bad_blocks.h) reads as zeros. Any other read error may pass, so it is no proof of
// damage. Only a caller that changes nothing may go on without those bytes: the offline salvage.
//
// Threads: one owner at a time
// Errors:  storage, with the path and the system's error text
#pragma once

#include <functional>

#include "daemon/fs/files.h"

namespace dynamo {

/// Is told of each read error, and the reader goes on as if the bytes were damaged. If it is empty,
/// the reader returns the error.
using SkipUnreadable = std::function<void(const Error& error)>;

/// Returns `read`, or an empty value if its error is skipped.
template <typename Value>
[[nodiscard]] Result<Value> or_skipped(Result<Value> read, const SkipUnreadable& skip) {
    if (read || !skip) return read;
    skip(read.error());
    return Value{};
}

class InputFile {
  public:
    /// A missing file has no bytes.
    [[nodiscard]] static Result<InputFile> open(const std::filesystem::path& path,
                                                const SkipUnreadable& skip = {});

    [[nodiscard]] bool is_missing() const { return !file_.is_open(); }
    /// As it was when the file was opened.
    [[nodiscard]] std::uint64_t size() const { return size_; }
    /// Returns fewer bytes only at the end of the file. Bad and skipped blocks are zeros.
    [[nodiscard]] Result<Bytes> read(std::uint64_t offset, std::size_t size) const;

  private:
    InputFile() = default;

    std::filesystem::path path_;
    SkipUnreadable skip_;
    Descriptor file_;
    std::uint64_t size_ = 0;
};

/// Returns a whole file, or none if it is missing. Bad blocks are zeros, so the content needs a
/// checksum.
[[nodiscard]] Result<std::optional<Bytes>> read_stored_file(const std::filesystem::path& path);

/// Like pread(), but returns fewer bytes only at the end of the file. The kernel also does when it
/// has read a part before an error.
[[nodiscard]] ssize_t read_all(int descriptor, char* bytes, std::size_t size, off_t offset);

/// Reads past the kernel's cache, and does not repeat a read that fails. Returns none if the file
/// is missing, and fewer bytes only at its end.
[[nodiscard]] Result<std::optional<Bytes>> read_from_disk(const std::filesystem::path& path,
                                                          std::uint64_t offset, std::size_t size);

/// Fails if the disk does not tell.
[[nodiscard]] Result<bool> file_exists(const std::filesystem::path& path);

}  // namespace dynamo
