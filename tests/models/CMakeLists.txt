find_package(Python3 REQUIRED COMPONENTS Interpreter)
dynamo_add_test(NAME model_shared_rounds COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/shared_rounds.py)
set_tests_properties(model_shared_rounds PROPERTIES LABELS long)
