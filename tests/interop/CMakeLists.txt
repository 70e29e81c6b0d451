# The page says what the code does, and nothing else.
add_executable(wire_list wire_list.cc)
target_link_libraries(wire_list PRIVATE dynamo_wire)
set_target_properties(wire_list PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
dynamo_add_test(NAME interop_page
                COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/wire_page_test.py
                        $<TARGET_FILE:wire_list> ${PROJECT_SOURCE_DIR}/man/dynamo-wire.7
                        ${PROJECT_SOURCE_DIR}/man/dynamo-wire-admin.7)

# A client in another language against real daemons, one class a test. Debian's python3 has the
# modules; another one that comes first on the PATH may not.
foreach(class Data Messages Refusals Forming LastWrite Routing)
    string(TOLOWER ${class} name)
    dynamo_add_test(NAME interop_python_${name}
                    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/python_test.py
                            ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${class})
    set_tests_properties(interop_python_${name} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()

dynamo_add_test(NAME interop_node
                COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/node_test.py
                        ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${CMAKE_CURRENT_BINARY_DIR}/node)
set_tests_properties(interop_node PROPERTIES LABELS cluster TIMEOUT 900)
