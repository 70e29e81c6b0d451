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

add_test(NAME released_program
         COMMAND ${Python3_EXECUTABLE} ${here}/program_test.py ${bin}
                 $<TARGET_FILE:released_program>)
# data/ comes from make_data.py, run with that release's programs.
add_test(NAME released_data
         COMMAND ${Python3_EXECUTABLE} ${here}/data_test.py ${bin} $<TARGET_FILE:released_data>)
set_tests_properties(released_program released_data PROPERTIES LABELS cluster TIMEOUT 1200)
# outputs.json comes from output_test.py --update, run with that release's programs.
add_test(NAME released_output COMMAND ${Python3_EXECUTABLE} ${here}/output_test.py ${bin})
set_tests_properties(released_output PROPERTIES LABELS cluster TIMEOUT 1200)

# The first run builds the programs of that release.
foreach(test upgrade repair missed_node)
    add_test(NAME released_${test} COMMAND /usr/bin/python3 -B ${here}/${test}_test.py ${bin} 2473fb6)
endforeach()
add_test(NAME released_deadlines COMMAND /usr/bin/python3 -B ${here}/deadlines_test.py ${bin} f816c226)
set_tests_properties(released_upgrade released_repair released_missed_node released_deadlines PROPERTIES
                     LABELS "cluster;long" TIMEOUT 7200 SKIP_RETURN_CODE 77 RESOURCE_LOCK first_release)
