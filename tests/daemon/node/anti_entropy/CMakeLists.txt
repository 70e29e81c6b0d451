dynamo_test(side_by_side_test side_by_side_test.cc LINKS dynamo_rig)
dynamo_test(large_objects_test large_objects_test.cc LINKS dynamo_rig)

# node_tests has another suite with the name "tree".
set(test_program paper_tests)
dynamo_test(anti_entropy_test APART anti_entropy_test.cc tree_test.cc
            LINKS dynamo_node dynamo_storage_memory)
