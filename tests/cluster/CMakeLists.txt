# Real daemons under real faults; tests/cluster/soak is the long form. Debian's python3 has the
# modules; another one that comes first on the PATH may not.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
dynamo_add_test(NAME cluster_ledger COMMAND /usr/bin/python3 -B ${here}/ledger_test.py)
dynamo_add_test(NAME cluster_history COMMAND /usr/bin/python3 -B ${here}/history_test.py)
dynamo_add_test(NAME cluster_harness COMMAND /usr/bin/python3 -B ${here}/harness_test.py)
dynamo_add_test(NAME cluster_late_purge
                COMMAND /usr/bin/python3 -B ${here}/late_purge_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(cluster_late_purge PROPERTIES LABELS cluster)

# One test for faults of a kind, so that they run side by side. It counts as skipped if one of them
# lacks what it needs (root, libfaketime). New seeds are for the long form.
set(soak ${here}/soak --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --seed 3590397309)
function(dynamo_soak_test name)
    dynamo_add_test(NAME cluster_${name} COMMAND ${soak} ${ARGN})
    set_tests_properties(cluster_${name} PROPERTIES LABELS cluster TIMEOUT 900)
endfunction()
dynamo_engine_tests(NAME cluster_processes LABELS cluster COMMAND ${soak} --only kill,pause,mix --minutes 0.7)
dynamo_engine_tests(NAME cluster_stores LABELS cluster COMMAND ${soak} --only damage,wipe --minutes 0.7)
dynamo_engine_tests(NAME cluster_disks LABELS cluster COMMAND ${soak} --only full-disk --minutes 0.4)
dynamo_soak_test(changes --only ring --minutes 0.7)
dynamo_soak_test(surroundings --only partition,clock --minutes 0.7)
# Python cannot load a library that needs a sanitizer's runtime.
if(NOT DYNAMO_SANITIZE)
    dynamo_soak_test(delays --only stall,one-way,late --minutes 0.5)
    # Its relay shares an interpreter with 19 callers. Short of CPU, it holds every link.
    set_tests_properties(cluster_delays PROPERTIES PROCESSORS 3)
    dynamo_soak_test(bursts --only burst --minutes 0.3)
endif()

# The seeds cover each size of cluster, kind of stop and scope of damage.
dynamo_engine_tests(NAME cluster_campaign LABELS cluster long ENVIRONMENT ${known_leaks}
                    COMMAND ${here}/campaign --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --jobs 2
                            --seeds 2,11,14,19,24,26,30,32,37,42,47,72,91,98)
