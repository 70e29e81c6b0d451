// The parts of a node, for requests that are answered at once and ask no other node.
//
// The answer to such a request is a function
//
//     Result<wire::XReply> answer(const NodeView& node, const wire::XRequest& request);
//
// in a header of this folder, which node.cc includes. Node calls it for every request for which it
// exists.
//
// Threads: event loop only
#pragma once

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class AllShards;
class Announcer;
class AntiEntropy;
class FailureDetector;
class FenceKeeper;
class Jobs;
class LocalStores;
class Membership;
class MoveMeter;
class Progress;
class Scrubber;
class TombstoneCollector;
class TombstoneCount;
class Transfer;
class Vote;

struct NodeView {
    NodeRuntime& runtime;
    Instant started;
    const AllShards& shards;
    const LocalStores& stores;
    const FailureDetector& failure_detector;
    Membership& membership;
    const Vote& vote;
    const Announcer& announcer;
    const Progress& progress;
    const AntiEntropy& anti_entropy;
    const Transfer& transfer;
    Jobs& jobs;
    const FenceKeeper& fence_keeper;
    TombstoneCollector& tombstones;
    Scrubber& scrubber;
    TombstoneCount& tombstone_count;
    const MoveMeter& move_meter;
};

}  // namespace dynamo
