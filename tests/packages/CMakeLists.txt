# The packages of the daemon and the tools, from what this build has; the part packages makes those of
# the library too, which test 5 needs. Packages with sanitizers are of no use.
if(NOT DYNAMO_SANITIZE)
    dynamo_add_test(NAME packages
                    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/packages_test.py ${CMAKE_BINARY_DIR}
                            -k "*.test_[!5]_*")
    set_tests_properties(packages PROPERTIES LABELS cluster TIMEOUT 900 COST 100
                                             RESOURCE_LOCK archive)
endif()
