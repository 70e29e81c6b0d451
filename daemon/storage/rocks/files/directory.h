// Reads the files of a store without RocksDB, which gives up a whole file for one bad byte.
//
// What cannot be read looks like damage to the parsers. But it may be intact, so the error is kept:
// ask for it before you act on what was read. The same holds for content that has its checksum but
// is unknown to the parsers; that error is `refused`. A bad block is damage, and reads as zeros.
//
// Threads: one owner at a time
#pragma once

#include <filesystem>
#include <optional>
#include <vector>

#include "daemon/fs/input_file.h"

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
    explicit StoreDirectory(std::filesystem::path path, SkipUnreadable skip = {})
        : path_(std::move(path)), skip_(std::move(skip)) {}

    [[nodiscard]] std::vector<std::string> names();
    /// Returns those of the files with this suffix, ascending.
    [[nodiscard]] std::vector<std::uint64_t> numbers(std::string_view suffix);
    /// A missing file is empty.
    [[nodiscard]] Bytes read_whole(std::string_view name);
    [[nodiscard]] const std::optional<Error>& error() const { return error_; }
    /// The file has `what`, which is intact, but which the parsers do not know.
    void note_unknown(std::string_view name, std::string_view what);

  private:
    friend class StoreFile;
    void note_error(const Error& error) {
        if (!error_) error_ = error;
    }

    std::filesystem::path path_;
    SkipUnreadable skip_;
    std::optional<Error> error_;  ///< the first
};

class StoreFile {
  public:
    /// A missing file is empty.
    StoreFile(StoreDirectory& directory, std::string_view name);

    [[nodiscard]] std::uint64_t size() const { return file_ ? file_->size() : 0; }
    /// Returns less at the end of the file, and nothing after an error.
    [[nodiscard]] Bytes read(std::uint64_t offset, std::uint64_t bytes);
    /// Returns the checksum of all bytes, as the manifest has it.
    [[nodiscard]] Bytes checksum();
    [[nodiscard]] bool has_bad_block() const;
    void note_unknown(std::string_view what) { directory_.note_unknown(name_, what); }

  private:
    StoreDirectory& directory_;
    std::string name_;
    Result<InputFile> file_;
};

}  // namespace dynamo::rocks
