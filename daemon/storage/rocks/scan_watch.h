// Keeps the errors that an iterator of RocksDB before 8.7 loses (its fixes 11782 and 11786).
//
// If a level fails at the first block of its next file, or within the keys of a drop, such an
// iterator goes on without that level and reports success. Rows are then missing, or older ones and
// erased ones appear. So each step of an iterator runs under a watch, and file_readers.cc reports
// to the watch of its thread: a file that does not open, a read that fails, a wrong checksum.
//
// Threads: one owner
#pragma once

#include <rocksdb/options.h>
#include <rocksdb/status.h>

#include <string>

namespace dynamo::rocks {

class ScanWatch {
  public:
    /// `how` is for the iterator that is watched.
    explicit ScanWatch(rocksdb::ReadOptions& how);
    ScanWatch(const ScanWatch&) = delete;
    ScanWatch& operator=(const ScanWatch&) = delete;
    ~ScanWatch() = default;

    /// Makes or moves the iterator. Its row counts only if status() is good afterwards.
    template <typename Step>
    void run(const Step& step) {
        begin_step();
        step();
        end_step();
    }
    /// Returns the first error.
    [[nodiscard]] const rocksdb::Status& status() const { return status_; }

    /// Returns null unless a step is running.
    [[nodiscard]] static ScanWatch* of_this_thread();
    void note(const rocksdb::Status& status);
    /// The library begins to open a table file.
    void note_opening(const std::string& path);
    /// While the library opens a file, it also reads the footer, and several blocks at once.
    [[nodiscard]] bool reads_single_blocks() const { return opening_.empty(); }

  private:
    void begin_step();
    void end_step();
    void note_failed_opening();

    rocksdb::Status status_;
    std::string opening_;  ///< the path of the file, until the library has accepted it
};

}  // namespace dynamo::rocks
