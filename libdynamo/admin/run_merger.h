// Merges the records of a load as runs: many states of one partition in one message.
//
//     merge() ──► open run ──► one owner ──► all other owners ──► done
//                    │             │               │
//                    └─────────────┴───────────────┴──► Client::merge_async(), key by key
//
// Each partition can have an open run, because keys that get another prefix come in no order.
// The first owner checks each state as a coordinator would, so one that it refuses is stored
// nowhere. A record is done only when all N owners have it. Whatever does not go that way is merged
// by itself, with W and hints: short runs, large values, strongly consistent keys, moving
// partitions, and those of owners that are down, full or of an older release. Merging a state twice
// changes nothing.
//
// Shape:   a run is bounded in records and bytes; the caller bounds the records that are not done.
//          A closed run waits for the window of client/adaptive_window.h
// Threads: that of the client
// Errors:  those of Client::merge(), to the callback of each record
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "dynamo/client.h"

namespace dynamo {

/// Returns whether the error of a merge concerns only its record, so that others can still succeed.
[[nodiscard]] bool is_of_the_record(Code code);

class RunMerger {
  public:
    using Done = std::function<void(Result<Merged>)>;
    /// So many records keep all owners busy, although each run waits for two syncs in a row.
    static constexpr std::size_t records_in_flight = 8192;
    /// Fewer records are not worth a second round trip.
    static constexpr std::size_t usual_min_run = 8;

    /// `w`: as in Client::merge(). The client must live longer, and must not be moved.
    RunMerger(Client& client, unsigned w, std::size_t min_run = usual_min_run);

    /// Keys in the order of a dump make the longest runs.
    void merge(std::string key, KeyState state, Done done);
    /// Call it before each poll that waits. The open runs wait for more records only while others
    /// are in flight.
    void flush();

  private:
    class Impl;
    std::shared_ptr<Impl> impl_;
};

}  // namespace dynamo
