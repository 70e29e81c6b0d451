dynamo_test(throttle_test ../runtime/background_throttle_test.cc ../runtime/expected_keys_test.cc
            LINKS dynamo_rig)
dynamo_test(jobs_test jobs_test.cc side_by_side_test.cc LINKS dynamo_rig)
dynamo_test(purge_test fence_keeper_test.cc tombstone_collector_test.cc LINKS dynamo_rig)
dynamo_test(transfer_test transfer_test.cc leave_test.cc departure_test.cc large_objects_test.cc
            LINKS dynamo_rig)
dynamo_test(losses_test losses_test.cc scrubber_test.cc LINKS dynamo_rig)

# node_tests has another suite with the name "tree".
set(test_program paper_tests)
dynamo_test(repair_test APART hinted_handoff_test.cc anti_entropy_test.cc rebuild_test.cc record_repair_test.cc
                              tree_test.cc
            LINKS dynamo_node dynamo_storage_memory)
