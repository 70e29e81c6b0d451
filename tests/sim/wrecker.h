// Damage that does not ask the fault atlas, and the operator who accepts what it has cost.
// loss_checks.h judges the outcome.
//
// Threads: one
#pragma once

#include "tests/sim/cluster.h"

namespace dynamo::sim {

/// Damages pages of one table of the node: the key's partition, or any other kind of table.
void damage_any_pages(Cluster& cluster, unsigned node, const Bytes& key, Random random);
/// Damages pages, records, logs or whole shards of one node, of a key's holders, or of all nodes.
void wreck(World& world, Cluster& cluster, Random random);
/// Lists the losses that the node knows of, and accepts them there after `delay`.
void accept_losses(World& world, Cluster& cluster, unsigned node, Duration delay);

}  // namespace dynamo::sim
