set(test_program core_tests)
dynamo_test(ring_test forget_test.cc join_test.cc moving_routes_test.cc partition_test.cc placement_test.cc plan_test.cc rings.cc
            route_test.cc rules_at_once_test.cc rules_test.cc shares_test.cc transition_test.cc validate_test.cc
            APART out_test.cc successive_changes_test.cc
            LINKS dynamo_ring dynamo_wire rapidcheck)

dynamo_test(ring_assign_test rings.cc APART assign_test.cc LINKS dynamo_ring)
