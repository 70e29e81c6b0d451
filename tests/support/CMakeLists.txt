add_test(NAME support_environment
         COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/environment_test.py
                 ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(support_environment PROPERTIES LABELS cluster TIMEOUT 600)
