dynamo_test(local_test kept_trees_test.cc record_test.cc reducible_test.cc shard_set_test.cc
            sorted_keys_test.cc state_digests_test.cc
            LINKS dynamo_rig)
