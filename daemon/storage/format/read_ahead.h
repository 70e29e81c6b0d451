// Reads several rows from the disk at the same time, before they are needed.
//
// The owner reads one row after the other. If each waits for the disk, a node does a few thousand
// requests per second, though the disk could serve many at once. So when reads have become slow,
// the rows of all messages that came together are read by several threads first, and are then in
// the engine's cache. The owner waits meanwhile.
//
// Threads: one owner at a time; it has threads of its own from the first slow read on
// Errors:  none: the owner meets them when it reads the row itself
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace dynamo {

class ReadAhead {
  public:
    /// A read that takes this long may have waited for the disk; with 0 every read counts as such.
    ReadAhead(std::chrono::microseconds slow, std::size_t max_threads)
        : slow_(slow), max_threads_(max_threads) {}
    ReadAhead(const ReadAhead&) = delete;
    ReadAhead& operator=(const ReadAhead&) = delete;
    ~ReadAhead();

    /// Measures one read of the owner.
    class Watch {
      public:
        explicit Watch(ReadAhead& owner) : owner_(owner) {}
        Watch(const Watch&) = delete;
        Watch& operator=(const Watch&) = delete;
        ~Watch() {
            if (!is_large_ && Clock::now() - began_ >= owner_.slow_)
                owner_.note_slow(rows_per_slow_read);
        }
        /// The row takes long to read even from memory.
        void note_large() { is_large_ = true; }

      private:
        ReadAhead& owner_;
        bool is_large_ = false;
        std::chrono::steady_clock::time_point began_ = Clock::now();
    };

    /// Whether a read was slow lately.
    [[nodiscard]] bool is_useful() const { return rows_left_ > 0; }
    /// Returns whether one more row is worth reading ahead.
    [[nodiscard]] bool take_row();
    /// Calls `read_row` with each number below `rows`, from several threads; one row alone is left
    /// to the owner. Returns when all calls have returned.
    void read_rows(std::size_t rows, const std::function<void(std::size_t)>& read_row);

  private:
    using Clock = std::chrono::steady_clock;
    /// If fewer reads than one in so many wait for the disk, the threads cost more than they save.
    static constexpr std::size_t rows_per_slow_read = 16;
    static constexpr std::size_t max_rows_left = 1024;

    /// Reads so many more rows ahead, if the disk was the cause. A busy processor makes reads slow
    /// too, and more threads would make that worse.
    void note_slow(std::size_t rows);
    void run();

    std::chrono::microseconds slow_;
    std::size_t max_threads_;
    std::size_t rows_left_ = 0;  ///< that are read ahead before another slow read is needed
    long blocks_read_ = 0;       ///< by the process, at the last slow read
    std::size_t rows_ = 0;
    std::function<void(std::size_t)> read_row_;
    std::atomic<std::size_t> next_ = 0;  ///< of the rows
    std::vector<std::thread> threads_;

    std::mutex lock_;  // guards what follows
    std::condition_variable begin_;
    std::condition_variable end_;
    std::size_t wanted_threads_ = 0;
    std::size_t working_ = 0;
    bool stopping_ = false;
};

}  // namespace dynamo
