set(test_program shell_tests)
dynamo_test(config_test config_test.cc config_file_test.cc LINKS dynamo_config)
