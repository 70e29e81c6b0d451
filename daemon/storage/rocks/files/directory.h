// Reads the files of a store without RocksDB, which gives up a whole file for one bad byte.
//
// What cannot be read looks like damage to the parsers. But it may be intact, so the error is kept:
// ask for it before you act on what was read.
//
// Threads: one owner at a time
#pragma once

#include <filesystem>
#include <optional>
#include <vector>

#include "daemon/fs/files.h"

namespace dynamo::rocks {

inline constexpr std::string_view table_suffix = ".sst";
inline constexpr std::string_view log_suffix = ".log";

/// Returns a name such as "000012.sst".
[[nodiscard]] std::string numbered(std::uint64_t number, std::string_view suffix);
[[nodiscard]] std::optional<std::uint64_t> number_in(std::string_view name,
                                                     std::string_view suffix);

/// Returns whether so much may be written. A disk without room for the log ends the process.
[[nodiscard]] bool leaves_room_for_log(const std::filesystem::path& directory, std::uint64_t bytes);

class StoreDirectory {
  public:
    /// What EIO means. `skip` takes it for damage, which is right for a disk that is given up.
    enum class OnIoError : std::uint8_t { fail, skip };

    explicit StoreDirectory(std::filesystem::path path, OnIoError on_io_error = OnIoError::fail)
        : path_(std::move(path)), on_io_error_(on_io_error) {}

    [[nodiscard]] const std::filesystem::path& path() const { return path_; }
    [[nodiscard]] std::vector<std::string> names();
    /// Returns those of the files with this suffix, ascending.
    [[nodiscard]] std::vector<std::uint64_t> numbers(std::string_view suffix);
    /// A missing file is empty.
    [[nodiscard]] Bytes read_whole(std::string_view name);
    [[nodiscard]] const std::optional<Error>& error() const { return error_; }

  private:
    friend class InputFile;
    void note_error(std::string_view name, int number);

    std::filesystem::path path_;
    OnIoError on_io_error_;
    std::optional<Error> error_;  ///< the first
};

class InputFile {
  public:
    /// A missing file is empty.
    InputFile(StoreDirectory& directory, std::string name);

    [[nodiscard]] std::uint64_t size() const { return size_; }
    /// Returns less at the end of the file, and zeros for what cannot be read.
    [[nodiscard]] Bytes read(std::uint64_t offset, std::uint64_t size);
    /// Returns the checksum of all bytes, as the manifest has it.
    [[nodiscard]] Bytes checksum();

  private:
    StoreDirectory& directory_;
    std::string name_;
    Descriptor file_;
    std::uint64_t size_ = 0;
};

}  // namespace dynamo::rocks
