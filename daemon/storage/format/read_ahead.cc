#include "daemon/storage/format/read_ahead.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

namespace dynamo {

ReadAhead::~ReadAhead() {
    {
        const std::lock_guard hold(lock_);
        stopping_ = true;
    }
    begin_.notify_all();
    for (std::thread& thread : threads_) thread.join();
}

bool ReadAhead::take_row() {
    if (rows_left_ == 0) return false;
    --rows_left_;
    return true;
}

void ReadAhead::read_rows(std::size_t rows, const std::function<void(std::size_t)>& read_row) {
    if (rows < 2) return;
    while (threads_.size() < max_threads_) threads_.emplace_back([this] { run(); });
    const auto began = Clock::now();
    rows_ = rows;
    read_row_ = read_row;
    next_ = 0;
    std::unique_lock hold(lock_);
    working_ = wanted_threads_ = std::min(rows, max_threads_);
    for (std::size_t woken = 0; woken < working_; ++woken) begin_.notify_one();
    end_.wait(hold, [this] { return working_ == 0; });
    const std::size_t in_turn = rows / max_threads_ + 1;
    if (Clock::now() - began >= slow_ * in_turn) note_slow(2 * rows);
}

void ReadAhead::note_slow(std::size_t rows) {
    rusage usage{};
    (void)::getrusage(RUSAGE_SELF, &usage);
    const bool has_read = std::exchange(blocks_read_, usage.ru_inblock) != usage.ru_inblock;
    if (has_read || slow_.count() == 0) rows_left_ = std::min(rows_left_ + rows, max_rows_left);
}

void ReadAhead::run() {
    std::unique_lock hold(lock_);
    for (;;) {
        begin_.wait(hold, [&] { return stopping_ || wanted_threads_ > 0; });
        if (stopping_) return;
        --wanted_threads_;
        hold.unlock();
        for (std::size_t at = next_++; at < rows_; at = next_++) read_row_(at);
        hold.lock();
        if (--working_ == 0) end_.notify_one();
    }
}

}  // namespace dynamo
