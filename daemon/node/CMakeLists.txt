# The node core: free of I/O. It links nothing but our own layers and the storage contract.
dynamo_layer(dynamo_node
    shards/all_shards.cc runtime/background_throttle.cc runtime/cluster_time.cc runtime/counters.cc runtime/expected_keys.cc runtime/fence.cc
    runtime/losses.cc node.cc
    node_undo.cc round.cc runtime/runtime.cc shards/shard_parts.cc
    answers/gc.cc answers/inspect.cc answers/status.cc answers/stored_keys.cc
    answers/lost.cc answers/upkeep.cc
    coordination/active_preference_list.cc coordination/claims.cc coordination/coordinator.cc
    coordination/expiries.cc coordination/forwards.cc coordination/get.cc coordination/intent.cc
    coordination/operation_services.cc coordination/put.cc coordination/read_round.cc
    coordination/register_operation.cc coordination/register_request.cc
    coordination/replica.cc coordination/trace.cc coordination/watches.cc coordination/write_rules.cc
    local/change_feed.cc local/given_state.cc local/local_store.cc local/lost_registers.cc
    local/record.cc local/reducible.cc local/shown.cc local/stored_trees.cc local/subtotals.cc local/tree.cc
    local/notes.cc local/row_rules.cc
    local/trees.cc local/local_stores.cc local/shard_set.cc local/shard_set_moves.cc
    membership/announcer.cc membership/change.cc runtime/failure_detector.cc membership/identity.cc
    membership/membership.cc membership/rule_change.cc membership/seeds.cc membership/vote.cc membership/whereabouts.cc
    registers/copies.cc registers/voter.cc
    repair/anti_entropy.cc
    repair/compare.cc repair/hinted_handoff.cc repair/jobs.cc repair/key_scope.cc
    repair/progress.cc repair/rebuilds.cc repair/record_repair.cc repair/tombstone_collector.cc
    repair/loss_keeper.cc repair/salvages.cc repair/scrubber.cc repair/transfer.cc
    LINKS dynamo_wire dynamo_storage_memory)
# Every file of the node includes the runtime, which takes a compiler longer than all that is left.
target_precompile_headers(dynamo_node PRIVATE <daemon/node/runtime/runtime.h>)
