set(test_program shell_tests)
dynamo_test(shell_access_test auth/access_test.cc auth/key_limit_test.cc auth/keyed_tags_test.cc
            LINKS dynamo_shell)
dynamo_test(shell_control_group_test process/control_group_test.cc LINKS dynamo_shell)

dynamo_test(shell_data_directory_test data_dir/data_directory_test.cc LINKS dynamo_shell)
dynamo_test(shell_log_test APART process/log_test.cc LINKS dynamo_shell)
dynamo_test(shell_long_step_test process/long_step_test.cc LINKS dynamo_shell)
# The sanitizers have allocators of their own.
if(NOT DYNAMO_SANITIZE)
    dynamo_test(shell_memory_test process/memory_test.cc LINKS dynamo_shell PkgConfig::JEMALLOC)
endif()
dynamo_test(shell_shard_directories_test APART data_dir/shard_directories_test.cc LINKS dynamo_shell)
dynamo_test(shell_loop_test APART loop_test.cc LINKS dynamo_shell)
dynamo_test(shell_transport_test transport/transport_test.cc LINKS dynamo_shell)
dynamo_test(shell_transport_trouble_test transport/transport_trouble_test.cc LINKS dynamo_shell)

# The daemon as a process, driven by a client that shares no code with it. Debian's python3 has the
# modules; another one that comes first on the PATH may not.
dynamo_add_test(NAME dynamod_test
                COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/dynamod_test.py
                        $<TARGET_FILE:dynamod>)
# Loaded into a daemon before the C library, to make its disk fail.
add_library(failing_disk MODULE failing_disk.cc)
target_link_libraries(failing_disk PRIVATE ${CMAKE_DL_LIBS})
dynamo_engine_tests(NAME dynamod_damage_test ENVIRONMENT ${known_leaks}
                    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/damage_test.py
                            $<TARGET_FILE:dynamod> $<TARGET_FILE:failing_disk>)
dynamo_engine_tests(NAME dynamod_read_errors_test ENVIRONMENT ${known_leaks}
                    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/read_errors_test.py
                            $<TARGET_FILE:dynamod>)
set(small_disks /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/small_disks_test.py $<TARGET_FILE:dynamod>)
dynamo_engine_tests(NAME dynamod_half_full_test ENVIRONMENT ${known_leaks} COMMAND ${small_disks} HalfFull)
dynamo_engine_tests(NAME dynamod_full_replica_test LABELS long COMMAND ${small_disks} FullReplica)
dynamo_engine_tests(NAME dynamod_refills_test LABELS long COMMAND ${small_disks} Refills)
dynamo_add_test(NAME dynamod_limits_test
                COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/limits_test.py
                        $<TARGET_FILE:dynamod>)
dynamo_add_test(NAME dynamod_loops_test
                COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/loops_test.py
                        $<TARGET_FILE:dynamod>)
dynamo_engine_tests(NAME dynamod_copies_test
                    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/copies_test.py
                            $<TARGET_FILE:dynamod>)
add_library(stalling_disk MODULE stalling_disk.cc)
target_link_libraries(stalling_disk PRIVATE ${CMAKE_DL_LIBS})
dynamo_add_test(NAME dynamod_watchdog_test
                COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/watchdog_test.py
                        $<TARGET_FILE:dynamod> $<TARGET_FILE:stalling_disk>)
dynamo_add_test(NAME dynamod_restart_test
                COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/restart_test.py
                        $<TARGET_FILE:dynamod> $<TARGET_FILE:stalling_disk>)
dynamo_engine_tests(NAME dynamod_synced_names_test
                    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/synced_names_test.py
                            $<TARGET_FILE:dynamod> $<TARGET_FILE_DIR:dyn>)
dynamo_engine_tests(NAME dynamod_durable_write_test
                    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/durable_write_test.py
                            $<TARGET_FILE:dynamod>)
dynamo_engine_tests(NAME dynamod_syncs_test
                    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/syncs_test.py $<TARGET_FILE:dynamod>)
dynamo_add_test(NAME dynamod_documented_test
                COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/options_documented_test.py
                        $<TARGET_FILE:dynamod> ${PROJECT_SOURCE_DIR}/man)
set_tests_properties(dynamod_test dynamod_limits_test dynamod_loops_test dynamod_watchdog_test
                     dynamod_restart_test dynamod_documented_test PROPERTIES TIMEOUT 600)
set_tests_properties(shell_shard_directories_test PROPERTIES ENVIRONMENT ${known_leaks})
