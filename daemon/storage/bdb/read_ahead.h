// Reads several rows from the disk at the same time, before they are needed.
//
// The owner reads one row after the other. If each waits for the disk, a node does a few thousand
// requests per second, though the disk could serve many at once. So when reads have become slow,
// the rows of all messages that came together are read by several threads first, and are then in
// the library's cache.
//
// The owner waits meanwhile. This makes it safe: there are no locks in the environment, and nothing
// may change a table while another thread reads it.
//
// Threads: one owner at a time; it has threads of its own from the first slow read on
// Errors:  none: the owner meets them when it reads the row itself
#pragma once

#include <db_cxx.h>

#include <atomic>
#include <chrono>
#include <compare>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <thread>
#include <vector>

#include "libdynamo/base/bytes.h"

namespace dynamo {

class BdbReadAhead {
  public:
    /// A read that takes this long may have waited for the disk; with 0 every read counts as such.
    explicit BdbReadAhead(std::chrono::microseconds slow) : slow_(slow) {}
    BdbReadAhead(const BdbReadAhead&) = delete;
    BdbReadAhead& operator=(const BdbReadAhead&) = delete;
    ~BdbReadAhead();

    /// Measures one read of the owner.
    class Watch {
      public:
        explicit Watch(BdbReadAhead& owner) : owner_(owner) {}
        Watch(const Watch&) = delete;
        Watch& operator=(const Watch&) = delete;
        ~Watch() {
            if (!is_large_ && Clock::now() - began_ >= owner_.slow_)
                owner_.note_slow(rows_per_slow_read);
        }
        /// The row takes long to read even from memory.
        void note_large() { is_large_ = true; }

      private:
        BdbReadAhead& owner_;
        bool is_large_ = false;
        std::chrono::steady_clock::time_point began_ = Clock::now();
    };

    /// Whether a read was slow lately.
    [[nodiscard]] bool is_useful() const { return rows_left_ > 0; }
    /// The first row from this position on will be needed.
    void add(Db& table, std::uint64_t position);
    /// Returns when all that were added have been read.
    void read();

  private:
    using Clock = std::chrono::steady_clock;
    /// If fewer reads than one in so many wait for the disk, the threads cost more than they save.
    static constexpr std::size_t rows_per_slow_read = 16;
    static constexpr std::size_t most_rows_left = 1024;
    /// A thread may have to write a page before it can read one, and BdbPageGuard has 8 slots, also
    /// for the checkpoint.
    static constexpr std::size_t most_threads = 6;

    struct Wanted {
        Db* table;
        std::uint64_t position;
        auto operator<=>(const Wanted&) const = default;
    };

    /// Reads so many more rows ahead, if the disk was the cause. A busy processor makes reads slow
    /// too, and more threads would make that worse.
    void note_slow(std::size_t rows);
    void run();
    void read_rows(Bytes& room);

    std::chrono::microseconds slow_;
    std::size_t rows_left_ = 0;  ///< that are read ahead before another slow read is needed
    long blocks_read_ = 0;       ///< by the process, at the last slow read
    std::vector<Wanted> wanted_;
    std::atomic<std::size_t> next_ = 0;  ///< of wanted_
    std::vector<std::thread> threads_;

    std::mutex lock_;  // guards what follows
    std::condition_variable begin_;
    std::condition_variable end_;
    std::uint64_t round_ = 0;
    std::size_t working_ = 0;
    bool stopping_ = false;
};

}  // namespace dynamo
