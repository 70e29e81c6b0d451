# Tests are compiled quickly rather than well; the simulator, whose time is its running, is not.
set(DYNAMO_TEST_SPEED -O0)

# Each folder mirrors one of the code's and lists its own tests with dynamo_test().
find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED)
include(GoogleTest)

# dynamo_test_headers(NAME GROUP headers...): the first target of a group compiles these headers, which
# take longer than most tests, and all others of the group take them over.
function(dynamo_test_headers name group)
    get_property(first GLOBAL PROPERTY dynamo_${group}_headers)
    if(first)
        dynamo_reuse_headers(${name} ${first})
    else()
        target_precompile_headers(${name} PRIVATE ${ARGN})
        set_property(GLOBAL PROPERTY dynamo_${group}_headers ${name})
    endif()
endfunction()

# dynamo_add_test(NAME name COMMAND words...): a ctest entry. It counts as skipped, not as passed, if
# any part of it did not run: it exits 77, or Python's unittest ends with "OK (skipped=1)".
function(dynamo_add_test)
    cmake_parse_arguments(PARSE_ARGV 0 TEST "" "NAME" "COMMAND")
    add_test(NAME ${TEST_NAME} COMMAND ${TEST_COMMAND})
    set_tests_properties(${TEST_NAME} PROPERTIES SKIP_RETURN_CODE 77
                                                 SKIP_REGULAR_EXPRESSION "\nOK \\(skipped=[0-9]+\\)\n")
    if(DYNAMO_SANITIZE)
        # Deferred, because the caller sets the timeout after this. EVAL binds the name now.
        cmake_language(EVAL CODE "cmake_language(DEFER CALL dynamo_extend_timeout ${TEST_NAME})")
    endif()
endfunction()

# A timeout is there to end a hang, and a sanitizer makes a test several times slower.
function(dynamo_extend_timeout name)
    get_test_property(${name} TIMEOUT seconds)
    if(seconds)
        math(EXPR seconds "4 * ${seconds}")
        set_tests_properties(${name} PROPERTIES TIMEOUT ${seconds})
    endif()
endfunction()

# The environment of tests that make Berkeley DB panic, or fail its recovery.
set(known_leaks LSAN_OPTIONS=print_suppressions=0:suppressions=${CMAKE_CURRENT_SOURCE_DIR}/daemon/storage/lsan.supp)
# That of tests that measure resident memory. By default ASan keeps 256 MiB of freed memory, and the
# free pages of a size class that has gone idle. Both look like a leak.
set(prompt_release ASAN_OPTIONS=quarantine_size_mb=8:allocator_release_to_os_interval_ms=0)

file(STRINGS support/engines.txt DYNAMO_TEST_ENGINES)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS support/engines.txt)

# dynamo_engine_tests(NAME name [LABELS labels...] [ENVIRONMENT variables...] COMMAND words...): the
# entry name_ENGINE for each storage engine. Tests of damage, full disks and power loss go here.
function(dynamo_engine_tests)
    cmake_parse_arguments(PARSE_ARGV 0 TEST "" "NAME" "LABELS;ENVIRONMENT;COMMAND")
    foreach(engine ${DYNAMO_TEST_ENGINES})
        set(name ${TEST_NAME}_${engine})
        dynamo_add_test(NAME ${name} COMMAND ${TEST_COMMAND})
        set_property(TEST ${name} PROPERTY TIMEOUT 900)
        set_property(TEST ${name} PROPERTY LABELS ${engine} ${TEST_LABELS})
        set_property(TEST ${name} PROPERTY ENVIRONMENT DYN_TEST_ENGINE=${engine} ${TEST_ENVIRONMENT})
    endforeach()
endfunction()

# dynamo_claims_no_errors(tests...): these claim that clients see no error while nodes fail. Tests
# give a request 20 s, so ./check --long timeouts repeats these with the default.
function(dynamo_claims_no_errors)
    set_property(TEST ${ARGN} APPEND PROPERTY LABELS no_errors)
endfunction()

add_custom_target(unit_tests)

# dynamo_link_first(PROGRAM layers...): of an inline function the linker keeps the first copy. That of
# a test is not optimised, and would halve the speed of these layers.
function(dynamo_link_first program)
    foreach(layer ${ARGN})
        target_link_libraries(${program} PRIVATE ${layer})
        target_link_options(${program} PRIVATE
                            LINKER:--whole-archive,$<TARGET_FILE:${layer}>,--no-whole-archive)
    endforeach()
endfunction()

function(dynamo_test_program name)
    add_executable(${name})
    add_dependencies(unit_tests ${name})
    target_link_libraries(${name} PRIVATE dynamo_test_main)
    target_compile_options(${name} PRIVATE ${DYNAMO_TEST_SPEED})
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests
                                             UNITY_BUILD_MODE GROUP)
    # A local variable of one file may have the name of another file's private constant.
    set_target_properties(${name} PROPERTIES UNITY_BUILD_CODE_BEFORE_INCLUDE
                                             "#pragma GCC diagnostic ignored \"-Wshadow\"")
    if(test_program MATCHES "^(node|paper)_tests$")
        dynamo_test_headers(${name} rig <gtest/gtest.h> <tests/daemon/node/test_cluster.h>)
    else()
        dynamo_test_headers(${name} plain <gmock/gmock.h> <rapidcheck/gtest.h> <chrono> <ranges>)
    endif()
endfunction()

# dynamo_test(NAME sources... [APART sources...] LINKS targets... [LOADS modules...] [TIMEOUT seconds]):
# one ctest entry for the GoogleTest cases in these sources.
#
# They are compiled into the program that the variable test_program names, as one file. Sources whose
# private names clash with those of others go APART, into a second file. Without a unity build each
# entry is a program, so that ./check NAME compiles no other test.
function(dynamo_test name)
    cmake_parse_arguments(TEST "" "TIMEOUT" "APART;LINKS;LOADS" ${ARGN})
    set(program ${name})
    if(CMAKE_UNITY_BUILD)
        set(program ${test_program})
    endif()
    if(NOT TARGET ${program})
        dynamo_test_program(${program})
    endif()
    target_link_libraries(${program} PRIVATE ${TEST_LINKS})
    if(TEST_LOADS)
        add_dependencies(${program} ${TEST_LOADS})
    endif()

    set(files)
    foreach(source ${TEST_UNPARSED_ARGUMENTS} ${TEST_APART})
        set(unit main)
        if(source IN_LIST TEST_APART)
            set(unit apart)
        endif()
        cmake_path(ABSOLUTE_PATH source NORMALIZE)
        target_sources(${program} PRIVATE ${source})
        set_source_files_properties(${source} TARGET_DIRECTORY ${program} PROPERTIES UNITY_GROUP ${unit})
        cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
        list(APPEND files ${source})
    endforeach()
    list(FILTER files INCLUDE REGEX "_test\\.cc$")
    if(NOT TEST_TIMEOUT)
        set(TEST_TIMEOUT 300)
    endif()
    dynamo_add_test(NAME ${name} COMMAND ${program} ${files})
    set_tests_properties(${name} PROPERTIES TIMEOUT ${TEST_TIMEOUT} LABELS unit)
endfunction()

foreach(area support libdynamo daemon bench paper models sim cluster hosts cli redis interop programs abi install packages release tidy fuzz)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${area}/CMakeLists.txt)
        add_subdirectory(${area})
    endif()
endforeach()

if(CMAKE_UNITY_BUILD)
    set(core dynamo_wire dynamo_ring dynamo_version dynamo_base)
    dynamo_link_first(core_tests ${core})
    foreach(program node_tests paper_tests fuzz_tests)
        dynamo_link_first(${program} dynamo_node dynamo_storage_memory ${core})
    endforeach()
    dynamo_link_first(sim_tests dynamo_sim dynamo_node_planted dynamo_storage_memory ${core})
    foreach(program storage_tests shell_tests)
        dynamo_link_first(${program} dynamo_storage_bdb dynamo_storage_salvage dynamo_storage_memory dynamo_base)
    endforeach()
endif()
