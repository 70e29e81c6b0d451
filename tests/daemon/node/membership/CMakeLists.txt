dynamo_test(membership_test announcer_test.cc ../runtime/failure_detector_test.cc membership_test.cc vote_test.cc
            vote_outcome_test.cc whereabouts_test.cc
            LINKS dynamo_rig
            LABELS unit)

# A benchmark: no test, for its figures are none.
add_executable(ring_scale ../../../bench/ring_scale.cc)
target_link_libraries(ring_scale PRIVATE dynamo_rig)
set_target_properties(ring_scale PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
