# What everything that has bytes looks like: the tests here and the fuzzers start from it.
add_library(dynamo_wire_samples STATIC samples.cc)
target_link_libraries(dynamo_wire_samples PUBLIC dynamo_wire)
target_compile_options(dynamo_wire_samples PRIVATE ${DYNAMO_TEST_SPEED})

set(test_program core_tests)
dynamo_test(wire_test codec_test.cc messages_test.cc frames_test.cc state_codec_test.cc
            calls_codec_test.cc golden_test.cc hostile_test.cc
            LINKS dynamo_wire_samples rapidcheck)
