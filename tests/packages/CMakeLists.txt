# The packages of the daemon and the tools, from what this build has; the part packages makes those of
# the library too. Packages with sanitizers are of no use.
if(NOT DYNAMO_SANITIZE)
    add_test(NAME packages
             COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/packages_test.py ${CMAKE_BINARY_DIR})
    set_tests_properties(packages PROPERTIES LABELS "cluster;long" TIMEOUT 900 SKIP_RETURN_CODE 77
                                             RESOURCE_LOCK archive)
endif()
