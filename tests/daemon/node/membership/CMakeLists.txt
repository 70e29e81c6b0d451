dynamo_test(membership_test announcer_test.cc ../runtime/failure_detector_test.cc membership_test.cc vote_test.cc
            ring_delta_test.cc vote_outcome_test.cc whereabouts_test.cc
            LINKS dynamo_rig)
