set(test_program client_tests)
dynamo_test(admin_test admin_test.cc LINKS dynamo_client_fixture)
