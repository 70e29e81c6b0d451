set(test_program core_tests)
dynamo_test(keys_test keys_test.cc LINKS dynamo_keys)
