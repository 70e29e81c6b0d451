// Reads the registers of a shard in the background: all of them after a start, and later those of
// the partitions that are added. It finds what a table in memory has missed, or had no room for.
//
// Shape:   one short step a call
// Threads: event loop only
// Errors:  a page that cannot be read is tried again
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class RegisterVoter;

class RegisterScan {
  public:
    RegisterScan(NodeRuntime& runtime, RegisterVoter& voter) : runtime_(runtime), voter_(voter) {}

    void add(std::uint16_t partition) { due_.insert(partition); }
    void add_all() { are_all_due_ = true; }

    /// It may use the storage.
    using Visit = std::function<void(const Bytes& key, const wire::RegisterValue& value)>;
    void step(const Visit& visit);

  private:
    [[nodiscard]] bool has_records(std::uint16_t partition) const;
    [[nodiscard]] bool begin_partition();

    NodeRuntime& runtime_;
    RegisterVoter& voter_;
    bool are_all_due_ = true;
    std::set<std::uint16_t> due_;
    std::uint16_t partition_ = UINT16_MAX;
    std::optional<Bytes> row_;  ///< where it goes on; none between two partitions
};

}  // namespace dynamo
