# dyn-sim: the node core in simulated clusters. Links neither ZeroMQ nor Berkeley DB.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# The core with the planted bugs: copies of the sources that they change, and all others.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS bugs.txt)
file(STRINGS bugs.txt changed REGEX "^(daemon|libdynamo)/.*\\.cc$")
list(TRANSFORM changed PREPEND ${CMAKE_CURRENT_BINARY_DIR}/ OUTPUT_VARIABLE copies)
list(TRANSFORM changed PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
add_custom_command(OUTPUT ${copies} bug_list.inc
                   COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/inject.py
                           ${CMAKE_CURRENT_SOURCE_DIR}/bugs.txt ${PROJECT_SOURCE_DIR}
                           ${CMAKE_CURRENT_BINARY_DIR}
                   DEPENDS inject.py bugs.txt ${originals})
add_custom_target(dynamo_sim_bugs DEPENDS bug_list.inc)

# dynamo_with_bugs(NAME originals... LINKS targets... [COLD]): a layer of these sources, or their
# copies.
function(dynamo_with_bugs name)
    set(arguments)
    foreach(argument ${ARGN})
        list(FIND originals ${argument} at)
        if(at GREATER_EQUAL 0)
            list(GET copies ${at} argument)
        endif()
        list(APPEND arguments ${argument})
    endforeach()
    dynamo_layer(${name} ${arguments})
    add_dependencies(${name} dynamo_sim_bugs)
endfunction()

get_target_property(node_files dynamo_node SOURCES)
list(TRANSFORM node_files PREPEND ${PROJECT_SOURCE_DIR}/daemon/node/)
list(APPEND node_files ${PROJECT_SOURCE_DIR}/libdynamo/loss/rule.cc)
dynamo_with_bugs(dynamo_node_planted ${node_files} LINKS dynamo_wire dynamo_storage_memory)
dynamo_reuse_headers(dynamo_node_planted dynamo_node)

# The client library without sockets, clocks and threads: client/system.cc takes their place.
set(library ${PROJECT_SOURCE_DIR}/libdynamo)
file(GLOB library_files CONFIGURE_DEPENDS ${library}/client/session/*.cc ${library}/watch/*.cc)
foreach(name client/backlog client/client client/expiry client/listing client/parts client/types client/watch
             client/client_io client/listing_cursor client/listing_quorum client/split_state client/watcher
             recipes/key_kinds
             admin/added_fields admin/cached_ring admin/ring_view admin/run_merger admin/run_reader
             os/cluster_clock os/poll_set os/threads recipes/client_base
             recipes/cluster_lock recipes/holder recipes/lease recipes/read_modify_write
             recipes/scan recipes/update)
    list(APPEND library_files ${library}/${name}.cc)
endforeach()
dynamo_with_bugs(dynamo_client_planted ${library_files} LINKS dynamo_wire COLD)

file(GLOB sim_sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.cc client/*.cc
     capacity/*.cc epilogues/*.cc overload/*.cc purpose/*.cc)
list(FILTER sim_sources EXCLUDE REGEX "^main.cc$|_test.cc$")
dynamo_layer(dynamo_sim ${sim_sources}
    LINKS dynamo_node_planted dynamo_client_planted Threads::Threads)
target_include_directories(dynamo_sim PUBLIC ${CMAKE_BINARY_DIR})
dynamo_reuse_headers(dynamo_sim dynamo_node)

add_executable(dyn-sim main.cc)
target_link_libraries(dyn-sim PRIVATE dynamo_sim)
# Beside the tests: bin/ holds what is installed, and nothing else.
set_target_properties(dyn-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set(test_program sim_tests)
dynamo_test(sim_parts_test disk_test.cc network_test.cc ledger_test.cc recording_test.cc
            capacity/processor_test.cc purpose/purpose_test.cc LINKS dynamo_sim)

file(GLOB scenarios CONFIGURE_DEPENDS scenarios/*.txt)
dynamo_add_test(NAME sim_scenarios COMMAND dyn-sim --scenario ${scenarios})
dynamo_add_test(NAME sim_scenarios_with_shards COMMAND dyn-sim --loops 3 --scenario ${scenarios})
dynamo_add_test(NAME sim_seeds COMMAND dyn-sim --seeds 1..400 --jobs 2 --check-determinism --require-marks)
# The bugs that no scenario names. When it gets slow, write found_by.txt anew:
#     ctest -V -R sim_planted | sed -n 's/.*found: //p'
dynamo_add_test(NAME sim_planted COMMAND dyn-sim --planted --jobs 2 --scenario ${scenarios}
                                         --found-before ${CMAKE_CURRENT_SOURCE_DIR}/found_by.txt)
# The core is free of I/O because nothing here could do it: no ZeroMQ, no Berkeley DB.
dynamo_add_test(NAME sim_links_no_transport_and_no_engine
                COMMAND sh -c "! ldd $<TARGET_FILE:dyn-sim> | grep -E 'zmq|libdb'")
set_tests_properties(sim_scenarios sim_scenarios_with_shards sim_seeds sim_planted
                     PROPERTIES TIMEOUT 900 LABELS sim)
set_property(TEST sim_scenarios_with_shards APPEND PROPERTY LABELS long)
