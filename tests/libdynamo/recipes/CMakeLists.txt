set(test_program client_tests)
dynamo_test(lease_test lease_test.cc LINKS dynamo_recipes)
