find_package(Python3 REQUIRED COMPONENTS Interpreter)
if(DYNAMO_SANITIZE)
    set(flags -fsanitize=${DYNAMO_SANITIZE})
endif()
dynamo_add_test(NAME installed
                COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/install_test.py
                        ${CMAKE_BINARY_DIR} ${CMAKE_COMMAND} ${CMAKE_CXX_COMPILER} ${flags})
# It removes libdynamo.a from the build folder, and has the installation build it again.
set_tests_properties(installed PROPERTIES LABELS cluster TIMEOUT 1200 COST 100 RESOURCE_LOCK archive)
