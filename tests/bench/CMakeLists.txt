# Benchmarks that need no test run; what they count exactly is a test.
add_executable(costs costs.cc fleet.cc)
target_link_libraries(costs PRIVATE dynamo_node dynamo_storage_memory)
dynamo_reuse_headers(costs dynamo_node)
set_target_properties(costs PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_executable(shared_client EXCLUDE_FROM_ALL shared_client.cc)
target_link_libraries(shared_client PRIVATE dynamo_flags dynamo)
set_target_properties(shared_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_executable(bare_chain EXCLUDE_FROM_ALL bare_chain.cc)
target_link_libraries(bare_chain PRIVATE dynamo_flags PkgConfig::ZMQ)
set_target_properties(bare_chain PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
add_executable(load_generator EXCLUDE_FROM_ALL load_generator.cc etcd_connection.cc)
target_link_libraries(load_generator PRIVATE dynamo_flags dynamo PkgConfig::NGHTTP2)
set_target_properties(load_generator PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests
                                                UNITY_BUILD OFF)
add_executable(burst_generator EXCLUDE_FROM_ALL burst_generator.cc)
target_link_libraries(burst_generator PRIVATE dynamo_flags dynamo)
set_target_properties(burst_generator PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
find_package(fmt REQUIRED)
add_executable(ring_scale ring_scale.cc fleet.cc)
target_link_libraries(ring_scale PRIVATE dynamo_node dynamo_storage_memory fmt::fmt)
dynamo_reuse_headers(ring_scale dynamo_node)
set_target_properties(ring_scale PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
dynamo_add_test(NAME bench_ring_scale COMMAND ring_scale --check 3 30 100)
# The table is that of the compiler and the options of the release preset.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT DYNAMO_SANITIZE)
    dynamo_add_test(NAME bench_instructions
                    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/instructions $<TARGET_FILE:costs>)
    dynamo_add_test(NAME bench_calls
                    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/calls --check --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(bench_calls PROPERTIES RUN_SERIAL ON)
endif()

# A benchmark's figures are no test; that it names the keys which differ, and for less than a scan
# costs, is.
dynamo_add_test(NAME bench_diff
                COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/diff --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                        --keys 2000 --differences 0,10,100 --partitions 16 --runs 1)
set_tests_properties(bench_diff PROPERTIES LABELS cluster TIMEOUT 900)

# Nor is that a time: during no job does a loop sync, rename or remove a file.
set(count_loop_calls ${CMAKE_CURRENT_SOURCE_DIR}/disturbance --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                     --count --files --rounds 1 --keys 2000 --rate 100 --sync 1)
foreach(engine ${DYNAMO_TEST_ENGINES})
    dynamo_add_test(NAME bench_loop_calls_${engine}
                    COMMAND ${count_loop_calls} --engine ${engine}
                            --jobs join,rule,hints,rebuild,leave,dump,load,list,scrub,gc)
    dynamo_add_test(NAME bench_loop_calls_${engine}_with_shards
                    COMMAND ${count_loop_calls} --engine ${engine} --loops 2 --jobs rule,leave,gc)
    set_tests_properties(bench_loop_calls_${engine} bench_loop_calls_${engine}_with_shards
                         PROPERTIES LABELS "cluster;${engine}" TIMEOUT 900)
endforeach()

# The paper's results. The quick run judges no timing: only figure 8, and that no write is lost.
add_executable(load_balance load_balance.cc)
target_link_libraries(load_balance PRIVATE dynamo_ring)
set_target_properties(load_balance PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
dynamo_add_test(NAME bench_paper
                COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/paper --quick --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                        --load-balance $<TARGET_FILE:load_balance> --out ${CMAKE_CURRENT_BINARY_DIR}/paper)
set_tests_properties(bench_paper PROPERTIES LABELS "cluster;long" TIMEOUT 900)

dynamo_add_test(NAME bench_medians COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/medians_test.py)
