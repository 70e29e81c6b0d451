// Reads whole partitions for a dump or a listing, as runs: all records under one node of the Merkle
// tree.
//
//     one owner     ──► the records of the run ──► their hash ─┐
//     every owner   ──► the hash in its tree ──────────────────┴─► all equal: the run counts
//
// So each record is read and sent once, and several runs are in flight. A run counts if as many
// owners vouch for it as a listing and a read need, and none that answers disagrees. Otherwise the
// caller lists that range with Client::keys(), which reads what differs and explains what fails.
//
// Shape:   a run is at most one page of a listing
// Threads: that of the client
// Errors:  none; a run that does not count is not returned
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "dynamo/admin.h"
#include "dynamo/client.h"

namespace dynamo {

class RunReader {
  public:
    /// What a run has of each key, besides its `key` and `partition`.
    enum class Content : std::uint8_t {
        states,  ///< `state`
        counts,  ///< `values`, `tombstone` and `bytes`
    };

    /// Returns the level of the tree whose nodes make good runs; none if the values are too large
    /// to gain from runs.
    [[nodiscard]] static std::optional<unsigned> level_for(const PartitionSize& average);

    /// `partitions`: ascending. `r`: as in KeyQuery. The client and the ring must live longer.
    RunReader(Client& client, const RingView& ring, std::vector<unsigned> partitions,
              unsigned level, unsigned r, Content content = Content::states);
    RunReader(const RunReader&) = delete;
    RunReader& operator=(const RunReader&) = delete;
    ~RunReader();

    [[nodiscard]] unsigned level() const;
    /// Returns the keys under a node of that level, in the order of listings. Take the runs in
    /// their order; some may be left out.
    [[nodiscard]] std::optional<std::vector<KeyInfo>> take(unsigned partition, std::uint32_t node);

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace dynamo
