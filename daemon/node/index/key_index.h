// The index has the keys of a shard's records in their own order, for listings by prefix.
//
//     none ──a listing wants it──► building ──all partitions read──► complete
//      ▲                              │ beyond its memory: too_large     │
//      └──────────── a failed commit, or a salvage ──────────────────────┘
//
// It is only in memory. So it cannot be damaged or outdated by an older release, and costs nothing
// until a listing needs it. It is built in the background, and then changes only when a key appears
// or goes. It may have keys that are gone: a listing reads each record.
//
// Threads: event loop only
// Errors:  a read that fails is repeated later
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "daemon/node/index/sorted_keys.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class KeyIndex final : public BackgroundPart {
  public:
    explicit KeyIndex(NodeRuntime& runtime) : runtime_(runtime) {}

    void insert(BytesView key);
    void erase(BytesView key);
    /// Records may be back that were erased.
    void forget();

    /// Returns the keys if the index is complete; otherwise it begins to build it.
    [[nodiscard]] const SortedKeys* want();
    [[nodiscard]] bool is_building() const { return state_ == State::building; }
    /// Returns the rows of all keys with the prefix, sorted. Nothing if there is no index, or if
    /// they are more than `max`.
    [[nodiscard]] std::optional<std::vector<Bytes>> rows_with(BytesView prefix, std::size_t max);

    void rolled_back() override { forget(); }
    void tick() override;
    [[nodiscard]] Instant wake_at() const override {
        return is_building() ? next_slice_ : Instant::max();
    }

  private:
    enum class State : std::uint8_t { none, building, complete, too_large };
    void build_slice();
    void check_size();

    NodeRuntime& runtime_;
    State state_ = State::none;
    SortedKeys keys_;
    std::uint32_t partition_ = 0;  ///< where the building goes on
    Bytes row_;
    Instant next_slice_;
};

}  // namespace dynamo
