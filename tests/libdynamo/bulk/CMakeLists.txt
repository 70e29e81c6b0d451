set(test_program client_tests)
dynamo_test(bulk_test key_pager_test.cc pipeline_test.cc LINKS dynamo_client)
