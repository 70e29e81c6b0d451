// The local stores of all shards, for the parts that a node has only once.
//
// Threads: event loop only; not while shards take steps side by side
// Errors:  those of LocalStore
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/node/local/local_store.h"

namespace dynamo {

class LocalStores {
  public:
    /// `stores`: by shard.
    LocalStores(const NodeRuntime& runtime, std::vector<LocalStore*> stores)
        : runtime_(runtime), stores_(std::move(stores)) {}

    [[nodiscard]] LocalStore& of(std::uint16_t partition) const {
        return *stores_[runtime_.shard_of(partition)];
    }
    [[nodiscard]] const std::vector<LocalStore*>& all() const { return stores_; }

    /// Returns how many partitions this node serves whose records or registers are incomplete.
    [[nodiscard]] std::size_t rebuilding() const;

    // As in LocalStore, for all shards together.
    [[nodiscard]] std::uint64_t hints_held() const;
    [[nodiscard]] std::uint64_t hints_held_for(const NodeId& owner) const;
    [[nodiscard]] std::vector<NodeId> hint_owners() const;
    [[nodiscard]] bool hints_counted() const;
    [[nodiscard]] Result<void> scan_hints(const NodeId& owner, BytesView first_row,
                                          const LocalStore::VisitRow& visit) const;
    [[nodiscard]] Result<bool> holds_data() const;
    [[nodiscard]] Result<void> drop_all() const;
    /// Returns the first partition from `from` on that has reducible records.
    [[nodiscard]] Result<std::optional<std::uint16_t>> next_reducible(std::uint32_t from) const;

    // As in LostRegisters, for all shards together.
    [[nodiscard]] bool knows_lost_registers() const;
    [[nodiscard]] bool has_unnoted_registers() const;
    [[nodiscard]] Result<void> read_lost_registers() const;
    [[nodiscard]] Result<void> note_lost_registers() const;

  private:
    const NodeRuntime& runtime_;
    std::vector<LocalStore*> stores_;
};

}  // namespace dynamo
