if(TARGET dynamo_rocks)
    set(engines dynamo_rocks)
endif()

set(test_program storage_tests)
dynamo_test(storage_contract_test contract_test.cc LINKS dynamo_storage LOADS ${engines})
dynamo_test(storage_rocks_test rocks/damage_test.cc rocks/space_test.cc LINKS dynamo_storage LOADS ${engines})
dynamo_test(storage_rows_test APART buffer/rows_test.cc LINKS dynamo_storage_buffer)
dynamo_test(storage_high_water_test format/high_water_test.cc LINKS dynamo_storage)
dynamo_test(storage_page_guard_test bdb/hooks/page_guard_test.cc LINKS dynamo_storage)
dynamo_test(storage_bdb_test bdb/bdb_test.cc LINKS dynamo_storage)
dynamo_test(storage_bdb_checksum_test format/checksum_test.cc LINKS dynamo_storage ${CMAKE_DL_LIBS})
dynamo_test(storage_bdb_read_ahead_test bdb/read_ahead_test.cc LINKS dynamo_storage)
dynamo_test(storage_bdb_repack_test bdb/repack_test.cc LINKS dynamo_storage TIMEOUT 900)
dynamo_test(storage_bdb_journal_test bdb/journal_test.cc LINKS dynamo_storage)
dynamo_test(storage_salvage_test APART salvage/salvage_test.cc LINKS dynamo_storage TIMEOUT 900)
dynamo_test(storage_bdb_kill_test APART bdb/kill_test.cc LINKS dynamo_storage TIMEOUT 900)
dynamo_test(storage_bdb_fault_test bdb/fault_test.cc LINKS dynamo_storage TIMEOUT 900)

set(test_program sim_tests)
dynamo_test(storage_buffer_test buffer/buffer_test.cc LINKS dynamo_storage_buffer dynamo_sim)

# It replaces functions of the C library for its whole program.
set(test_program syscall_tests)
dynamo_test(storage_bdb_system_test bdb/hooks/system_test.cc bdb/hooks/read_error_test.cc
            bdb/hooks/failed_call_test.cc bdb/hooks/bad_blocks_test.cc
            bdb/hooks/system_faults.cc LINKS dynamo_storage TIMEOUT 900)

set_tests_properties(storage_bdb_fault_test storage_bdb_kill_test storage_bdb_repack_test
                     storage_bdb_system_test PROPERTIES ENVIRONMENT ${known_leaks})

# These replace functions of the C library too, and some use RocksDB without the engine.
if(TARGET dynamo_rocks)
    set(test_program rocks_tests)
    dynamo_test(storage_rocks_files_test rocks/format_test.cc rocks/read_error_test.cc
                rocks/failing_calls.cc LINKS dynamo_storage ${ROCKSDB_LIBRARY} ${CMAKE_DL_LIBS}
                LOADS dynamo_rocks)
    set(test_program rocks_process_tests)
    dynamo_test(storage_rocks_passing_error_test rocks/passing_error_test.cc rocks/failing_calls.cc
                LINKS dynamo_storage ${CMAKE_DL_LIBS} LOADS dynamo_rocks TIMEOUT 1800)
    set_property(TEST storage_rocks_passing_error_test APPEND PROPERTY LABELS long)
endif()
