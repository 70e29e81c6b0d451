#include "daemon/storage/bdb/read_ahead.h"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "daemon/storage/bdb/dbt.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

/// The rest of a large value is left to the owner: it may not need all large values at once.
constexpr std::size_t most_value_bytes = 64u << 10;

void read_row(Db& table, std::uint64_t position, Bytes& room) {
    Dbc* cursor = nullptr;
    if (table.cursor(nullptr, &cursor, 0) != 0) return;
    Bytes first;
    append_big_endian(first, position);
    Dbt key = dbt_of(first);
    Dbt value(room.data(), static_cast<u_int32_t>(room.size()));
    value.set_flags(DB_DBT_USERMEM | DB_DBT_PARTIAL);
    value.set_ulen(static_cast<u_int32_t>(room.size()));
    value.set_dlen(static_cast<u_int32_t>(room.size()));
    (void)cursor->get(&key, &value, DB_SET_RANGE);
    (void)cursor->close();
}

}  // namespace

BdbReadAhead::~BdbReadAhead() {
    {
        const std::lock_guard hold(lock_);
        stopping_ = true;
    }
    begin_.notify_all();
    for (std::thread& thread : threads_) thread.join();
}

void BdbReadAhead::add(Db& table, std::uint64_t position) {
    if (rows_left_ == 0) return;
    --rows_left_;
    wanted_.push_back({&table, position});
}

void BdbReadAhead::read() {
    // Many clients may want the same row.
    std::ranges::sort(wanted_);
    const auto repeated = std::ranges::unique(wanted_);
    wanted_.erase(repeated.begin(), repeated.end());
    if (wanted_.size() > 1) {
        while (threads_.size() < most_threads) threads_.emplace_back([this] { run(); });
        const auto began = Clock::now();
        next_ = 0;
        std::unique_lock hold(lock_);
        working_ = threads_.size();
        ++round_;
        begin_.notify_all();
        end_.wait(hold, [this] { return working_ == 0; });
        const std::size_t in_turn = wanted_.size() / most_threads + 1;
        if (Clock::now() - began >= slow_ * in_turn) note_slow(2 * wanted_.size());
    }
    wanted_.clear();
}

void BdbReadAhead::note_slow(std::size_t rows) {
    rusage usage{};
    (void)::getrusage(RUSAGE_SELF, &usage);
    const bool has_read = std::exchange(blocks_read_, usage.ru_inblock) != usage.ru_inblock;
    if (has_read || slow_.count() == 0) rows_left_ = std::min(rows_left_ + rows, most_rows_left);
}

void BdbReadAhead::run() {
    Bytes room(most_value_bytes, '\0');
    std::uint64_t done = 0;
    std::unique_lock hold(lock_);
    for (;;) {
        begin_.wait(hold, [&] { return stopping_ || round_ != done; });
        if (stopping_) return;
        done = round_;
        hold.unlock();
        read_rows(room);
        hold.lock();
        if (--working_ == 0) end_.notify_one();
    }
}

void BdbReadAhead::read_rows(Bytes& room) {
    for (std::size_t at = next_++; at < wanted_.size(); at = next_++)
        read_row(*wanted_[at].table, wanted_[at].position, room);
}

}  // namespace dynamo
