dynamo_test(answers_test gc_test.cc inspect_test.cc inspect_tree_test.cc range_test.cc
            status_test.cc upkeep_test.cc LINKS dynamo_rig)
