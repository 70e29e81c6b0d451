# The library as programs use it, against real daemons.
# With sanitizers the archive is used: their runtime is in the program.
if(DYNAMO_SANITIZE)
    set(library dynamo)
else()
    set(library dynamo_shared)
endif()
add_executable(library_test health_test.cc library_test.cc sessions_test.cc stop_test.cc)
target_link_libraries(library_test PRIVATE GTest::gtest GTest::gtest_main)
add_executable(cart ${PROJECT_SOURCE_DIR}/libdynamo/examples/cart.cc)
foreach(program library_test cart)
    target_link_libraries(${program} PRIVATE dynamo_flags ${library})
    target_compile_options(${program} PRIVATE ${DYNAMO_TEST_SPEED})
    set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
endforeach()

set(tests programs_test.py:Cpp)
if(NOT DYNAMO_SANITIZE)
    list(APPEND tests programs_test.py:Manuals programs_test.py:AdminManual programs_test.py:Carts
                      programs_test.py:Interface programs_test.py:FromGit python_test.py:Python
                      web_test.py:Frameworks web_test.py:Shop django_test.py:DjangoCalls
                      django_test.py:DjangoLastWriteWins django_test.py:DjangoConsistent
                      django_test.py:DjangoSiblings django_test.py:DjangoOutage)
endif()
foreach(test ${tests})
    string(REPLACE ":" ";" test ${test})
    list(POP_FRONT test script class)
    string(TOLOWER ${class} name)
    dynamo_add_test(NAME programs_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}
                                                  ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${class})
    set_tests_properties(programs_${name} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()
if(NOT DYNAMO_SANITIZE)
    dynamo_claims_no_errors(programs_carts programs_shop)
    # Its 16 large siblings take the nodes seconds of CPU, all within one request timeout.
    set_tests_properties(programs_djangocalls PROPERTIES RUN_SERIAL ON)
    # It compiles the library twice.
    set_tests_properties(programs_fromgit PROPERTIES LABELS "cluster;long" PROCESSORS 4 TIMEOUT 1800)
endif()
