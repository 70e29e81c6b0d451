// The rows of one table in memory, in the order of their keys (buffer.h).
//
// Keys begin with 8 bytes that are spread evenly: the position of an object. So a row's place in a
// flat array follows from its key, as in a hash table, and the array is sorted all the same:
//
//     slots:  position 12 | 17 | (free) | 40 | 41 | (free) | 77 ...
//
// A row is found with two accesses to memory, its slot and itself, and a scan needs no sorting.
// Keys that all begin alike are stored correctly, but finding one takes longer the more there are.
//
// Threads: one owner at a time
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "libdynamo/base/bytes.h"

namespace dynamo {

/// Returns the first 8 bytes of a key, as a number in the same order.
[[nodiscard]] std::uint64_t position_in(BytesView key);

/// A row in one block of memory: this header, the key, the value.
class Row {
  public:
    struct Free {
        void operator()(Row* row) const;
    };
    using Pointer = std::unique_ptr<Row, Free>;
    [[nodiscard]] static Pointer make(BytesView key, BytesView value);

    [[nodiscard]] BytesView key() const { return {bytes(), key_size_}; }
    [[nodiscard]] BytesView value() const { return {bytes() + key_size_, value_size_}; }
    /// Memory that the row takes, with its slot.
    [[nodiscard]] std::size_t memory() const;

    /// The journal that has its last change; none: the engine has the row as it is.
    static constexpr std::uint8_t unchanged = 2;
    std::uint8_t journal = unchanged;
    bool is_erased = false;
    bool was_used = true;  ///< since room was last made here

  private:
    Row(std::uint32_t key_size, std::uint32_t value_size)
        : key_size_(key_size), value_size_(value_size) {}
    [[nodiscard]] const char* bytes() const;

    std::uint32_t key_size_;
    std::uint32_t value_size_;
};

class Rows {
    struct Slot {
        std::uint64_t position = 0;
        Row::Pointer row;
    };

  public:
    /// Valid until a row is added or removed.
    class Cursor {
      public:
        explicit Cursor(std::span<const Slot> slots) : rest_(slots) {}
        /// Returns the next row; null at the end.
        [[nodiscard]] Row* next();

      private:
        std::span<const Slot> rest_;
    };

    [[nodiscard]] std::size_t size() const { return size_; }
    /// Returns null if there is none.
    [[nodiscard]] Row* find(BytesView key) const;
    /// Begins to load the slot for this position into the processor's cache.
    void expect_slot(std::uint64_t position) const;
    /// The same for the row, which waits for the slot. Returns whether there is one.
    bool expect(std::uint64_t position) const;
    /// Walks over the rows that are not before `key`.
    [[nodiscard]] Cursor from(BytesView key) const;

    /// Adds the row, and returns the one that had its key.
    Row::Pointer put(Row::Pointer row);
    /// Removes the row and returns it.
    Row::Pointer take(BytesView key);
    /// Removes the rows for which `is_unwanted` returns true.
    template <typename Condition>
    void erase_if(const Condition& is_unwanted) {
        for (Slot& slot : slots_)
            if (slot.row && is_unwanted(*slot.row)) {
                slot.row.reset();
                --size_;
            }
        arrange();
    }

  private:
    /// Where a row with that position is, if no other one is there.
    [[nodiscard]] std::size_t home(std::uint64_t position) const;
    /// Returns the first slot that is free or has a row not before `key`, from its home on.
    [[nodiscard]] std::size_t seek(std::uint64_t position, BytesView key) const;
    /// Puts all rows in their places, with room for as many more.
    void arrange();

    std::vector<Slot> slots_;
    std::size_t size_ = 0;
    // How positions are mapped to slots.
    std::size_t homes_ = 0;
    std::uint64_t first_ = 0;  ///< position of the first slot
    int spread_ = 0;           ///< bits to shift, so that positions fill 64 bits
    std::uint64_t factor_ = 0;
};

}  // namespace dynamo
