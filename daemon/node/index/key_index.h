// The index has the keys of a shard's records in their own order, for listings by prefix.
//
//     none ──a listing wants it──► building ──all partitions read──► complete
//      ▲                                                                 │
//      └─ its table is damaged, the shards change, or an older release has run ─┘
//
//     table trees   row = ff ff            "c" if complete, or "b", u16 partition, row: built up to
//     there
//                   row = ff ff "k" key    no value
//
// It costs nothing until a listing needs it. From then on it changes with the records, in their
// transaction, when a key appears or goes. It may have keys that are gone: a listing reads each
// record. It shares the table of the trees, which can be made again from the records too.
//
// Records are stored in the order of a hash. So the build sorts as many keys in memory as fit, and
// writes them in order.
//
// Threads: event loop only
// Errors:  those of storage; a step of the build that fails is repeated later
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "daemon/node/index/sorted_keys.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

/// The row of the table of trees that a shard has if it has an index. No partition has this number.
inline constexpr BytesView index_row = "\xff\xff";

class KeyIndex final : public BackgroundPart {
  public:
    explicit KeyIndex(NodeRuntime& runtime) : runtime_(runtime) {}

    [[nodiscard]] Result<void> insert(BytesView key);
    [[nodiscard]] Result<void> erase(BytesView key);
    /// Its table has changed behind it.
    void forget();

    /// Returns whether the index is complete; otherwise it begins to build it.
    [[nodiscard]] bool want();
    /// A client waits for it: while that keeps asking, the rate limit does not apply.
    void hurry();
    [[nodiscard]] bool is_building() const { return state_ == State::building; }
    /// Visits the keys from `first` up to `end`, or to the last if that is empty, until `visit`
    /// returns false. Requires that want() has returned true.
    [[nodiscard]] Result<void> scan(BytesView first, BytesView end, bool is_reversed,
                                    const std::function<bool(BytesView key)>& visit);
    /// Returns the rows of all keys with the prefix, sorted. Nothing if there is no index, or if
    /// they are more than `max`.
    [[nodiscard]] std::optional<std::vector<Bytes>> rows_with(BytesView prefix, std::size_t max);

    void rolled_back() override { forget(); }
    void tick() override;
    [[nodiscard]] Instant wake_at() const override {
        return is_building() ? next_slice_ : Instant::max();
    }

  private:
    enum class State : std::uint8_t { unknown, none, building, complete };
    /// The keys of a stretch of records, on their way to the disk.
    struct Run {
        std::uint32_t partition = 0;  ///< where the reading goes on
        Bytes row = {};
        SortedKeys keys = {};
        bool is_read = false;
        Bytes next_key = {};  ///< where the writing goes on
    };
    /// Returns whether there is an index, also a part of one.
    [[nodiscard]] Result<bool> exists();
    [[nodiscard]] bool is_damaged() const;
    void build_slice();
    [[nodiscard]] Result<void> read_slice();
    [[nodiscard]] Result<void> write_slice();
    [[nodiscard]] Result<void> note_progress();

    NodeRuntime& runtime_;
    State state_ = State::unknown;
    Run run_;
    Instant next_slice_;
    Instant awaited_until_;
};

}  // namespace dynamo
