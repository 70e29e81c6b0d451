// Reads a store's files from the disk, a little at a time, and finds those that are damaged.
//
// A bad block is damage (fs/bad_blocks.h). Another read error in a table is an error, and the
// caller repeats the step. Any other file counts as damaged then, because the engine replaces it
// from memory, which loses nothing.
//
//     cursor:  name of a file | 0 | u64 offset
//
// Threads: one owner at a time; the worker that verifies log files is inside
// Errors:  storage
#pragma once

#include <future>
#include <map>

#include "daemon/fs/disk_worker.h"
#include "daemon/storage/bdb/journal.h"

namespace dynamo {

class BdbScrub {
  public:
    BdbScrub(BdbEnvironment& environment, BdbTables& tables, const BdbJournal& journal)
        : environment_(environment), tables_(tables), journal_(journal) {}

    struct Step {
        std::uint64_t bytes = 0;
        Bytes next;
        std::string damaged;  ///< name of a file
    };
    [[nodiscard]] Result<Step> step(BytesView cursor);

  private:
    /// What was read of one file.
    struct Part {
        std::uint64_t bytes = 0;
        std::uint64_t next = 0;  ///< offset; 0: the file is done
        bool is_damaged = false;
    };
    /// No checkpoint deletes this log file, or a later one.
    [[nodiscard]] std::uint32_t first_needed_log() const;
    [[nodiscard]] Result<void> list_files();
    [[nodiscard]] Result<Part> read(const std::string& name, std::uint64_t offset);
    [[nodiscard]] Result<Part> read_table(const std::string& name, std::uint64_t offset);
    [[nodiscard]] Result<Part> read_log(std::uint32_t number, std::uint64_t offset);
    void begin_verification(std::uint32_t number);
    [[nodiscard]] Part follow_verification(std::uint32_t number);
    [[nodiscard]] bool is_small_file_intact(const std::string& name);

    BdbEnvironment& environment_;
    BdbTables& tables_;
    const BdbJournal& journal_;
    std::set<std::string> names_;
    std::map<std::uint32_t, std::future<bool>> looks_damaged_;  ///< by the number of a log file
    DiskWorker worker_;
};

}  // namespace dynamo
