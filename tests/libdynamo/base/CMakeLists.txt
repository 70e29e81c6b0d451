set(test_program core_tests)
dynamo_test(base_test bytes_test.cc check_test.cc error_test.cc hash_test.cc histogram_test.cc
            id_test.cc quote_test.cc random_test.cc timers_test.cc
            LINKS dynamo_base rapidcheck)
dynamo_test(address_test address_test.cc LINKS dynamo_base)
