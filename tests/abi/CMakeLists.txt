# With sanitizers no test links the shared library.
if(NOT DYNAMO_SANITIZE)
    set(here ${CMAKE_CURRENT_SOURCE_DIR})
    dynamo_add_test(NAME abi_records COMMAND /usr/bin/python3 -B ${here}/abi.py $<TARGET_FILE:dynamo_shared>)
    dynamo_add_test(NAME abi_growth
                    COMMAND /usr/bin/python3 -B ${here}/growth_test.py $<TARGET_FILE:dynamo_shared>)
endif()
