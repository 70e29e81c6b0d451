// What a shard has committed that its disk may not have yet.
//
//     steps note records and copies ──► close(commit) ──► advance(synced) forgets them
//
// Commits have the numbers of Storage::begin_sync(). They become durable in their order.
//
// Threads: event loop only
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <utility>

namespace dynamo {

/// A message or a record costs about as much as so many further bytes.
[[nodiscard]] constexpr std::size_t cost_of(std::size_t bytes) { return bytes + 1024; }

class Unsynced {
  public:
    /// The present transaction changes a record or a hint at this position.
    void note_record(std::uint64_t position);
    /// The present transaction gives the disk a row of this size.
    void note_bytes(std::size_t bytes) { cost_ += cost_of(bytes); }
    [[nodiscard]] std::size_t cost() const { return cost_; }
    [[nodiscard]] std::size_t take_cost() { return std::exchange(cost_, 0); }
    /// This operation counts this node towards W once all that was written so far is durable.
    void note_copy(std::uint64_t operation) { copies_.push_back({operation}); }
    /// Returns whether power loss could change what a read of this position finds.
    [[nodiscard]] bool has(std::uint64_t position) const { return changes_.contains(position); }
    /// The same for any position of a partition. Of very small ones it may count a neighbour.
    [[nodiscard]] bool has_in(std::uint16_t partition, std::uint16_t partitions) const;
    [[nodiscard]] std::size_t records() const { return records_.size(); }

    // For round.cc alone.

    /// The transaction has ended. `commit`: the number that its sync covers; 0: it needs none.
    void close(std::uint64_t commit);
    /// The disk has all commits up to this number.
    void advance(std::uint64_t synced);
    /// Returns the next operation whose copy has become durable.
    [[nodiscard]] std::optional<std::uint64_t> take_durable_copy();
    /// Returns the last commit that has to be synced.
    [[nodiscard]] std::uint64_t awaited() const { return awaited_; }
    /// As of the last advance().
    [[nodiscard]] std::uint64_t synced() const { return synced_; }

  private:
    static constexpr std::uint64_t not_committed = UINT64_MAX;
    static constexpr unsigned range_bits = 12;
    static std::size_t range_of(std::uint64_t position) { return position >> (64 - range_bits); }
    struct Note {
        std::uint64_t subject = 0;
        std::uint64_t commit = not_committed;
    };

    std::deque<Note> records_;
    std::deque<Note> copies_;
    std::unordered_map<std::uint64_t, std::size_t> changes_;  ///< in `records_`, by position
    std::array<std::uint32_t, 1U << range_bits> by_range_{};  ///< the same, by its first bits
    std::size_t cost_ = 0;                                    ///< of the present round
    std::uint64_t awaited_ = 0;
    std::uint64_t synced_ = 0;
};

}  // namespace dynamo
