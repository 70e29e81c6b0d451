// Repair jobs: comparisons of many partitions that nodes start at once when an operator asks for
// them (dyn-repair(1)). Each member does its own share of a job; the calls are in Admin.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/extension.h"

namespace dynamo {

/// Limits of a job, applied by each node separately.
struct JobTerms {
    std::uint64_t rate = 0;      ///< differing records per second; 0: no limit
    std::uint64_t pause_us = 0;  ///< pauses while the p99 latency of requests is above; 0: never
    unsigned from_minute = 0;    ///< start of its working hours: minutes after midnight UTC
    unsigned to_minute = 0;  ///< end of its working hours; equal to from_minute: it always works
    Extension extension = {};
};

/// A job to start.
struct NewJob {
    std::string id;  ///< 1 to 32 lower-case letters and digits
    std::vector<unsigned> partitions;
    std::string scope;          ///< the partitions as people read them, at most 256 bytes
    std::int64_t began_ms = 0;  ///< wall time
    JobTerms terms;
    Extension extension = {};
};

enum class JobState : std::uint8_t { running, paused, done, cancelled };
/// Returns a name such as "running".
[[nodiscard]] std::string_view name_of(JobState state);
/// What a running job is waiting for.
enum class JobWaits : std::uint8_t { no, for_hours, for_latency, for_owners };
enum class JobStep : std::uint8_t { pause, resume, cancel };

/// One node's share of a job: it compares each of the job's partitions that it owns with every
/// other owner.
struct JobShare {
    std::string id;
    std::string scope;
    std::int64_t began_ms = 0;
    JobTerms terms;
    JobState state = JobState::running;
    JobWaits waits = JobWaits::no;
    std::uint64_t pairs = 0;      ///< (partition, other owner) pairs of the share
    std::uint64_t compared = 0;   ///< pairs that have been compared
    std::uint64_t different = 0;  ///< records that were sent or received
    std::uint64_t octets = 0;     ///< bytes of these records
    /// While it waits for_owners: ids of the owners that are down, 32 hexadecimal digits.
    std::vector<std::string> away;
    Extension extension = {};
};

/// A job about some keys: their copies are compared, and repaired unless `dry_run`. Nodes do not
/// store it, and forget it 30 seconds after the last call.
struct KeyJob {
    std::string id;  ///< 1 to 32 lower-case letters and digits
    std::vector<unsigned> partitions;
    std::string prefix;             ///< only keys with this prefix
    std::vector<std::string> keys;  ///< only these, at most 4096; none: all
    bool dry_run = false;
    JobTerms terms;
    Extension extension = {};
};
/// What one node reports about its share of a KeyJob.
struct KeyJobShare {
    JobShare share;
    std::uint64_t page = 0;         ///< to be passed with the next call
    std::vector<std::string> keys;  ///< more keys that differ; the same one may come several times
    Extension extension = {};
};

}  // namespace dynamo
