set(test_program client_tests)
dynamo_test(dump_test dump_test.cc LINKS dynamo_client)
dynamo_test(saved_tree_test APART saved_tree_test.cc LINKS dynamo_client)
dynamo_test(load_model_test APART load_model_test.cc LINKS dynamo_client dynamo_node)
