set(test_program core_tests)
dynamo_test(version_test calls_test.cc clock_test.cc siblings_test.cc successor_test.cc world.cc world_test.cc
            LINKS dynamo_version rapidcheck)
