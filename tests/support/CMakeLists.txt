dynamo_layer(dynamo_source_path source_path.cc COLD)
target_compile_definitions(dynamo_source_path PRIVATE DYNAMO_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
dynamo_layer(dynamo_test_main test_main.cc LINKS dynamo_source_path GTest::gtest GTest::gmock COLD)

dynamo_add_test(NAME support_environment
                COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/environment_test.py
                        ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(support_environment PROPERTIES LABELS cluster TIMEOUT 600)
add_library(slow_disk MODULE slow_disk.cc)
target_link_libraries(slow_disk PRIVATE ${CMAKE_DL_LIBS})
add_library(wrong_clock MODULE wrong_clock.cc)
set_target_properties(slow_disk wrong_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
