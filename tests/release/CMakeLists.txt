# What was released goes on working: commit 2473fb6 is the first release.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set(here ${CMAKE_CURRENT_SOURCE_DIR})

# Programs that see what an installed library shows, and nothing else of it.
add_executable(released_program main.cc admin.cc client.cc fields.cc plain.cc)
add_executable(released_data data.cc)
foreach(program released_program released_data)
    target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR})
    target_link_libraries(${program} PRIVATE dynamo)
    target_compile_options(${program} PRIVATE ${DYNAMO_TEST_SPEED})
    set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()
target_precompile_headers(released_program PRIVATE program.h)
if(DYNAMO_SANITIZE)
    target_link_options(released_program PRIVATE -fsanitize=${DYNAMO_SANITIZE})
    target_link_options(released_data PRIVATE -fsanitize=${DYNAMO_SANITIZE})
endif()

dynamo_add_test(NAME released_program
                COMMAND ${Python3_EXECUTABLE} ${here}/program_test.py ${bin}
                        $<TARGET_FILE:released_program>)
# data/ comes from make_data.py, run with that release's programs.
dynamo_add_test(NAME released_data
                COMMAND ${Python3_EXECUTABLE} ${here}/data_test.py ${bin} $<TARGET_FILE:released_data>)
set_tests_properties(released_program released_data PROPERTIES LABELS cluster TIMEOUT 1200 COST 70)
# outputs.json comes from output_test.py --update, run with that release's programs.
dynamo_add_test(NAME released_output COMMAND ${Python3_EXECUTABLE} ${here}/output_test.py ${bin})
set_tests_properties(released_output PROPERTIES LABELS cluster TIMEOUT 1200)

# released_test(NAME SCRIPT COMMIT): the first run builds the programs of that release.
function(released_test name script commit)
    dynamo_add_test(NAME released_${name} COMMAND /usr/bin/python3 -B ${here}/${script}_test.py ${bin} ${commit})
    set_tests_properties(released_${name} PROPERTIES LABELS "cluster;long" TIMEOUT 7200 RESOURCE_LOCK ${commit})
endfunction()
released_test(repair repair 2473fb6)
released_test(missed_node missed_node 2473fb6)
released_test(deadlines deadlines f816c226)
released_test(registers registers 4d7ecbe4)
released_test(large_objects large_objects 9fd86d5d)
# The first and the second release, then 0.9.0, 0.10.0, 0.12.0, 0.13.0, 0.14.0 and 0.17.0.
foreach(commit 2473fb6 8f0e366 f816c226 d5cdea8f 805ea119 2b3509dd 4d7ecbe4 9fd86d5d)
    released_test(upgrade_${commit} upgrade ${commit})
endforeach()

# ./check --long gate runs gate.py itself.
dynamo_add_test(NAME gate_self_test COMMAND /usr/bin/python3 -B ${here}/gate_test.py)
