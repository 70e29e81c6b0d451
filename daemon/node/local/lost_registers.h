// The partitions whose registers this node has lost. It does not vote on them until it has copied
// them (daemon/node/moves/register_copies.h): an empty voter could outvote a value that was chosen.
//
//     notes "register-lost/" partition
//     notes "register-used/" partition     it may have registers: kept twice, unlike them
//
// A loss counts at once, whether storage takes its note or not: the disk of a node that has lost
// its data may well be full or failing. Rebuilds (daemon/node/recovery/rebuilds.h) reads and writes
// these notes with its own, so that storage never counts as formed without them.
//
// Threads: event loop only
// Errors:  those of storage; call read() again after a failed commit
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "daemon/storage/storage.h"

namespace dynamo {

/// Returns the key of a register in the notes; without `row`, that of the partition's floor.
[[nodiscard]] Bytes register_key(std::uint16_t partition, BytesView row = {});
/// Returns the partition that a row of the notes is about; none if it is about the node.
[[nodiscard]] std::optional<std::uint16_t> partition_of_note(BytesView key);
[[nodiscard]] Result<void> drop_registers(Storage& storage, std::uint16_t partition);
/// Call it when a register gets a value.
[[nodiscard]] Result<void> note_registers_used(Storage& storage, std::uint16_t partition);

class LostRegisters {
  public:
    /// Adds the losses that storage has noted.
    [[nodiscard]] Result<void> read(Storage& storage);
    /// Storage cannot tell what is lost: any partition may be, until the next read().
    void doubt() { is_known_ = false; }
    [[nodiscard]] bool is_known() const { return is_known_; }

    void add(std::uint16_t partition);
    /// The same if all notes are lost, so that it is unknown whether it had registers.
    void add_unknown(std::uint16_t partition);
    [[nodiscard]] bool may_contain(std::uint16_t partition) const {
        return !is_known_ || noted_.contains(partition) || unnoted_.contains(partition);
    }
    /// Grows with each loss, in whichever partition.
    [[nodiscard]] std::uint64_t losses() const { return losses_; }

    [[nodiscard]] bool has_unnoted() const { return !unnoted_.empty(); }
    /// Notes the new losses, and drops what is left of their registers.
    [[nodiscard]] Result<void> note(Storage& storage);
    /// Returns the partitions that are ready to be copied.
    [[nodiscard]] const std::set<std::uint16_t>& noted() const { return noted_; }
    /// Returns whether a register of the partition may ever have had a value here.
    [[nodiscard]] Result<bool> was_used(Storage& storage, std::uint16_t partition) const;
    /// Enough of the partition was copied.
    [[nodiscard]] Result<void> remove(Storage& storage, std::uint16_t partition);

  private:
    std::set<std::uint16_t> noted_;
    std::set<std::uint16_t> unnoted_;
    std::set<std::uint16_t> unknown_;
    std::uint64_t losses_ = 0;
    bool is_known_ = false;
};

}  // namespace dynamo
