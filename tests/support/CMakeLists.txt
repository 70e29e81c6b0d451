add_test(NAME support_environment
         COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/environment_test.py
                 ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(support_environment PROPERTIES LABELS cluster TIMEOUT 600)
add_library(slow_disk MODULE slow_disk.cc)
target_link_libraries(slow_disk PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(slow_disk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
