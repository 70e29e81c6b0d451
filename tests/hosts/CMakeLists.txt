# Hosts with addresses of their own; skipped where no network namespace can be made. One class a test,
# so that they run side by side. Debian's python3 has the modules; another one that comes first on
# the PATH may not.
foreach(class Operations Beginnings)
    string(TOLOWER ${class} name)
    dynamo_add_test(NAME hosts_${name}
                    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/operations_test.py
                            ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${class})
    set_tests_properties(hosts_${name} PROPERTIES LABELS cluster TIMEOUT 900)
endforeach()
# The longest tests begin first, so that none runs alone at the end.
set_tests_properties(hosts_operations PROPERTIES COST 200 LABELS "cluster;long")

dynamo_add_test(NAME hosts_containers
                COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/containers_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(hosts_containers PROPERTIES LABELS "cluster;long" TIMEOUT 900)
