dynamo_test(losses_test losses_test.cc scrubber_test.cc LINKS dynamo_rig)

set(test_program paper_tests)
dynamo_test(rebuild_test APART rebuild_test.cc record_repair_test.cc
            LINKS dynamo_node dynamo_storage_memory)
