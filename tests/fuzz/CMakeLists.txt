# The doors that bytes from outside come in by (entries.h), under libFuzzer and as a test.
#
# The test runs everywhere. The fuzzers need clang and the layers compiled once more, so they have a
# build folder of their own, which `tests/fuzz/run` makes:
#
#     tests/fuzz/run --build build/fuzz --seconds 60 --jobs 2
option(DYNAMO_FUZZ "Build the libFuzzer targets (clang only)" OFF)
option(DYNAMO_FUZZ_FAST "Without sanitizers: many more executions, broken promises only" OFF)

set(entries entries.cc tree.cc mutate.cc wire_entries.cc node_entries.cc session.cc
            file_entries.cc salvage_entries.cc resp_entry.cc ${PROJECT_SOURCE_DIR}/cli/redis/commands/parser.cc
            http_entry.cc ${PROJECT_SOURCE_DIR}/cli/http/parser.cc ${PROJECT_SOURCE_DIR}/cli/http/request.cc)
find_package(fmt REQUIRED)

set(test_program fuzz_tests)
dynamo_test(fuzz_corpus_test fuzz_corpus_test.cc ${entries}
            LINKS dynamo_wire_samples dynamo_client dynamo_node dynamo_config fmt::fmt ${HTTP_PARSER})

if(DYNAMO_FUZZ)
    if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
        message(FATAL_ERROR "DYNAMO_FUZZ needs clang: libFuzzer comes with it")
    endif()

    # The layers once more, so that libFuzzer sees which of their branches an input takes.
    if(DYNAMO_FUZZ_FAST)
        set(checks -O2)
    else()
        set(checks -fsanitize=address,undefined -fno-sanitize-recover=all)
    endif()
    add_library(dynamo_fuzzed STATIC EXCLUDE_FROM_ALL ../libdynamo/wire/samples.cc ${entries})
    foreach(layer dynamo_base dynamo_version dynamo_ring dynamo_wire dynamo_loss dynamo_storage_memory
                  dynamo_storage_salvage dynamo_node dynamo_config)
        get_target_property(folder ${layer} SOURCE_DIR)
        get_target_property(sources ${layer} SOURCES)
        list(TRANSFORM sources PREPEND ${folder}/)
        target_sources(dynamo_fuzzed PRIVATE ${sources})
    endforeach()
    # Of these layers only what reads files, and neither sockets nor tables.
    target_sources(dynamo_fuzzed PRIVATE
        ${PROJECT_SOURCE_DIR}/libdynamo/archive/dump.cc
        ${PROJECT_SOURCE_DIR}/libdynamo/archive/dump_parts.cc
        ${PROJECT_SOURCE_DIR}/libdynamo/archive/frames.cc
        ${PROJECT_SOURCE_DIR}/libdynamo/archive/saved_tree.cc
        ${PROJECT_SOURCE_DIR}/libdynamo/keys/keys.cc
        ${PROJECT_SOURCE_DIR}/daemon/shell/auth/access.cc
        ${PROJECT_SOURCE_DIR}/daemon/shell/process/control_group.cc
        ${PROJECT_SOURCE_DIR}/daemon/shell/data_dir/data_directory.cc
        ${PROJECT_SOURCE_DIR}/daemon/shell/auth/key_limit.cc ${PROJECT_SOURCE_DIR}/daemon/shell/data_dir/mirrored_file.cc
        ${PROJECT_SOURCE_DIR}/daemon/shell/process/log.cc ${PROJECT_SOURCE_DIR}/daemon/shell/process/process.cc
        )
    # Each folder is compiled as one file.
    set_target_properties(dynamo_fuzzed PROPERTIES UNITY_BUILD_MODE GROUP)
    get_target_property(sources dynamo_fuzzed SOURCES)
    foreach(source ${sources})
        cmake_path(ABSOLUTE_PATH source NORMALIZE)
        cmake_path(GET source PARENT_PATH folder)
        cmake_path(GET folder FILENAME folder)
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${folder})
    endforeach()
    # Its folder has the name of a layer, whose private names it repeats.
    set_source_files_properties(../libdynamo/wire/samples.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    target_link_libraries(dynamo_fuzzed PUBLIC dynamo_source_path dynamo_release md xxhash zmq fmt::fmt
                                               ${HTTP_PARSER})
    target_include_directories(dynamo_fuzzed SYSTEM PRIVATE
        ${MSGPACK_INCLUDE_DIR} ${TOMLPLUSPLUS_INCLUDE_DIR})
    target_compile_definitions(dynamo_fuzzed PRIVATE DYNAMO_VERSION="${PROJECT_VERSION}"
                                                     DYNAMO_ROCKS_MODULE="")
    target_compile_options(dynamo_fuzzed PRIVATE -fsanitize=fuzzer-no-link ${checks})

    # Three programs, each with no more of the archive than it needs: all branches that are there
    # are looked at after each input.
    add_custom_target(fuzzers)
    foreach(group wire node file)
        add_executable(fuzz_${group} EXCLUDE_FROM_ALL fuzz_main.cc)
        target_link_libraries(fuzz_${group} PRIVATE dynamo_fuzzed)
        target_compile_definitions(fuzz_${group} PRIVATE DYNAMO_FUZZ_ENTRIES=${group}_entries)
        target_compile_options(fuzz_${group} PRIVATE -fsanitize=fuzzer-no-link ${checks})
        target_link_options(fuzz_${group} PRIVATE -fsanitize=fuzzer ${checks})
        set_target_properties(fuzz_${group}
                              PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
        add_dependencies(fuzzers fuzz_${group})
    endforeach()

    add_executable(fuzz_seeds EXCLUDE_FROM_ALL fuzz_seeds.cc)
    target_link_libraries(fuzz_seeds PRIVATE dynamo_fuzzed)
    target_link_options(fuzz_seeds PRIVATE ${checks} -fsanitize=fuzzer-no-link)
    set_target_properties(fuzz_seeds PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    add_dependencies(fuzzers fuzz_seeds)
endif()

# A hostile client and a hostile peer against real daemons. It is given attacks and not seconds, so
# that a slow machine makes the same ones.
dynamo_add_test(NAME fuzz_hostile
                COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/hostile.py
                        ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --seed 2007 --attacks 2000)
set_tests_properties(fuzz_hostile PROPERTIES LABELS "cluster;long" TIMEOUT 900 COST 40)

# A short run of each entry, for ./check --long: it compiles most of the sources once more. Without it
# fuzz_corpus_test has what the fuzzers once found.
find_program(DYNAMO_FUZZ_CLANG clang++-22)
if(DYNAMO_FUZZ_CLANG AND NOT DYNAMO_FUZZ AND NOT DYNAMO_SANITIZE)
    set(run ${CMAKE_CURRENT_SOURCE_DIR}/run --build ${CMAKE_BINARY_DIR}/fuzz)
    dynamo_add_test(NAME fuzz_build
                    COMMAND ${run} --build-only)
    # Alone, because it takes every core. Beside other tests, it and they come near their timeouts.
    set_tests_properties(fuzz_build PROPERTIES FIXTURES_SETUP fuzzers RUN_SERIAL ON TIMEOUT 3600
                                               COST 1000 LABELS long)
    # As many executions as take a few seconds.
    foreach(one requests:20000 replies:20000 peer:20000 message:20000 context:20000 object:20000
                epoch:20000 ring:5000 gossip:4000 text:40000 resp:40000 dump:20000 record:20000 session:1000 config:2000 access:2000
                identity:3000 ring_file:20000 mark:20000 format:20000 table:5000 log:1000 http:40000
                saved_tree:20000)
        string(REPLACE ":" ";" one ${one})
        list(GET one 0 entry)
        list(GET one 1 runs)
        dynamo_add_test(NAME fuzz_${entry} COMMAND ${run} --no-build --runs ${runs} ${entry})
        set_tests_properties(fuzz_${entry} PROPERTIES FIXTURES_REQUIRED fuzzers TIMEOUT 900
                                                       LABELS long)
    endforeach()
endif()
