#include "daemon/storage/buffer/rows.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <utility>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::size_t cache_line = 64;

/// Some of the bytes may lie behind the object, which does no harm.
void prefetch(const void* object, std::size_t bytes) {
    for (std::size_t at = 0; at < bytes; at += cache_line)
        __builtin_prefetch(static_cast<const char*>(object) + at);
    // Without an effect that it knows, g++ would leave out the calls of this function.
    asm volatile("");
}

}  // namespace

std::uint64_t position_in(BytesView key) {
    if (key.size() >= 8) return big_endian_at(key, 0);
    Bytes padded(key);
    padded.resize(8);
    return big_endian_at(padded, 0);
}

// -------------------------------------------------------------------------------------------- row

Row::Pointer Row::make(BytesView key, BytesView value) {
    void* const memory = ::operator new(sizeof(Row) + key.size() + value.size());
    Pointer row(new (memory) Row(static_cast<std::uint32_t>(key.size()),
                                 static_cast<std::uint32_t>(value.size())));
    char* const bytes = static_cast<char*>(memory) + sizeof(Row);
    std::ranges::copy(key, bytes);
    std::ranges::copy(value, bytes + key.size());
    return row;
}

void Row::Free::operator()(Row* row) const {
    row->~Row();
    ::operator delete(row);
}

const char* Row::bytes() const { return reinterpret_cast<const char*>(this) + sizeof(Row); }

std::size_t Row::memory() const {
    // A slot, as many free ones, and what the allocator rounds up to.
    constexpr std::size_t overhead = 48;
    return sizeof(Row) + overhead + key_size_ + value_size_;
}

// ------------------------------------------------------------------------------------------- rows

std::size_t Rows::home(std::uint64_t position) const {
    if (position <= first_) return 0;
    const std::uint64_t distance = position - first_;
    if (std::countl_zero(distance) < spread_) return homes_ - 1;
    return std::min<std::size_t>(((distance << spread_) >> 32U) * factor_ >> 32U, homes_ - 1);
}

std::size_t Rows::seek(std::uint64_t position, BytesView key) const {
    std::size_t slot = slots_.empty() ? 0 : home(position);
    for (; slot < slots_.size() && slots_[slot].row; ++slot) {
        const Slot& there = slots_[slot];
        if (there.position > position) break;
        if (there.position == position && there.row->key() >= key) break;
    }
    return slot;
}

Row* Rows::Cursor::next() {
    while (!rest_.empty()) {
        const Slot& slot = rest_.front();
        // The rows are all over the memory; this one is needed soon.
        constexpr std::size_t ahead = 8;
        if (rest_.size() > ahead) __builtin_prefetch(rest_[ahead].row.get());
        rest_ = rest_.subspan(1);
        if (slot.row) return slot.row.get();
    }
    return nullptr;
}

Row* Rows::find(BytesView key) const {
    if (slots_.empty()) return nullptr;
    const std::uint64_t position = position_in(key);
    for (std::size_t slot = home(position); slot < slots_.size() && slots_[slot].row; ++slot) {
        if (slots_[slot].position > position) break;
        if (slots_[slot].position == position && slots_[slot].row->key() == key)
            return slots_[slot].row.get();
    }
    return nullptr;
}

void Rows::expect_slot(std::uint64_t position) const {
    if (!slots_.empty()) prefetch(&slots_[home(position)], 2 * cache_line);
}

bool Rows::expect(std::uint64_t position) const {
    constexpr std::size_t usual_bytes = 6 * cache_line;
    if (slots_.empty()) return false;
    for (std::size_t slot = home(position); slot < slots_.size() && slots_[slot].row; ++slot) {
        if (slots_[slot].position < position) continue;
        if (slots_[slot].position > position) return false;
        prefetch(slots_[slot].row.get(), usual_bytes);
        return true;
    }
    return false;
}

Rows::Cursor Rows::from(BytesView key) const {
    return Cursor(std::span(slots_).subspan(seek(position_in(key), key)));
}

Row::Pointer Rows::put(Row::Pointer row) {
    const std::uint64_t position = position_in(row->key());
    std::size_t slot = seek(position, row->key());
    if (slot < slots_.size() && slots_[slot].row && slots_[slot].row->key() == row->key())
        return std::exchange(slots_[slot].row, std::move(row));
    if (size_ >= homes_ / 5 * 4) {
        arrange();
        slot = seek(position, row->key());
    }
    // The rows from here to the next free slot move on by one.
    std::size_t free = slot;
    while (free < slots_.size() && slots_[free].row) ++free;
    if (free == slots_.size()) slots_.emplace_back();
    for (; free > slot; --free) slots_[free] = std::move(slots_[free - 1]);
    slots_[slot] = {position, std::move(row)};
    ++size_;
    return nullptr;
}

Row::Pointer Rows::take(BytesView key) {
    std::size_t slot = seek(position_in(key), key);
    if (slot == slots_.size() || !slots_[slot].row || slots_[slot].row->key() != key)
        return nullptr;
    Row::Pointer taken = std::move(slots_[slot].row);
    // Rows that are not at home move back, so that no free slot is before them.
    for (; slot + 1 < slots_.size() && slots_[slot + 1].row; ++slot) {
        if (home(slots_[slot + 1].position) == slot + 1) break;
        slots_[slot] = std::move(slots_[slot + 1]);
    }
    --size_;
    return taken;
}

void Rows::arrange() {
    std::vector<Slot> before = std::exchange(slots_, {});
    std::erase_if(before, [](const Slot& slot) { return !slot.row; });
    constexpr std::size_t least_homes = 10;
    homes_ = std::max(least_homes, size_ * 2);
    first_ = before.empty() ? 0 : before.front().position;
    const std::uint64_t span = before.empty() ? 0 : before.back().position - first_;
    const std::uint64_t range = span == 0 ? UINT64_MAX : span;
    // With its first bit set, 32 bits of the range are exact enough.
    spread_ = std::countl_zero(range);
    factor_ = (std::uint64_t{homes_} << 32U) / (((range << spread_) >> 32U) + 1);
    slots_.resize(homes_);
    std::size_t next = 0;
    for (Slot& slot : before) {
        next = std::max(next, home(slot.position));
        if (next == slots_.size()) slots_.emplace_back();
        slots_[next++] = std::move(slot);
    }
}

}  // namespace dynamo
