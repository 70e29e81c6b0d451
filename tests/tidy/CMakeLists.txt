# The house rules that a machine can hold: who may include whom, what the node core may call, how
# files look. The linters (lint.py) run apart, because they take minutes.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(sources ${PROJECT_SOURCE_DIR})
set(here ${CMAKE_CURRENT_SOURCE_DIR})

dynamo_add_test(NAME tidy_layers COMMAND ${Python3_EXECUTABLE} ${here}/layers.py ${sources})
dynamo_add_test(NAME tidy_layers_self_test COMMAND ${Python3_EXECUTABLE} ${here}/layers_test.py)
dynamo_add_test(NAME tidy_house COMMAND ${Python3_EXECUTABLE} ${here}/house.py ${sources})
dynamo_add_test(NAME tidy_format COMMAND ${here}/format.sh)
dynamo_add_test(NAME tidy_manual COMMAND ${Python3_EXECUTABLE} ${here}/manual_test.py)
dynamo_add_test(NAME tidy_counters COMMAND ${Python3_EXECUTABLE} ${here}/counters_test.py)
dynamo_add_test(NAME tidy_sanitizers COMMAND ${Python3_EXECUTABLE} ${here}/sanitizers_test.py)

# The first command of a newcomer must not lean on what only the second one installs.
dynamo_add_test(NAME tidy_quickstart_packages COMMAND ${here}/quickstart_packages.sh ${sources})

# It defines functions of the C library, of which fortified headers have inline versions.
dynamo_add_test(NAME tidy_fortified_clang
                COMMAND clang++-22 -std=c++23 -O2 -D_FORTIFY_SOURCE=2 -fsyntax-only -I${sources}
                        ${sources}/daemon/shell/transport/calls.cc)

# The node core and all of ours that it links.
set(core)
foreach(target dynamo_node dynamo_storage_memory dynamo_loss dynamo_wire dynamo_ring dynamo_version dynamo_base)
    if(TARGET ${target})
        list(APPEND core $<TARGET_FILE:${target}>)
    endif()
endforeach()
# A sanitizer puts calls of its own into every object.
if(NOT DYNAMO_SANITIZE)
    dynamo_add_test(NAME tidy_symbols COMMAND ${Python3_EXECUTABLE} ${here}/symbols.py ${core})
endif()
# A build with a sanitizer leaves some tests out.
if(NOT DYNAMO_SANITIZE)
    dynamo_add_test(NAME tidy_registered COMMAND ${Python3_EXECUTABLE} ${here}/registered_test.py ${CMAKE_BINARY_DIR})
endif()
dynamo_add_test(NAME tidy_symbols_self_test
                COMMAND ${Python3_EXECUTABLE} ${here}/symbols_test.py ${CMAKE_CXX_COMPILER})
