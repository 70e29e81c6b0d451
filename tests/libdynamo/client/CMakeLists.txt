add_library(dynamo_client_fixture STATIC session/session_fixture.cc fake_daemon.cc)
target_link_libraries(dynamo_client_fixture PUBLIC dynamo_client GTest::gtest)
target_compile_options(dynamo_client_fixture PRIVATE ${DYNAMO_TEST_SPEED})

set(test_program client_tests)
dynamo_test(session_test session/session_test.cc session/session_connect_test.cc session/session_ring_test.cc
    session/session_hedging_test.cc session/session_owners_test.cc session/session_writes_test.cc
    session/session_overload_test.cc LINKS dynamo_client_fixture)
dynamo_test(router_test session/router_test.cc LINKS dynamo_client_fixture)
dynamo_test(retry_schedule_test session/retry_schedule_test.cc LINKS dynamo_client_fixture)
dynamo_test(call_state_test session/call_state_test.cc LINKS dynamo_client_fixture)
dynamo_test(client_test client_test.cc adaptive_window_test.cc backlog_test.cc
            shared_client_test.cc LINKS dynamo_client_fixture)
dynamo_test(resources_test APART resources_test.cc LINKS dynamo_client_fixture)
dynamo_test(listing_test APART listing_test.cc LINKS dynamo_client_fixture rapidcheck)
dynamo_test(types_test types_test.cc split_state_test.cc LINKS dynamo_client)
